// The fields that only cluster rows have: the cluster's configuration and the consistency that its
// clients observed.

import { z } from "zod";
import { usedProfileSchema } from "../cost-profile.ts";

/** The configuration of a cluster and its clients. Fields that do not apply are absent. */
export const clusterSchema = z.object({
  nodes: z.int().positive(),
  /** Number of replicas per key. */
  n: z.int().positive(),
  /** The replies required for a read (r) and a write (w); absent when `level` is set. */
  r: z.int().nonnegative().optional(),
  w: z.int().nonnegative().optional(),
  /** Consistency level instead of r and w: QUORUM, ONE, ... */
  level: z.string().optional(),
  /** Separate consistency levels, used when reads and writes differ. */
  readLevel: z.string().optional(),
  writeLevel: z.string().optional(),
  /** With consistency levels, whether read and write quorums always overlap. */
  alwaysMeet: z.boolean().optional(),
  /** The read and write consistency levels of an external database, in its own terms. */
  reads: z.string().optional(),
  writes: z.string().optional(),
  /** The replies that must come from primary replicas, for reads (pr) and writes (pw). */
  pr: z.int().positive().optional(),
  pw: z.int().positive().optional(),
  /** Conflict resolution: dvv, vector-clock, lww or linearizable. */
  conflicts: z.string(),
  /** Replicas that a read is sent to: all, or r. */
  fanOut: z.string().optional(),
  /** Read repair: background, blocking or off. */
  repair: z.string().optional(),
  /** Whether fallback nodes accept writes for primaries that are down; the default is false. */
  sloppy: z.boolean().optional(),
  /** Number of nodes by data centre, and latency between centres; absent with a single centre. */
  centres: z.record(z.string(), z.int().positive()).optional(),
  wanMs: z.number().optional(),
  /** The one-way latency of each pair, such as `eu-us`, if they differ. `wanMs` is the longest. */
  wanPairsMs: z.record(z.string(), z.number()).optional(),
  /** The data centres that had clients; absent if all with replicas had. */
  clientCentres: z.array(z.string()).optional(),
  /**
   * The number of replicas per key and of clients in each data centre; absent with a single centre.
   */
  replicas: z.record(z.string(), z.int().nonnegative()).optional(),
  clients: z.record(z.string(), z.int().nonnegative()).optional(),
  /** Name of the latency model, if the cluster ran in virtual time. */
  latency: z.string().optional(),
  /** The CPU costs of simulated nodes. Without them, nodes have no capacity limit. */
  costProfile: usedProfileSchema.optional(),
  /** The multiplier for the CPU time of the last node; absent if it is 1. */
  slow: z.number().optional(),
  /** Whether slow reads were sent to one more replica; the default is false. */
  hedge: z.boolean().optional(),
  /** Whether reads used digests. If it is absent, they did unless `repair` was off. */
  digests: z.boolean().optional(),
  /** False if hints, or automatic anti-entropy, were switched off; otherwise absent. */
  hints: z.boolean().optional(),
  antiEntropy: z.boolean().optional(),
});

/** The result of a linearizability check of the client history of some of the records. */
export const linearizableSchema = z.object({
  /** "unknown" where the search would have taken too long. */
  verdict: z.union([z.boolean(), z.literal("unknown")]),
  /** The size of the checked history, which contains all operations on `keys` records. */
  operations: z.int().nonnegative(),
  keys: z.int().nonnegative(),
  /** A minimal counterexample, with one line per operation. */
  example: z.array(z.string()).optional(),
});

/** The read consistency guarantee that a store claims in its documentation. */
export const CONSISTENCY_GUARANTEES = [
  "linearizable",
  "fresh",
  "fresh until failover",
  "eventual",
] as const;

