// The schema of a result, which bench writes and every report reads. Additions are allowed; any
// other change raises `RESULT_SCHEMA_VERSION`.
//
// Latencies are in nanoseconds. Their histograms are HdrHistogram V2, 3 digits, compressed, base64.

import { z } from "zod";
import { agreementSchema } from "./agreement.ts";
import { choiceSchema } from "./choice.ts";
import { claimSchema } from "./claims.ts";
import { checkVersion, RESULT_SCHEMA_VERSION, ReportError, toShortLine } from "./document.ts";
import { environmentSchema } from "./environment.ts";
import { explanationSchema } from "./explanation.ts";
import { protocolSchema } from "./protocol.ts";
import { quorumAdviceSchema } from "./quorum-advice.ts";
import { ageingSchema } from "./row/ageing.ts";
import { checksSchema, engineCheckSchema } from "./row/checks.ts";
import {
  type CONSISTENCY_GUARANTEES,
  clusterSchema,
  type linearizableSchema,
  stalenessSchema,
} from "./row/cluster-row.ts";
import { driverOverheadSchema } from "./row/driver-overhead.ts";
import { faultSchema } from "./row/fault.ts";
import { intervalSchema } from "./row/interval.ts";
import { latencySchema, loopSchema } from "./row/loop.ts";
import { propertyFields } from "./row/properties.ts";
import { recoverySchema } from "./row/recovery.ts";
import { roundsSchema } from "./row/rounds.ts";
import { slicesSchema } from "./row/slices.ts";
import { noteSchema, storeSchema } from "./row/store.ts";
import { treeModelSchema } from "./row/tree-model.ts";
import { unreclaimedSchema } from "./row/unreclaimed.ts";
import { traceIdentitySchema } from "./trace.ts";

/** The settings that were varied, by name, with their values. */
export const factorsSchema = z.record(z.string(), z.union([z.string(), z.number()]));

/** The metrics of one kind of operation within a row. */
const operationSchema = z.object({
  /** Name as in YCSB: READ, UPDATE, INSERT, SCAN, READ-MODIFY-WRITE, VERIFY, ... */
  operation: z.string(),
  count: z.int().nonnegative(),
  /** Number of operations by outcome: OK, NOT_FOUND, ERROR, UNEXPECTED_STATE, ... */
  returns: z.record(z.string(), z.int().nonnegative()),
  /** Time from send to completion; absent when latencies were not recorded. */
  service: latencySchema.optional(),
  /** Time from the intended start to completion, which includes any queueing delay. */
  response: latencySchema.optional(),
  serviceHistogram: z.string().optional(),
  responseHistogram: z.string().optional(),
});

/** The calls that the steps of a workload file made, and the keys that their reads asked for. */
const storeCallsSchema = z.object({
  get: z.int().nonnegative(),
  getMany: z.int().nonnegative(),
  put: z.int().nonnegative(),
  delete: z.int().nonnegative(),
  batch: z.int().nonnegative(),
  scan: z.int().nonnegative(),
  /** Keys of the successful calls of `get` and `getMany`, and (next field) those that existed. */
  keysRead: z.int().nonnegative(),
  keysFound: z.int().nonnegative(),
  keysScanned: z.int().nonnegative(),
});
export type StoreCalls = z.infer<typeof storeCallsSchema>;

/** An event inside the engine while a row ran, or several short ones merged. */
const eventSchema = z.object({
  /** flush, compaction, merge, snapshot or stall; third-party engines may report other kinds. */
  kind: z.string(),
  /** Offset from the start of the row, in milliseconds; negative if it began before the row. */
  startMs: z.number(),
  /** The offset at which the (last merged) event ended; absent if the event outlasted the row. */
  endMs: z.number().optional(),
  /** Number of merged events; the default is 1. */
  count: z.int().positive().optional(),
  /** Milliseconds spent within merged events; the default is endMs - startMs. */
  busyMs: z.number().nonnegative().optional(),
  /** A human-readable description of what the event worked on. */
  detail: z.string().optional(),
  /** Bytes read and written by the event. */
  bytes: z.number().nonnegative().optional(),
});

/** A sample of the statistics that the engine reported during a run. */
const sampleSchema = z.object({
  /** Offset from the start of the row, in milliseconds. */
  atMs: z.number().nonnegative(),
  /**
   * The EngineStats values by name, cumulative since the engine was opened. A statistic with
   * several components is summed; the components of `bytesWritten` are also listed, as in
   * `bytesWritten.compaction`. Samples also include the process's resource usage since the end of
   * the warm-up: `cpuNs`, `deviceBytesRead` and `deviceBytesWritten`.
   */
  stats: z.record(z.string(), z.number()),
});

