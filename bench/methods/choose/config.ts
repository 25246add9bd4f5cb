// The part of a result's `config` that `choose` and `start` have in common.

import type { ComparedWorkload } from "./trials.ts";

/** The settings of a workload that runs in starts, without its operations. */
export function workloadConfig(workload: ComparedWorkload): Record<string, unknown> {
  const omitted = ["name", "properties", "trace", "needsScan", "conditions"];
  return Object.fromEntries(Object.entries(workload).filter(([name]) => !omitted.includes(name)));
}
