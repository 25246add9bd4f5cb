// Defines the generated tables of docs/results/engines.md and of the README: which rows of which
// experiment each line shows. result-markdown.ts formats them.

import { decodeRowHistogram, getRowClock } from "../reports/analysis/latencies.ts";
import {
  CHOICE_OPS_PER_SEC,
  DISK_BYTES,
  findMetric,
  type Metric,
  OPS_PER_SEC,
  P99,
  PEAK_MEMORY,
  WRITE_AMPLIFICATION,
} from "../reports/analysis/metrics.ts";
import type { Row } from "../reports/model/result.ts";

export const EXPERIMENTS_DIR = "docs/results/experiments";
export const TABLE_PAGES = ["docs/results/engines.md", "README.md"];

/** The names of the files in `EXPERIMENTS_DIR`, in the order in which they are measured. */
export const EXPERIMENTS = [
  "sustained",
  "uncached-gets",
  "ycsb",
  "cached",
  "ten-million",
  "large-values",
  "small-cache",
  "unmapped-log",
  "threads",
] as const;
export type ExperimentName = (typeof EXPERIMENTS)[number];

/** The throughput of this experiment over time is drawn into this file, beside the first page. */
export const CHART = { experiment: "sustained", file: "sustained.svg" } as const;

export interface ResultLine {
  readonly experiment: ExperimentName;
  readonly label: string;
  readonly benchmark: string;
  /** `PEAK_MEMORY` is shown above that of the engine `null`. */
  readonly metric: Metric;
}

export interface ResultTable {
  /** The first column is compared with each of the others. */
  readonly columns: readonly string[];
  /** Returns the column of a row. Default: its engine. */
  readonly getColumn?: (row: Row) => string;
  readonly lines: readonly ResultLine[];
  /** Whether a cell has only its median, and the profiles are left out. Default: false. */
  readonly isSummary?: boolean;
}

const RATE = CHOICE_OPS_PER_SEC;
const P999 = findMetric("p999")!;
const LONGEST = findMetric("max")!;
/** Rows store no p99.99, so it is read from their histograms. */
const P9999: Metric = {
  ...P999,
  name: "p9999",
  read: (row) => decodeRowHistogram(row, getRowClock(row))?.valueAtPercentile(99.99),
};

/** The final size is left out, since it may include files that wait for their removal. */
const PEAK_DISK_BYTES: Metric = {
  ...PEAK_MEMORY,
  name: "peakDiskBytes",
  read: (row) => {
    const sampled = (row.samples ?? []).map(({ stats }) => stats.diskBytes ?? 0);
    return sampled.length === 0 ? undefined : Math.max(...sampled);
  },
};

const TREES = ["lsm", "rocksdb-native", "pebble", "fjall"];

function defineLines(experiment: ExperimentName) {
  return (label: string, benchmark: string, metric = RATE): ResultLine => {
    return { experiment, label, benchmark, metric };
  };
}

const cached = defineLines("cached");
const ycsb = defineLines("ycsb");
const smallCache = defineLines("small-cache");
const large = defineLines("large-values");
const sustained = defineLines("sustained");
const uncached = defineLines("uncached-gets");
const tenMillion = defineLines("ten-million");
const unmapped = defineLines("unmapped-log");
const threads = defineLines("threads");

const CACHED_LINES = [
  cached("gets", "readrandom"),
  cached("seeks", "seekrandom"),
  cached("memory during the gets", "readrandom", PEAK_MEMORY),
  cached("size on disk", "readrandom", DISK_BYTES),
  cached("scans of up to 1,000 records", "workloade"),
  cached("overwrites", "overwrite"),
  cached("their p99.9", "overwrite", P999),
  cached("the slowest overwrite", "overwrite", LONGEST),
  cached("memory during the overwrites", "overwrite", PEAK_MEMORY),
  cached("size on disk after them", "overwrite", DISK_BYTES),
  cached("records in sorted batches", "fillbatch"),
  cached("p99.9 of a batch", "fillbatch", P999),
];

