// The defaults that a node in a program shares with a node process. The node applies them, and the
// schema of a settings file (server/node-config.ts) only shows them, so the two cannot drift apart.

/** Benchmarks take these from here too, so that they measure the cluster that a user would run. */
export const CLUSTER_DEFAULTS = {
  engine: "lsm",
  /** The replicas of a key in each data centre, if it has that many nodes. */
  replicas: 3,
  conflicts: "dvv",
  durability: "group",
  repair: "background",
} as const;

export const NODE_DEFAULTS = {
  engine: CLUSTER_DEFAULTS.engine,
  /** The memory of each store. */
  cacheBytes: 64 * 1024 * 1024,
  upkeepBytesPerSecond: 8 * 1024 * 1024,
  hintWindowMs: 3 * 3_600_000,
  antiEntropyIntervalMs: 600_000,
  /** One at a time, the 128 partitions of three nodes would take over four minutes to repair. */
  concurrentPartitions: 16,
  tombstoneGraceMs: 600_000,
} as const;
