// Reads the trace file given with `--trace`.

import { WorkloadError } from "../../workloads/errors.ts";
import { OperationTrace } from "../../workloads/patterns/trace.ts";
import { readInputBytes } from "./input-file.ts";
import { UsageError } from "./usage.ts";

/** Throws UsageError, with the line number, if a line is malformed. */
export function readTrace(file: string): OperationTrace {
  const text = readInputBytes(file);
  try {
    return new OperationTrace(text);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
}
