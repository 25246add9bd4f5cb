// The protocol between a runner (the coordinating process) and an agent (a remote load generator):
// JSON messages on one gRPC stream.
//
//  runner   hello   clock ...   prepare          begin          measure         (stop)
//  agent    hello   clock ...            ready           warm           progress ...    done
//
// After `done` the runner may prepare the next load on the same stream. The agent may respond to
// any request with `failed`.

import { z } from "zod";
import { KEY_SHAPES } from "../../workloads/keys.ts";
import type { Progress } from "../measure/progress.ts";
import type { MeasuredCluster } from "../stores/cluster/measured-cluster.ts";
import { isWorkloadFile } from "../system/input/workload-file.ts";
import type { LoadPart } from "./load-part.ts";
import type { GeneratorPart } from "./merge-generators.ts";

/** A running cluster. */
export interface ClusterDestination {
  readonly addresses: readonly string[];
  readonly cluster: MeasuredCluster;
  /** The namespace of the benchmark's keys; absent if it has the keyspace to itself. */
  readonly space?: string;
}

/** An external database that already holds the records. */
export interface StoreDestination {
  readonly store: {
    readonly address: string;
    /** The namespace of the benchmark's keys. */
    readonly space: string;
    /** The consistency levels. */
    readonly read: string;
    readonly write: string;
    /** Whether the workload scans. */
    readonly scans: boolean;
    /** Whether the runner has loaded the records, which proves that the store accepts writes. */
    readonly isLoaded?: boolean;
  };
}

/** The cluster or database that receives the load. */
export type LoadDestination = ClusterDestination | StoreDestination;

/** The load of one agent. */
export type AgentLoad = LoadDestination & { readonly part: LoadPart };

export type AgentRequest =
  | { readonly kind: "hello"; readonly version: string }
  | { readonly kind: "clock" }
  | { readonly kind: "prepare"; readonly load: AgentLoad }
  /** `atMs` is a time on the agent's own clock. */
  | { readonly kind: "begin"; readonly atMs: number }
  /** All agents have warmed up. */
  | { readonly kind: "measure" }
  | { readonly kind: "stop" };

export type AgentResponse =
  | { readonly kind: "hello"; readonly version: string }
  | { readonly kind: "clock"; readonly nowMs: number }
  | { readonly kind: "ready" }
  | { readonly kind: "warm" }
  /** Latencies since the last report, as an encoded histogram. */
  | { readonly kind: "progress"; readonly progress: Progress; readonly latencies: string }
  /** New keys in a linearizable keyspace. The runner must remove them, but cannot scan for them. */
  | { readonly kind: "written"; readonly keys: readonly string[] }
  | { readonly kind: "done"; readonly part: GeneratorPart }
  | { readonly kind: "failed"; readonly message: string };

const serialize = (message: unknown) => Buffer.from(JSON.stringify(message));
const deserialize = (bytes: Buffer) => JSON.parse(bytes.toString());

export const AGENT_SERVICE = {
  Run: {
    path: "/ringbench.v1.Agent/Run",
    requestStream: true,
    responseStream: true,
    requestSerialize: serialize,
    requestDeserialize: deserialize,
    responseSerialize: serialize,
    responseDeserialize: deserialize,
  },
} as const;

const count = z.int().nonnegative();
const countsByName = z.record(z.string(), count);
const consistency = z.object({
  level: z.string().optional(),
  count: count.optional(),
  primaries: count.optional(),
});

/**
 * The schema of the loads that an agent accepts. A workload consists of a name, sizes and
 * properties, and never contains a path that the agent would open.
 */
const partSchema = z.strictObject({
  workload: z.strictObject({
    name: z
      .string()
      .refine(
        (name) => name !== "trace",
        "agents cannot replay a trace, because the file is on the runner's machine",
      )
      .refine((name) => !isWorkloadFile(name), "agents do not run workload files"),
    options: z.strictObject({
      records: count,
      operations: count,
      valueBytes: count,
      seed: count,
      clients: count,
      // Number of data centres.
      centres: count.optional(),
      compressionRatio: z.number().min(0).max(1).optional(),
      misses: z.number().min(0).max(1).optional(),
      keyShape: z.enum(KEY_SHAPES).optional(),
      properties: z
        .record(z.string(), z.string())
        .refine(
          (all) => !("fieldlengthhistogram" in all),
          "agents do not support fieldlengthhistogram, because the file is on the runner's machine",
        )
        .optional(),
    }),
  }),
  // The index of this load generator, and the number of generators.
  lane: z.strictObject({ index: count, count }),
  clients: z.strictObject({ first: count, count, all: count }),
  sample: z
    .strictObject({
      salt: z.int(),
      mask: z.int(),
      beganEmpty: z.boolean(),
      keys: z.array(z.tuple([z.base64(), z.array(z.number())])),
      isFresh: z.boolean().optional(),
      reorderNs: z.number().optional(),
    })
    .optional(),
  phase: z.strictObject({
    operations: count,
    warmupOperations: count,
    latency: z.boolean(),
    notFoundFails: z.boolean(),
    maxSeconds: z.number().optional(),
    // Whether an open loop busy-waits instead of using timers.
    spin: z.boolean().optional(),
    toleratesPauses: z.boolean().optional(),
    // The load model.
    offer: z.looseObject({ kind: z.enum(["closed", "open"]) }),
  }),
});

const clusterLoad = z.strictObject({
  part: partSchema,
  addresses: z.array(z.string().regex(/^([\w.-]+@)?[^\s/@]+:\d+$/)).min(1),
  space: z.string().optional(),
  cluster: z.strictObject({
    nodes: countsByName,
    replicas: countsByName,
    conflicts: z.string(),
    sloppy: z.boolean(),
    read: consistency,
    write: consistency,
    fanOut: z.string(),
    repair: z.string(),
    wanMs: z.number(),
    wanPairsMs: z.record(z.string(), z.number()).optional(),
    clientCentres: z.array(z.string()).optional(),
    latency: z.string().optional(),
    slow: z.number().optional(),
    hedge: z.literal(true).optional(),
    digests: z.boolean().optional(),
    hints: z.literal(false).optional(),
    antiEntropy: z.literal(false).optional(),
  }),
});

const storeLoad = z.strictObject({
  part: partSchema,
  store: z.strictObject({
    space: z.string(),
    read: z.string(),
    write: z.string(),
    scans: z.boolean(),
    // "#" is rejected, because it would name a custom store module to load.
    address: z.string().regex(/^[a-z][a-z\d+-]*:\/\/[^\s#]+$/),
    isLoaded: z.boolean().optional(),
  }),
});

export const agentLoadSchema = z.union([clusterLoad, storeLoad]);
