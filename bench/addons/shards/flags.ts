// The flags `--shard` and `--merge` of `run`: what they exclude, measure and print.

import path from "node:path";
import { formatCommand, formatCountWithNoun } from "../../../reports/format.ts";
import type { ExperimentCommand, RunFlags } from "../../cli/commands/run/command.ts";
import type { CliContext } from "../../cli/context.ts";
import { suggestReportStep } from "../../cli/terminal/next-step.ts";
import { prepareExperiment } from "../../methods/experiment/method.ts";
import { listFaultCommands } from "../../plan/format-plan.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { JOURNAL_NAME } from "../../run/journal/journal.ts";
import { DB_BENCH } from "../../spec/external-stores.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import { formatShard, parseShard } from "./blocks.ts";
import { type Merge, type MergeGaps, prepareMerge } from "./merge.ts";
import { planShard } from "./shard.ts";

/** The flags that apply only while measuring. */
const MEASURING_FLAGS = {
  shard: "--shard",
  dir: "--dir",
  keep: "--keep",
  store: "--store",
  agents: "--agents",
  live: "--live",
  histories: "--histories",
  dryRun: "--dry-run",
  save: "--save",
  explain: "--explain",
};

/** Throws UsageError if the flags conflict. */
export function adaptRunCommand(
  whole: ExperimentCommand,
  context: CliContext,
  file: string,
  flags: RunFlags,
): ExperimentCommand {
  if (flags.merge === undefined) return createShardCommand(context, flags);
  const [, conflict] = Object.entries(MEASURING_FLAGS).find(([name]) => name in flags) ?? [];
  if (conflict !== undefined) {
    throw new UsageError(`--merge only reads journals, so ${conflict} does not apply; remove it`);
  }
  let merge: Merge;
  return {
    ...whole,
    prepare: async (experiment, options, session) => {
      merge = await prepareMerge(experiment, flags.merge!, options, session);
      return merge;
    },
    // The command line of a merge does not measure the experiment again.
    suggest: (finished) => (merge.gaps.missingBlockCount ? undefined : suggestReportStep(finished)),
    print: (outcome) => {
      const exit = whole.print(outcome);
      printGaps(context, merge.gaps, listShardArgs(file, flags, merge.plan.runs));
      return exit;
    },
  };
}

/**
 * A shard has too few runs for a verdict, so it prints only where its journal is. Even a failed
 * check is left to the merge, because a scheduler would run a shard that exits with 1 again.
 */
function createShardCommand(context: CliContext, flags: RunFlags): ExperimentCommand {
  const { out, dryRun, json } = flags;
  if (out === undefined && !dryRun) {
    throw new UsageError("--shard requires a folder for its journal, such as --out shards/2");
  }
  const shard = parseShard(flags.shard!);
  if ("explain" in flags) {
    throw new UsageError("--shard writes only a journal, so --explain does not apply; remove it");
  }
  return {
    prepare: (experiment, options, session) => {
      const select: typeof options.select = (runs) => planShard(runs, shard, session.out);
      return prepareExperiment(experiment, { ...options, select }, session);
    },
    suggest: () => undefined,
    omitsNotes: true,
    print: ({ result }) => {
      const runs = formatCountWithNoun(result.rows.length, "run");
      const state = result.partial ? "is unfinished" : "has ended";
      const next = result.partial ? "" : "; --merge gives the verdicts";
      const text = `shard ${flags.shard} ${state}: ${runs} in ${path.join(out!, JOURNAL_NAME)}`;
      context.out(`${json ? JSON.stringify(result) : text + next}\n`);
      return Exit.ok;
    },
  };
}

/** Returns the arguments that all shards need: those that determine the plan, and permissions. */
function listShardArgs(file: string, { repeat, costs }: RunFlags, runs: readonly ExperimentRun[]) {
  const hasCommands =
    listFaultCommands(runs).length > 0 ||
    runs.some(({ rival }) => rival && rival.program.argv[0] !== DB_BENCH);
  return [
    "run",
    file,
    ...(repeat === undefined ? [] : ["--repeat", repeat]),
    ...(costs === undefined ? [] : ["--costs", costs]),
    ...(hasCommands ? ["--allow-commands"] : []),
  ];
}

/** Prints the commands that would complete a merge. */
function printGaps({ warn, program }: CliContext, gaps: MergeGaps, args: readonly string[]): void {
  if (gaps.missingBlockCount === 0) return;
  const missing = `${gaps.missingBlockCount} of ${formatCountWithNoun(gaps.blockCount, "block")}`;
  warn(`no shard finished ${missing}; run these commands (with your --dir), and merge again:`);
  for (const { out, ...shard } of gaps.shards) {
    warn(`  ${program} ${formatCommand([...args, "--shard", formatShard(shard), "--out", out])}`);
  }
}
