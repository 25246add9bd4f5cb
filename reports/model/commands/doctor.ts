// The output of `doctor --json`.

import { z } from "zod";

export const doctorSchema = z.object({
  schemaVersion: z.literal(1),
  /** Whether the machine is suitable for benchmarking. */
  fit: z.boolean(),
  /** Whether Ctrl-C ended the measurements early. */
  partial: z.boolean(),
  /** The checks, worst first. */
  checks: z.array(
    z.object({
      name: z.string(),
      state: z.enum(["good", "poor", "unknown"]),
      /** What the check observed, as text. */
      found: z.string(),
      /** Advice on how to fix the problem; empty if nothing is wrong. */
      cure: z.string(),
    }),
  ),
});

export type DoctorDocument = z.infer<typeof doctorSchema>;
