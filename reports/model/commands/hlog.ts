// The output of `hlog --json`: the summary of an HdrHistogram interval log.

import { z } from "zod";

/** Values are in the unit of the log, unscaled. */
const statisticsSchema = z.object({
  intervals: z.int(),
  totalCount: z.number(),
  p50: z.number(),
  p99: z.number(),
  p999: z.number(),
  max: z.number(),
  mean: z.number(),
});

export const logSummarySchema = statisticsSchema.extend({
  /** Start of the log in seconds since the epoch; 0 when the log does not give it. */
  startTimeSeconds: z.number(),
  /** Unit of the values; null when the log does not name it. */
  unit: z.string().nullable(),
  /**
   * The number of intervals that `--from` dropped for starting before the log's start; absent if 0.
   */
  beforeStart: z.int().optional(),
  /** The statistics per tag, in order of first appearance. `tag` is null for untagged intervals. */
  tags: z.array(statisticsSchema.extend({ tag: z.string().nullable() })),
});

export type LogStatistics = z.infer<typeof statisticsSchema>;
export type LogSummary = z.infer<typeof logSummarySchema>;
