// Defines the published experiments, and what the table of each one shows.

import type { Metric } from "../../reports/analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  DISK_BYTES,
  ENGINE_MEMORY,
  findMetric,
  MAPPED_FILES,
  OPS_PER_SEC,
} from "../../reports/analysis/metrics/metrics.ts";

export const RESULTS_DIR = "docs/results";

/** The experiments of a folder are measured under the same conditions. */
export type ExperimentFolder = "grid" | "engines" | "own";

/** One row of a table, which compares the engines by this metric. */
export interface ShareLine {
  readonly label: string;
  readonly metric: Metric;
}

export interface PublishedExperiment {
  /** The name of its file, of its data, and of its region in a page. */
  readonly name: string;
  readonly folder: ExperimentFolder;
  readonly table: "levels" | "ageing" | "variants" | readonly ShareLine[];
  /** An experiment file cannot set environment variables. Its header says why it needs these. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly limitsMemory?: boolean;
}

const RATE = { label: "operations", metric: CHOICE_OPS_PER_SEC };
const READ_P99 = { label: "read p99", metric: findMetric("readP99")! };
const WRITE_P99 = { label: "write p99", metric: findMetric("writeP99")! };
const P50 = { label: "p50", metric: findMetric("p50")! };
const P999 = { label: "p99.9", metric: findMetric("p999")! };
const DISK = { label: "disk", metric: DISK_BYTES };
const MEMORY = { label: "memory", metric: ENGINE_MEMORY };
const MAPPED = { label: "mapped files", metric: MAPPED_FILES };
const DEVICE_BYTES = {
  label: "read from the device per get",
  metric: findMetric("deviceBytesReadPerOperation")!,
};
const UNSETTLED_RATE = { label: "without syncs and final compactions", metric: OPS_PER_SEC };
const MEMORIES = [MEMORY, MAPPED];
const UNSYNCED_LINES = [RATE, UNSETTLED_RATE, READ_P99, WRITE_P99, P999, DISK, ...MEMORIES];

/**
 * They are measured in this order. A closed loop of synced writers has no row for the write p99:
 * an engine that starves most clients has a low one, since their few writes hardly count.
 */
export const EXPERIMENTS: readonly PublishedExperiment[] = [
  { name: "grid-a", folder: "grid", table: "levels" },
  { name: "grid-b", folder: "grid", table: "levels" },
  { name: "grid-c", folder: "grid", table: "levels" },
  { name: "grid-two-centres", folder: "grid", table: "levels" },
  { name: "commits", folder: "engines", table: [RATE] },
  { name: "mostly-reads", folder: "engines", table: [RATE, READ_P99, ...MEMORIES] },
  { name: "fixed-rate", folder: "engines", table: [P50, READ_P99, WRITE_P99] },
  { name: "queue", folder: "engines", table: [RATE, READ_P99] },
  { name: "ycsb-a", folder: "engines", table: UNSYNCED_LINES },
  {
    name: "device-gets",
    folder: "engines",
    table: [RATE, READ_P99, DEVICE_BYTES],
    variables: { GOMAXPROCS: "128" },
    limitsMemory: true,
  },
  { name: "ageing", folder: "engines", table: "ageing" },
  { name: "own-a", folder: "own", table: UNSYNCED_LINES, limitsMemory: true },
  { name: "own-c", folder: "own", table: [RATE, READ_P99, ...MEMORIES] },
  { name: "own-e", folder: "own", table: [RATE, UNSETTLED_RATE, READ_P99, ...MEMORIES] },
  { name: "lsm-variants", folder: "own", table: "variants" },
];

/** Returns the path of the experiment's file, relative to `RESULTS_DIR`. */
export function getExperimentPath({ folder, name }: PublishedExperiment): string {
  return `experiments/${folder}/${name}.yaml`;
}

/** Returns the path of the experiment's result, relative to `RESULTS_DIR`. */
export function getDataPath({ name }: PublishedExperiment): string {
  return `data/${name}.json.gz`;
}
