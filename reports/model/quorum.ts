// The documents of `quorum --json` and `quorum --predict --json`.

import { z } from "zod";
import { answerSchema, costsSchema, factorsSchema } from "./result.ts";

const interval = z.tuple([z.number(), z.number()]);
const latencies = z.object({
  p50: z.number(),
  p99: z.number(),
  p999: z.number(),
  /** The 95 % confidence interval of the 99th percentile. */
  p99Interval: interval.optional(),
});
/** How long stale reads were behind: from the first write that one missed to its own start. */
const ages = z.object({ p50: z.number(), p99: z.number(), max: z.number() });
const losses = z.object({ nodes: z.int(), centres: z.int() });

const quorumRowSchema = z.object({
  /** Number of replicas per key, over all data centres. */
  n: z.int(),
  /** Replicas that a read waits for, also if a level is given; below, the same for a write. */
  r: z.int(),
  w: z.int(),
  /** The level of both reads and writes; null if they were given as counts, or differ. */
  level: z.string().nullable(),
  /** Present for levels. */
  readLevel: z.string().optional(),
  writeLevel: z.string().optional(),
  /** Whether other nodes stand in for replicas that are down. */
  sloppy: z.boolean(),
  /** The injected faults, each as its kind and the affected nodes. */
  faults: z.array(z.string()),
  /** The replicas that a read is sent to: `all`, or only `r`. */
  fanout: z.string(),
  opsPerSec: z.number(),
  readLatencyNs: latencies,
  writeLatencyNs: latencies,
  /** Share of reads that missed a write acknowledged before they began, 0 to 1. */
  staleReadFraction: z.number(),
  /** The 95 % confidence interval of that share. */
  staleReadInterval: interval,
  /** Absent without stale reads. */
  staleForMs: ages.optional(),
  /**
   * Whether every read must see all writes that were acknowledged before it, whichever replicas
   * answer. If not, its share of stale reads is merely what was seen.
   */
  promisesFresh: z.boolean().optional(),
  /** Stale reads of the same setting while nodes or data centres were cut off from the others. */
  withLoss: z
    .object({
      of: z.array(z.string()),
      staleReadFraction: z.number(),
      staleReadInterval: interval,
      staleForMs: ages.optional(),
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
        /** Share, 0 to 1. */
        staleReadFraction: z.number(),
      }),
    )
    .optional(),
  /** Replicas, or whole data centres, whose loss still allows requests; present for levels. */
  survives: losses.optional(),
  readsSurvive: losses.optional(),
  writesSurvive: losses.optional(),
  /** Replicas, or data centres, that can be destroyed without losing an acknowledged write. */
  durableAgainst: losses.optional(),
  /** A second run that was slowed down to span many round trips; its staleness counts if worse. */
  pacedRun: z.object({ clients: z.int(), thinkMs: z.number(), elapsedMs: z.number() }).optional(),
  /** Present if the prediction is well outside the interval of the measured share. */
  farFromPrediction: z.literal(true).optional(),
  /** PBS's prediction from the latencies and gaps of the run; null if the model does not apply. */
  predictedStaleFraction: z.number().nullable(),
  /** Number of writes that were gone at the end although no later write had seen them. */
  lostUpdates: z.int(),
  /** Share of the time in which requests were answered, 0 to 1. */
  availability: z.number(),
  /** The costs of the run have the fields of a result; virtual time has none. */
  costs: costsSchema.optional(),
});

/** A quorum, with the level of both or, where they differ, with those of reads and writes. */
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
  /** The cheapest quorum that meets the requirements; null without one, or without requirements. */
  advice: adviceSchema.nullable(),
  /** If no quorum meets the requirements: the nearest one, and what it misses. */
  nearest: adviceSchema.extend({ misses: z.array(z.string()) }).optional(),
  /** With `--survive` and an advice: whether its acknowledged writes survive each loss. */
  durable: z.boolean().optional(),
  /** With `--survive`: the cheapest quorum that meets the requirements and `--durable`, or null. */
  durableAdvice: adviceSchema.nullable().optional(),
  /** Reasons to doubt the measurement, in sentences; absent without any. */
  warnings: z.array(z.string()).optional(),
  /** The advice in sentences; absent without requirements. */
  answer: answerSchema.optional(),
  /** With `--dc`: nodes by data centre, one-way latency between two of them, impossible levels. */
  centres: z.record(z.string(), z.int()).optional(),
  wanMs: z.number().optional(),
  leftOut: z.array(z.string()).optional(),
});

/** One for each combination of the values that were listed, with those that differ. */
const answersSchema = z.object({
  answers: z.array(sweepSchema.extend({ factors: factorsSchema })),
});

/** The document of `quorum --json`, a public format: only additions are allowed. */
export const quorumSchema = z.union([sweepSchema, answersSchema]);

/** The document of `--predict --json`, a public format: only additions are allowed. */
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
      /** For each k, P(a read sees one of the last k versions) if writes stay in their quorum. */
      withinVersions: z.record(z.string(), z.number()),
    }),
  ),
});

export type QuorumRow = z.infer<typeof quorumRowSchema>;
export type AdvisedQuorum = z.infer<typeof adviceSchema>;
export type QuorumSweep = z.infer<typeof sweepSchema>;
/** One sweep over R and W, or `answers` with one for each combination of the listed values. */
export type QuorumDocument = z.infer<typeof quorumSchema>;
/** Latency and staleness of every R and W, predicted from a model of the latencies (PBS). */
export type QuorumPrediction = z.infer<typeof predictionSchema>;