/** The staleness of reads. It is measured when each value identifies the write that produced it. */
export const stalenessSchema = z.object({
  /** Number of reads that were checked. */
  reads: z.int().nonnegative(),
  /** Number of reads that missed a write acknowledged before they began. */
  staleReads: z.int().nonnegative(),
  /** The 95 % confidence interval (Wilson's) of staleReads / reads, 0 to 1. */
  interval: z.tuple([z.number(), z.number()]),
  /** The same counts for each client data centre; absent with a single centre. */
  centres: z
    .record(
      z.string(),
      z.object({ reads: z.int().nonnegative(), staleReads: z.int().nonnegative() }),
    )
    .optional(),
  /** Largest number of acknowledged writes that a stale read missed. */
  versionsBehindMax: z.int().nonnegative(),
  /** How long the values of stale reads had been out of date; absent without stale reads. */
  behindMs: z.object({ p50: z.number(), p99: z.number(), max: z.number() }).optional(),
  /**
   * The staleness in a separate run, in which the nodes or data centres in `of` were partitioned
   * from the rest.
   */
  withLoss: z
    .object({
      of: z.array(z.string()),
      reads: z.int().nonnegative(),
      staleReads: z.int().nonnegative(),
      interval: z.tuple([z.number(), z.number()]),
      behindMs: z.object({ p50: z.number(), p99: z.number(), max: z.number() }).optional(),
    })
    .optional(),
  /** Simulated one-way latency between distant replicas; absent if all are close. */
  oneWayMs: z.number().optional(),
  /**
   * A second run, slowed down to span many round trips. If it is present, the counts in this object
   * come from the run with the higher fraction of stale reads, and `behindMs` comes from the run
   * with the larger maximum.
   */
  pacedRun: z.object({ clients: z.int(), thinkMs: z.number(), elapsedMs: z.number() }).optional(),
  /** Number of acknowledged writes. */
  writes: z.int().nonnegative(),
  /** Number of writes missed by a read that began after their acknowledgement. */
  writesMissed: z.int().nonnegative(),
  /**
   * Number of acknowledged writes whose value was computed from a read. Only such a write can
   * overwrite an update that it has not seen. Earlier releases did not count this or the next.
   */
  mergedWrites: z.int().nonnegative().optional(),
  /** Number of reads that returned several versions, which the application must merge. */
  siblingReads: z.int().nonnegative().optional(),
  /**
   * Number of writes that were missing at the end, not counting those that a later write had
   * observed and so legitimately replaced.
   */
  lostUpdates: z.int().nonnegative(),
  /**
   * Number of acknowledged writes that the store itself lost. The remaining lost updates were
   * overwritten by clients that changed the same record concurrently.
   */
  gone: z.int().nonnegative().optional(),
  /** Lost writes from before the measurement, which `writes` does not include; absent if 0. */
  goneEarlier: z.int().positive().optional(),
  /** Records that could not be read at the end, so their writes may be lost; absent if 0. */
  unread: z.int().positive().optional(),
  /** The history of one lost write, with one line per event; absent if no write was lost. */
  goneExample: z.array(z.string()).optional(),
  /** Number of read-your-writes violations: reads that missed a write by the same client. */
  ownWritesMissed: z.int().nonnegative(),
  /** Number of monotonic-reads violations: reads older than the client's previous read. */
  readsGoneBack: z.int().nonnegative(),
  /**
   * The guarantee at this run's consistency levels. `linearizable`: operations take effect in
   * real-time order. `fresh`: reads see all acknowledged writes. `fresh until failover`: the same,
   * until another server takes over. `eventual`: reads may be stale.
   */
  promise: z.enum(CONSISTENCY_GUARANTEES).optional(),
  /**
   * Set if the store guarantees that no fault loses an acknowledged write, even if reads are stale.
   */
  keepsWrites: z.literal(true).optional(),
  /** Absent if the store does not guarantee linearizability, or if it was not checked. */
  linearizable: linearizableSchema.optional(),
  /** Predicted from one-way latencies and the gaps between writes and reads, not from outcomes. */
  predicted: z
    .object({
      /** The predicted fraction of the same reads that are stale, from 0 to 1. */
      staleFraction: z.number(),
      /** A human-readable description of where the latencies came from. */
      from: z.string(),
    })
    .optional(),
});
