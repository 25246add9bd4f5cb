// `ringbench trace FILE`: describes a recorded trace, and saves its model.

import { Command } from "commander";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { formatCommand } from "../../../reports/format.ts";
import type { TraceDocument } from "../../../reports/model/trace.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import { VALUE_BYTES_MAX } from "../../../workloads/traces/operation-trace.ts";
import type { CliContext } from "../../cli/context.ts";
import { InterruptibleDisplay } from "../../cli/terminal/interruptible-display.ts";
import { getOutputWidth, printLines } from "../../cli/terminal/print-lines.ts";
import { WorkThread } from "../../run/worker/work-thread.ts";
import { parseBytes } from "../../spec/numbers.ts";
import { checkReportFolder } from "../../system/folders.ts";
import { isModelFile } from "../../system/input/model-file.ts";
import { isPipe } from "../../system/input/piped-traces.ts";
import { redactDocument } from "../../system/redaction.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import type { TraceOutcome, TraceStatus, TraceTask } from "./describe-file.ts";
import { saveTraceReport } from "./files.ts";
import { formatTraceLines } from "./text.ts";

const EXAMPLE = `
Examples:
  $ ringbench trace monitor.log
  $ ringbench trace trace.csv.gz --value 400 --out results/trace
  $ ringbench trace trace.csv --save-model model.json

It shows the mix, sizes, rate and bursts, TTLs, the working set, and the hit
ratio of an LRU cache by its size. No output contains a key or a value.`;

interface TraceFlags {
  readonly value?: string;
  readonly saveModel?: string;
  readonly out?: string;
  readonly json?: true;
}

export function createTraceCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("trace")
    .argument("<file>", "CSV, or the output of Redis MONITOR or trace_analyzer; also gzip or zstd")
    .option("--value <bytes>", "size to assume for values of unknown size, such as 1KiB")
    .option("--save-model <file>", "save a model that --trace accepts in place of the trace")
    .option("--out <dir>", "write report.html and description.json to this directory")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (file: string, flags: TraceFlags) => done(await runTrace(context, file, flags)));
}

async function runTrace(context: CliContext, file: string, flags: TraceFlags): Promise<Exit> {
  const { value, out, saveModel: modelFile } = flags;
  const valueBytes =
    value === undefined
      ? undefined
      : parseBytes("--value", value, { min: 0, max: VALUE_BYTES_MAX });
  if (isModelFile(file, false)) {
    throw new UsageError(
      `${file} is a model, not a trace; pass the trace that it was fitted to, or run the model: ` +
        formatReplay(context, file),
    );
  }
  checkReportFolder(out);
  // The handler stays until the files are written, so that Ctrl-C leaves no temporary file.
  using display = new InterruptibleDisplay(context);
  const outcome = await runOnThread({ file, valueBytes, modelFile }, display);
  if (outcome === undefined) {
    context.warn("interrupted: the trace was not described, and no file was written");
    return Exit.interrupted;
  }
  const { document, modelText } = outcome;
  const shared = redactDocument(document);
  const page = out === undefined ? undefined : saveTraceReport(out, shared);
  if (modelFile !== undefined) saveFile(modelFile, modelText!);
  const closing = [...(page ? [`report: ${page}`] : []), suggestNext(context, document)];
  if (flags.json) {
    context.out(`${JSON.stringify(shared)}\n`);
    if (page) context.warn(closing[0]!);
  } else {
    const lines = formatTraceLines(document, getOutputWidth(context));
    printLines(context, [...lines, "", ...closing.map(toSingleLine)]);
  }
  return Exit.ok;
}

/** Returns undefined if it was interrupted. */
async function runOnThread(
  task: TraceTask,
  display: InterruptibleDisplay,
): Promise<TraceOutcome | undefined> {
  const { signal } = display;
  const thread = WorkThread.take<TraceTask, TraceStatus, TraceOutcome>(
    new URL("./thread.ts", import.meta.url),
    "the trace did not fit in memory; describe a shorter part of it",
  );
  signal.addEventListener("abort", () => void thread.close());
  display.showStatus(`reading ${task.file} ...`);
  try {
    const outcome = await thread.run(task, undefined, ({ text, fraction }) => {
      display.showStatus(text, fraction);
    });
    return signal.aborted ? undefined : outcome;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    await thread.close();
    display.clear();
  }
}

/** A poor model is saved, but the trace is suggested instead. */
function suggestNext(context: CliContext, { file, model, time, sizes }: TraceDocument): string {
  const { assumedValueBytes } = sizes;
  const value = assumedValueBytes === null ? [] : ["--value", String(assumedValueBytes)];
  if (model !== undefined && !model.assessment.isPoor)
    return `next, to run the model: ${formatReplay(context, model.file, ...value)}`;
  if (isPipe(file)) return "The pipe is used up; to replay the trace, save it as a file first.";
  const speed = time === null ? [] : ["--speed", "1"];
  return `next, to replay the trace: ${formatReplay(context, file, ...speed, ...value)}`;
}

function formatReplay({ program }: CliContext, file: string, ...flags: string[]): string {
  return `${program} ${formatCommand(["engines", "--trace", file, ...flags])}`;
}
