// This schema describes a row that is a phase of ageing.

import { z } from "zod";

const stopSchema = z.enum(["time", "disk"]);

export const ageingSchema = z.object({
  /** The name of the benchmark, which an experiment may have replaced in the row. */
  phase: z.string(),
  /** The limit at which the phase was stopped. The row's `operations` say how far it got. */
  stop: stopSchema.optional(),
  /** The first earlier phase that was stopped, so that the store holds other data than planned. */
  stoppedIn: z.string().optional(),
});

export type AgeingStop = z.infer<typeof stopSchema>;