/** The service times of one operation in db_bench's buckets; empty buckets are omitted. */
const bucketsSchema = z.object({
  operation: z.string(),
  /** Buckets in ascending order; they exclude `fromNs`, unless that is 0, and include `toNs`. */
  buckets: z.array(
    z.object({
      fromNs: z.number().nonnegative(),
      toNs: z.number().positive(),
      count: z.int().positive(),
    }),
  ),
});

/**
 * The resource usage of the measured phase. It covers the process that runs the store and the
 * harness or, for a multi-process cluster, all nodes together. Values that the operating system
 * does not report are absent.
 */
export const costsSchema = z.object({
  /** User and system CPU time of all threads of the process, in nanoseconds. */
  cpuNs: z.number().nonnegative(),
  /** The estimated part of `cpuNs` that the engines of a cluster's nodes have used. */
  engineCpuNs: z.number().nonnegative().optional(),
  /** Peak anonymous memory, and peak memory shared with files or other processes. */
  peakAnonymousBytes: z.number().nonnegative().optional(),
  peakSharedBytes: z.number().nonnegative().optional(),
  /** For a single engine: the peak of the anonymous memory without the JavaScript heap. */
  peakNativeBytes: z.number().nonnegative().optional(),
  /** The anonymous and the shared peak without the harness, which the `null` engine shows. */
  engineMemoryBytes: z.number().nonnegative().optional(),
  mappedBytes: z.number().nonnegative().optional(),
  /** Bytes read from and written to the device, excluding I/O served by the page cache. */
  deviceBytesRead: z.number().nonnegative().optional(),
  deviceBytesWritten: z.number().nonnegative().optional(),
  /** The source of the device counters: /proc/self/io. */
  deviceSource: z.string().optional(),
  /** Bytes of keys and values written during the measured phase, if the engine counts them. */
  userBytesWritten: z.number().nonnegative().optional(),
});

