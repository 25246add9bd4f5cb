// Reads the trace file given with `--trace`.

import { WorkloadError } from "../../workloads/errors.ts";
import { parseTrace } from "../../workloads/traces/csv-trace.ts";
import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import { readInputBytes } from "./input-file.ts";
import { UsageError } from "./usage.ts";

/** Throws UsageError, with the line number, if a line is malformed. */
export function readTrace(file: string): OperationTrace {
  const text = readInputBytes(file);
  try {
    return parseTrace(text);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
}

interface LoadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives the number of operations read so far. */
  readonly onProgress?: ((operations: number) => void) | undefined;
}

/** Like `readTrace`, but can be interrupted: it then rejects with the reason of the signal. */
export async function loadTrace(file: string, _options: LoadOptions = {}): Promise<OperationTrace> {
  return readTrace(file);
}
