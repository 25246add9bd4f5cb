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
