// The schemas of the load that a row was measured under, and of its latencies.

import { z } from "zod";

export const latencySchema = z.object({
  mean: z.number(),
  p50: z.number(),
  p95: z.number(),
  p99: z.number(),
  p999: z.number(),
  max: z.number(),
});

const backlogSchema = z.enum(["steady", "growing", "too few clients", "failing", "saturated"]);

export const loopSchema = z.discriminatedUnion("kind", [
  z.object({
    kind: z.literal("closed"),
    clients: z.int().positive(),
    /** How long each client pauses before its next operation; absent if clients do not pause. */
    thinkMs: z.number().positive().optional(),
  }),
  z.object({
    kind: z.literal("open"),
    arrivals: z.enum(["constant", "poisson"]),
    ratePerSec: z.number().positive(),
    /** How the rate changes, beginning at the start of the row; absent for a constant rate. */
    change: z
      .object({
        toPerSec: z.number().positive(),
        overMs: z.number().positive(),
        /** Number of equal steps; without it, the rate changes linearly. */
        steps: z.int().positive().optional(),
      })
      .optional(),
    /**
     * If present, operations arrived at the recorded times of a trace, this many times as fast.
     * `ratePerSec` is then their mean rate, and `arrivals` does not apply.
     */
    speed: z.number().positive().optional(),
    clients: z.int().positive(),
    /** How late operations were sent, excluding waits for a free client and for calls. */
    latenessNs: latencySchema.optional(),
    /**
     * How much of the response times may be the load generator's; absent if that is negligible.
     * For an engine it is the lateness of `null` under the same load.
     */
    generatorLatenessNs: latencySchema.optional(),
    /** Whether the generator was the bottleneck, so that the metrics do not describe the store. */
    invalid: z.boolean(),
    invalidReason: z.string().optional(),
    /**
     * Whether response times rose through the run; `too few clients` if they did although service
     * times did not, and `failing` if operations began to fail instead. `saturated` means that
     * a simulated node needed all of its time. Absent for an embedded engine, a changing rate, and
     * in earlier releases.
     */
    backlog: backlogSchema.optional(),
  }),
]);

export type Backlog = z.infer<typeof backlogSchema>;
