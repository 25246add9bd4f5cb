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
   * The order of the trials in a repeat: a new random one, the previous one moved by one position,
   * or all at once in time slices, whatever their size.
   */
  order: z.enum(["shuffled", "rotated", "together"]),
  /** `fresh`: each trial has a new store. `aged`: it reopens the store that the last one left. */
  store: z.enum(["fresh", "aged"]),
  warmup: z.discriminatedUnion("by", [
    z.object({
      /** Each run begins with the warm-up operations of its workload. */
      by: z.literal("operations"),
      /** Which processes first rehearse on a small store: all, or those that lack a warm-up. */
      rehearsal: z.enum(["always", "without-warmup"]),
    }),
    // The first trial on each store is discarded too.
    z.object({
      by: z.literal("time"),
      seconds: z.number(),
      /** Like the first workload of a trial, these warm up for longer, as their code is new. */
      longer: z.array(z.string()).optional(),
    }),
  ]),
  /**
   * The workloads that hardly write. They wait for the compactions that others have caused, and two
   * of three repeats may run in short time slices, without latencies.
   */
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
      /** The measured time of each run. */
      runSeconds: z.number(),
    }),
  ]),
});

export type Protocol = z.infer<typeof protocolSchema>;
