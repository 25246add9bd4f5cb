// The JSON output of the `gate` commands, which check for performance regressions. "Base" is the
// reference version, and "head" is the version under test.

import { z } from "zod";

const stringRecordSchema = z.record(z.string(), z.string());
const verdictSchema = z.enum(["regressed", "improved", "unchanged", "new", "insufficient"]);
const trendVerdictSchema = verdictSchema.exclude(["new"]);

const estimateSchema = z.object({
  /** Positive when the metric rose, whether that is better or worse; null when untested. */
  changePercent: z.number().nullable(),
  /** Interval of the change at a confidence of 1 - alpha; null with too few runs. */
  ciPercent: z.tuple([z.number(), z.number()]).nullable(),
});

/** The output of `gate compare`. */
export const gateSchema = z.object({
  verdict: verdictSchema,
  /**
   * The metrics for which a slowdown of twice the minimum change is not ruled out, although they
   * have not regressed. With any, the gate has not shown that head is as fast as base.
   */
  inconclusive: z.array(z.string()),
  metrics: z.array(
    z.object({
      name: z.string(),
      unit: z.string(),
      /** Median over the runs; null without runs. */
      base: z.number().nullable(),
      head: z.number().nullable(),
      ...estimateSchema.shape,
      /** If the other fields are of a second round of `gate ab`: the estimate of the first. */
      firstRound: estimateSchema.optional(),
      /** Exact two-sided p; adjustedP is corrected for the number of metrics. */
      p: z.number(),
      adjustedP: z.number(),
      runs: z.object({ base: z.number(), head: z.number() }),
      verdict: verdictSchema,
      /** Present if the metric has an absolute limit. */
      limit: z.enum(["met", "violated", "undecided"]).optional(),
      /** Set for a count without noise. It is compared by value, so its p is 1. */
      byValue: z.literal(true).optional(),
      reason: z.string().optional(),
      /** For `insufficient`: approximate number of runs per side that would suffice. */
      runsNeeded: z.number().optional(),
    }),
  ),
  /** For the output of another tool: the benchmarks that only head has, and that only base has. */
  added: z.array(z.string()).readonly().optional(),
  removed: z.array(z.string()).readonly().optional(),
  /** Differences in machine or settings between base and head, which the user has allowed. */
  differences: z.array(z.string()).readonly(),
  notes: z.array(z.string()).readonly(),
  rules: z.object({ alpha: z.number(), minChangePercent: z.number() }),
});

const locationSchema = z.object({
  name: z.string(),
  /** Relative to the folder of the version if it lies there; absent unless it is a function. */
  file: z.string().optional(),
  /** The line in head at which the function begins. */
  line: z.int().positive().optional(),
});

const suspectSchema = locationSchema.extend({
  kind: z.enum(["function", "gc", "native", "waiting"]),
  /** Names the store and the workload. */
  label: z.string(),
  /**
   * The median time per operation, corrected for the speed of the machine. It includes the
   * built-in and native functions that the function calls.
   */
  baseNs: z.number(),
  headNs: z.number(),
  /** The one-sided p of the rise of its share, corrected for the number of candidates. */
  p: z.number(),
  /** Whether the content of `file` differs between the versions. */
  isFileChanged: z.boolean().optional(),
  /** The caller into which V8 inlined the function. The times are then those without inlining. */
  inlinedInto: locationSchema.optional(),
  /** The lines of other functions with this name in `file`, which the times include. */
  otherLines: z.array(z.int()).optional(),
  /** A function of base that is gone and took a similar time, so this may only be its new name. */
  replaces: z.string().optional(),
  /** Set if neither the function nor its callees rose with inlining off. */
  isUnconfirmed: z.literal(true).optional(),
});

/** An engine counter that rose, with its medians per operation and its corrected p. */
const counterSchema = z.object({
  label: z.string(),
  name: z.string(),
  base: z.number(),
  head: z.number(),
  p: z.number(),
});

