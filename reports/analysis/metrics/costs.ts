// Computes the resource costs of a row, per successful operation where that makes rows comparable.
// A metric is undefined if any of its inputs is missing.

import type { Row } from "../../model/result.ts";
import { countSucceeded } from "./latencies.ts";

export interface CostMetrics {
  readonly cpuNsPerOperation: number | undefined;
  readonly peakAnonymousBytes: number | undefined;
  readonly peakSharedBytes: number | undefined;
  readonly deviceBytesReadPerOperation: number | undefined;
  readonly deviceBytesWrittenPerOperation: number | undefined;
  /** Bytes written to the device, divided by the bytes that the workload wrote. */
  readonly deviceWriteAmplification: number | undefined;
}

export function computeCostMetrics({
  costs,
  operations = 0,
  errors = 0,
  formerMetrics = [],
}: Partial<Row>): CostMetrics {
  const succeeded = countSucceeded({ operations, errors });
  const withheld = Object.fromEntries(formerMetrics.map((name) => [name, undefined]));
  return {
    // The CPU time of other processes is counted in clock ticks, so a short run may report 0.
    cpuNsPerOperation: costs?.cpuNs === 0 ? undefined : divide(costs?.cpuNs, succeeded),
    peakAnonymousBytes: costs?.peakAnonymousBytes,
    peakSharedBytes: costs?.peakSharedBytes,
    deviceBytesReadPerOperation: divide(costs?.deviceBytesRead, succeeded),
    deviceBytesWrittenPerOperation: divide(costs?.deviceBytesWritten, succeeded),
    deviceWriteAmplification: divide(costs?.deviceBytesWritten, costs?.userBytesWritten),
    ...withheld,
  };
}

function divide(value: number | undefined, divisor: number | undefined): number | undefined {
  return value === undefined || divisor === undefined || divisor <= 0 ? undefined : value / divisor;
}

/** Returns the CPU time of a cluster's engines per operation, in nanoseconds. */
export function computeEngineCpuNs(row: Row): number | undefined {
  return divide(row.costs?.engineCpuNs, countSucceeded(row));
}

/** Returns the engines' part of a cluster's CPU time, 0 to 1. */
export function computeEngineShare({ costs }: Row): number | undefined {
  const share = divide(costs?.engineCpuNs, costs?.cpuNs);
  return share && Math.min(1, share);
}

/** The code of a native library is mapped too, and takes up to this much. */
const LIBRARY_BYTES_MAX = 20 * 2 ** 20;

/** Whether an engine's mapped files are worth a column. */
export function mapsItsData(mappedBytes = 0): boolean {
  return mappedBytes > LIBRARY_BYTES_MAX;
}
