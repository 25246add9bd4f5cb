// A claim of an experiment with its verdict, as a result stores it.

import { z } from "zod";

export const CLAIM_VERDICTS = ["holds", "fails", "undecided"] as const;

const caseSchema = z.object({
  verdict: z.enum(CLAIM_VERDICTS),
  /** The value, or its ratio to that of the other side; absent if no usable run has it. */
  measured: z.number().optional(),
  /** Where the true value is, with the confidence of all claims together. */
  interval: z.tuple([z.number(), z.number()]).optional(),
  /** Why nothing is decided, or what of several comparisons decided it. */
  reason: z.string().optional(),
});

export const claimSchema = caseSchema.extend({
  /** As it stands in the experiment. */
  claim: z.string(),
  /** What the source has measured, as text. */
  published: z.string().optional(),
  source: z.string().optional(),
  /** Whether it may fail on another machine, which then decides nothing. */
  holds: z.literal("here").optional(),
  /** The verdict in the result that this one repeats. */
  before: z.enum(CLAIM_VERDICTS).optional(),
  /** Of `measured`: ops/s, ns, bytes, share, times, count, periods. */
  unit: z.string(),
  /** The version of the method that gave the verdict; absent for 1. */
  method: z.int().positive().optional(),
  /** What a reader may get wrong about the verdict, as that the other rate disagrees. */
  warning: z.string().optional(),
  /** The setting of the case that is farthest from holding; the claim has its values. */
  worst: z.string().optional(),
  /** Each setting that the claim does not name; absent for a single one. */
  cases: z.array(caseSchema.extend({ setting: z.string() })).optional(),
});

export type ClaimVerdict = (typeof CLAIM_VERDICTS)[number];
export type ClaimCase = z.infer<typeof caseSchema>;
export type JudgedClaim = z.infer<typeof claimSchema>;

/** Stands for an infinite ratio, which JSON does not have. */
export const UNBOUNDED = 1e300;
