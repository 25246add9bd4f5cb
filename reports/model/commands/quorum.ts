// The output of `quorum --json` and `quorum --predict --json`.

import { z } from "zod";
import { answerSchema, factorsSchema } from "../result.ts";
import { quorumRowSchema, readModeSchema } from "./quorum-row.ts";

/** A recommended quorum. It has `level`, or `readLevel` and `writeLevel` if the two differ. */
const adviceSchema = z.object({
  r: z.int(),
  w: z.int(),
  level: z.string().optional(),
  readLevel: z.string().optional(),
  writeLevel: z.string().optional(),
});

/** The answer across engines, policies and nodes, for one value of each other listed setting. */
const sizingSchema = z.object({
  /** Those values, such as the workload. */
  factors: factorsSchema,
  /** Whether some combination meets the requirements. Another run may settle `undecided`. */
  status: z.enum(["met", "undecided", "unmet"]),
  /** The recommended engine and its quorum; several if they differ by less than the error. */
  engines: z.array(
    z.object({
      engine: z.string(),
      conflicts: z.string().optional(),
      advice: adviceSchema,
      readMode: readModeSchema.optional(),
    }),
  ),
  /** The fewest nodes that meet the requirements; null if the measurements cannot show that. */
  nodes: z.int().nullable(),
  /** With `--dc` and a count in `nodes`: how many of them each data centre has. */
  centres: z.record(z.string(), z.int()).optional(),
  text: z.string(),
  about: z.array(z.string()),
  /** The arguments of the command that repeats a simulated answer on processes. */
  confirm: z.array(z.string()).optional(),
});

/** Present with requirements and `--rate`, `--nodes`, or several engines or conflict policies. */
const sizingField = { sizing: z.array(sizingSchema).optional() };

/** One setting, measured with its client and each fan-out. */
const fanOutSchema = z.object({
  all: quorumRowSchema,
  /** These reads are also hedged. */
  r: quorumRowSchema,
  /** Whether fan-out `r` is clearly better than `all`. */
  isRecommended: z.boolean(),
  text: z.string(),
});

const sweepSchema = z.object({
  schemaVersion: z.literal(1),
  /** Where the cluster ran, as in `--target`. */
  target: z.string(),
  /** Latency model or file; null in real time. */
  latency: z.string().nullable(),
  workload: z.string(),
  /** The cluster that was measured. The engine of a running cluster is not known. */
  engine: z.string().optional(),
  conflicts: z.string().optional(),
  durability: z.string().optional(),
  seed: z.int(),
  /** Whether rows are missing or incomplete because of an interrupt or a failure. */
  partial: z.boolean(),
  /** One row for each 1 <= R, W <= N, by R and then W; or for each pair of levels tried. */
  rows: z.array(quorumRowSchema),
  /**
   * The cheapest quorum that meets the user's requirements; null if no quorum does, or if no
   * requirements were given.
   */
  advice: adviceSchema.nullable(),
  /** The `mode` of the recommended reads. The row of `advice` has their values in `client`. */
  readMode: readModeSchema.optional(),
  /** Present if the engine failed a check in any run of the command. `advice` is then null. */
  failedCheck: z.string().optional(),
  /**
   * If no quorum meets the requirements: the closest quorum, and the requirements that it misses.
   */
  nearest: adviceSchema.extend({ misses: z.array(z.string()) }).optional(),
  /**
   * With `--survive`: whether the recommended quorum's acknowledged writes survive each failure.
   */
  durable: z.boolean().optional(),
  /** With `--survive`: the cheapest qualifying quorum that keeps its writes, or null. */
  durableAdvice: adviceSchema.nullable().optional(),
  /** For the setting of `advice`, or of `nearest` if that is only too slow. */
  fanOut: fanOutSchema.optional(),
  /** Warnings about the reliability of the measurement; absent if there are none. */
  warnings: z.array(z.string()).optional(),
  /** The recommendation as prose; absent without requirements, unless there can be none. */
  answer: answerSchema.optional(),
  /**
   * With `--dc`: the number of nodes in each data centre (`centres`), and the one-way latency
   * between data centres (`wanMs`).
   */
  centres: z.record(z.string(), z.int()).optional(),
  wanMs: z.number().optional(),
  /** The latency of each pair of data centres, if they differ. `wanMs` is then the longest. */
  wanPairsMs: z.record(z.string(), z.number()).optional(),
  /** Why some settings were skipped. Without `--dc`, it is absent if none was. */
  leftOut: z.array(z.string()).optional(),
});

/**
 * The output when options list several values: one sweep for each combination. `factors` holds the
 * values that distinguish it.
 */
const answersSchema = z.object({
  ...sizingField,
  answers: z.array(sweepSchema.extend({ factors: factorsSchema })),
  /** One sentence for each pair of answers that differ only in `--hedge`. */
  hedging: z.array(z.string()).optional(),
});

/** The output of `quorum --json`. This is a public format: only additions are allowed. */
export const quorumSchema = z.union([sweepSchema.extend(sizingField), answersSchema]);

/** The output of `--predict --json`. This is a public format: only additions are allowed. */
export const predictionSchema = z.object({
  schemaVersion: z.literal(1),
  /** Name of a model or file, as given by the user. */
  latency: z.string(),
  description: z.string(),
  seed: z.int(),
  /** Number of simulated pairs of a write and a read. */
  samples: z.int(),
  rows: z.array(
    z.object({
      n: z.int(),
      r: z.int(),
      w: z.int(),
      readP999Ms: z.number(),
      writeP999Ms: z.number(),
      /** P(a read sees a write that was acknowledged just as the read began). */
      pConsistentAtZero: z.number(),
      /** Time after the acknowledgement from which 99.9 % of the reads see a write. */
      t999Ms: z.number(),
      /**
       * For each k, P(a read sees one of the last k versions), assuming that a write reaches only
       * the W replicas of its quorum.
       */
      withinVersions: z.record(z.string(), z.number()),
    }),
  ),
});

export type QuorumRow = z.infer<typeof quorumRowSchema>;
export type AdvisedQuorum = z.infer<typeof adviceSchema>;
export type FanOutComparison = z.infer<typeof fanOutSchema>;
export type QuorumSizing = z.infer<typeof sizingSchema>;
export type QuorumSweep = z.infer<typeof sweepSchema>;
/** One sweep over R and W, or `answers` with a sweep for each combination of the listed values. */
export type QuorumDocument = z.infer<typeof quorumSchema>;
/** Latency and staleness of every R and W, predicted from a model of the latencies (PBS). */
export type QuorumPrediction = z.infer<typeof predictionSchema>;
