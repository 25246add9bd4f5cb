// The schema of one point in the time series of a row.

import { z } from "zod";
import { latencySchema } from "./loop.ts";

/** One interval of a row, about a second long; those of the warm-up are included. */
export const intervalSchema = z.object({
  /** Offset from the start of the row, in milliseconds. */
  startMs: z.number(),
  durationMs: z.number(),
  /** Whether the interval is part of the warm-up, which the row's metrics exclude. */
  warmup: z.boolean(),
  operations: z.int().nonnegative(),
  errors: z.int().nonnegative(),
  /** The reads that were checked for staleness; absent if there were none. */
  checkedReads: z.int().nonnegative().optional(),
  /** Those of them that were stale. */
  staleReads: z.int().nonnegative().optional(),
  /** The latency of successful operations; absent if there were none or it was not recorded. */
  latencyNs: latencySchema.optional(),
  /** Histograms of service times by operation. */
  serviceHistograms: z.record(z.string(), z.string()).optional(),
  /** The `max` of each histogram, so that interval logs can be written without decoding them. */
  serviceMaxNs: z.record(z.string(), z.number()).optional(),
  /** Histograms of response times by operation; present in open loop only. */
  responseHistograms: z.record(z.string(), z.string()).optional(),
  responseMaxNs: z.record(z.string(), z.number()).optional(),
});
