// The document of `doctor --json`.

import { z } from "zod";

export const doctorSchema = z.object({
  schemaVersion: z.literal(1),
  fit: z.boolean(),
  /** Whether Ctrl-C ended the measurements early. */
  partial: z.boolean(),
  /** Checks, the worst first. */
  checks: z.array(
    z.object({
      name: z.string(),
      state: z.enum(["good", "poor", "unknown"]),
      found: z.string(),
      /** Remedy; empty when nothing is wrong. */
      cure: z.string(),
    }),
  ),
});

export type DoctorDocument = z.infer<typeof doctorSchema>;
