// Defines the generated tables of docs/results/engines.md and of the README: which rows of which
// experiment each line shows. result-markdown.ts formats them.

import {
  CHOICE_OPS_PER_SEC,
  DISK_BYTES,
  findMetric,
  type Metric,
  OPS_PER_SEC,
  P99,
  PEAK_MEMORY,
  WRITE_AMPLIFICATION,
} from "../../reports/analysis/metrics/metrics.ts";

export const EXPERIMENTS_DIR = "docs/results/experiments";
export const TABLE_PAGES = ["docs/results/engines.md", "README.md"];

/** The names of the files in `EXPERIMENTS_DIR`, in the order in which they are measured. */
export const EXPERIMENTS = [
  "commits",
  "mostly-reads",
  "feed",
  "queue",
  "uncached-gets",
  "cached",
  "ycsb",
  "large-values",
  "sustained",
] as const;
export type ExperimentName = (typeof EXPERIMENTS)[number];

/** The throughput of this experiment over time is drawn into this file, beside the first page. */
export const CHART = { experiment: "sustained", file: "sustained.svg" } as const;

export interface ResultLine {
  readonly experiment: ExperimentName;
  readonly label: string;
  readonly benchmark: string;
  /** The factors that tell the line's rows from others of its benchmark, each with its values. */
  readonly factors: Readonly<Record<string, readonly unknown[]>>;
  /** `PEAK_MEMORY` is shown above that of the engine `null`. */
  readonly metric: Metric;
}

/** All lines of a table are from one experiment. */
export interface ResultTable {
  /** The first engine is compared with each of the others. */
  readonly engines: readonly string[];
  readonly lines: readonly ResultLine[];
}

const RATE = CHOICE_OPS_PER_SEC;
const P50 = findMetric("p50")!;
const READ_P99 = findMetric("readP99")!;
const WRITE_P99 = findMetric("writeP99")!;
const P999 = findMetric("p999")!;
const LONGEST = findMetric("max")!;

/** The final size is left out, since it may include files that wait for their removal. */
const PEAK_DISK_BYTES: Metric = {
  ...PEAK_MEMORY,
  name: "peakDiskBytes",
  read: (row) => {
    const sampled = (row.samples ?? []).map(({ stats }) => stats.diskBytes ?? 0);
    return sampled.length === 0 ? undefined : Math.max(...sampled);
  },
};

export const NATIVE_LSM_TREES = ["rocksdb-native", "pebble", "badger", "fjall"];
export const B_TREES = ["lmdb-native", "bbolt", "redb", "sqlite-native"];
export const SERVICE_ENGINES = ["lsm", ...NATIVE_LSM_TREES, ...B_TREES];
const TREES = ["lsm", "rocksdb-native", "pebble", "fjall"];

function defineLines(
  experiment: ExperimentName,
  benchmark: string,
  factors: ResultLine["factors"] = {},
) {
  return (label: string, metric = RATE): ResultLine => {
    return { experiment, label, benchmark, factors, metric };
  };
}

const singleKeys = defineLines("commits", "mix", { part: ["single-keys", "single-keys-others"] });
const batches = defineLines("commits", "mix", { part: ["batches"] });
const mostlyReads = defineLines("mostly-reads", "mix");
const feed = defineLines("feed", "feed");
const syncedQueue = defineLines("queue", "queue", { part: ["synced", "synced-others"] });
const unsyncedQueue = defineLines("queue", "queue", { part: ["unsynced"] });
const singleReader = defineLines("uncached-gets", "readrandom", { clients: [1] });
const manyReaders = defineLines("uncached-gets", "readrandom", { clients: [16] });
const cachedGets = defineLines("cached", "readrandom");
const cachedScans = defineLines("cached", "workloade");
const ycsb = (letter: string) => defineLines("ycsb", `workload${letter}`);
const largeGets = defineLines("large-values", "readrandom");
const largePuts = defineLines("large-values", "overwrite");
const fill = defineLines("sustained", "fillseq");
const overwrites = defineLines("sustained", "overwrite");

/** The tables by the names that their markers have in the pages. */
export const RESULT_TABLES: Readonly<Record<string, ResultTable>> = {
  commits: {
    engines: SERVICE_ENGINES,
    lines: [singleKeys("keys, 1 per commit"), batches("keys, 100 per commit")],
  },
  "mostly-reads": {
    engines: SERVICE_ENGINES,
    lines: [
      mostlyReads("operations"),
      mostlyReads("read p99", READ_P99),
      mostlyReads("write p99", WRITE_P99),
      mostlyReads("memory", PEAK_MEMORY),
    ],
  },
  feed: {
    engines: SERVICE_ENGINES,
    lines: [feed("operations"), feed("p50 of all operations", P50), feed("scan p99", READ_P99)],
  },
  queue: {
    engines: SERVICE_ENGINES,
    lines: [
      syncedQueue("synced, 16 clients"),
      unsyncedQueue("unsynced, 1 client"),
      unsyncedQueue("its p99", P99),
    ],
  },
  "uncached-gets": {
    engines: SERVICE_ENGINES,
    lines: [singleReader("gets, 1 client"), manyReaders("gets, 16 clients")],
  },
  cached: {
    engines: [...TREES, "lmdb-native", "redb", "hashlog", "memory"],
    lines: [
      cachedGets("gets"),
      cachedGets("memory", PEAK_MEMORY),
      defineLines("cached", "seekrandom")("seeks"),
      cachedScans("scans of up to 1,000 records"),
      cachedScans("the slowest", LONGEST),
    ],
  },
  ycsb: {
    engines: [...TREES, "lmdb-native"],
    lines: [
      ycsb("a")("A: half updates"),
      ycsb("a")("without the final compactions and sync", OPS_PER_SEC),
      ycsb("f")("F: read-modify-writes"),
      ycsb("b")("B: 5 % updates"),
      ycsb("c")("C: reads"),
      ycsb("d")("D: reads of new records"),
      ycsb("e")("E: short scans"),
    ],
  },
  "large-values": {
    engines: [...TREES, "hashlog"],
    lines: [
      largeGets("gets"),
      largeGets("size on disk", DISK_BYTES),
      largePuts("overwrites"),
      largePuts("their write amplification", WRITE_AMPLIFICATION),
      largePuts("size on disk after them", DISK_BYTES),
    ],
  },
  sustained: {
    engines: TREES,
    lines: [
      fill("sequential puts"),
      overwrites("overwrites"),
      overwrites("without the final compactions", OPS_PER_SEC),
      overwrites("their write amplification", WRITE_AMPLIFICATION),
      overwrites("their p99", P99),
      overwrites("their p99.9", P999),
      overwrites("their largest size on disk", PEAK_DISK_BYTES),
    ],
  },
};

/** The lines of the README's table, which ranks `SERVICE_ENGINES`. */
export const SUMMARY_LINES: readonly ResultLine[] = [
  singleKeys("commits of 1 key"),
  batches("commits of 100 keys"),
  mostlyReads("80 % reads"),
  feed("feed"),
  syncedQueue("queue"),
  manyReaders("gets from the device"),
];
