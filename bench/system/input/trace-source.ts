// Provides the operations that `--trace` names: those in a trace file, or those drawn from a model.

import { WorkloadError } from "../../../workloads/errors.ts";
import {
  isMonitorOutput,
  MONITOR_MAPPING,
  SEARCHED_BYTES,
} from "../../../workloads/traces/monitor-reader.ts";
import {
  type OperationTrace,
  TRACE_OPERATIONS_MAX,
} from "../../../workloads/traces/operation-trace.ts";
import { measureTrace, type TraceSize } from "../../../workloads/traces/trace-size.ts";
import { ADDONS } from "../../addons.ts";
import { UsageError } from "../usage.ts";
import { readInput } from "./input-file.ts";
import { isModelFile } from "./model-file.ts";
import { locateTrace } from "./piped-traces.ts";
import { TextStream } from "./text-stream.ts";
import { readTrace } from "./trace-file.ts";

/** The size of the trace to draw from a model. */
export interface ModelDraw {
  readonly operations: number;
  /** The most keys to use. */
  readonly records: number;
}

/** Reads the text of a model. It and `draw` throw WorkloadError for an invalid one. */
export type ModelReader = (text: string) => {
  /** The size of the trace that the model was made from. */
  readonly size: ModelDraw;
  draw(size: ModelDraw, seed: number): OperationTrace;
};

/**
 * All stores and repeats get the same draw, as they get the same recorded trace. Another seed would
 * load other records, and rows with different records are not compared.
 */
const SEED = 1;
/** The length of a timed run is unknown. Drawing this many operations takes about a second. */
const TIMED_OPERATIONS_MIN = 1_000_000;

/**
 * Throws UsageError for an invalid file.
 *
 * @param draw for a model; the default is the size of the trace that it was made from
 */
export function openTrace(file: string, draw?: ModelDraw): OperationTrace {
  const model = findModel(file);
  return readLocated(
    file,
    (located) => model?.draw(draw ?? model.size, SEED) ?? readTrace(located),
  );
}

/**
 * Returns the size of the trace that a model was made from, or undefined if the file is not a
 * model. Throws UsageError for an invalid model.
 */
export function readModelSize(file: string): ModelDraw | undefined {
  return findModel(file)?.size;
}

function findModel(file: string) {
  return readLocated(file, (located) => {
    if (!isModelFile(located)) return undefined;
    const readModel = ADDONS.find(({ traceModels }) => traceModels)?.traceModels?.();
    if (readModel !== undefined) return readModel(readInput(located));
    const problem = `${located} is a model, whose add-on this copy of ringbench lacks`;
    throw new UsageError(`${problem}; pass the trace itself, or install the complete package`);
  });
}

/** Errors name the file that the user gave, and not the copy of a pipe. */
function readLocated<T>(file: string, read: (located: string) => T): T {
  const located = locateTrace(file);
  try {
    return read(located);
  } catch (error) {
    if (error instanceof WorkloadError) throw new UsageError(`${file}: ${error.message}`);
    if (error instanceof UsageError) error.message = error.message.replaceAll(located, () => file);
    throw error;
  }
}

/** Returns the version of the mapping of a file's commands; undefined unless it is a capture. */
export function findMapping(file: string): number | undefined {
  const chunks: Buffer[] = [];
  try {
    for (const chunk of new TextStream(locateTrace(file)).readChunks()) {
      chunks.push(Buffer.from(chunk));
      if (Buffer.concat(chunks).length >= SEARCHED_BYTES) break;
    }
    return isMonitorOutput(Buffer.concat(chunks)) ? MONITOR_MAPPING : undefined;
  } catch {
    // The reader of traces reports what is wrong with the file.
    return undefined;
  }
}

/**
 * Returns the draw for a run, or undefined if the file is not a model. A run that is longer than
 * the draw starts over.
 *
 * @param operations the operations of the run, with its warm-up; 0 if only a time limits it
 */
export function planDraw(file: string, operations: number, records: number): ModelDraw | undefined {
  const size = readModelSize(file);
  if (size === undefined) return undefined;
  const wanted = operations || Math.max(size.operations, TIMED_OPERATIONS_MIN);
  return { operations: Math.min(TRACE_OPERATIONS_MAX, wanted), records };
}

/** The size of each trace that was planned, because reading it again can take a minute. */
const plannedSizes = new Map<string, TraceSize>();

/** Returns undefined unless a TraceCache has opened the trace. */
export function findTraceSize(file: string, draw: ModelDraw | undefined): TraceSize | undefined {
  return plannedSizes.get(JSON.stringify([file, draw]));
}

/** Opens each trace, or each draw from a model, only once. */
export class TraceCache {
  readonly #traces = new Map<string, OperationTrace>();

  /** Throws like `openTrace`. */
  readonly open = (file: string, draw?: ModelDraw): OperationTrace => {
    const key = JSON.stringify([file, draw]);
    if (!this.#traces.has(key)) {
      const trace = openTrace(file, draw);
      plannedSizes.set(key, measureTrace(trace));
      this.#traces.set(key, trace);
    }
    return this.#traces.get(key)!;
  };
}
