// The schema of an explanation: what `--explain` found in one extra, profiled run. Such a run is
// never a row of a result, because profiling slows it down.

import { z } from "zod";

/** `cluster` is the code of our nodes and their clients; `waiting` is time without CPU use. */
export const LAYERS = ["harness", "engine", "cluster", "gc", "native", "waiting"] as const;

/** `core` is time spent runnable but not running, and `queue` is time before the send. */
export const CAUSES = ["core", "gc", "sync", "stall", "queue", "unexplained"] as const;

/** With fewer samples of the main thread, the sampling error may hide a fifth of an operation. */
export const RELIABLE_SAMPLES_MIN = 500;

const functionSchema = z.object({
  /** Names in parentheses, such as `(garbage collector)`, are not functions of a program. */
  name: z.string(),
  /** Relative to the working directory if it lies there; absent for built-in and native code. */
  file: z.string().optional(),
  /** The 1-based line at which the function begins. */
  line: z.int().positive().optional(),
  layer: z.enum(LAYERS),
  /** The time per operation in the function itself, without its callees, over all threads. */
  selfNs: z.number().nonnegative(),
});

/** One call stack. A frame follows its parent in the list. */
const frameSchema = z.object({
  /** The index of the calling frame, or -1 for the outermost frames of a thread. */
  parent: z.int().min(-1),
  /** An index into `functions`. */
  function: z.int().nonnegative(),
  /** The time per operation with exactly this stack. */
  selfNs: z.number().nonnegative(),
});

const threadSchema = z.object({
  /** For example `main`, `worker 1` or `n2 main`. */
  name: z.string(),
  sampleCount: z.int().nonnegative(),
  /** The path of its `.cpuprofile` file relative to the report; absent without a report. */
  file: z.string().optional(),
  frames: z.array(frameSchema),
});

const profileSchema = z.object({
  /** The time per operation by layer. All layers except `waiting` add up to the CPU time. */
  layerNs: z.record(z.enum(LAYERS), z.number().nonnegative()),
  /** Every function that occurs in a stack, in descending order of `selfNs`. */
  functions: z.array(functionSchema),
  threads: z.array(threadSchema),
  /** Whether V8 was allowed to inline functions. */
  hasInlining: z.boolean(),
  /**
   * Present if the clients were native threads. `engine` is then the time of the native threads,
   * `harness` is that of their generator, and the other layers are not measured, and zero.
   */
  hasNativeClients: z.literal(true).optional(),
});

/** Time by cause. A cause that this system or store cannot report is absent, not zero. */
const causesSchema = z.partialRecord(z.enum(CAUSES), z.number().nonnegative());

const slowOperationSchema = z.object({
  /** The offset of its intended start from the start of the measured part. */
  startMs: z.number(),
  durationNs: z.number().nonnegative(),
  causeNs: causesSchema,
});

/** The step of a wait in which the coordinator, named as the replica, was busy or suspended. */
export const COORDINATOR_STEP = "coordinator";
/** Replaces the replica if the blocked coordinator shares its thread with all other nodes. */
export const ALL_NODES = "all nodes";

/** A replica and a step of a request for which quorums waited. */
const quorumWaitSchema = z.object({
  replica: z.string(),
  step: z.string(),
  /** The number of slow requests whose quorum this replica completed. */
  count: z.int().positive(),
  totalNs: z.number().nonnegative(),
  /** `totalNs` by the node that coordinated the requests. */
  coordinatorNs: z.record(z.string(), z.number().nonnegative()).optional(),
});

const tailSchema = z.object({
  /** The operations at or above this percentile are the slow ones, for example 99. */
  percentile: z.number(),
  thresholdNs: z.number().nonnegative(),
  count: z.int().nonnegative(),
  /** The sum of their latencies, which is also the sum of `causeNs`. */
  totalNs: z.number().nonnegative(),
  causeNs: causesSchema,
  /** The same for higher percentiles, as far as the run has enough operations. */
  higher: z.array(
    z.object({
      percentile: z.number(),
      thresholdNs: z.number().nonnegative(),
      count: z.int().nonnegative(),
      totalNs: z.number().nonnegative(),
      causeNs: causesSchema,
    }),
  ),
  /** For each kind of background work, its share (0 to 1) of the slow time and of the whole run. */
  background: z.array(z.object({ kind: z.string(), slowShare: z.number(), runShare: z.number() })),
  /** The slowest operation of each of at most 200 equal parts of the run, in order of time. */
  timeline: z.array(slowOperationSchema),
});

export const explanationSchema = z.object({
  /** The index in `rows` of the first measured run with the same settings. */
  row: z.int().nonnegative().optional(),
  /** Names the store and the workload. */
  label: z.string(),
  engine: z.string(),
  benchmark: z.string(),
  /** The operations in the measured part of the profiled run, and its duration. */
  operations: z.int().nonnegative(),
  elapsedNs: z.number().nonnegative(),
  /** Absent if there is no profile; `notes` then says why. */
  profile: profileSchema.optional(),
  /** Present if the run was too short to profile: about how many operations would be enough. */
  operationsNeeded: z.int().positive().optional(),
  /** The engine's counters per operation. A counter that the engine lacks is absent. */
  counters: z.record(z.string(), z.number()),
  /** Absent if latencies were not recorded; `notes` then says why. */
  tail: tailSchema.optional(),
  /** For a cluster: what the slowest requests waited for, in descending order of `totalNs`. */
  quorumWaits: z.array(quorumWaitSchema).optional(),
  /** Complete sentences on what was not measured, and why. */
  notes: z.array(z.string()),
});

export type Layer = (typeof LAYERS)[number];
export type Cause = (typeof CAUSES)[number];
export type Profile = z.infer<typeof profileSchema>;
export type ProfiledFunction = z.infer<typeof functionSchema>;
export type Tail = z.infer<typeof tailSchema>;
export type QuorumWait = z.infer<typeof quorumWaitSchema>;
export type Explanation = z.infer<typeof explanationSchema>;
