// The schema of a result, which bench writes and every report reads. Additions are allowed; any
// other change raises `RESULT_SCHEMA_VERSION`.
//
// Latencies are in nanoseconds. Their histograms are HdrHistogram V2, 3 digits, compressed, base64.

import { z } from "zod";
import { agreementSchema } from "./agreement.ts";
import { choiceSchema } from "./choice.ts";
import { claimSchema } from "./claims.ts";
import {
  clusterSchema,
  type linearizableSchema,
  type PROMISES,
  stalenessSchema,
} from "./cluster-row.ts";
import {
  checkVersion,
  oneLine,
  parseJson,
  RESULT_SCHEMA_VERSION,
  ReportError,
} from "./document.ts";

/** The settings that were varied, by name, with their values. */
export const factorsSchema = z.record(z.string(), z.union([z.string(), z.number()]));

const latencySchema = z.object({
  mean: z.number(),
  p50: z.number(),
  p95: z.number(),
  p99: z.number(),
  p999: z.number(),
  max: z.number(),
});

/** Figures of one kind of operation within a row. */
const operationSchema = z.object({
  /** Name as in YCSB: READ, UPDATE, INSERT, SCAN, READ-MODIFY-WRITE, VERIFY, ... */
  operation: z.string(),
  count: z.int().nonnegative(),
  /** Number of operations by outcome: OK, NOT_FOUND, ERROR, UNEXPECTED_STATE, ... */
  returns: z.record(z.string(), z.int().nonnegative()),
  /** Time from send to completion; absent when latencies were not recorded. */
  service: latencySchema.optional(),
  /** Time from the intended start to completion, as a user of the offered load saw it. */
  response: latencySchema.optional(),
  serviceHistogram: z.string().optional(),
  responseHistogram: z.string().optional(),
});

/** One interval of a row, about a second long; those of the warm-up are included. */
const intervalSchema = z.object({
  /** Offset from the start of the row, in milliseconds. */
  startMs: z.number(),
  durationMs: z.number(),
  /** Whether the interval is in the warm-up, which the row's figures exclude. */
  warmup: z.boolean(),
  operations: z.int().nonnegative(),
  errors: z.int().nonnegative(),
  /** Latency over all that succeeded; absent when none did, or latencies were not recorded. */
  latencyNs: latencySchema.optional(),
  /** Histograms of service times by operation. */
  serviceHistograms: z.record(z.string(), z.string()).optional(),
  /** The `max` of each of them, so that interval logs can be written without decoding them. */
  serviceMaxNs: z.record(z.string(), z.number()).optional(),
  /** Histograms of response times by operation; present in open loop only. */
  responseHistograms: z.record(z.string(), z.string()).optional(),
  responseMaxNs: z.record(z.string(), z.number()).optional(),
});

/** An event inside the engine while a row ran, or several short ones merged. */
const eventSchema = z.object({
  /** flush, compaction, merge, snapshot or stall; engines of users may report others. */
  kind: z.string(),
  /** Offset from the start of the row, in milliseconds; negative if it began before the row. */
  startMs: z.number(),
  /** Offset of the end (of merged events, the last); absent if the event outlasted the row. */
  endMs: z.number().optional(),
  /** Number of merged events; the default is 1. */
  count: z.int().positive().optional(),
  /** Milliseconds spent within merged events; the default is endMs - startMs. */
  busyMs: z.number().nonnegative().optional(),
  /** What the event worked on, as text for people. */
  detail: z.string().optional(),
  /** Bytes read and written by the event. */
  bytes: z.number().nonnegative().optional(),
});

/** Figures that the engine reported about itself while a row ran. */
const sampleSchema = z.object({
  /** Offset from the start of the row, in milliseconds. */
  atMs: z.number().nonnegative(),
  /**
   * Figures of EngineStats by name, counted since the engine was opened. Parts are summed up, and
   * those of `bytesWritten` have figures of their own: `bytesWritten.compaction`. Since the end of
   * the warm-up also what the process has cost: `cpuNs`, `deviceBytesRead`, `deviceBytesWritten`.
   */
  stats: z.record(z.string(), z.number()),
});

