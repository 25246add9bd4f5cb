// `ringbench start`, which `npm start` runs: an introductory comparison of engines and quorums.

import path from "node:path";
import { Command, Option } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { adviseOnWorkloads } from "../../../../reports/text/choice/start-advice.ts";
import type { TextLine } from "../../../../reports/text/layout/table.ts";
import { wrapText } from "../../../../reports/text/layout/wrap.ts";
import { formatTimestampName } from "../../../measure/result.ts";
import { describeStartQuorums } from "../../../methods/quorum/answer/start-advice.ts";
import {
  prepareStart,
  type StartDetails,
  type StartOptions,
} from "../../../methods/start/method.ts";
import { START_FIELDS } from "../../../methods/start/spec.ts";
import { WITH_CODE } from "../../../spec/fields.ts";
import { type Exit, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { EXPLAIN, EXPLAIN_INLINING } from "../../flags/explain-flags.ts";
import { addFields, DRY_RUN, readSpec, SAVE, VERBOSE } from "../../flags/spec-flags.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import { formatLevels } from "../../terminal/level-table.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { findNextFolder, type NextStep } from "../../terminal/next-step.ts";
import { getOutputWidth, printLines } from "../../terminal/print-lines.ts";
import { formatComparison } from "./text.ts";

const EXAMPLE = `
Examples:
  $ ringbench start --engines lsm,rocksdb
  $ ringbench start --clients 1,16

Lists of values, such as --clients 1,16, produce one comparison for each combination.`;

const EXAMPLE_TRAFFIC = ["--reads", "80%"];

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
    .option(...VERBOSE)
    .option(...EXPLAIN)
    .option(...EXPLAIN_INLINING)
    .option(WITH_CODE.flag, WITH_CODE.text)
    .addHelpText("after", EXAMPLE)
    .action(async (_flags: unknown, command: Command) => done(await start(context, command)));
}

function start(context: CliContext, command: Command): Promise<Exit> {
  const flags = command.opts<{ keep?: string; out?: string; verbose?: true }>();
  if (flags.keep !== undefined) throw new UsageError(KEEP_UNSUPPORTED);
  const out = flags.out ?? path.join("results", formatTimestampName(wallClockMs()));
  const width = getOutputWidth(context);
  const tables: TextLine[] = [];
  const onChoices: StartOptions["onChoices"] = (choices, name, rows) => {
    tables.push(...(name === "" ? [] : [`${name}:`]), ...formatComparison(choices, rows, width));
  };
  return runMeasuringCommand<StartDetails>(context, command, {
    out,
    printsReportPath: true,
    isBrief: true,
    prepare: async (session, terminal, save) => {
      const onGrid = (result: Result) => terminal.printLines([...formatLevels(result, width), ""]);
      const spec = readSpec(command, START_FIELDS.all);
      const benchmark = await prepareStart(spec, { out, onGrid, onChoices }, session);
      const engines = benchmark.engines.map(({ engine }) => engine);
      await save({
        engines: spec.engines ? parseList("--engines", String(spec.engines)) : engines,
      });
      return benchmark;
    },
    print: ({ result, details: { sweep } }) => {
      const advice = flags.verbose ? adviseOnWorkloads(result, context.program) : [];
      const quorums = describeStartQuorums(sweep.rows, sweep.runs);
      const lines = quorums.flatMap((text) => wrapText(text, width, "  "));
      printLines(context, [...tables, ...advice, ...lines, ...(lines.length > 0 ? [""] : [])]);
      return reportClaims(context, result, false);
    },
    suggest: () => suggestChoose(command),
  });
}

function suggestChoose(command: Command): NextStep {
  const { engines } = command.opts<{ readonly engines?: string }>();
  const sameEngines = engines === undefined ? [] : ["--engines", engines];
  const out = findNextFolder(undefined, "choose");
  return {
    purpose: "use your traffic",
    args: ["choose", ...EXAMPLE_TRAFFIC, ...sameEngines, "--out", out],
  };
}
