// `ringbench start`, which `npm start` runs: an introductory comparison of engines and quorums.

import path from "node:path";
import { Command, Option } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { adviseOnWorkloads } from "../../../../reports/text/choice-candidates.ts";
import { type TextLine, withStyle } from "../../../../reports/text/table.ts";
import { describeOperationMix, labelWorkload } from "../../../../reports/text/workload-names.ts";
import { formatTimestampName } from "../../../measure/result.ts";
import { formatChoices } from "../../../methods/choose/format-choice.ts";
import { listWarnings, ONE_RUN_NOTE } from "../../../methods/quorum/answer.ts";
import { adviseOnStart } from "../../../methods/quorum/start-advice.ts";
import { summarizeQuorumRuns } from "../../../methods/quorum/summary.ts";
import {
  prepareStart,
  type StartDetails,
  type StartOptions,
} from "../../../methods/start/method.ts";
import { START_FIELDS } from "../../../methods/start/spec.ts";
import { WITH_CODE } from "../../../spec/fields.ts";
import { loadLatencyModel } from "../../../spec/latency-model.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { EXPLAIN, EXPLAIN_INLINING } from "../../flags/explain-flags.ts";
import { addFields, DRY_RUN, readSpec, SAVE } from "../../flags/spec-flags.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { findNextFolder, type NextStep } from "../../terminal/next-step.ts";
import { getOutputWidth, printLines } from "../../terminal/print-lines.ts";
import { formatSweep } from "../quorum/table.ts";

const EXAMPLE = `
Examples:
  $ ringbench start --engines lsm,rocksdb --seconds 60
  $ ringbench start --clients 1,16

Lists of values, such as --clients 1,16, produce one comparison for each combination.`;

const EXAMPLE_TRAFFIC = ["--reads", "80%", "--value", "400", "--data", "100MB", "--clients", "16"];

const QUORUM_HINT = "The `quorum` command recommends a setting for your limits.";

const KEEP_UNSUPPORTED =
  "--keep is not supported by start, whose workloads insert records, so a kept store would " +
  "have to be reloaded: remove it, or compare workloads without inserts using `engines " +
  "--suite ycsb --benchmarks workloada,workloadb,workloadc,workloadf --keep DIR`";

export function createStartCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const fields = START_FIELDS.all.filter((field) => field !== WITH_CODE);
  return addFields(new Command("start"), fields)
    .addOption(new Option("--keep <dir>").hideHelp())
    .option("--out <dir>", "folder for the report (default: results/<time>)")
    .option(...DRY_RUN)
    .option(...SAVE)
    .option(...EXPLAIN)
    .option(...EXPLAIN_INLINING)
    .option(WITH_CODE.flag, WITH_CODE.text)
    .addHelpText("after", EXAMPLE)
    .action(async (_flags: unknown, command: Command) => done(await start(context, command)));
}

function start(context: CliContext, command: Command): Promise<Exit> {
  const flags = command.opts<{ readonly keep?: string; readonly out?: string }>();
  if (flags.keep !== undefined) throw new UsageError(KEEP_UNSUPPORTED);
  const out = flags.out ?? path.join("results", formatTimestampName(wallClockMs()));
  const width = getOutputWidth(context);
  return runMeasuringCommand<StartDetails>(context, command, {
    out,
    printsReportPath: true,
    isBrief: true,
    prepare: async (session, terminal, save) => {
      // Prints the engine ranking of each workload as soon as the comparison has finished.
      const onChoices: StartOptions["onChoices"] = (choices, name, rows) => {
        const titled = Object.entries(choices).map(([workload, choice]) => [
          formatTitle(workload, rows),
          choice,
        ]);
        const heading = name === "" ? [] : [`${name}:`];
        terminal.printLines([
          ...heading,
          "",
          ...formatChoices(Object.fromEntries(titled), width),
          "",
        ]);
      };
      const spec = readSpec(command, START_FIELDS.all);
      const benchmark = await prepareStart(spec, { out, onChoices }, session);
      await save({ engines: benchmark.engines.map(({ engine }) => engine) });
      return benchmark;
    },
    print: ({ result, details }) => {
      const advice = adviseOnWorkloads(result, context.program);
      if (advice.length > 0) printLines(context, [...advice, ""]);
      printLines(context, formatQuorums(details.sweep, width));
      const exit = reportClaims(context, result, false);
      for (const warning of result.environment.warnings) context.warn(warning);
      return exit;
    },
    suggest: () => suggestChoose(command),
  });
}

/** Returns a title such as `95 % reads, 5 % updates (YCSB B)`. */
function formatTitle(workload: string, all: readonly Row[]): string {
  const rows = all.filter(({ benchmark }) => benchmark === workload);
  const mix = describeOperationMix({ groups: [{ rows }] });
  return mix === "" ? labelWorkload(workload) : `${mix} (${labelWorkload(workload)})`;
}

function suggestChoose(command: Command): NextStep {
  const { engines } = command.opts<{ readonly engines?: string }>();
  const sameEngines = engines === undefined ? [] : ["--engines", engines];
  const out = findNextFolder(undefined, "choose");
  return {
    purpose: "choose an engine for your own traffic",
    args: ["choose", ...EXAMPLE_TRAFFIC, ...sameEngines, "--out", out],
  };
}

function formatQuorums({ runs, rows }: StartDetails["sweep"], width: number): TextLine[] {
  const measured = runs.flatMap((run) => {
    const row = rows[run.index];
    return row === undefined ? [] : [{ run, row }];
  });
  if (measured.length === 0) return [];
  const { description } = loadLatencyModel(runs[0]!.cluster!.latency);
  const warnings = listWarnings(measured);
  const { advice, answer } = adviseOnStart(summarizeQuorumRuns(rows, runs), warnings);
  const table = formatSweep(
    advice,
    warnings,
    width,
    answer,
    measured.map(({ row }) => row),
  );
  const title = `Every R and W in virtual time, with the latencies of ${description}:`;
  return [withStyle("bold", title), ...table, ONE_RUN_NOTE, QUORUM_HINT, ""];
}