/** The tables by the names that their markers have in the pages. */
export const RESULT_TABLES: Readonly<Record<string, ResultTable>> = {
  "cached-trees": {
    columns: TREES,
    // A driver's cost of a seek is a difference of two measurements, too rough to prove a lead.
    lines: CACHED_LINES.filter(({ benchmark }) => benchmark !== "seekrandom"),
  },
  "cached-others": {
    columns: ["lsm", "lmdb-native", "redb", "hashlog", "memory"],
    lines: CACHED_LINES,
  },
  "unmapped-log": {
    columns: ["lsm", "hashlog", "memory"],
    lines: [unmapped("overwrites", "overwrite")],
  },
  threads: {
    columns: ["two threads", "one thread"],
    getColumn: (row) => (row.generators?.length === 2 ? "two threads" : "one thread"),
    lines: [threads("gets", "readrandom"), threads("overwrites", "overwrite")],
  },
  ycsb: {
    columns: [...TREES, "lmdb-native"],
    lines: [
      ycsb("A: half updates", "workloada"),
      ycsb("without the final compactions and sync", "workloada", OPS_PER_SEC),
      ycsb("its write amplification", "workloada", WRITE_AMPLIFICATION),
      ycsb("its p99.9", "workloada", P999),
      ycsb("its memory", "workloada", PEAK_MEMORY),
      ycsb("F: read-modify-writes", "workloadf"),
      ycsb("B: 5 % updates", "workloadb"),
      ycsb("C: reads", "workloadc"),
      ycsb("its memory", "workloadc", PEAK_MEMORY),
      ycsb("D: reads of new records", "workloadd"),
      ycsb("E: short scans", "workloade"),
      ycsb("its p99.9", "workloade", P999),
      ycsb("its memory", "workloade", PEAK_MEMORY),
    ],
  },
  "small-cache": {
    columns: TREES,
    lines: [
      smallCache("YCSB A: half updates", "workloada"),
      smallCache("write amplification", "workloada", WRITE_AMPLIFICATION),
      smallCache("memory", "workloada", PEAK_MEMORY),
    ],
  },
  "large-values": {
    columns: [...TREES, "hashlog"],
    lines: [
      large("gets", "readrandom"),
      large("size on disk", "readrandom", DISK_BYTES),
      large("overwrites", "overwrite"),
      large("their p99.9", "overwrite", P999),
      large("size on disk after them", "overwrite", DISK_BYTES),
    ],
  },
  "ten-million": {
    columns: ["lsm", "rocksdb-native"],
    lines: [
      tenMillion("p99", "overwrite", P99),
      tenMillion("p99.9", "overwrite", P999),
      tenMillion("p99.99", "overwrite", P9999),
      tenMillion("memory", "overwrite", PEAK_MEMORY),
    ],
  },
  sustained: {
    columns: TREES,
    lines: [
      sustained("sequential puts", "fillseq"),
      sustained("their write amplification", "fillseq", WRITE_AMPLIFICATION),
      sustained("their p99.9", "fillseq", P999),
      sustained("the slowest put", "fillseq", LONGEST),
      sustained("overwrites", "overwrite"),
      sustained("without the final compactions", "overwrite", OPS_PER_SEC),
      sustained("their write amplification", "overwrite", WRITE_AMPLIFICATION),
      sustained("their p99", "overwrite", P99),
      sustained("their p99.9", "overwrite", P999),
      sustained("the slowest overwrite", "overwrite", LONGEST),
      sustained("their memory", "overwrite", PEAK_MEMORY),
      sustained("their largest size on disk", "overwrite", PEAK_DISK_BYTES),
    ],
  },
  "uncached-gets": {
    columns: [...TREES, "lmdb-native", "hashlog"],
    lines: [
      uncached("records in sorted batches", "fillbatch"),
      uncached("gets", "readrandom"),
      uncached("size on disk", "readrandom", DISK_BYTES),
    ],
  },
  summary: {
    columns: ["rocksdb-native", "pebble", "fjall", "lmdb-native", "lsm"],
    isSummary: true,
    lines: [
      cached("gets, all cached", "readrandom"),
      cached("scans, all cached", "workloade"),
      ycsb("half reads, half updates, data three times the cache", "workloada"),
      large("overwrites of 10 kB", "overwrite"),
      sustained("overwrites, 1.6 GB in 400 MiB of memory", "overwrite"),
      sustained("p99.9 latency of these overwrites", "overwrite", P999),
    ],
  },
};
