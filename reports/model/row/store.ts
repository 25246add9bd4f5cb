// The parts of a store's name, and notes, as a result stores them.

import { z } from "zod";

/** A row's `engine` is a key that is made of these parts and of the row's `cluster`. */
export const storeSchema = z.object({
  /** The name that the engine or database declares, also if it came from a file. */
  engine: z.string(),
  /** The release or folder after `@`, if another version of the engine ran beside it. */
  version: z.string().optional(),
  /** The name that the user gave it: `as` in an experiment, or `LABEL=` in `--engines`. */
  label: z.string().optional(),
  /** The names that an experiment gave to its cluster, keyspace and consistency. */
  aliases: z.array(z.string()).optional(),
  /** The engine settings that distinguish it, as they were written. */
  settings: z.record(z.string(), z.string()).optional(),
});

export const noteSchema = z.object({
  /** Such as `memory-budget`, `unchecked` or `machine`. Later releases may add kinds. */
  kind: z.string(),
  /** How much it can change the answer: from 0, not at all, to 4, unfair or unsafe. */
  weight: z.int().nonnegative(),
  text: z.string(),
  /** Names the advice that reports add to the text, such as `more-clients`. */
  fix: z.string().optional(),
});

export type Store = z.infer<typeof storeSchema>;
