// Provides the operations that `--trace` names: those in a trace file, or those drawn from a model.

import { WorkloadError } from "../../workloads/errors.ts";
import { generateTrace } from "../../workloads/traces/model/generate.ts";
import {
  type OperationTrace,
  TRACE_OPERATIONS_MAX,
} from "../../workloads/traces/operation-trace.ts";
import { isModelFile, readModel } from "./model-file.ts";
import { readTrace } from "./trace-file.ts";
import { UsageError } from "./usage.ts";

/** The size of the trace to draw from a model. */
export interface ModelDraw {
  readonly operations: number;
  /** The most keys to use. */
  readonly records: number;
}

/**
 * All stores and repeats get the same draw, as they get the same recorded trace. Another seed would
 * load other records, and rows with different records are not compared.
 */
const SEED = 1;
/** The length of a timed run is unknown. Drawing this many operations takes about a second. */
const TIMED_OPERATIONS_MIN = 1_000_000;

let pinned: { readonly file: string; readonly trace: OperationTrace } | undefined;

/**
 * Opens a trace ahead of a run in virtual time, which cannot read files. `openTrace` returns it
 * until the result is disposed.
 */
export function pinTrace(file: string | undefined, draw?: ModelDraw): Disposable {
  if (file !== undefined) pinned = { file, trace: openTrace(file, draw) };
  return { [Symbol.dispose]: () => (pinned = undefined) };
}

/**
 * Throws UsageError for an invalid file.
 *
 * @param draw for a model; the default is the size of the trace that it was made from
 */
export function openTrace(file: string, draw?: ModelDraw): OperationTrace {
  if (pinned?.file === file) return pinned.trace;
  if (!isModelFile(file)) return readTrace(file);
  const model = readModel(file);
  const { operations, records } = draw ?? { operations: model.operations, records: model.keys };
  try {
    return generateTrace(model, { operations, records, seed: SEED });
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
}

/**
 * Returns the size of the trace that a model was made from, or undefined if the file is not a
 * model. Throws UsageError for an invalid model.
 */
export function readModelSize(file: string): ModelDraw | undefined {
  if (!isModelFile(file)) return undefined;
  const { operations, keys } = readModel(file);
  return { operations, records: keys };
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

/** Opens each trace, or each draw from a model, only once. */
export class TraceCache {
  readonly #traces = new Map<string, OperationTrace>();

  /** Throws like `openTrace`. */
  readonly open = (file: string, draw?: ModelDraw): OperationTrace => {
    const key = JSON.stringify([file, draw]);
    if (!this.#traces.has(key)) this.#traces.set(key, openTrace(file, draw));
    return this.#traces.get(key)!;
  };
}
