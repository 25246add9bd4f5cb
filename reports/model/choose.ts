// The document of `choose --json`: which engine to use or, with `--try`, which settings.

import { z } from "zod";
import { choiceRowSchema, choiceSchema, neededSchema, pairSchema, scaleSchema } from "./choice.ts";
import { settingValuesSchema } from "./engine-settings.ts";
import { factorsSchema } from "./result.ts";

/** The throughput of a candidate divided by that of the defaults. */
const gainSchema = z.object({
  verdict: z.enum(["better", "worse", "equivalent", "inconclusive"]),
  ...pairSchema.pick({ ratio: true, ciPercent: true }).shape,
  ...neededSchema.shape,
});

/** Settings that were measured side by side with the defaults. */
const candidateSchema = choiceRowSchema.extend({
  /** The profiles that it combines; empty for the defaults. */
  profiles: z.array(z.string()).readonly(),
  /** All that differ from the defaults. */
  settings: settingValuesSchema,
  /** Why these settings may help. */
  why: z.string(),
  /** Absent for the defaults, and for a candidate without measurements. */
  gain: gainSchema.optional(),
});

/** One metric with the recommended settings and with the defaults; absent if not measured. */
const costSchema = z.object({ settings: z.number().optional(), defaults: z.number().optional() });

const tuningSchema = z.object({
  /**
   * `as-good`: the defaults stay, and `outcome` says why. `not-proved` follows an interrupt.
   * `failed`: the defaults could not be measured. `not-compared`: no profile could.
   */
  verdict: z.enum(["better", "as-good", "not-proved", "failed", "not-compared"]),
  /**
   * The verdict, with `as-good` split in three. `no-gain`: no profile is faster by the margin.
   * `inconclusive`: one may be. `no-candidate`: every profile failed or missed a requirement.
   */
  outcome: z.enum([
    "better",
    "no-gain",
    "inconclusive",
    "no-candidate",
    "not-proved",
    "failed",
    "not-compared",
  ]),
  /** The answer in sentences. */
  text: z.string(),
  engine: z.string(),
  /** The recommended settings. */
  settings: settingValuesSchema,
  /** The same as command-line arguments. */
  flags: z.array(z.string()),
  /** The file in which the command was saved with these settings. */
  file: z.string().optional(),
  /** The gain of the best settings other than the defaults, even if they are not recommended. */
  gain: gainSchema.extend({ settings: settingValuesSchema }).optional(),
  cost: z.object({ peakMemoryBytes: costSchema, diskBytes: costSchema }),
  /** The first stage: the defaults, then each profile. */
  tried: z.array(candidateSchema).readonly(),
  /** The second stage, on new stores: the defaults and one challenger. Absent if it did not run. */
  proof: z.array(candidateSchema).readonly().optional(),
  /** Present if a smaller store stood for the one that was asked for. */
  scale: scaleSchema.optional(),
  /** The noise of the first stage; absent if fewer than two candidates were measured. */
  noise: z
    .object({
      /** The standard deviation of the logarithm of the throughput; 0.05 is about 5 %. */
      deviation: z.number(),
      /** The value of `--seconds` that detects a gain of 15 % in spite of it. */
      secondsNeeded: z.number(),
    })
    .optional(),
  /** Compressed size / original size of the values, 0 to 1; absent for YCSB's own values. */
  compressionRatio: z.number().min(0).max(1).optional(),
  /** Number of trials of each candidate, by stage. */
  starts: z.object({ profiles: z.int().nonnegative(), proof: z.int().nonnegative() }),
});

/** What distinguishes one of several answers. */
const questionShape = {
  /** The settings in which the answers differ. */
  factors: factorsSchema,
  /** All settings of this answer. */
  config: z.record(z.string(), z.unknown()),
};

const answersSchema = z.object({
  answers: z.array(
    z.union([choiceSchema.extend(questionShape), tuningSchema.extend(questionShape)]),
  ),
});

/** A public format: only additions are allowed. */
export const chooseSchema = z.union([choiceSchema, tuningSchema, answersSchema]);

/** The answer of `choose --try`. */
export type TuningDocument = z.infer<typeof tuningSchema>;
/**
 * A choice of engines (it has `answer`), the settings that `--try` found (it has `verdict`), or
 * `answers` with one of either for each combination of the listed values.
 */
export type ChooseDocument = z.infer<typeof chooseSchema>;
