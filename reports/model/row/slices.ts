// This schema describes the time slices of a row.

import { z } from "zod";

export const slicesSchema = z.object({
  count: z.int(),
  /** The slices that earlier releases left out of the rate as disturbed; now always 0. */
  dropped: z.int(),
  /** The rates in the slices and in the stretches without a pause, with failed operations. */
  slicedOpsPerSec: z.number().optional(),
  unpausedOpsPerSec: z.number().optional(),
  /** In `choose` and `start` of earlier releases: the rate at the end of the warm-up. */
  warmupOpsPerSec: z.number().optional(),
  /** Set if an earlier release measured the row again without slices, which were contradicted. */
  contradicted: z.literal(true).optional(),
});
