/**
 * Where a store runs: an engine in this process; a cluster in virtual time, in this process, or in
 * new processes; a cluster that is already running; or another database.
 */
export const STORE_TARGETS = ["engine", "sim", "process", "processes", "remote", "store"] as const;

/** All targets. `computed` has no store; it computes a metric of an algorithm. */
export const TARGETS = [...STORE_TARGETS, "computed"] as const;
export type TargetKind = (typeof TARGETS)[number];

/** Whether the results are independent of machine load, so that runs can execute in parallel. */
export function isVirtual({ target }: { readonly target: TargetKind }): boolean {
  return target === "sim" || target === "computed";
}