/** The measurements of one run of one benchmark on one engine. */
const rowSchema = z.object({
  engine: z.string(),
  /** The parts of `engine`; may be absent if that is only the name of an engine. */
  store: storeSchema.optional(),
  engineVersion: z.string(),
  /** Whether the store is a user's module or program, which chooses its own name and version. */
  external: z.literal(true).optional(),
  /** The package through which the engine called its store, if there is one. */
  binding: z.string().optional(),
  /** Set if the engine is a driver, or a rival's program. Earlier releases did not record it. */
  via: z.enum(["driver", "rival"]).optional(),
  /** Name of the benchmark: fillrandom, readrandom, workloada, ..., or load. */
  benchmark: z.string(),
  /** Present if `benchmark` includes the row's `factors`: the rest of that name, possibly "". */
  plainBenchmark: z.string().optional(),
  /** 1-based number of the repeat. */
  run: z.int().positive(),
  /**
   * When the run ended: ISO 8601, UTC. Absent in virtual time, whose rows depend only on the seed,
   * for a run that produced no values, and in rows from earlier releases.
   */
  measuredAt: z.string().optional(),
  /** A hash of the machine and the code in `environment`; present together with `measuredAt`. */
  measuredOn: z.string().optional(),
  /** In a merged result: the machine that measured the row, as a key of `merge.machines`. */
  machine: z.string().optional(),
  durability: z.enum(["memory", "os", "group", "sync"]),
  /** How this store's durability differs from the usual meaning of the level. */
  durabilityNote: z.string().optional(),
  records: z.int().nonnegative(),
  /** The number of measured operations, successful or not; the warm-up is excluded. */
  operations: z.int().nonnegative(),
  /**
   * The number of successful operations, on which throughput and latencies are based. Absent in
   * older rows, whose throughput and latencies include failed operations.
   */
  succeeded: z.int().nonnegative().optional(),
  /**
   * Present if calls had several keys. Counts of operations and rates are then in keys, and
   * latencies are those of calls. `expected` is the mean over all calls, by the workload's shares.
   */
  keysPerCall: z
    .object({ write: z.int().positive(), read: z.int().positive(), expected: z.number().min(1) })
    .optional(),
  concurrency: z.int().positive(),
  /** The size of a value. For a trace it is the largest, and for a workload file the default. */
  valueBytes: z.int().nonnegative(),
  /**
   * The mean size of a trace's records, or of the values that the steps of a workload file read and
   * wrote. Absent for other workloads, and in rows from earlier releases.
   */
  meanValueBytes: z.number().nonnegative().optional(),
  /** The share of a trace's data commands that is not replayed, up to 1; absent for none. */
  leftOutShare: z.number().min(0).max(1).optional(),
  /** Further workload and load settings, keyed by their names in experiment files. */
  conditions: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
  /** Whether writes waited until no compaction was pending; absent if they did not. */
  waitForCompactions: z.literal(true).optional(),
  /** For `lsm` with `waitForCompactions`. */
  model: treeModelSchema.optional(),
  /**
   * Bytes of keys and values in the store, if it was loaded for the run and the size stayed
   * constant.
   */
  dataBytes: z.number().positive().optional(),
  /** In place of `dataBytes`: the estimated bytes of keys and values at both ends of the run. */
  liveBytes: z.object({ start: z.number().nonnegative(), end: z.number().positive() }).optional(),
  /** The records after a run of a set time, over `records`. Metrics divide sizes on disk by it. */
  growthFactor: z.number().min(1).optional(),
  /** For a compaction or a phase of ageing: the size on disk before it. */
  diskBytesBefore: z.number().nonnegative().optional(),
  /** The definition of a single engine's costs and settled rate. Absent in early releases. */
  costsRevision: z.int().positive().optional(),
  /** The metrics that are withheld, because other repeats have them in a later definition. */
  formerMetrics: z.array(z.string()).optional(),
  /**
   * The cache size. It does not apply to an existing cluster (`remote`), so reports omit it there.
   */
  cacheBytes: z.int().nonnegative(),
  /**
   * The memory limit of each store process, including the page cache for its files; absent if there
   * is no limit.
   */
  memoryBytes: z.int().positive().optional(),
  /** The engine settings of an experiment, keyed by the engine's own setting names. */
  engineSettings: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
  /** Configuration of the cluster; absent for a single engine. */
  cluster: clusterSchema.optional(),
  /**
   * Where the store ran, as in `--target`: sim (a cluster in virtual time), processes (a cluster
   * with one process per node), remote (an existing cluster), store (a third-party database) or
   * computed (calculated, with no store). Absent for an embedded engine or an in-process cluster.
   */
  target: z.string().optional(),
  /**
   * The settings that an experiment varies, by name. All repeats of a run have the same factors.
   */
  factors: factorsSchema.optional(),
  /**
   * The factors that the experiment names in `split`. Rows that differ in them are never compared.
   * Absent in virtual time.
   */
  split: factorsSchema.optional(),
  /**
   * Values that were computed rather than measured, by name. All other metrics of such a row are 0.
   */
  figures: z.record(z.string(), z.number()).optional(),
  ...propertyFields,
  faults: z.array(faultSchema).optional(),
  /** Present for faults on nodes that ringbench has started or simulated. */
  recovery: recoverySchema.optional(),
  staleness: stalenessSchema.optional(),
  /**
   * The fraction of time during which the store responded, from 0 to 1. In closed loop it is a
   * fraction of the total client time; in open loop, where operations arrive at a given rate, it is
   * a fraction of the operations.
   */
  availability: z.number().optional(),
  /** The error that ended the run. A failed run is kept, but excluded from comparisons. */
  failure: z.string().optional(),
  /** Set if the elapsed time disagrees with an independent clock; `failure` has the details. */
  invalid: z.literal(true).optional(),
  /** Why the metrics cannot be compared with those of other stores; absent if they can. */
  incomparable: z.string().optional(),
  checks: checksSchema.optional(),
  engineCheck: engineCheckSchema.optional(),
  driverOverhead: driverOverheadSchema.optional(),
  /** Only in journals: why the store did not run this workload. Results omit such rows. */
  skipped: z.string().optional(),
  loop: loopSchema,
  /** The wall-clock time of the measured phase, in nanoseconds; the warm-up is excluded. */
  elapsedNs: z.number(),
  /**
   * The time on which the throughput is based. For a cluster or database it leaves out the wait for
   * the last responses; if slices or stretches do not count, it is what all operations take at the
   * speed of the rest. Absent if it is `elapsedNs`, as in all rows of earlier releases.
   */
  rateNs: z.number().positive().optional(),
  /** Present if the run alternated with other stores. */
  slices: slicesSchema.optional(),
  /** Present if the run shared its cluster with other settings of R and W. */
  rounds: roundsSchema.optional(),
  /** In `choose` and `start`: the warm-up, and whether its rate became steady, if that is known. */
  timedWarmup: z.object({ ms: z.number(), steady: z.boolean().optional() }).optional(),
  /** Successful operations per second; the warm-up is excluded. */
  opsPerSec: z.number(),
  /**
   * Set if the nodes were simulated without CPU costs, so that `opsPerSec` is not that of any real
   * cluster. Earlier releases always simulated them so, and did not set it.
   */
  withoutCosts: z.literal(true).optional(),
  /**
   * The time after the run until all writes were synced and compacted, and the throughput with that
   * time included. Absent if nothing was written, for clusters, and for stores that do not report
   * it.
   */
  settled: z.object({ ms: z.number().nonnegative(), opsPerSec: z.number() }).optional(),
  /** Present if the run is a phase of ageing. */
  ageing: ageingSchema.optional(),
  /** The time to reopen the store after `kill -9`. In ageing, it includes a get and a put. */
  reopenMs: z.number().nonnegative().optional(),
  /**
   * The compaction backlog that remained despite waiting for compactions: the larger of the
   * backlogs at the start and at the end of the run.
   */
  compactionLeftBytes: z.number().positive().optional(),
  unreclaimed: unreclaimedSchema.optional(),
  /**
   * Whether the metrics had stabilised; `unsteady` names those that had not. Absent for short runs,
   * and if faults or a changing load rule out a steady state.
   */
  steady: z.boolean().optional(),
  unsteady: z.array(z.string()).optional(),
  /** The latency of successful operations; absent with `--latency off`, or if there were none. */
  latencyNs: latencySchema
    .extend({
      /** p99.99; only in `engines`, for open loops of 10,000 operations or more. */
      p9999: z.number().optional(),
    })
    .optional(),
  /** The histogram behind `latencyNs`; present if some operations failed. */
  latencyHistogram: z.string().optional(),
  /** Operations that failed or read a wrong value. A missing record does not count as an error. */
  errors: z.int().nonnegative(),
  /** Messages of the first few errors. */
  errorSamples: z.array(z.string()).optional(),
  warmup: z.object({ operations: z.int().nonnegative(), ms: z.number() }),
  /** Number of threads or processes that sent the load; the default is one. */
  cores: z.int().positive().optional(),
  /**
   * The number of threads that called an embedded engine, without the engine's own. It is absent
   * for other stores, and in the rows of releases that called a driver from one thread.
   */
  threads: z.int().positive().optional(),
  /** Set if several clients ran a workload whose data once depended on their number. */
  sharedData: z.literal(true).optional(),
  /** The kind of a driver's clients; absent if JavaScript ran between their operations. */
  nativeClients: z.enum(["threads", "goroutines"]).optional(),
  /** Set if the load generator held up these clients, so that their rate is only a lower bound. */
  isHeldUp: z.literal(true).optional(),
  /** Statistics for each load generator, if there were several. */
  generators: z
    .array(
      z.object({
        /** Address of an agent on another machine. */
        agent: z.string().optional(),
        opsPerSec: z.number(),
        /** The fraction of the time that the generator was busy, from 0 to 1. */
        busy: z.number(),
        /** Whether the generator, rather than the store, limited the throughput. */
        isBottleneck: z.boolean(),
      }),
    )
    .optional(),
  /** The addresses of agents that were lost during the run. Only `cores` still counts them. */
  lostAgents: z.array(z.string()).optional(),
  /** Whether the run began with none of the store's files cached; `notes` has the details. */
  cold: z.boolean().optional(),
  /** Whether the run was interrupted or lost an agent; the metrics cover the part that ran. */
  partial: z.boolean(),
  /** Requested number of operations, if a time limit ended the run before that. */
  cutShortOf: z.int().positive().optional(),
  /** Whether a steady workload lasted its time. The run is then usable despite `cutShortOf`. */
  endedByTime: z.boolean().optional(),
  /** Notes on the store's behaviour, for example that updating a field is a read-modify-write. */
  notes: z.array(z.string()),
  /** Those of `notes` that can change the answer, with their kinds and weights. */
  typedNotes: z.array(noteSchema).optional(),
  perOperation: z.array(operationSchema),
  /**
   * The operations of the clients in each data centre. Here a read-modify-write counts only as a
   * whole, so a run that has any also has this field with a single data centre.
   */
  perCentre: z.record(z.string(), z.array(operationSchema)).optional(),
  /** Present if the workload is a user's file, in which case `perOperation` lists its steps. */
  storeCalls: storeCallsSchema.optional(),
  intervals: z.array(intervalSchema),
  /** Latencies in coarse buckets: with `--histogram`, or for a store that reports nothing finer. */
  latencyBuckets: z.array(bucketsSchema).optional(),
  /** Events in the order of their start; absent when the engine reported none. */
  events: z.array(eventSchema).optional(),
  /** The number of events dropped for lack of space, or because their start time is unknown. */
  eventsDropped: z.int().positive().optional(),
  /** Samples at the start and the end of the row, and about once a second in between. */
  samples: z.array(sampleSchema).optional(),
  /** Total time spent on taking samples, in milliseconds. */
  samplingMs: z.number().nonnegative().optional(),
  /** Absent in virtual time, and with faults. An existing cluster has only its CPU time. */
  costs: costsSchema.optional(),
  /** The copies of keys that the reads of a cluster have repaired; absent with faults. */
  readRepairs: z.int().nonnegative().optional(),
  /** Whether most log writes used a memory mapping; absent if the store does not report it. */
  logMapped: z.boolean().optional(),
  /**
   * The store's statistics (EngineStats) after the run. For a single engine, `diskBytes` and
   * `peakDiskBytes` are measured in its folder.
   */
  stats: z.record(z.string(), z.unknown()),
});

