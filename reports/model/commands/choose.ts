// The output of `choose --json`: which engine to use or, with `--try`, which settings.

import { z } from "zod";
import {
  candidateSchema,
  choiceSchema,
  deadlineNoteSchema,
  gainSchema,
  scaleSchema,
} from "../choice.ts";
import { settingValuesSchema } from "../engine-settings.ts";
import { factorsSchema } from "../result.ts";

/** One metric with the recommended settings and with the defaults; absent if not measured. */
const costSchema = z.object({ settings: z.number().optional(), defaults: z.number().optional() });

/** A tuning profile that `--try` did not measure, because it cannot help the workload. */
const skippedProfileSchema = z.object({
  engine: z.string(),
  name: z.string(),
  /** The property of the workload that rules the profile out, such as "no writes". */
  reason: z.string(),
});

export type SkippedProfile = z.infer<typeof skippedProfileSchema>;

/** The fields of `--try` with any number of engines. */
const tryShape = {
  skippedProfiles: z.array(skippedProfileSchema).readonly().optional(),
  /** The file in which the command was saved with the recommended settings. */
  file: z.string().optional(),
  /** The files with these settings in an engine's own syntax, by the `engine` of its row. */
  exportedFiles: z.record(z.string(), z.string()).optional(),
};

const rankingSchema = choiceSchema.extend(tryShape);

const tuningSchema = z.object({
  /**
   * `as-good`: keep the defaults; `outcome` gives the reason. `not-proved`: an interrupt or the
   * deadline came before a gain was confirmed. `failed`: the defaults could not be measured.
   * `not-compared`: no profile could be measured.
   */
  verdict: z.enum(["better", "as-good", "not-proved", "failed", "not-compared"]),
  /**
   * The verdict, with `as-good` split into three cases. `no-gain`: no profile is faster by at least
   * the equivalence margin. `inconclusive`: a profile may be faster. `no-candidate`: every profile
   * failed or missed a requirement.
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
  /** The recommendation as prose. */
  text: z.string(),
  engine: z.string(),
  /** The recommended settings. */
  settings: settingValuesSchema,
  /** The recommended settings as command-line arguments. */
  flags: z.array(z.string()),
  ...tryShape,
  /** The gain of the best settings other than the defaults, even if they are not recommended. */
  gain: gainSchema.extend({ settings: settingValuesSchema }).optional(),
  cost: z.object({ peakMemoryBytes: costSchema, diskBytes: costSchema }),
  /** The first stage: the defaults, then each profile. */
  tried: z.array(candidateSchema).readonly(),
  /**
   * The second stage, which measures the defaults and the best candidate again on new stores.
   * Absent if it did not run.
   */
  proof: z.array(candidateSchema).readonly().optional(),
  /** Present if the requested store size was scaled down. */
  scale: scaleSchema.optional(),
  /** Present if a deadline cut the measurement short. */
  deadline: deadlineNoteSchema.optional(),
  /** The noise of the first stage; absent if fewer than two candidates were measured. */
  noise: z
    .object({
      /** The standard deviation of the logarithm of the throughput; 0.05 is about 5 %. */
      deviation: z.number(),
      /** The value of `--seconds` needed to detect a gain of 15 % at this noise level. */
      secondsNeeded: z.number(),
    })
    .optional(),
  /** Compressed size / original size of the values, 0 to 1; absent for YCSB's own values. */
  compressionRatio: z.number().min(0).max(1).optional(),
  /** Number of trials of each candidate, by stage. */
  starts: z.object({ profiles: z.int().nonnegative(), proof: z.int().nonnegative() }),
});

/** The fields that identify an answer when the command ran for several combinations of options. */
const questionShape = {
  /** The settings in which the answers differ. */
  factors: factorsSchema,
  /** All settings of this answer. */
  config: z.record(z.string(), z.unknown()),
};

const answersSchema = z.object({
  answers: z.array(
    z.union([rankingSchema.extend(questionShape), tuningSchema.extend(questionShape)]),
  ),
});

/** A public format: only additions are allowed. */
export const chooseSchema = z.union([rankingSchema, tuningSchema, answersSchema]);

/** The output of `choose --try`. */
export type TuningDocument = z.infer<typeof tuningSchema>;
/**
 * One of three forms: an engine recommendation (with `answer`), the settings that `--try` found
 * (with `verdict`), or `answers`, which holds one of those two for each combination of the listed
 * option values.
 */
export type ChooseDocument = z.infer<typeof chooseSchema>;
