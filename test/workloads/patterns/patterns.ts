// Helpers for the tests of workload patterns, which default to 1000 records.

import { createWorkloadByName, type WorkloadOptions } from "../../../workloads/catalogue.ts";
import type { Workload } from "../../../workloads/workload.ts";

export function createTestWorkload(
  name: string,
  overrides: Partial<WorkloadOptions> = {},
): Workload {
  const sizes = { records: 1000, operations: 1000, valueBytes: 20, seed: 1, clients: 8 };
  return createWorkloadByName(name, { ...sizes, ...overrides });
}

/** Counts the occurrences of each integer from 0 up. The result has at least `cells` entries. */
export function countOccurrences(draws: readonly number[], cells = 0): number[] {
  const counts = new Array<number>(cells).fill(0);
  for (const draw of draws) {
    while (counts.length <= draw) counts.push(0);
    counts[draw] = counts[draw]! + 1;
  }
  return counts;
}