/** Service times of one operation in the buckets of db_bench; empty buckets are left out. */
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
 * What the measured part cost: the process of store and harness or, of a cluster of processes, its
 * nodes together. Figures that the system does not tell are absent.
 */
export const costsSchema = z.object({
  /** Processor time of the process with all its threads, user and system, in nanoseconds. */
  cpuNs: z.number().nonnegative(),
  /** Largest anonymous memory seen, and largest memory shared with files or other processes. */
  peakAnonymousBytes: z.number().nonnegative().optional(),
  peakSharedBytes: z.number().nonnegative().optional(),
  /** Bytes read from and written to the device; those of the page cache are not among them. */
  deviceBytesRead: z.number().nonnegative().optional(),
  deviceBytesWritten: z.number().nonnegative().optional(),
  /** Where the device figures are from: /proc/self/io. */
  deviceSource: z.string().optional(),
  /** Bytes of keys and values that users wrote meanwhile, if the engine counts them. */
  userBytesWritten: z.number().nonnegative().optional(),
});

const loopSchema = z.discriminatedUnion("kind", [
  z.object({
    kind: z.literal("closed"),
    clients: z.int().positive(),
    /** Pause of each client before its next operation; absent for none. */
    thinkMs: z.number().positive().optional(),
  }),
  z.object({
    kind: z.literal("open"),
    arrivals: z.enum(["constant", "poisson"]),
    ratePerSec: z.number().positive(),
    /** Change of the rate from the start of the row on; absent for a constant rate. */
    change: z
      .object({
        toPerSec: z.number().positive(),
        overMs: z.number().positive(),
        /** Number of equal steps; without it, the rate changes linearly. */
        steps: z.int().positive().optional(),
      })
      .optional(),
    clients: z.int().positive(),
    /** Delay of the load generator itself, without waits for a free client. */
    latenessNs: latencySchema.optional(),
    /** Whether the generator was the bottleneck, so that the figures are not the store's. */
    invalid: z.boolean(),
    invalidReason: z.string().optional(),
  }),
]);

/**
 * What a cost model expects of an LSM tree that keeps up with its compactions, by the sizes of its
 * levels.
 */
const modelSchema = z.object({
  /** Bytes written to tables for each byte that memtables were flushed to. */
  tableWriteAmplification: z.number().optional(),
  /** Mean size on disk over that of the newest values. */
  spaceAmplification: z.number().optional(),
  /** Share of the tables without the key, 0 to 1, in which a get looks for it all the same. */
  falseReads: z.number().optional(),
  /** Why it expects nothing. */
  doesNotApply: z.string().optional(),
});

/** A fault that was injected into a cluster. */
const faultSchema = z.object({
  /** kill, restart, pause, partition, slow, dc-loss, disk-loss, join, leave, promote, command. */
  kind: z.string(),
  /** Offset from the start of the row, in milliseconds. */
  atMs: z.number(),
  /** Duration in milliseconds; absent when the fault lasted to the end of the run. */
  forMs: z.number().optional(),
  /** Names of nodes or data centres; of a `command` its words as one text, without passwords. */
  of: z.array(z.string()),
});

