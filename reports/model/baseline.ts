// The file that `gate baseline` prints: the metrics of a set of runs, small enough to commit.

import { z } from "zod";

export const BASELINE_VERSION = 1;
export const BASELINE_KIND = "gate-baseline";

/** Earlier releases accept no other metrics in `figures`. */
export const SPEED_METRICS = ["opsPerSec", "p99", "p50", "mean", "p95", "p999", "max"] as const;

/**
 * Older versions counted failed operations as speed, and did not say in a baseline whether there
 * were any. Each may be in the same group as those before it.
 */
export const FAILED_OPERATIONS = ["none", "left out", "unknown", "counted"] as const;
export type FailedOperations = (typeof FAILED_OPERATIONS)[number];

const texts = z.record(z.string(), z.string());
export const baselineSchema = z.object({
  kind: z.literal(BASELINE_KIND),
  baselineVersion: z.literal(BASELINE_VERSION),
  title: z.string(),
  startedAt: z.string(),
  commit: z.string().optional(),
  machine: texts,
  configuration: texts,
  gate: z.array(z.string()).optional(),
  latencyUnit: z.string(),
  leftOut: z.array(z.string()).default([]),
  groups: z.array(
    z.object({
      of: z.string(),
      conditions: z.array(z.string()),
      failed: z.enum(FAILED_OPERATIONS).default("unknown"),
      figures: z.partialRecord(z.enum(SPEED_METRICS), z.array(z.number().nonnegative())),
      /** All other metrics. Earlier releases ignore this field, but refuse them in `figures`. */
      metrics: z.record(z.string(), z.array(z.number())).default({}),
    }),
  ),
});
