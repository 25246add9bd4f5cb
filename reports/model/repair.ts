// The document of `repair --json`.

import { z } from "zod";

/** A key is its text, or "0x" and hexadecimal digits if it is not UTF-8 or begins with "0x". */
const keysSchema = z.array(z.string());

export const repairSchema = z.object({
  schemaVersion: z.literal(1),
  dir: z.string(),
  /** The new folder; absent when nothing could be read. */
  out: z.string().optional(),
  saved: z.enum(["all", "part", "nothing"]),
  recordsSaved: z.int(),
  stores: z.array(z.object({ dir: z.string(), engine: z.string(), recordsSaved: z.int() })),
  lost: z.array(
    z.object({
      file: z.string(),
      /** Offset in bytes. */
      offset: z.int(),
      bytes: z.int(),
      message: z.string(),
      /** The number of lost keys that are known, of which `keys` has the first 32 MiB. */
      keyCount: z.int(),
      keys: keysSchema,
      /** Whether other keys may be lost whose names are gone as well. */
      hasNameless: z.boolean(),
      /** In a table, lost keys are between these, inclusive. */
      from: z.string().optional(),
      to: z.string().optional(),
    }),
  ),
  /** Keys whose values may be older than the last, or that may have been deleted. */
  older: z.array(z.object({ dir: z.string(), keyCount: z.int(), keys: keysSchema })),
  /**
   * Where lost keys are not certain: of `count` other values, which are from before the loss, at
   * most `atMost` may be older than the last.
   */
  suspect: z.array(
    z.object({ file: z.string(), offset: z.int(), count: z.int(), atMost: z.int() }),
  ),
  notes: z.array(z.object({ file: z.string(), message: z.string(), keys: keysSchema.optional() })),
});

export type RepairDocument = z.infer<typeof repairSchema>;
