/**
 * Where a store runs: an engine in this process; a cluster in virtual time, in this process, or in
 * new processes; a cluster that is already running; or another database.
 */
export const STORE_TARGETS = ["engine", "sim", "process", "processes", "remote", "store"] as const;

/** The last one has no store: a figure of an algorithm is computed. */
export const TARGETS = [...STORE_TARGETS, "computed"] as const;
export type TargetKind = (typeof TARGETS)[number];

/** Whether figures do not depend on the load of the machine, so that several runs go at once. */
export function isVirtual({ target }: { readonly target: TargetKind }): boolean {
  return target === "sim" || target === "computed";
}
