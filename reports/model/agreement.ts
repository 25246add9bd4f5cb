// The `agreement` field of a result, which records how a reproduction compares with the original
// result (computed in analysis/agreement.ts).

import { z } from "zod";

/**
 * Most serious first. `changed` means that the order is not contradicted, but the ratio differs.
 */
export const OUTCOMES = ["disagrees", "changed", "inconclusive", "agrees"] as const;

const outcomeSchema = z.enum(OUTCOMES);
const runsSchema = z.array(z.tuple([z.int(), z.number().positive()])).min(1);

const setSchema = z.object({
  title: z.string(),
  metric: z.string(),
  /**
   * Each run is `[run number, value]`. `before` (the original) or `now` (the reproduction) is
   * absent if that result does not rank the entry.
   */
  entries: z.array(
    z.object({
      name: z.string(),
      before: runsSchema.optional(),
      now: runsSchema.optional(),
      /** For a driver: how many times better the values would be without its adapter. */
      overheadFactors: z.object({ before: z.number().min(1), now: z.number().min(1) }).optional(),
      /** For a simulation: the relative error of its model. */
      modelErrors: z.object({ before: z.number(), now: z.number() }).optional(),
    }),
  ),
});

const ratioSchema = z.object({
  verdict: z.enum(["better", "worse", "equivalent", "inconclusive"]),
  ratio: z.number(),
  interval: z.tuple([z.number(), z.number()]),
  runsNeeded: z.int().exactOptional(),
});

/** Two entries (stores or configurations) of one comparison set, named by its title in `set`. */
const pairSchema = z.object({
  set: z.string(),
  metric: z.string(),
  /** The ratios are a / b, and a was ahead in the original. */
  a: z.string(),
  b: z.string(),
  before: ratioSchema,
  now: ratioSchema,
  outcome: outcomeSchema,
});

export const agreementSchema = z.object({
  /** The version of the comparison method that produced the outcomes. */
  method: z.int().positive(),
  /** The most serious outcome of any pair; absent if the original had no conclusive pair. */
  outcome: outcomeSchema.optional(),
  /** The number of pairs with each outcome. */
  counts: z.record(outcomeSchema, z.int()),
  /** The pairs with the most serious outcomes. */
  pairs: z.array(pairSchema),
  /** The pairs, entries and values that were not compared: the reason and some of their names. */
  notCompared: z.array(z.object({ reason: z.string(), names: z.string() })),
  /** The per-run values from which all pairs can be recomputed. */
  sets: z.array(setSchema),
});

export type Agreement = z.infer<typeof agreementSchema>;
export type Outcome = z.infer<typeof outcomeSchema>;
export type RepeatedSet = z.infer<typeof setSchema>;
export type ComparedPair = z.infer<typeof pairSchema>;
