// The rounds of a setting that shared its cluster with other settings of R and W.

import { z } from "zod";

/** The part of a round in which the cluster had this setting. */
const sliceSchema = z.object({
  /** Successful operations per second. Their time includes `catchUpMs`. */
  opsPerSec: z.number(),
  /** The medians of reads and of writes, weighted by their shares; absent without latencies. */
  latencyNs: z.number().optional(),
  /** How long the replicas that the requests did not wait for were still busy with them. */
  catchUpMs: z.number().nonnegative(),
});

export const roundsSchema = z.object({
  /** The rows of a result that shared a cluster have the same value. */
  cluster: z.string(),
  /** The rows whose clusters alternated, and so ran during the same period, have the same value. */
  batch: z.string(),
  /** One entry for each round. The other fields of the row cover all of them. */
  slices: z.array(sliceSchema),
});

export type RoundSlice = z.infer<typeof sliceSchema>;
