// The output of `quorum --json` and `quorum --predict --json`.

import { z } from "zod";
import { answerSchema, costsSchema, factorsSchema } from "./result.ts";

const intervalSchema = z.tuple([z.number(), z.number()]);
const latenciesSchema = z.object({
  p50: z.number(),
  p99: z.number(),
  p999: z.number(),
  /** The 95 % confidence interval of the 99th percentile. */
  p99Interval: intervalSchema.optional(),
});
/**
 * How stale the stale reads were: the time from the first missed write to the start of the read.
 */
const staleDurationsSchema = z.object({ p50: z.number(), p99: z.number(), max: z.number() });
const failureToleranceSchema = z.object({ nodes: z.int(), centres: z.int() });

const quorumRowSchema = z.object({
  /** Number of replicas per key, over all data centres. */
  n: z.int(),
  /** The number of replicas that a read (r) and a write (w) wait for, even if a level is given. */
  r: z.int(),
  w: z.int(),
  /** The level of both reads and writes; null if they were given as counts, or differ. */
  level: z.string().nullable(),
  /** Present if the quorum was given as consistency levels. */
  readLevel: z.string().optional(),
  writeLevel: z.string().optional(),
  /** Whether fallback nodes substitute for replicas that are down. */
  sloppy: z.boolean(),
  /** The injected faults, each as its kind and the affected nodes. */
  faults: z.array(z.string()),
  /** How many replicas a read is sent to: `all`, or `r` for only as many as it waits for. */
  fanout: z.string(),
  opsPerSec: z.number(),
  /**
   * Present for a workload file. Its steps mix reads and writes, so both latencies are those of
   * whole steps. Its reads and writes are not checked, so the counts of anomalies are null.
   */
  hasSteps: z.literal(true).optional(),
  readLatencyNs: latenciesSchema,
  writeLatencyNs: latenciesSchema,
  /**
   * The fraction of reads that missed a write acknowledged before they began, from 0 to 1; null if
   * no read was checked.
   */
  staleReadFraction: z.number().nullable(),
  /** The 95 % confidence interval of that fraction. */
  staleReadInterval: intervalSchema,
  /** Absent without stale reads. */
  staleForMs: staleDurationsSchema.optional(),
  /**
   * Whether the setting guarantees that every read sees all writes acknowledged before it,
   * whichever replicas reply. If not, the stale read fraction is only an observation.
   */
  promisesFresh: z.boolean().optional(),
  /** Stale reads with the same setting while the nodes or data centres in `of` were partitioned. */
  withLoss: z
    .object({
      of: z.array(z.string()),
      staleReadFraction: z.number(),
      staleReadInterval: intervalSchema,
      staleForMs: staleDurationsSchema.optional(),
    })
    .optional(),
  /** Stale reads by data centre of the reader; absent with a single centre. */
  centres: z
    .record(
      z.string(),
      z.object({
        clients: z.int(),
        reads: z.int(),
        staleReads: z.int(),
        /** From 0 to 1. */
        staleReadFraction: z.number(),
      }),
    )
    .optional(),
  /**
   * How many replicas, or entire data centres, can fail without blocking requests. Present if the
   * quorum was given as consistency levels.
   */
  survives: failureToleranceSchema.optional(),
  readsSurvive: failureToleranceSchema.optional(),
  writesSurvive: failureToleranceSchema.optional(),
  /** Replicas, or data centres, that can be destroyed without losing an acknowledged write. */
  durableAgainst: failureToleranceSchema.optional(),
  /**
   * A second run with slower clients, so that it spans many network round trips. The row reports
   * the staleness of this run if it is worse than that of the first.
   */
  pacedRun: z.object({ clients: z.int(), thinkMs: z.number(), elapsedMs: z.number() }).optional(),
  /** Present if the prediction is well outside the confidence interval of the measured fraction. */
  farFromPrediction: z.literal(true).optional(),
  /**
   * The Probabilistically Bounded Staleness (PBS) prediction, from the run's latencies and
   * write-to-read gaps; null if the model does not apply.
   */
  predictedStaleFraction: z.number().nullable(),
  /** Number of writes that were missing at the end although no later write had observed them. */
  lostUpdates: z.int().nullable(),
  /** The fraction of the time during which requests succeeded, from 0 to 1. */
  availability: z.number(),
  /** The resource usage of the run, with the same fields as in a result; absent in virtual time. */
  costs: costsSchema.optional(),
});

/** A recommended quorum. It has `level`, or `readLevel` and `writeLevel` if the two differ. */
const adviceSchema = z.object({
  r: z.int(),
  w: z.int(),
  level: z.string().optional(),
  readLevel: z.string().optional(),
  writeLevel: z.string().optional(),
});

const sweepSchema = z.object({
  schemaVersion: z.literal(1),
  /** Where the cluster ran, as in `--target`. */
  target: z.string(),
  /** Latency model or file; null in real time. */
  latency: z.string().nullable(),
  workload: z.string(),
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
  /**
   * If no quorum meets the requirements: the closest quorum, and the requirements that it misses.
   */
  nearest: adviceSchema.extend({ misses: z.array(z.string()) }).optional(),
  /**
   * With `--survive`: whether the recommended quorum's acknowledged writes survive each failure.
   */
  durable: z.boolean().optional(),
  /** With `--survive`: the cheapest quorum that meets the requirements and `--durable`, or null. */
  durableAdvice: adviceSchema.nullable().optional(),
  /** Warnings about the reliability of the measurement; absent if there are none. */
  warnings: z.array(z.string()).optional(),
  /** The recommendation as prose; absent if no requirements were given. */
  answer: answerSchema.optional(),
  /**
   * With `--dc`: the number of nodes in each data centre (`centres`), the one-way latency between
   * data centres (`wanMs`), and the levels that were skipped as impossible (`leftOut`).
   */
  centres: z.record(z.string(), z.int()).optional(),
  wanMs: z.number().optional(),
  leftOut: z.array(z.string()).optional(),
});

/**
 * The output when options list several values: one sweep for each combination. `factors` holds the
 * values that distinguish it.
 */
const answersSchema = z.object({
  answers: z.array(sweepSchema.extend({ factors: factorsSchema })),
});

/** The output of `quorum --json`. This is a public format: only additions are allowed. */
export const quorumSchema = z.union([sweepSchema, answersSchema]);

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
export type QuorumSweep = z.infer<typeof sweepSchema>;
/** One sweep over R and W, or `answers` with a sweep for each combination of the listed values. */
export type QuorumDocument = z.infer<typeof quorumSchema>;
/** Latency and staleness of every R and W, predicted from a model of the latencies (PBS). */
export type QuorumPrediction = z.infer<typeof predictionSchema>;
