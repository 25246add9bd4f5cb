// Measures how much data the replay of a trace stores.

import { OperationKind } from "../workload.ts";
import type { OperationTrace } from "./operation-trace.ts";

export interface TraceSize {
  readonly operations: number;
  /** The known value bytes of the records that are loaded before the replay. */
  readonly loadedBytes: number;
  /** The same after a complete replay; only `loadedBytes` if records are deleted or expire. */
  readonly replayedBytes: number;
  /** The number of loaded records whose size the trace does not give. */
  readonly unsizedRecords: number;
}

export function measureTrace(trace: OperationTrace): TraceSize {
  let loadedBytes = 0;
  let unsizedRecords = 0;
  for (const key of trace.loaded) {
    const bytes = trace.sizes[trace.firstSizes[key]!]!;
    if (bytes < 0) unsizedRecords++;
    else loadedBytes += bytes;
  }
  const hasDeletes = trace.kinds.includes(OperationKind.delete) || trace.expiresUs !== undefined;
  const replayedBytes = hasDeletes ? loadedBytes : trace.countValueBytes(0);
  return { operations: trace.length, loadedBytes, replayedBytes, unsizedRecords };
}