/** The recommended quorum or engine settings, as prose. */
export const answerSchema = z.object({
  text: z.string(),
  /** Set if `text` only introduces several answers, which are in `about`. */
  isList: z.literal(true).optional(),
  /** Details: the quorum's cost, guarantees and fault tolerance, or how to apply the settings. */
  about: z.array(z.string()),
  /** Why each alternative was rejected, one per line. */
  others: z.array(z.string()),
  /**
   * For a recommendation of settings: the workloads in which the best settings conclusively beat
   * the defaults.
   */
  proved: z.array(z.string()).optional(),
});

/** A user-supplied source file, such as a custom engine. */
const moduleSchema = z.object({
  path: z.string(),
  sha256: z.string(),
  /**
   * The paths of all its direct and indirect imports, each of which is also listed in `modules`.
   */
  imports: z.array(z.string()).optional(),
  /** The same files, relative to this one's folder, if `imports` does not show where they lie. */
  importPaths: z.array(z.string()).optional(),
  /** The source code, if the user chose to embed it in the result. */
  code: z.string().optional(),
  /** Set if the code was embedded by a release in which `publish` keeps it by default. */
  isPublic: z.literal(true).optional(),
});

/** One invocation of `run` that measured rows of a result. */
const sessionSchema = z.object({
  startedAt: z.string(),
  /** When its last row ended. */
  finishedAt: z.string(),
  rowCount: z.int().positive(),
  loadAverage: z.number(),
  /** For a shard: its machine, as in the rows. */
  machine: z.string().optional(),
});

