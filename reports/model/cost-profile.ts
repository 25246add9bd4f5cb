// A cost profile: the CPU time that a node spends on its messages with one engine. It gives
// simulated nodes their capacity. `quorum --calibrate` writes it, and `--costs` reads it.

import { z } from "zod";

export const COST_PROFILE_FORMAT = "ringbench-costs-1";

/** The largest values to which a profile is fitted. */
export const CALIBRATED_VALUE_BYTES = 4000;

/** The kinds of work that a profile does not price (analysis/quorum/model-limits.ts). */
export const unmodelledWorkSchema = z.enum(["scans", "large values", "uncached data"]);

/** With larger costs, a few dozen requests at once would time out. */
const COST_US_MAX = 10_000;
const SYNC_US_MAX = 1e6;

const costSchema = z.number().min(0).max(COST_US_MAX);
const errorSchema = z.number().min(0).lt(1, "an error is a fraction below 1, such as 0.1 for 10 %");

/** The median relative errors of the simulation against real nodes; 0.1 is 10 %. */
const modelErrorSchema = z.object({
  throughput: errorSchema,
  p50: errorSchema,
  p99: errorSchema,
});

/** This is a public format: only additions are allowed. */
export const costProfileSchema = z.object({
  format: z.literal(COST_PROFILE_FORMAT),
  /** The engine that the nodes ran, as it is named in `--engine`. */
  engine: z.string().min(1),
  /** The fingerprint of a user's engine and its imports; absent in earlier releases. */
  code: z.string().optional(),
  /** The model of the processor on which they ran. */
  cpu: z.string(),
  /** The time of a fixed piece of work on that processor. Earlier releases did not measure it. */
  probeUs: z.number().positive().optional(),
  /** The cost of sending a frame, which holds all pending messages to one peer. */
  frameUs: costSchema.positive(),
  /**
   * The cost of reading a socket, however many frames it delivers. Earlier releases did not measure
   * it, and charged `frameUs` for each received frame.
   */
  socketReadUs: costSchema.optional(),
  /** The additional cost of that read after a wait of 1 ms; absent in earlier releases. */
  wakeUs: costSchema.optional(),
  /** The cost of a received message. */
  messageUs: costSchema,
  /** The additional cost of a message from a client; absent in earlier releases. */
  requestUs: costSchema.optional(),
  /** The additional cost of a message that makes the engine write. */
  writeUs: costSchema,
  /** The cost of committing the writes of one socket read; absent in earlier releases. */
  commitUs: costSchema.optional(),
  /** The cost of 1000 bytes that are sent or received. */
  kilobyteUs: costSchema,
  /** Equally likely ratios of the actual to the expected cost of a step. */
  spread: z
    .array(z.number().positive())
    .min(1)
    .refine((all) => Math.abs(all.reduce((a, b) => a + b, 0) / all.length - 1) < 0.05, {
      message: "its mean must be 1",
    }),
  /** The durations of a sync, as quantiles at equal steps of probability from 0 to 1. */
  syncUs: z
    .array(z.number().min(0).max(SYNC_US_MAX))
    .min(2)
    .refine((all) => all.every((us, i) => us >= (all[i - 1] ?? 0)), {
      message: "the quantiles must not decrease",
    }),
  /**
   * How many times as much CPU time the same work took on nodes that were slowed down by sleeping.
   * It is used only to compare the simulation with such nodes.
   */
  sleepFactor: z.number().positive().optional(),
  /** Measured on loads that the costs were not fitted to. */
  error: modelErrorSchema,
  /** The error to quote, if it was measured for this profile. Default: that of the model. */
  independentError: modelErrorSchema.optional(),
});

/** The profile of a simulated run, as its row records it. */
export const usedProfileSchema = z.object({
  /** The name of a built-in profile, or the path of a file. */
  name: z.string(),
  /** A digest of the costs. Rows with different digests come from different models. */
  digest: z.string(),
  /** The processor on which the costs and their error were measured; absent in earlier releases. */
  cpu: z.string().optional(),
  /** The error that the calibration of the profile found. */
  error: modelErrorSchema,
  /**
   * The error that answers quote and allow for: that of the model on independent cases, or `error`
   * where that is larger. Absent in earlier releases.
   */
  independentError: modelErrorSchema.optional(),
  /** The median duration of a sync; present if the nodes synced their writes. */
  syncUs: z.number().optional(),
  /** The size of the largest value that the nodes stored; absent in earlier releases. */
  valueBytesMax: z.int().optional(),
  /** The size of all records that were written, with their keys; absent in earlier releases. */
  writtenBytes: z.int().optional(),
  /** The engine that stored the data, if the row's own engine cannot run in virtual time. */
  simulatedAs: z.string().optional(),
});

export type SavedCostProfile = z.infer<typeof costProfileSchema>;
/** A profile with all costs, as this release measures it. */
export type CostProfile = SavedCostProfile &
  Record<"socketReadUs" | "wakeUs" | "requestUs" | "commitUs", number>;
export type UsedProfile = z.infer<typeof usedProfileSchema>;
export type UnmodelledWork = z.infer<typeof unmodelledWorkSchema>;
export type ModelError = z.infer<typeof modelErrorSchema>;
