// The reaction of a ringbench cluster to the faults of a run: failure detection, hints and repairs.
// Times are offsets from the start of the row in milliseconds, like those of its faults.

import { z } from "zod";

const count = z.int().nonnegative();

/** The keys that each mechanism has brought to replicas. */
const repairFields = {
  deliveredHints: count,
  /** The keys that reads have repaired, once for each replica. */
  readRepairs: count,
  /** The same for anti-entropy, rebuilds and ring changes, which all compare hash trees. */
  antiEntropyRepairs: count,
};

/** The state of all nodes together. All fields but `pendingHints` count from the start. */
const recoverySampleSchema = z.object({ atMs: z.number(), pendingHints: count, ...repairFields });

/**
 * The time in which a fault kept nodes from the others, and its consequences. The counts concern
 * these nodes, from `startMs` until they had caught up, or else until `observedUntilMs`. Both sides
 * of a partition miss writes, so its counts and its comparison concern all nodes.
 */
const outageSchema = z.object({
  /**
   * The kind of the fault: kill, restart, pause, partition, dc-loss or disk-loss. Faults that
   * overlap on a node are one outage, such as `partition+restart`.
   */
  kind: z.string(),
  nodes: z.array(z.string()).min(1),
  startMs: z.number(),
  /** When the first other node considered all these nodes to be down; absent if none did. */
  detectedMs: z.number().optional(),
  /** When the nodes served again, which includes their startup; absent if they did not. */
  returnedMs: z.number().optional(),
  /** The time from the end of the fault until then. */
  startupMs: z.number().optional(),
  /** When the nodes were considered to be up and no hint for them was left, at the latest. */
  drainedMs: z.number().optional(),
  /** When a comparison of the replicas showed that the nodes had all versions, at the latest. */
  caughtUpMs: z.number().optional(),
  /** The end of the run, or the start of the next fault on one of the returned nodes. */
  observedUntilMs: z.number(),
  /**
   * The keys of which the nodes lacked a version after the run, once for each replica. It is absent
   * if they had caught up, or were not compared.
   */
  keysBehind: count.optional(),
  /** Set if the comparison did not finish, so that more keys than `keysBehind` may be behind. */
  isCheckIncomplete: z.literal(true).optional(),
  /** The nodes that were left out of the comparison, because they were away; absent for none. */
  skippedNodes: z.array(z.string()).optional(),
  pendingHints: count,
  ...repairFields,
});

export const recoverySchema = z.object({
  storesHints: z.boolean(),
  /** Whether the nodes started anti-entropy by themselves. Simulated nodes never do. */
  schedulesAntiEntropy: z.boolean(),
  /** The samples in the order of time. Those between two equal ones are left out. */
  samples: z.array(recoverySampleSchema),
  /** The outages in the order of their start. Slow nodes, ring changes and commands cause none. */
  outages: z.array(outageSchema),
});

export type Recovery = z.infer<typeof recoverySchema>;
export type RecoverySample = z.infer<typeof recoverySampleSchema>;
export type Outage = z.infer<typeof outageSchema>;
