// The measurements of one setting in the output of `quorum --json`.

import { z } from "zod";
import { unmodelledWorkSchema, usedProfileSchema } from "../cost-profile.ts";
import { costsSchema } from "../result.ts";

const intervalSchema = z.tuple([z.number(), z.number()]);
const latenciesSchema = z.object({
  p50: z.number(),
  p99: z.number(),
  p999: z.number(),
  /** The 95 % confidence interval of the 99th percentile. */
  p99Interval: intervalSchema.optional(),
  /** The number of latencies. Earlier releases did not record it. */
  count: z.int().optional(),
  /** The part of `p99` that round trips between data centres explain; absent if it is 0. */
  linkNs: z.number().optional(),
});
const requestsSchema = z.object({
  readLatencyNs: latenciesSchema,
  /**
   * It includes the read that the conflict policy or a read-modify-write needs, but not one that
   * only merges the fields of a YCSB record.
   */
  writeLatencyNs: latenciesSchema,
});
/**
 * How stale the stale reads were: the time from the first missed write to the start of the read.
 */
const staleDurationsSchema = z.object({ p50: z.number(), p99: z.number(), max: z.number() });
const failureToleranceSchema = z.object({ nodes: z.int(), centres: z.int() });

const speedSchema = z.object({
  opsPerSec: z.number(),
  /** With clients in several data centres, each percentile is the highest of theirs. */
  ...requestsSchema.shape,
  /** The latencies of the clients in each data centre; absent if they are all in one. */
  byCentre: z.record(z.string(), requestsSchema).optional(),
  /** Present if updates read their record first: the `whole` update, and its `write` by itself. */
  updateLatencyNs: z.object({ whole: latenciesSchema, write: latenciesSchema }).optional(),
  /** Present if a fixed rate was beyond capacity. Latencies then grow with the run's length. */
  overloaded: z.literal(true).optional(),
  /** Present if the run was too short, or had too few clients, to show whether it can keep up. */
  isOverloadUncertain: z.literal(true).optional(),
  /** `loop.backlog`, if it explains one of those two fields. */
  backlog: z.enum(["saturated", "too few clients"]).optional(),
  /** The number of operations that failed, which the latencies leave out; absent if it is 0. */
  failedRequests: z.int().optional(),
});

export type QuorumSpeed = z.infer<typeof speedSchema>;

/** The `mode` of a client's reads. */
export const readModeSchema = z.object({
  fanOut: z.enum(["all", "r"]),
  digests: z.boolean(),
  repair: z.enum(["background", "blocking", "off"]),
  hedge: z.boolean(),
});

const measuredRowSchema = z.object({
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
  /** The conflict policy. A `linearizable` keyspace has only one setting, which is named QUORUM. */
  conflicts: z.enum(["dvv", "vector-clock", "lww", "linearizable"]).optional(),
  /** Whether fallback nodes substitute for replicas that are down. */
  sloppy: z.boolean(),
  /** The injected faults, each as its kind and the affected nodes. */
  faults: z.array(z.string()),
  /** How many replicas a read is sent to: `all`, or `r` for only as many as it waits for. */
  fanout: z.string(),
  /** Why a run of this setting failed a check. Its measurements and guarantees are then void. */
  failedCheck: z.string().optional(),
  ...speedSchema.shape,
  /** The CPU costs of the simulated nodes, and the error of that model. */
  costProfile: usedProfileSchema.optional(),
  /** Present if the run had work that the profile does not price. Its error is then unknown. */
  unmodelledWork: z.array(unmodelledWorkSchema).optional(),
  /**
   * A further run at a rate that is higher by the model's error, during the worst loss if there is
   * one to survive. Only a setting that would be recommended has it, and runs with its `client`.
   */
  atHigherRate: speedSchema.extend({ ratePerSec: z.number() }).optional(),
  /** Present if simulated nodes took no CPU time. `opsPerSec` then says nothing about real ones. */
  hasNoCapacity: z.literal(true).optional(),
  /**
   * Present for a workload file. Its steps mix reads and writes, so both latencies are those of
   * whole steps. Its reads and writes are not checked, so the counts of anomalies are null.
   */
  hasSteps: z.literal(true).optional(),
  /** The share of reads among the requests, from 0 to 1; absent for a workload file. */
  readShare: z.number().optional(),
  /**
   * One entry for each loss in `--survive` that was measured: a separate run with the same load,
   * after the nodes or data centres in `of` were killed and the others had detected that. If all
   * clients ran there, they have moved to `standby`.
   */
  duringLoss: z
    .array(speedSchema.extend({ of: z.array(z.string()), standby: z.string().optional() }))
    .optional(),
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
  /** Number of writes whose value was computed from a read. If it is 0, none could be lost. */
  mergedWrites: z.int().optional(),
  /** The fraction of reads that returned several versions; absent if the policy keeps only one. */
  siblingReadFraction: z.number().optional(),
  /** The fraction of the time during which requests succeeded, from 0 to 1. */
  availability: z.number(),
  /** The copies of keys that reads have repaired; absent if read repair was off. */
  readRepairs: z.int().optional(),
  /** The resource usage of the run, with the same fields as in a result; absent in virtual time. */
  costs: costsSchema.optional(),
});

export const quorumRowSchema = measuredRowSchema.extend({
  /**
   * The client with which the setting qualifies, or comes closest. It differs from the client of
   * the other fields only if that was too slow.
   */
  client: z
    .object({
      mode: readModeSchema,
      row: measuredRowSchema,
      /** The run with the client of the table, if that missed a requirement. */
      rejected: measuredRowSchema.optional(),
    })
    .optional(),
});
