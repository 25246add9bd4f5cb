// The protocol of a measurement: how its trials are seeded, ordered, warmed up and stopped.
// bench/plan/protocol.ts carries it out.

import { z } from "zod";

export const protocolSchema = z.object({
  /**
   * `per-repeat`: each repeat has its own seed, which all compared stores share. The other rules
   * repeat and resume what earlier releases measured: a seed for each run (`run`), one seed for
   * all (`engines`), and the seed plus the number of the repeat (`choose` and `start`).
   */
  seeds: z.enum(["per-repeat", "per-run", "constant", "consecutive"]),
  /**
   * The order of the trials in a repeat: the previous one moved by one position. Earlier releases
   * also had a new random one, or ran all trials at once in time slices.
   */
  order: z.enum(["shuffled", "rotated", "together"]),
  /** `fresh`: each trial has a new store. `aged`: it reopens one that another process left. */
  store: z.enum(["fresh", "aged"]),
  warmup: z.discriminatedUnion("by", [
    z.object({
      /** Each run begins with the warm-up operations of its workload. */
      by: z.literal("operations"),
      /** Which processes first rehearse on a small store: all, or those that lack a warm-up. */
      rehearsal: z.enum(["always", "without-warmup"]),
    }),
    z.object({
      by: z.literal("time"),
      seconds: z.number(),
      /** Whether a warm-up ends sooner if its rate is steady. */
      untilSteady: z.literal(true).optional(),
      /** In earlier releases: the workloads that warmed up for longer, as their code was new. */
      longer: z.array(z.string()).optional(),
    }),
  ]),
  /** In earlier releases: the workloads of which two in three repeats had no latencies. */
  lightWorkloads: z.array(z.string()).optional(),
  stop: z.discriminatedUnion("after", [
    z.object({
      after: z.literal("repeats"),
      /** Whether the later repeats of a store run although one of its trials has failed. */
      retriesFailed: z.boolean(),
    }),
    z.object({
      /** Repeats go on until the stores are distinguishable, or the time budget is used. */
      after: z.literal("decision"),
      /** The measured time of each run. Earlier releases lengthened later runs up to a maximum. */
      runSeconds: z.number(),
      runSecondsMax: z.number().optional(),
      /** The factors of both for the workloads that need longer. */
      factors: z.record(z.string(), z.number()).optional(),
    }),
  ]),
});

export type Protocol = z.infer<typeof protocolSchema>;