/** Figures of one run of one benchmark on one engine. */
const rowSchema = z.object({
  engine: z.string(),
  engineVersion: z.string(),
  /** Whether the store is a user's module or program, which chooses its own name and version. */
  external: z.literal(true).optional(),
  /** Name of the benchmark: fillrandom, readrandom, workloada, ..., or load. */
  benchmark: z.string(),
  /** 1-based number of the repeat. */
  run: z.int().positive(),
  /**
   * When the run ended: ISO 8601, UTC. Absent in virtual time, whose rows depend only on the seed,
   * for a run that gave no values, and in rows of earlier releases.
   */
  measuredAt: z.string().optional(),
  /** A hash of the machine and the code in `environment`; present together with `measuredAt`. */
  measuredOn: z.string().optional(),
  durability: z.enum(["memory", "os", "group", "sync"]),
  /** How this store's durability differs from what the level means for others. */
  durabilityNote: z.string().optional(),
  records: z.int().nonnegative(),
  /** Measured operations, whatever became of them; the warm-up is excluded. */
  operations: z.int().nonnegative(),
  /**
   * Those that succeeded, which rates and latencies are of. Absent in older rows, whose rates and
   * latencies are of all operations, failed ones too.
   */
  succeeded: z.int().nonnegative().optional(),
  concurrency: z.int().positive(),
  valueBytes: z.int().nonnegative(),
  /** Further settings of workload and load, by their names in experiment files. */
  conditions: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
  /** Whether writes waited until no compaction was due; absent if they did not. */
  waitForCompactions: z.literal(true).optional(),
  /** For `lsm` with `waitForCompactions`. */
  model: modelSchema.optional(),
  /** Bytes of keys and values in the store, if they were loaded for the run and stayed as many. */
  dataBytes: z.number().positive().optional(),
  /** Without a meaning for a cluster that ran already (`remote`); reports leave it out there. */
  cacheBytes: z.int().nonnegative(),
  /**
   * Limit for the memory of each process of the store, with the page cache of its files; absent
   * without one.
   */
  memoryBytes: z.int().positive().optional(),
  /** Engine settings of an experiment, by the engine's names. */
  engineSettings: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).optional(),
  /** Configuration of the cluster; absent for a single engine. */
  cluster: clusterSchema.optional(),
  /**
   * engine, sim (virtual time), process, processes, remote, store or computed; absent for engine or
   * process.
   */
  target: z.string().optional(),
  /** Values that an experiment varies, by name; repeats have the same. */
  factors: factorsSchema.optional(),
  /** What was computed instead of measured, by name. All other figures of such a row are 0. */
  figures: z.record(z.string(), z.number()).optional(),
  /** What an experiment sets of the workload, by YCSB's names. */
  properties: z.record(z.string(), z.string()).optional(),
  faults: z.array(faultSchema).optional(),
  staleness: stalenessSchema.optional(),
  /**
   * Share of the time in which the store answered, 0 to 1: in closed loop of the time of all
   * clients, in open loop of the operations, which come at a given rate.
   */
  availability: z.number().optional(),
  /** Error that ended the run, which is kept but excluded from comparisons. */
  failure: z.string().optional(),
  /** Whether the elapsed time disagrees with an independent clock; `failure` then says how. */
  invalid: z.literal(true).optional(),
  /** Why the figures say nothing beside those of the other stores; absent if they do. */
  incomparable: z.string().optional(),
  loop: loopSchema,
  /** Wall time of the measured part, in nanoseconds; the warm-up is excluded. */
  elapsedNs: z.number(),
  /** Operations per second that succeeded; the warm-up is excluded. */
  opsPerSec: z.number(),
  /**
   * After writes: the time until everything was synced and compacted, and the rate with that time.
   * Absent if nothing was written, for clusters, and for stores that do not tell.
   */
  settled: z.object({ ms: z.number().nonnegative(), opsPerSec: z.number() }).optional(),
  /** Time that the engine took to open its folder after `kill -9`; only `choose` measures it. */
  reopenMs: z.number().nonnegative().optional(),
  /** Bytes that the engine had yet to compact before or after, and did not get on with. */
  compactionLeftBytes: z.number().positive().optional(),
  /**
   * Whether the figures had levelled off; `unsteady` names those that had not. Absent for short
   * runs, and where faults or a changing load leave nothing level.
   */
  steady: z.boolean().optional(),
  unsteady: z.array(z.string()).optional(),
  /** Latency over all that succeeded; absent with `--latency off`, and when none did. */
  latencyNs: latencySchema.optional(),
  /** The histogram that `latencyNs` is from, if operations failed. */
  latencyHistogram: z.string().optional(),
  /** Operations that failed, or read a wrong value. A record that is not there is no error. */
  errors: z.int().nonnegative(),
  /** Messages of the first few errors. */
  errorSamples: z.array(z.string()).optional(),
  warmup: z.object({ operations: z.int().nonnegative(), ms: z.number() }),
  /** Number of threads or processes that sent the load; the default is one. */
  cores: z.int().positive().optional(),
  /** What each of several generators did. */
  generators: z
    .array(
      z.object({
        /** Address of an agent on another machine. */
        agent: z.string().optional(),
        opsPerSec: z.number(),
        /** Part of the time in which it had work, 0 to 1. */
        busy: z.number(),
        /** Whether it limited the figure, and not the store. */
        isBottleneck: z.boolean(),
      }),
    )
    .optional(),
  /** Addresses of agents that were lost on the way, and are in no figure but `cores`. */
  lostAgents: z.array(z.string()).optional(),
  /** Whether it began with none of the store's files in memory, as far as `notes` say. */
  cold: z.boolean().optional(),
  /** Whether the run was interrupted, or lost an agent; the figures cover the part that ran. */
  partial: z.boolean(),
  /** Requested number of operations, if a time limit ended the run before that. */
  cutShortOf: z.int().positive().optional(),
  /** Remarks on how the store answers, as that updating a field reads, merges and writes. */
  notes: z.array(z.string()),
  perOperation: z.array(operationSchema),
  intervals: z.array(intervalSchema),
  /** Latencies in coarse buckets: with `--histogram`, or for a store that reports nothing finer. */
  latencyBuckets: z.array(bucketsSchema).optional(),
  /** Events in the order of their start; absent when the engine reported none. */
  events: z.array(eventSchema).optional(),
  /** Number of events that were dropped for lack of space, or because their begin is unknown. */
  eventsDropped: z.int().positive().optional(),
  /** Samples at the start and the end of the row, and about once a second in between. */
  samples: z.array(sampleSchema).optional(),
  /** Total time spent on taking samples, in milliseconds. */
  samplingMs: z.number().nonnegative().optional(),
  /** Absent in virtual time, for a cluster that ran already, and if nodes came or went. */
  costs: costsSchema.optional(),
  /** Whether most writes to the log went through a mapping; absent if the store does not say. */
  logMapped: z.boolean().optional(),
  /** The engine's own figures at the end of the run (EngineStats), unchanged. */
  stats: z.record(z.string(), z.unknown()),
});

