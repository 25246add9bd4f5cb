// An experiment's claim and its verdict, as stored in a result.

import { z } from "zod";

export const CLAIM_VERDICTS = ["holds", "fails", "undecided"] as const;

const caseSchema = z.object({
  verdict: z.enum(CLAIM_VERDICTS),
  /** The measured value, or the ratio of the claim's two sides; absent if no usable run has it. */
  measured: z.number().optional(),
  /** The confidence interval. The confidence level applies to all claims jointly. */
  interval: z.tuple([z.number(), z.number()]).optional(),
  /** Why the claim is undecided, or which of several comparisons decided it. */
  reason: z.string().optional(),
  /** The fault that a check found in the store, if that is why the claim is undecided. */
  failedCheck: z.string().optional(),
  /** What an undecided claim is missing, if anything: prediction, partner, metric or evidence. */
  lacks: z.string().optional(),
});

export const claimSchema = caseSchema.extend({
  /** The claim as written in the experiment file. */
  claim: z.string(),
  /** The value that the cited source reports, as text. */
  published: z.string().optional(),
  /** The publication that the claim comes from. */
  source: z.string().optional(),
  /** "here" marks a machine-dependent claim: a failure on another machine does not refute it. */
  holds: z.literal("here").optional(),
  /** The verdict in the original result, if this result is a reproduction. */
  before: z.enum(CLAIM_VERDICTS).optional(),
  /** The unit of `measured`: ops/s, ns, bytes, share, times, count or periods. */
  unit: z.string(),
  /** The version of the method that produced the verdict; absent for version 1. */
  method: z.int().positive().optional(),
  /**
   * Set for a claim about a maximum, such as `max`, whose upper limit applied to each run. Earlier
   * releases applied it to the median.
   */
  limitsEachRun: z.literal(true).optional(),
  /** A caveat about the verdict, for example that the other throughput metric contradicts it. */
  warning: z.string().optional(),
  /**
   * The setting of the case that is furthest from holding. The claim reports that case's values.
   */
  worst: z.string().optional(),
  /** One case for each setting that the claim leaves unspecified; absent if there is only one. */
  cases: z.array(caseSchema.extend({ setting: z.string() })).optional(),
});

export type ClaimVerdict = (typeof CLAIM_VERDICTS)[number];
export type ClaimCase = z.infer<typeof caseSchema>;
export type EvaluatedClaim = z.infer<typeof claimSchema>;

/** Represents an infinite ratio, because JSON cannot encode Infinity. */
export const UNBOUNDED = 1e300;

/** Begins the `source` of the claims that a repeat derives from its original result. */
export const RESULT_SOURCE_PREFIX = "the result of ";

export function isDerivedClaim({ source }: EvaluatedClaim): boolean {
  return source?.startsWith(RESULT_SOURCE_PREFIX) === true;
}
