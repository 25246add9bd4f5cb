import { z } from "zod";

/** A fault that was injected into a cluster. */
export const faultSchema = z.object({
  /** kill, restart, pause, partition, slow, dc-loss, disk-loss, join, leave, promote, command. */
  kind: z.string(),
  /** Offset from the start of the row, in milliseconds. */
  atMs: z.number(),
  /** Duration in milliseconds; absent when the fault lasted to the end of the run. */
  forMs: z.number().optional(),
  /** The affected nodes or data centres. For `command`, the command line without passwords. */
  of: z.array(z.string()),
});
