// The documents of `cluster`, `node`, `agent`, `stores up`, `get`, `put`, `delete` and `scan`.

import { z } from "zod";

const textsSchema = z.array(z.string()).readonly();

/** A node process that serves. */
export const startedNodeSchema = z.object({
  id: z.string(),
  address: z.string(),
  pid: z.int(),
  /** Its data centre. */
  dc: z.string(),
  /** The name of its cluster. */
  cluster: z.string(),
});

/** `pid` is absent if the process has ended since it joined. */
export const addedNodeSchema = startedNodeSchema.partial({ pid: true });

export const clusterUpSchema = z.object({
  dir: z.string(),
  nodes: z.array(startedNodeSchema).readonly(),
});

/** The cluster as one node sees it. */
export const clusterStatusSchema = z.object({
  cluster: z.string(),
  /** The node that answered. */
  node: z.string(),
  /** The version of the ring. */
  epoch: z.int(),
  /** How far the current ring change is. */
  step: z.string(),
  members: z
    .array(
      z.object({
        id: z.string(),
        address: z.string(),
        dataCentre: z.string(),
        rack: z.string(),
        capacity: z.number(),
        isUp: z.boolean(),
      }),
    )
    .readonly(),
  /** What the ring change is waiting for. */
  waitsFor: textsSchema,
  openRequests: z.int(),
  pendingHints: z.int(),
  storedBytes: z.number(),
  /** Keyspaces that the node is still rebuilding. */
  lacking: textsSchema,
  /** Peers to which the node has no connection. */
  unreached: textsSchema,
  compactionFailures: textsSchema,
});

/** Of `cluster join`, `leave` and `replace`. */
export const ringChangeSchema = z.object({
  /** The share of the ring that moves, 0 to 1. */
  moved: z.number(),
  /** The lowest share that must move so that every node owns its share by capacity. */
  ideal: z.number(),
  warnings: textsSchema,
});

/** One line of `scan`. Several values are siblings. */
export const scanEntrySchema = z.object({ key: z.string(), values: textsSchema });

/** Of `get`, and of `put` and `delete`, which read the key after the write. */
export const keyValueSchema = scanEntrySchema.extend({
  /** The value for `--context` that replaces these values. */
  context: z.string().nullable(),
  /** The replicas and fallback nodes that answered, and their data centres. */
  answeredBy: z.object({ primaries: textsSchema, fallbacks: textsSchema, dcs: textsSchema }),
});

export const startedAgentSchema = z.object({ address: z.string(), pid: z.int() });

export const startedStoreSchema = z.object({
  /** The value for `--store`. */
  address: z.string(),
  servers: textsSchema,
});

export type StartedNode = z.infer<typeof startedNodeSchema>;
export type AddedNode = z.infer<typeof addedNodeSchema>;
export type ClusterStatus = z.infer<typeof clusterStatusSchema>;
export type RingChange = z.infer<typeof ringChangeSchema>;
export type ScanEntry = z.infer<typeof scanEntrySchema>;
export type StartedAgent = z.infer<typeof startedAgentSchema>;
export type StartedStore = z.infer<typeof startedStoreSchema>;
export type ClusterUpDocument = z.infer<typeof clusterUpSchema>;
export type KeyValueDocument = z.infer<typeof keyValueSchema>;
