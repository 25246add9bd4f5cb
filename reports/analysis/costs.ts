// Computes the resource costs of a row, per successful operation where that makes rows comparable.
// A metric is undefined if any of its inputs is missing.

import type { Row } from "../model/result.ts";
import { succeededOf } from "./latencies.ts";

export interface CostFigures {
  readonly cpuNsPerOperation: number | undefined;
  readonly peakAnonymousBytes: number | undefined;
  readonly peakSharedBytes: number | undefined;
  readonly deviceBytesReadPerOperation: number | undefined;
  readonly deviceBytesWrittenPerOperation: number | undefined;
  /** Bytes written to the device, divided by the bytes that the workload wrote. */
  readonly deviceWriteAmplification: number | undefined;
}

export function costFigures({ costs, operations = 0, errors = 0 }: Partial<Row>): CostFigures {
  const succeeded = succeededOf({ operations, errors });
  return {
    // The CPU time of other processes is counted in clock ticks, so a short run may report 0.
    cpuNsPerOperation: costs?.cpuNs === 0 ? undefined : ratio(costs?.cpuNs, succeeded),
    peakAnonymousBytes: costs?.peakAnonymousBytes,
    peakSharedBytes: costs?.peakSharedBytes,
    deviceBytesReadPerOperation: ratio(costs?.deviceBytesRead, succeeded),
    deviceBytesWrittenPerOperation: ratio(costs?.deviceBytesWritten, succeeded),
    deviceWriteAmplification: ratio(costs?.deviceBytesWritten, costs?.userBytesWritten),
  };
}

function ratio(value: number | undefined, of: number | undefined): number | undefined {
  return value === undefined || of === undefined || of <= 0 ? undefined : value / of;
}
