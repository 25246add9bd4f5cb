// The workloads on which ringbench is compared with plain programs.

export const C_ENGINES = ["sqlite-native", "lmdb-native", "rocksdb-native"] as const;
export const ENGINES = ["pebble", "badger", "bbolt", "fjall", "redb", ...C_ENGINES] as const;
export type EngineName = (typeof ENGINES)[number];

/** A uniform `mix` on one engine. Its shares are percentages. */
export interface ClientsWorkload {
  readonly engine: EngineName;
  readonly clients: number;
  readonly shares: { readonly read: number; readonly update: number; readonly scan: number };
  /** The keys of each write, which all count as operations. Default: 1. */
  readonly batch?: number;
  readonly records: number;
  readonly valueBytes: number;
  readonly durability: "os" | "group";
  /** A count rather than a time, so that both sides begin to measure on a store of the same age. */
  readonly warmupOperations: number;
}

export interface RunValues {
  readonly opsPerSec: number;
  /** 0 without reads. */
  readonly readP99Ns: number;
}

export interface ClientsCase {
  /** The title of the table's row for each value that is compared. */
  readonly titles: Partial<Record<keyof RunValues, string>>;
  readonly engines: readonly EngineName[];
  createWorkload(engine: EngineName): ClientsWorkload;
}

/** These are the records of `choose --data 40MB`, with its default sizes of keys and values. */
const STORE = { records: 100_825, valueBytes: 400, durability: "group" } as const;
/** A quarter of them fit in the smallest cache, which is the 16 MiB that fjall has for blocks. */
const CACHED_RECORDS = 25_206;
/** The commits of 16 clients in about a second. */
const WARMUP_COMMITS: Record<EngineName, number> = {
  pebble: 16_000,
  badger: 3200,
  bbolt: 1600,
  fjall: 4800,
  redb: 1600,
  "sqlite-native": 1600,
  "lmdb-native": 1600,
  "rocksdb-native": 16_000,
};
/** The keys that 4 clients write in batches of 100 in about half a second. */
const WARMUP_BATCHED_KEYS: Record<EngineName, number> = {
  pebble: 40_000,
  badger: 40_000,
  bbolt: 8000,
  fjall: 40_000,
  redb: 8000,
  "sqlite-native": 8000,
  "lmdb-native": 8000,
  "rocksdb-native": 40_000,
};

function createSyncedWorkload(engine: EngineName, read: number): ClientsWorkload {
  const shares = { read, update: 100 - read, scan: 0 };
  const warmupOperations = (100 * WARMUP_COMMITS[engine]) / shares.update;
  return { ...STORE, engine, clients: 16, shares, warmupOperations };
}

export const CASES = {
  mixed: {
    titles: {
      opsPerSec: "16 clients, 80 % reads, `group`",
      readP99Ns: "read p99 of 16 clients, 80 % reads",
    },
    engines: ENGINES,
    createWorkload: (engine) => createSyncedWorkload(engine, 80),
  },
  writes: {
    titles: { opsPerSec: "16 clients, only writes, `group`" },
    engines: ENGINES,
    createWorkload: (engine) => createSyncedWorkload(engine, 0),
  },
  batches: {
    titles: { opsPerSec: "4 clients, batches of 100 random keys, `group`" },
    engines: ENGINES,
    createWorkload: (engine) => ({
      ...STORE,
      engine,
      clients: 4,
      shares: { read: 0, update: 100, scan: 0 },
      batch: 100,
      warmupOperations: WARMUP_BATCHED_KEYS[engine],
    }),
  },
  reads: {
    titles: { opsPerSec: "2 clients, only cached reads" },
    engines: ENGINES,
    createWorkload: (engine) => ({
      ...STORE,
      engine,
      clients: 2,
      shares: { read: 100, update: 0, scan: 0 },
      records: CACHED_RECORDS,
      warmupOperations: 200_000,
    }),
  },
  scans: {
    titles: { opsPerSec: "one client, scans of 50, against the native loop" },
    engines: ["lmdb-native"],
    createWorkload: (engine) => ({
      engine,
      clients: 1,
      shares: { read: 0, update: 0, scan: 100 },
      records: 500_000,
      // This is RB_LOOP_VALUE_BYTES of ringbench_driver.h.
      valueBytes: 100,
      durability: "os",
      warmupOperations: 100_000,
    }),
  },
} as const satisfies Readonly<Record<string, ClientsCase>>;

export type CaseName = keyof typeof CASES;