export const environmentSchema = z.object({
  cpuModel: z.string(),
  cores: z.int().positive(),
  memoryBytes: z.number(),
  platform: z.string(),
  kernel: z.string(),
  governor: z.string().optional(),
  /** When the kernel gives transparent huge pages: always, madvise or never. */
  hugePages: z.string().optional(),
  fileSystem: z.string().optional(),
  node: z.string(),
  v8: z.string(),
  ringbench: z.string(),
  gitCommit: z.string().optional(),
  /** When that commit was made: ISO 8601, UTC. */
  gitCommittedAt: z.string().optional(),
  gitDirty: z.boolean().optional(),
  /** The SHA-256 of each file that differs from the commit; "" for one that is gone. */
  gitChanges: z.record(z.string(), z.string()).optional(),
  /** Cost of one reading of the clock, and the smallest step observed, in nanoseconds. */
  clockCostNs: z.number(),
  clockStepNs: z.number(),
  loadAverage: z.number(),
  /** Reasons to doubt figures from this machine, shown in the report. */
  warnings: z.array(z.string()),
});

/** Which quorum or which settings to take, in sentences. */
export const answerSchema = z.object({
  text: z.string(),
  /** What the quorum costs, promises and survives; how to use the settings. */
  about: z.array(z.string()),
  /** Why others will not do, a line each. */
  others: z.array(z.string()),
  /** Of settings, the workloads that prove their leader better than the defaults. */
  proved: z.array(z.string()).optional(),
});

/** A file of the user, as an engine of theirs. */
const moduleSchema = z.object({
  path: z.string(),
  sha256: z.string(),
  /** The paths of all files that it imports, also indirectly; each is a module of the result. */
  imports: z.array(z.string()).optional(),
  /** Its text, if the result was made to carry it. */
  code: z.string().optional(),
});

/** One invocation of `run` that measured rows of a result. */
const sessionSchema = z.object({
  startedAt: z.string(),
  /** When its last row ended. */
  finishedAt: z.string(),
  rowCount: z.int().positive(),
  loadAverage: z.number(),
});