const gateExplanationSchema = z.object({
  outcome: z.enum(["found", "no difference", "not profiled"]),
  /** The number of profiled processes per version, without those with inlining off. */
  samples: z.int().nonnegative(),
  /** At most three, in descending order of the time that they added. */
  suspects: z.array(suspectSchema).readonly(),
  counters: z.array(counterSchema).readonly(),
  /** Set if there is no suspect, but more profiles might have proven one. */
  isUndecided: z.literal(true).optional(),
  /** The path of the differential flame graph, relative to the working directory. */
  flameGraph: z.string().optional(),
  notes: z.array(z.string()).readonly(),
});

/** The output of `gate ab`. */
export const gateAbSchema = gateSchema.extend({
  /** The directory or commit that head was compared with, and why it was chosen. */
  base: z.object({ version: z.string(), reason: z.string() }),
  /** Present after a regression, or with `--explain`. The verdict does not depend on it. */
  explanation: gateExplanationSchema.optional(),
});

export const calibrationSchema = z.object({
  metrics: z.array(
    z.object({
      name: z.string(),
      runs: z.int(),
      /** Standard deviation between the runs, relative to their mean. */
      variationPercent: z.number(),
      /** The smallest detectable slowdown by the number of runs per side; null above 300 %. */
      smallestSlowdownPercent: z.record(z.string(), z.number().nullable()),
    }),
  ),
});

const trendSchema = z.object({
  verdict: trendVerdictSchema,
  metrics: z.array(
    z.object({
      name: z.string(),
      unit: z.string(),
      machine: stringRecordSchema,
      configuration: stringRecordSchema,
      conditions: z.array(z.string()).readonly(),
      /**
       * Whether the newest commit has this metric. If not, it does not affect the overall verdict.
       */
      current: z.boolean(),
      /** The number of results in the history that have this metric. */
      results: z.number(),
      verdict: trendVerdictSchema,
      /** Caveats about the verdict; absent if there are none. */
      notes: z.array(z.string()).readonly().optional(),
      changePoints: z.array(
        z.object({
          /** The index of the first result after the change, counting from the oldest result. */
          index: z.number(),
          /**
           * With 95 % confidence, the change came after the first commit and no later than the
           * second.
           */
          commits: z.tuple([z.string().nullable(), z.string().nullable()]),
          startedAt: z.string(),
          /** The mean of the metric before and after the change. */
          before: z.number(),
          after: z.number(),
          /**
           * Positive if the metric rose, whether that is better or worse; null if `before` is 0.
           */
          changePercent: z.number().nullable(),
          p: z.number(),
          verdict: z.enum(["regressed", "improved"]),
        }),
      ),
      /** Results that were excluded from change-point detection; absent if there are none. */
      outliers: z
        .array(
          z.object({
            index: z.number(),
            commit: z.string().nullable(),
            value: z.number(),
          }),
        )
        .optional(),
    }),
  ),
});

export const gateHistorySchema = z.union([
  trendSchema,
  /** With `--add`: how many results were new, and how many were already in the history. */
  z.object({ added: z.int(), known: z.int() }),
  /** With `--series`: the index of the first value after each change point. */
  z.object({ changePoints: z.array(z.int()) }),
]);

export type GateVerdict = z.infer<typeof verdictSchema>;
export type GateDocument = z.infer<typeof gateSchema>;
export type GateAbDocument = z.infer<typeof gateAbSchema>;
export type GateExplanation = z.infer<typeof gateExplanationSchema>;
export type GateSuspect = z.infer<typeof suspectSchema>;
export type GateCounter = z.infer<typeof counterSchema>;
export type CalibrationDocument = z.infer<typeof calibrationSchema>;
export type TrendVerdict = z.infer<typeof trendVerdictSchema>;
export type TrendDocument = z.infer<typeof trendSchema>;
export type GateHistoryDocument = z.infer<typeof gateHistorySchema>;
