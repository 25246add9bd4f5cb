// The output of `verify --json`.

import { z } from "zod";

export const verifySchema = z.object({
  schemaVersion: z.literal(1),
  dir: z.string(),
  engine: z.string(),
  format: z.int(),
  clean: z.boolean(),
  filesChecked: z.int(),
  recordsChecked: z.int(),
  bytesChecked: z.int(),
  /** Absent for a damaged store, which is not scanned. */
  liveRecords: z.int().optional(),
  /** The stores of a cluster. The counts above are sums over these stores. */
  stores: z
    .array(
      z.object({
        dir: z.string(),
        engine: z.string(),
        clean: z.boolean(),
        recordsChecked: z.int(),
      }),
    )
    .optional(),
  problems: z.array(
    z.object({
      file: z.string(),
      /** Offset in bytes. */
      offset: z.int(),
      message: z.string(),
      /** Advice on how to fix the problem. */
      cure: z.string(),
    }),
  ),
  /** Observations that are not damage, such as a torn log tail or unreferenced files. */
  notes: z.array(z.object({ file: z.string(), message: z.string() })),
});

export type VerifyDocument = z.infer<typeof verifySchema>;
