// The output of `repair --json`.

import { z } from "zod";

/** Keys are written as text, or as "0x" and hex digits if they are not UTF-8 or begin with "0x". */
const keysSchema = z.array(z.string());

export const repairSchema = z.object({
  schemaVersion: z.literal(1),
  dir: z.string(),
  /** The directory of the repaired copy; absent if nothing could be read. */
  out: z.string().optional(),
  /** How much of the data was recovered. */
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
      /**
       * The number of lost keys that could be identified. `keys` lists the first 32 MiB of them.
       */
      keyCount: z.int(),
      keys: keysSchema,
      /** Whether further keys may have been lost that cannot be identified. */
      hasNameless: z.boolean(),
      /** For a damaged table, the inclusive range that contains the lost keys. */
      from: z.string().optional(),
      to: z.string().optional(),
    }),
  ),
  /** Keys whose recovered value may be stale, or that may have been deleted. */
  older: z.array(z.object({ dir: z.string(), keyCount: z.int(), keys: keysSchema })),
  /**
   * Damage for which the lost keys are unknown. Of the `count` recovered values that were written
   * before the damaged data, at most `atMost` may be stale.
   */
  suspect: z.array(
    z.object({ file: z.string(), offset: z.int(), count: z.int(), atMost: z.int() }),
  ),
  notes: z.array(z.object({ file: z.string(), message: z.string(), keys: keysSchema.optional() })),
});

export type RepairDocument = z.infer<typeof repairSchema>;
