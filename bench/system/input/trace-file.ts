// Reads the trace file given with `--trace`.

import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { describeKnownFormat } from "../../../reports/known-formats.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import type { OperationTrace } from "../../../workloads/traces/operation-trace.ts";
import { TraceParser } from "../../../workloads/traces/parse-trace.ts";
import { UsageError } from "../usage.ts";
import { TextStream } from "./text-stream.ts";

/** A file that is no trace is searched for the marks of other formats up to this length. */
const HEAD_CHARACTERS = 64 * 1024;

const ARCHIVE_NOTES = {
  complete: [],
  truncated: ["the archive is truncated, so the trace ends early"],
  trailing: ["the data after the end of the archive is ignored"],
};

/** Throws UsageError, with the line number, if a line is malformed. */
export function readTrace(file: string): OperationTrace {
  const steps = readInSteps(file);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value!;
  }
}

interface LoadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives the number of operations read so far. */
  readonly onProgress?: ((operations: number) => void) | undefined;
}

/** Like `readTrace`, but can be interrupted: it then rejects with the reason of the signal. */
export async function loadTrace(file: string, options: LoadOptions = {}): Promise<OperationTrace> {
  const steps = readInSteps(file);
  try {
    for (;;) {
      options.signal?.throwIfAborted();
      const step = steps.next();
      if (step.done) return step.value!;
      options.onProgress?.(step.value);
      await yieldToEventLoop();
    }
  } finally {
    steps.return(undefined);
  }
}

/** Yields the number of operations after each chunk of the file. */
function* readInSteps(file: string): Generator<number, OperationTrace | undefined> {
  const stream = new TextStream(file);
  const parser = new TraceParser();
  let head = "";
  try {
    for (const chunk of stream.readChunks()) {
      if (head.length < HEAD_CHARACTERS) head += chunk.toString("utf8", 0, HEAD_CHARACTERS);
      parser.push(chunk);
      yield parser.trace.length;
    }
    parser.trace.readerNotes.push(...ARCHIVE_NOTES[stream.archiveEnd]);
    return parser.end(stream.isCutOff);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    // The keys and values of a trace may hold any text.
    const isTrace = parser.trace.length > 0 || parser.trace.format === "Redis MONITOR";
    const known = isTrace ? undefined : describeKnownFormat(head.replace(/\r\n?/g, "\n"), "trace");
    const problem = known && `it is not a trace that ringbench reads but ${known}`;
    throw new UsageError(`${file}: ${problem ?? error.message}`);
  }
}
