// The JSON output of `cluster`, `node`, `agent`, `stores up`, `get`, `put`, `delete` and `scan`.

import { z } from "zod";

const stringListSchema = z.array(z.string()).readonly();

/** A running node process. */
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
  /** The address of the cluster's page; absent with `--no-page`. */
  page: z.string().optional(),
});

const memberListSchema = z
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
  .readonly();

/** The cluster as one node sees it. */
export const clusterStatusSchema = z.object({
  cluster: z.string(),
  /** The node that answered. */
  node: z.string(),
  /** The ownership epoch, which grows with each step of a ring change. */
  epoch: z.int(),
  /** The current step of the ring change in progress. */
  step: z.string(),
  members: memberListSchema,
  /** The nodes that the ring change in progress adds. Earlier releases omit it. */
  joining: memberListSchema.optional(),
  /** What the ring change is waiting for. */
  waitsFor: stringListSchema,
  /** The number of requests in progress on the node. */
  openRequests: z.int(),
  pendingHints: z.int(),
  storedBytes: z.number(),
  /** Keyspaces that the node is still rebuilding. */
  lacking: stringListSchema,
  /** Peers to which the node has no connection. */
  unreached: stringListSchema,
  compactionFailures: stringListSchema,
  /** Why the node cannot write, or "". Earlier releases omit it, and all fields below. */
  writeFailure: z.string().optional(),
  /** The nodes whose clocks are wrong, if a keyspace uses `lww`. */
  wrongClocks: z
    .array(z.object({ id: z.string(), offsetMs: z.number() }))
    .readonly()
    .optional(),
  /** The stores that the node has set aside, because they had gone back in time. */
  rolledBack: stringListSchema.optional(),
  /** The linearizable keyspaces whose lost votes the node has not recovered. */
  lackingVotes: stringListSchema.optional(),
  /** The members that were left out when the cluster was restored. */
  unrestored: stringListSchema.optional(),
  snapshots: stringListSchema.optional(),
  /** The node's part of each snapshot. `round` is 0 if the node took it on its own. */
  snapshotParts: z
    .array(
      z.object({
        name: z.string(),
        round: z.int(),
        nodes: stringListSchema,
        takenAt: z.string(),
        problem: z.string(),
      }),
    )
    .readonly()
    .optional(),
});

/** The output of `cluster join`, `cluster leave` and `cluster replace`. */
export const ringChangeSchema = z.object({
  /** The fraction of the ring that changes owner, from 0 to 1. */
  moved: z.number(),
  /** The smallest fraction that must move for ownership to be proportional to node capacity. */
  ideal: z.number(),
  warnings: stringListSchema,
});

/** One line of `scan` output. Multiple values are siblings (concurrent versions). */
export const scanEntrySchema = z.object({ key: z.string(), values: stringListSchema });

/** The output of `get`, and of `put` and `delete`, which read the key back after the write. */
export const keyValueSchema = scanEntrySchema.extend({
  /** The causal context. Pass it as `--context` to overwrite these values. */
  context: z.string().nullable(),
  /** The replicas and fallback nodes that answered, and their data centres. */
  answeredBy: z.object({
    primaries: stringListSchema,
    fallbacks: stringListSchema,
    dcs: stringListSchema,
  }),
});

const replicaListSchema = z
  .array(
    z.object({
      node: z.string(),
      dataCentre: z.string(),
      role: z.enum(["primary", "pending", "stand-in"]),
      state: z.enum([
        ...(["current", "behind", "conflict", "rebuilding"] as const),
        ...(["unreadable", "unreachable"] as const),
      ]),
      reason: z.string().optional(),
      epoch: z.int().nullable(),
      clock: z.string(),
      versions: z
        .array(
          z.object({ clock: z.string(), isTombstone: z.boolean(), value: z.string().optional() }),
        )
        .readonly(),
      hintsFor: stringListSchema,
      standsInFor: stringListSchema,
    }),
  )
  .readonly();

/** The output of `get --replicas`. cluster/inspection/key-report.ts explains the fields. */
export const keyReplicasSchema = keyValueSchema.extend({
  keyspace: z.string(),
  conflicts: z.string(),
  quorum: z.string(),
  position: z.number(),
  epoch: z.int(),
  exists: z.boolean(),
  replicas: replicaListSchema,
  standIns: replicaListSchema,
  notCompared: stringListSchema,
  isChanging: z.boolean(),
  notes: stringListSchema,
});

export const startedAgentSchema = z.object({ address: z.string(), pid: z.int() });

export const startedStoreSchema = z.object({
  /** The value for `--store`. */
  address: z.string(),
  servers: stringListSchema,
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
export type KeyReplicasDocument = z.infer<typeof keyReplicasSchema>;