/** The origin of a result that was merged from shards. */
const mergeSchema = z.object({
  /** The number of planned blocks. A block is one repeat of all settings that are compared. */
  blockCount: z.int().nonnegative(),
  /** The number of blocks that have no rows, because no shard finished them. */
  missingBlockCount: z.int().nonnegative(),
  /** The runs that failed in an attempt that does not count, because their block ran again. */
  discardedFailures: z.array(z.string()),
  /** The machines by a hash of their name. */
  machines: z.record(z.string(), environmentSchema),
});

export const resultSchema = z.object({
  schemaVersion: z.literal(RESULT_SCHEMA_VERSION),
  kind: z.enum(["engines", "ycsb", "sim", "experiment", "quorum"]),
  title: z.string(),
  /** ISO 8601, UTC. */
  startedAt: z.string(),
  finishedAt: z.string(),
  /** How long each stage took, such as `loading` or `trials`, in order. Absent after a resume. */
  stages: z.array(z.object({ name: z.string(), ms: z.int() })).optional(),
  /** An experiment's sessions, oldest first. Rows measured by earlier releases have no session. */
  sessions: z.array(sessionSchema).optional(),
  merge: mergeSchema.optional(),
  /** Whether any run was interrupted. */
  partial: z.boolean(),
  /** The command that reproduces the result. */
  command: z.array(z.string()),
  seed: z.number(),
  /** How the trials were measured: one entry for each protocol that the command used. */
  protocols: z.array(protocolSchema).optional(),
  environment: environmentSchema,
  /** The experiment or command as an experiment file for `run`, with all defaults filled in. */
  experiment: z.record(z.string(), z.unknown()).optional(),
  /**
   * The default settings of each engine. Only the defaults that are the same for all cache sizes in
   * `cacheBytes` are listed.
   */
  engineDefaults: z
    .record(
      z.string(),
      z.object({
        cacheBytes: z.array(z.int().nonnegative()),
        settings: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])),
      }),
    )
    .optional(),
  /** The user-supplied code that the runs used. */
  modules: z.array(moduleSchema).optional(),
  /** The traces and trace models that the runs replayed, with the hashes of their contents. */
  traces: z.array(traceIdentitySchema).optional(),
  /** All settings by name, including defaults. */
  config: z.record(z.string(), z.unknown()),
  /** Engines that were requested but produced no rows, with the reason. */
  skipped: z.array(
    z.object({
      engine: z.string(),
      reason: z.string(),
      /** Set if the store failed, and the result is partial only because of such failures. */
      isOnlyLoss: z.literal(true).optional(),
    }),
  ),
  rows: z.array(rowSchema),
  /** The notes that only the command could give. Reports derive the others from the rows. */
  typedNotes: z.array(noteSchema).optional(),
  /** The engine recommendation for each workload, by name; absent if none was made. */
  choices: z.record(z.string(), choiceSchema).optional(),
  /** The experiment's claims, evaluated against the rows; absent if it makes no claims. */
  claims: z.array(claimSchema).optional(),
  /** The recommended quorum or settings; absent if no recommendation was requested. */
  answer: answerSchema.optional(),
  /** The data behind the `answer` of `quorum`, for each combination of the listed values. */
  quorumAdvice: z.array(quorumAdviceSchema).optional(),
  /** The findings of `--explain`, from extra runs that are not among the rows. */
  explanations: z.array(explanationSchema).optional(),
  /** The site address (see published.ts) of the original result, if this is a reproduction. */
  repeats: z.string().optional(),
  /** How this reproduction compares with the original; absent in older reproductions. */
  agreement: agreementSchema.optional(),
});

