// The space of a store that has not done the compactions that its writes call for.

import { z } from "zod";

/** Present only if the files of an idle engine were far larger than any sound engine's. */
export const unreclaimedSchema = z.object({
  /** The disk space of the store's files. */
  allocatedBytes: z.number().positive(),
  /** The most keys and values that the store has held at once, estimated from a sample. */
  liveBytes: z.number().positive(),
  /** Present if these sizes are those of a separate trial, which overwrote more than the run. */
  inProbe: z.literal(true).optional(),
});

export type Unreclaimed = z.infer<typeof unreclaimedSchema>;
