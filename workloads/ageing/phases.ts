// The phases in which a store ages. Each is a benchmark that runs on the store as the earlier ones
// have left it.

export interface AgeingPhase {
  readonly name: string;
  /**
   * - `append`: puts of new keys, in order.
   * - `overwrite` and `read`: puts or gets of random live keys.
   * - `delete`: deletes of the oldest keys, in order.
   * - `seek`: seeks to the first live key, for a fixed time.
   */
  readonly action: "append" | "overwrite" | "read" | "delete" | "seek";
  /** The number of operations, as a fraction of the records; 0 for a phase that is timed. */
  readonly share: number;
  /** The executor puts the store into this state before the operations begin. */
  readonly condition?: "empty" | "killed" | "idle" | "snapshot" | "released";
}

/** A B-tree copies about four pages for each commit under a snapshot, so few commits suffice. */
const SNAPSHOT_SHARE = 0.02;
const DELETED_SHARE = 0.9;

/** In execution order. */
const AGEING_PHASES: readonly AgeingPhase[] = [
  { name: "age-fill", action: "append", share: 1, condition: "empty" },
  { name: "age-overwrite-1", action: "overwrite", share: 1 },
  { name: "age-overwrite-2", action: "overwrite", share: 1 },
  { name: "age-overwrite-3", action: "overwrite", share: 1 },
  { name: "age-reopen", action: "read", share: 0.02, condition: "killed" },
  { name: "age-seek-full", action: "seek", share: 0 },
  { name: "age-delete", action: "delete", share: DELETED_SHARE },
  { name: "age-seek", action: "seek", share: 0 },
  { name: "age-idle", action: "seek", share: 0, condition: "idle" },
  { name: "age-refill", action: "append", share: DELETED_SHARE },
  { name: "age-control", action: "overwrite", share: SNAPSHOT_SHARE },
  { name: "age-snapshot", action: "overwrite", share: SNAPSHOT_SHARE, condition: "snapshot" },
  { name: "age-release", action: "overwrite", share: SNAPSHOT_SHARE, condition: "released" },
];

/** An engine that returns space by a slower timer is reported as not returning it in this time. */
export const IDLE_SECONDS = 10;

/** The default data exceed the default cache, and take a B-tree about a minute. */
export const AGEING_SIZES = { records: 100_000, valueBytes: 400 } as const;

/** The name that stands for the whole sequence. */
export const AGEING = "ageing";

/** The sequence ends with db_bench's `compact`, which has no keys of its own. */
export const AGEING_BENCHMARKS: readonly string[] = [
  ...AGEING_PHASES.map(({ name }) => name),
  "compact",
];

export function findAgeingPhase(name: string): AgeingPhase | undefined {
  return AGEING_PHASES.find((phase) => phase.name === name);
}

export function countPhaseOperations({ share }: AgeingPhase, records: number): number {
  return share === 0 ? 0 : Math.max(1, Math.floor(share * records));
}
