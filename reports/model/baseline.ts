// The file that `gate baseline` prints: the metrics of a set of runs, small enough to commit.

import { z } from "zod";

export const BASELINE_VERSION = 2;
export const BASELINE_KIND = "gate-baseline";

/** The throughput and the latencies, by their importance in a closed loop. */
export const SPEED_METRICS = ["opsPerSec", "p99", "p50", "mean", "p95", "p999", "max"] as const;

/**
 * How failed operations affect a baseline's throughput: there were none, they were excluded, it is
 * unknown, or they were counted. Older versions counted them, and did not record whether there were
 * any. When runs are grouped, the group takes the value that comes last in this list.
 */
export const FAILED_OPERATIONS = ["none", "left out", "unknown", "counted"] as const;
export type FailedOperations = (typeof FAILED_OPERATIONS)[number];

const stringRecord = z.record(z.string(), z.string());
const valuesSchema = z.record(z.string(), z.array(z.number()));
export const baselineSchema = z.object({
  kind: z.literal(BASELINE_KIND),
  baselineVersion: z.literal([1, BASELINE_VERSION]),
  title: z.string(),
  startedAt: z.string(),
  commit: z.string().optional(),
  machine: stringRecord,
  configuration: stringRecord,
  /** The metrics that the experiment's `gate` field selects for regression checks. */
  gate: z.array(z.string()).optional(),
  /** Whether the output of another tool ended without its optional last line, such as `PASS`. */
  lacksTrailer: z.literal(true).optional(),
  /** Describes what looked like a result in the output of another tool, and was not read. */
  unreadParts: z.array(z.string()).optional(),
  /** The revisions of ringbench's adapters by engine, where they are above 1. */
  adapters: z.record(z.string(), z.int().positive()).optional(),
  latencyUnit: z.string(),
  /** Describes each run that was excluded as unusable. */
  leftOut: z.array(z.string()).default([]),
  groups: z.array(
    z.object({
      /** The store and the benchmark, such as `hashlog readrandom`. */
      of: z.string(),
      conditions: z.array(z.string()),
      failed: z.enum(FAILED_OPERATIONS).default("unknown"),
      /** The value of each metric in each run. */
      figures: valuesSchema.refine(
        (values) => SPEED_METRICS.every((name) => !values[name]?.some((value) => value < 0)),
        "a throughput or latency is negative",
      ),
      /** In version 1: the values of the metrics other than throughput and latency. */
      metrics: valuesSchema.optional(),
      /** The latencies without what a late load generator may have added, where they differ. */
      floors: z.record(z.string(), z.array(z.number().positive())).optional(),
      /** The rates that are only lower bounds, because the load generator held up the clients. */
      heldUp: z.array(z.string()).optional(),
      /** Why a metric cannot meet an upper limit, such as too few operations for a percentile. */
      limitObstacles: stringRecord.optional(),
      /** For a share such as `staleReads`: the events and the operations of all runs. */
      events: z.record(z.string(), z.object({ count: z.number(), total: z.number() })).optional(),
      /** The part of a metric that is the overhead of a driver, where tables show it. */
      driverShares: z.record(z.string(), z.number().min(0).max(1)).optional(),
      /** In version 1: the metrics whose revision is at least 2. */
      redefined: z.array(z.string()).optional(),
      /** The `costsRevision` that has last changed a metric, if any has. */
      revisions: z.record(z.string(), z.int().positive()).optional(),
      /** Whether a single engine ran in time slices. Earlier releases did not record it. */
      sliced: z.boolean().optional(),
    }),
  ),
});

export type Baseline = z.infer<typeof baselineSchema>;
