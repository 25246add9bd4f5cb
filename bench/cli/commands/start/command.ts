// `ringbench start`, which `npm start` runs: an introductory comparison of engines and quorums.

import path from "node:path";
import { Command } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { type Note, Weight } from "../../../../reports/model/row/row-notes.ts";
import { adviseOnWorkloads } from "../../../../reports/text/choice/start-advice.ts";
import { formatComparison } from "../../../../reports/text/choice/start-table.ts";
import type { TextLine } from "../../../../reports/text/layout/table.ts";
import { wrapText } from "../../../../reports/text/layout/wrap.ts";
import { formatTimestampName } from "../../../measure/result.ts";
import { describeStartQuorums } from "../../../methods/quorum/answer/start-advice.ts";
import { prepareStart, type StartDetails } from "../../../methods/start/method.ts";
import { START_FIELDS } from "../../../methods/start/spec.ts";
import { hideSecrets } from "../../../system/redaction.ts";
import type { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { addFields, addSharedFlags, readSpec, type SharedFlags } from "../../flags/spec-flags.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import { formatBriefLevels } from "../../terminal/level-table.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { findNextFolder, type NextStep } from "../../terminal/next-step.ts";
import { getOutputWidth, printLines } from "../../terminal/print-lines.ts";
import { formatWhy } from "../../terminal/why-table.ts";

const EXAMPLE = `
Examples:
  $ ringbench start --engines lsm,rocksdb
  $ ringbench start --clients 1,16

Lists of values, such as --clients 1,16, produce one comparison for each combination.`;

const EXAMPLE_TRAFFIC = ["--reads", "80%"];
const EXAMPLE_CLUSTER = ["--dc", "eu,us", "--wan", "40ms"];

export function createStartCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const out = "folder for the report (default: results/<time>)";
  const command = addFields(new Command("start"), START_FIELDS.all);
  return addSharedFlags(command, { dir: false, keep: false, json: false, out })
    .addHelpText("after", EXAMPLE)
    .action(async () => done(await start(context, command)));
}

function start(context: CliContext, command: Command): Promise<Exit> {
  const flags = command.opts<SharedFlags>();
  const out = flags.out ?? path.join("results", formatTimestampName(wallClockMs()));
  const width = getOutputWidth(context);
  return runMeasuringCommand<StartDetails>(context, command, {
    out,
    printsReportPath: true,
    isBrief: true,
    showsNote: isNewsworthy,
    prepare: async (session, terminal, save) => {
      const onEngines = (result: Result, name: string) => {
        const heading = name === "" ? [] : [`${name}:`];
        terminal.printLines([...heading, ...formatEngines(hideSecrets(result), width)]);
      };
      const onGrid = (result: Result) =>
        terminal.printLines([...formatBriefLevels(result, width), ""]);
      const spec = readSpec(command, START_FIELDS.all);
      const benchmark = await prepareStart(spec, { out, onEngines, onGrid }, session);
      await save({ engines: benchmark.engines.map(({ engine }) => engine) });
      return benchmark;
    },
    print: ({ result, details: { sweep } }) => {
      const advice = flags.verbose ? adviseOnWorkloads(result, context.program) : [];
      const quorums = describeStartQuorums(sweep.rows, sweep.runs);
      const lines = quorums.flatMap((text) => wrapText(text, width, "  "));
      printLines(context, [...advice, ...lines, ...(lines.length > 0 ? [""] : [])]);
      return reportClaims(context, result, false);
    },
    suggest: () => [suggestChoose(command), suggestQuorum()],
  });
}

/**
 * A note appears if it can change the answer. The table of the engines names the page cache, and
 * among so many short runs, one is nearly always unsteady, which the intervals already show.
 */
function isNewsworthy({ kind, weight }: Note): boolean {
  return weight >= Weight.doubt && kind !== "page-cache" && kind !== "unsteady";
}

function formatEngines(result: Result, width: number): TextLine[] {
  return [...formatComparison(result, width), ...formatWhy(result, width)];
}

function suggestQuorum(): NextStep {
  const out = findNextFolder(undefined, "quorum");
  return { purpose: "tune quorums", args: ["quorum", ...EXAMPLE_CLUSTER, "--out", out] };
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