export const resultSchema = z.object({
  schemaVersion: z.literal(RESULT_SCHEMA_VERSION),
  kind: z.enum(["engines", "ycsb", "sim", "experiment", "quorum"]),
  title: z.string(),
  /** ISO 8601, UTC. */
  startedAt: z.string(),
  finishedAt: z.string(),
  /** Of an experiment, oldest first. Rows that an earlier release measured belong to none. */
  sessions: z.array(sessionSchema).optional(),
  /** Whether any run was interrupted. */
  partial: z.boolean(),
  /** The command that reproduces the result. */
  command: z.array(z.string()),
  seed: z.number(),
  environment: environmentSchema,
  /** The experiment or the command as a file with every default, which `run` takes. */
  experiment: z.record(z.string(), z.unknown()).optional(),
  /**
   * By engine, the settings that it has where none are given, as far as they are the same with each
   * of these caches.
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
  /** Code of the user that took part. */
  modules: z.array(moduleSchema).optional(),
  /** All settings by name, including defaults. */
  config: z.record(z.string(), z.unknown()),
  /** Requested engines without rows, with the reason. */
  skipped: z.array(z.object({ engine: z.string(), reason: z.string() })),
  rows: z.array(rowSchema),
  /** The answer for each workload, by its name; absent where engines were not compared so. */
  choices: z.record(z.string(), choiceSchema).optional(),
  /** What the experiment claims, judged by the rows; absent where it claims nothing. */
  claims: z.array(claimSchema).optional(),
  /** The answer to what was asked of quorums or settings; absent where nothing was. */
  answer: answerSchema.optional(),
  /** The address (published.ts) of the result that `run` has repeated with this one. */
  repeats: z.string().optional(),
  /** How its pairs of entries compare with those of that result; absent in older repeats. */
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
export type StorePromise = (typeof PROMISES)[number];
export type Staleness = z.infer<typeof stalenessSchema>;
export type RowFault = z.infer<typeof faultSchema>;
export type Row = z.infer<typeof rowSchema>;
export type Environment = z.infer<typeof environmentSchema>;
export type Result = z.infer<typeof resultSchema>;

/**
 * Parses and validates the text of a result. Unknown fields are kept, since additions are allowed
 * within a schema version, and rebuilding a report must not lose them.
 *
 * @param source name of the text in error messages, such as a file name.
 * @throws ReportError with REPORT_JSON, REPORT_VERSION or REPORT_SCHEMA; the message is one line.
 */
export function parseResult(text: string, source = "result"): Result {
  return checkDocument(parseJson(text, source), resultSchema, source);
}

/** Checks the version, then all fields. Throws ReportError with REPORT_VERSION or REPORT_SCHEMA. */
export function checkDocument<T>(value: unknown, schema: z.ZodType<T>, source: string): T {
  checkVersion(value, source);
  const checked = schema.safeParse(value);
  if (!checked.success) {
    const issue = checked.error.issues[0];
    const field = fieldPath(issue?.path ?? []);
    const others = checked.error.issues.length - 1;
    const more = others > 0 ? ` (and ${others} more)` : "";
    const message = oneLine(issue?.message ?? "not a result");
    throw new ReportError("REPORT_SCHEMA", `${source}: ${field}: ${message}${more}`, field);
  }
  // The schemas transform nothing, so the original value has the checked type and its additions.
  return value as T;
}

/** JSON Schema (draft 2020-12) of a result, for editors and programs in other languages. */
export function resultJsonSchema(): Record<string, unknown> {
  // Only the input side of the schema allows additional fields.
  const schema = z.toJSONSchema(resultSchema, { io: "input" });
  return { title: "A result of ringbench", ...schema };
}

function fieldPath(path: readonly PropertyKey[]): string {
  let text = "";
  for (const part of path) {
    if (typeof part === "number") text += `[${part}]`;
    else text += text === "" ? String(part) : `.${String(part)}`;
  }
  return text === "" ? "the document" : text;
}
