// The field `agreement` of a result: how a repeat compares with its original (agreement.ts).

import { z } from "zod";

/** From the most serious. `changed`: the order is not contradicted, but the ratio is another. */
export const OUTCOMES = ["disagrees", "changed", "inconclusive", "agrees"] as const;

const outcomeSchema = z.enum(OUTCOMES);
const runsSchema = z.array(z.tuple([z.int(), z.number().positive()])).min(1);

const setSchema = z.object({
  title: z.string(),
  metric: z.string(),
  /** The number and the value of each run; absent where a result does not rank the entry. */
  entries: z.array(
    z.object({ name: z.string(), before: runsSchema.optional(), now: runsSchema.optional() }),
  ),
});

const ratioSchema = z.object({
  verdict: z.enum(["better", "worse", "equivalent", "inconclusive"]),
  ratio: z.number(),
  interval: z.tuple([z.number(), z.number()]),
  runsNeeded: z.int().exactOptional(),
});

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
  /** The version of the method that gave the outcomes. */
  method: z.int().positive(),
  /** The most serious outcome of a pair; absent if the original decided none. */
  outcome: outcomeSchema.optional(),
  /** The number of pairs with each outcome. */
  counts: z.record(outcomeSchema, z.int()),
  /** The most serious pairs. */
  pairs: z.array(pairSchema),
  /** Pairs, entries and values that were left out, with some of their names. */
  notCompared: z.array(z.object({ reason: z.string(), names: z.string() })),
  /** The values from which all pairs follow. */
  sets: z.array(setSchema),
});

export type Agreement = z.infer<typeof agreementSchema>;
export type Outcome = z.infer<typeof outcomeSchema>;
export type RepeatedSet = z.infer<typeof setSchema>;
export type ComparedPair = z.infer<typeof pairSchema>;