export type Latency = z.infer<typeof latencySchema>;
export type OperationResult = z.infer<typeof operationSchema>;
export type Interval = z.infer<typeof intervalSchema>;
export type RowEvent = z.infer<typeof eventSchema>;
export type RowSample = z.infer<typeof sampleSchema>;
export type Loop = z.infer<typeof loopSchema>;
export type ClusterSettings = z.infer<typeof clusterSchema>;
export type Linearizable = z.infer<typeof linearizableSchema>;
export type StorePromise = (typeof CONSISTENCY_GUARANTEES)[number];
export type Staleness = z.infer<typeof stalenessSchema>;
export type RowFault = z.infer<typeof faultSchema>;
export type Row = z.infer<typeof rowSchema>;
export type Environment = z.infer<typeof environmentSchema>;
export type Result = z.infer<typeof resultSchema>;

/** Checks the version, then all fields. Throws ReportError with REPORT_VERSION or REPORT_SCHEMA. */
export function checkDocument<T>(value: unknown, schema: z.ZodType<T>, source: string): T {
  checkVersion(value, source);
  // A list of all errors could be a hundred times as large as the document.
  const options: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true };
  const checked = schema.safeParse(value, options);
  if (!checked.success) {
    const issue = checked.error.issues[0];
    const field = formatFieldPath(issue?.path ?? []);
    const message = toShortLine(issue?.message ?? "not a valid result");
    throw new ReportError("REPORT_SCHEMA", `${source}: ${field}: ${message}`, field);
  }
  // The schemas do not transform values, so return the original, which keeps any unknown fields.
  return value as T;
}

/** JSON Schema (draft 2020-12) of a result, for editors and programs in other languages. */
export function resultJsonSchema(): Record<string, unknown> {
  // Only the input side of the schema allows additional fields.
  const schema = z.toJSONSchema(resultSchema, { io: "input" });
  return { title: "A ringbench result", ...schema };
}

function formatFieldPath(path: readonly PropertyKey[]): string {
  let text = "";
  for (const part of path) {
    if (typeof part === "number") text += `[${part}]`;
    else text += text === "" ? String(part) : `.${String(part)}`;
  }
  return text === "" ? "the document" : text;
}
