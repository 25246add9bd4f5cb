// `ringbench start`, which `npm start` runs: an introductory comparison of engines and quorums.

import path from "node:path";
import { Command, Option } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { formatTimestampName } from "../../../measure/result.ts";
import { formatChoices } from "../../../methods/choose/format-choice.ts";
import { recommendQuorum, summarizeQuorumRuns } from "../../../methods/quorum/advice.ts";
import { listWarnings, ONE_RUN_NOTE } from "../../../methods/quorum/answer.ts";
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
import { addFields, DRY_RUN, readSpec, SAVE } from "../../flags/spec-flags.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { formatSweep, QUORUM_HINT } from "../quorum/table.ts";

const EXAMPLE = `
Examples:
  $ ringbench start --engines lsm,rocksdb --seconds 60
  $ ringbench start --clients 1,16

Lists of values, such as --clients 1,16, produce one comparison for each combination.`;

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
    .option(WITH_CODE.flag, WITH_CODE.text)
    .addHelpText("after", EXAMPLE)
    .action(async (_flags: unknown, command: Command) => done(await start(context, command)));
}

function start(context: CliContext, command: Command): Promise<Exit> {
  const flags = command.opts<{ readonly keep?: string; readonly out?: string }>();
  if (flags.keep !== undefined) throw new UsageError(KEEP_UNSUPPORTED);
  const out = flags.out ?? path.join("results", formatTimestampName(wallClockMs()));
  return runMeasuringCommand<StartDetails>(context, command, {
    out,
    printsReportPath: true,
    prepare: (session, terminal) => {
      // Prints the engine ranking of each workload as soon as the comparison has finished.
      const onChoices: StartOptions["onChoices"] = (choices, name) => {
        terminal.out(`${name && `${name}:\n`}${formatChoices(choices)}\n`);
      };
      return prepareStart(readSpec(command, START_FIELDS.all), { out, onChoices }, session);
    },
    print: ({ result, details }) => {
      context.out(formatQuorums(details.sweep));
      const exit = reportClaims(context, result, false);
      for (const warning of result.environment.warnings) context.warn(warning);
      return exit;
    },
  });
}

function formatQuorums({ runs, rows }: StartDetails["sweep"]): string {
  const measured = runs.flatMap((run) => {
    const row = rows[run.index];
    return row === undefined ? [] : [{ run, row }];
  });
  if (measured.length === 0) return "";
  const { description } = loadLatencyModel(runs[0]!.cluster!.latency);
  const text = formatSweep(
    recommendQuorum(summarizeQuorumRuns(rows, runs), {}),
    listWarnings(measured),
  );
  const title = `Every R and W in virtual time, with the latencies of ${description}:`;
  return `${title}\n${text}\n${ONE_RUN_NOTE}\n${QUORUM_HINT}\n\n`;
}
