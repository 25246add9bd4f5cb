// The engine recommendation for one workload, with the measurements that support it. A trial is one
// process of an engine; the stored field names call it a "start".

import { z } from "zod";
import { settingValuesSchema } from "./engine-settings.ts";
import { storeSchema } from "./row/store.ts";
import { unreclaimedSchema } from "./row/unreclaimed.ts";

/** The allowed probability that any best engine is called slower, in total over all looks. */
export const CHOICE_ERROR_RATE = 0.01;

/** From this value of `--seconds` on, the leaders get a sustained run. */
export const SECONDS_WITH_SUSTAINED_RUN = 15;

/** With fewer calls in a trial, its p99 is merely the slowest one or two. */
export const P99_CALLS_MIN = 300;

const pairSchema = z.object({
  faster: z.string(),
  slower: z.string(),
  /** How many times faster: the ratio of the throughputs, or the inverse ratio of the p99s. */
  ratio: z.number().positive(),
  /** The confidence interval of the speed-up, in percent. */
  ciPercent: z.tuple([z.number(), z.number()]),
});

/** How much more measurement would probably resolve an inconclusive comparison. */
const trialsNeededSchema = z.object({
  /** The number of trials of each engine; 100 means 100 or more. */
  startsNeeded: z.int().positive().optional(),
  /** The value of `--seconds` that gives this many trials, if known. */
  secondsNeeded: z.number().positive().optional(),
  /** No number of trials would do, because the overhead of a driver can explain the lead. */
  isWithinOverhead: z.literal(true).optional(),
  /** No number of trials would do, because the rate of one engine is only a lower bound. */
  isHeldUp: z.literal(true).optional(),
});

/**
 * `ahead` had the better value in these trials, but possibly by chance. The ratio compares the two
 * trial by trial, so it may be below 1.
 */
const inconclusiveSchema = z.object({
  ahead: z.string(),
  behind: z.string(),
  ...pairSchema.pick({ ratio: true, ciPercent: true }).shape,
  ...trialsNeededSchema.shape,
});

const enginePairSchema = z.tuple([z.string(), z.string()]);

/** Whether an engine meets one of the user's requirements (`--need`), which is stored in `wish`. */
const evaluatedRequirementSchema = z.object({
  wish: z.string(),
  /** `kept` if the entire confidence interval is within the limit, `broken` if none of it is. */
  verdict: z.enum(["kept", "broken", "undecided"]),
  /** The 95 % confidence interval of the metric in its own unit (ms for `reopen`), if known. */
  interval: z.tuple([z.number(), z.number()]).optional(),
  /** The interval, formatted for display. */
  range: z.string().optional(),
  /** Why the rows may not be used for this metric. */
  problem: z.string().optional(),
  /** The verdict is `undecided` only because the engine had no complete sustained run. */
  needsSustainedRun: z.literal(true).optional(),
  ...trialsNeededSchema.shape,
});

/** The one long run without a pause that confirms the trials of a leading engine. */
const sustainedRunSchema = z.object({
  seconds: z.number(),
  /** Like `opsPerSec` of a row. */
  opsPerSec: z.number(),
  p99Ns: z.number().optional(),
  p999Ns: z.number().optional(),
  maxNs: z.number().optional(),
  /** The number of updates per record. */
  overwrites: z.number().optional(),
  /** How its rate fell or it stalled. The engine is then not recommended. */
  problem: z.string().optional(),
  /** The engine whose sustained run contradicts a lead of this one. */
  outrunBy: z.string().optional(),
});

/** Metrics are medians over the trials, unless `aggregation` is absent from the choice. */
const choiceRowSchema = z.object({
  engine: z.string(),
  /** The parts of `engine`, as in its rows. */
  store: storeSchema.optional(),
  /**
   * The address of an external database. It is measured only from the client side, so many metrics
   * are absent.
   */
  address: z.string().optional(),
  /** The package through which the engine called its store, as in its rows. */
  binding: z.string().optional(),
  /** Number of measured operations. */
  operations: z.number().optional(),
  /**
   * The throughput that engines are ranked by. It includes syncs and, for workloads that write,
   * compactions. At a fixed rate it is the throughput that was reached, without them.
   */
  opsPerSec: z.number().optional(),
  /** The throughput without the work that the engine did after its last operation. */
  opsPerSecBusy: z.number().optional(),
  /** At a fixed rate: the p99 response time, which engines are then ranked by. */
  p99Ns: z.number().optional(),
  /** Present if the engine did not sustain the fixed rate, and is not ranked: what it reached. */
  shortfall: z.string().optional(),
  readP99Ns: z.number().optional(),
  writeP99Ns: z.number().optional(),
  cpuNsPerOperation: z.number().optional(),
  /** Peak anonymous memory. File-backed pages and shared memory are in `peakSharedBytes`. */
  peakMemoryBytes: z.number().optional(),
  peakSharedBytes: z.number().optional(),
  /** These two without the harness. */
  engineMemoryBytes: z.number().optional(),
  mappedBytes: z.number().optional(),
  /** These two are totals over all trials. */
  deviceBytesRead: z.number().optional(),
  deviceBytesWritten: z.number().optional(),
  deviceBytesReadPerOperation: z.number().optional(),
  /** Bytes written to the device per byte of user data written. */
  writeAmplification: z.number().optional(),
  /** The size of the data directory after a trial, and its peak, for the stated data. */
  diskBytes: z.number().optional(),
  peakDiskBytes: z.number().optional(),
  /** Time to open after `kill -9`. */
  reopenMs: z.number().optional(),
  /** Whether the metrics had stabilised; `unsteady` names those that had not. */
  steady: z.boolean().optional(),
  unsteady: z.array(z.string()).optional(),
  /** The durability level that the engine actually provides, if it is stronger than requested. */
  durability: z.string().optional(),
  /** How the engine's durability differs from the usual meaning of the requested level. */
  durabilityNote: z.string().optional(),
  /**
   * Present if the engine writes this fast only as a scratch store, which a power loss can destroy.
   * `passed-over`: it is ruled out for that reason. `fallback`: it competes, because no other
   * engine was shown to qualify. `accepted`: it competes, because of `--allow-scratch`. Absent for
   * `start`, for the profiles of one engine, and in earlier releases.
   */
  scratchOnly: z.enum(["passed-over", "fallback", "accepted"]).optional(),
  /**
   * The largest compaction backlog that remained despite waiting for compactions, at the start or
   * the end of any trial.
   */
  compactionLeftBytes: z.number().positive().optional(),
  unreclaimed: unreclaimedSchema.optional(),
  /** Present if the engine could not tell when its compactions were done. */
  hidesDebt: z.literal(true).optional(),
  /** The user's requirements that the engine conclusively fails. `wishes` evaluates all of them. */
  misses: z.array(z.string()).optional(),
  wishes: z.array(evaluatedRequirementSchema).optional(),
  /** For a driver: the time that its adapter adds to an operation. */
  driverOverheadNs: z.number().optional(),
  /** Its part of the value that engines are ranked by, 0 to 1. Present only if tables show it. */
  driverShare: z.number().min(0).max(1).optional(),
  sustained: sustainedRunSchema.optional(),
  /** The number of its trials. It is absent before `method` 3, where every engine has `starts`. */
  trials: z.int().nonnegative().optional(),
  /** The faster engine that put it out of the race, and the round of that look. */
  beaten: z.object({ by: z.string(), round: z.int().nonnegative() }).optional(),
  /**
   * The first round on each of its stores; absent if `storeDeviation` is. A store that has been
   * overwritten counts as a new one.
   */
  loadRounds: z.array(z.int().nonnegative()).optional(),
  /** The share of a trace that a trial replayed, 0 to 1. */
  traceShare: z.number().optional(),
  /** Why the engine did not complete the measurement. */
  failure: z.string().optional(),
  /**
   * The deadline stopped the engine's load, or the load generator was the bottleneck. It has a
   * `failure`, but may be the best engine.
   */
  notMeasured: z.literal(true).optional(),
});

/** The throughput of a candidate divided by that of the defaults. */
export const gainSchema = z.object({
  verdict: z.enum(["better", "worse", "equivalent", "inconclusive"]),
  ...pairSchema.pick({ ratio: true, ciPercent: true }).shape,
  ...trialsNeededSchema.shape,
});

/** Settings that were measured side by side with the defaults. */
export const candidateSchema = choiceRowSchema.extend({
  /** The settings profiles that the candidate combines; empty for the defaults. */
  profiles: z.array(z.string()).readonly(),
  /** All settings that differ from the defaults. */
  settings: settingValuesSchema,
  /** Why these settings may help. */
  why: z.string(),
  /** Absent for the defaults, and for a candidate without measurements. */
  gain: gainSchema.optional(),
});

/** One engine of `choose --try` with several. `defaults` and `tuned` ran in the same rounds. */
const tunedEngineSchema = z.object({
  /** The `engine` of the one of the two that is among the rows of the choice. */
  best: z.string(),
  /** The engine's name or path, as in `--engines` but without a label and settings. */
  specifier: z.string(),
  defaults: candidateSchema,
  /** Absent if no profile won the screening. */
  tuned: candidateSchema.optional(),
  /** Whether `tuned` was significantly faster, and no sustained run contradicts that. */
  isGainConfirmed: z.boolean(),
  /** The screening: the defaults, then each profile. It is empty for an engine without profiles. */
  tried: z.array(candidateSchema).readonly(),
});

/** The throughput of an engine under one memory limit. */
const pointSchema = z.object({
  engine: z.string(),
  memoryBytes: z.number().positive(),
  /** The data size divided by the memory limit. */
  dataPerMemory: z.number().positive(),
  /** The throughput without compactions. */
  opsPerSec: z.number(),
  /** The throughput with them, like `opsPerSec` of a row. Absent in results of earlier releases. */
  settledOpsPerSec: z.number().optional(),
  /** At a fixed rate: the p99 response time; absent if the engine did not sustain the rate. */
  p99Ns: z.number().optional(),
  /** As in a row. */
  driverShare: z.number().min(0).max(1).optional(),
  /** Bytes read from the device per operation, if the operating system reports them. */
  deviceBytesRead: z.number().optional(),
});

const optionalRangeSchema = z.tuple([z.number(), z.number()]).optional();

const growthSchema = z.object({
  /** The two data sizes that were measured. */
  fromDataBytes: z.number().positive(),
  toDataBytes: z.number().positive(),
  rows: z.array(
    z.object({
      engine: z.string(),
      /** How much each additional GiB of data adds to these metrics. */
      perGiB: choiceRowSchema.pick({ peakMemoryBytes: true, diskBytes: true, reopenMs: true }),
      /**
       * The 95 % confidence intervals of these slopes, from the variation between trials. Growth is
       * not measurable unless the lower bound is above 0. Absent in results from earlier releases.
       */
      rangePerGiB: z
        .object({
          peakMemoryBytes: optionalRangeSchema,
          diskBytes: optionalRangeSchema,
          reopenMs: optionalRangeSchema,
        })
        .optional(),
    }),
  ),
});

const sizesSchema = z.object({
  dataBytes: z.number().positive(),
  memoryBytes: z.number().positive(),
  cacheBytes: z.number().nonnegative(),
});

/** The sizes that the user requested (`asked`), and the smaller ones that were measured. */
export const scaleSchema = z.object({ asked: sizesSchema, measured: sizesSchema });

/** What `--deadline` has cut from the measurement of an answer. */
export const deadlineNoteSchema = z.object({
  text: z.string(),
  /** The deadline that would probably give a complete answer; absent if this one is complete. */
  secondsNeeded: z.number().positive().optional(),
});

/** A "choice" is the engine recommendation for one workload. */
export const choiceSchema = z.object({
  answer: z.object({
    /**
     * The best engine and its equivalents; empty if no engine conclusively meets the
     * requirements.
     */
    engines: z.array(z.string()),
    text: z.string(),
    /**
     * The first of `engines` is at most this far behind the best engine, in percent of that one's
     * throughput; at a fixed rate, the lowest p99 is at most this far below its own. Absent if no
     * bound is known, and before `method` 3.
     */
    lossBoundPercent: z.number().min(0).max(100).optional(),
  }),
  /** The fixed rate of `--rate`. With it, "faster" means a lower p99 response time. */
  ratePerSec: z.number().positive().optional(),
  /** One row per engine, fastest first. */
  rows: z.array(choiceRowSchema),
  /**
   * The engines that were due for a sustained run; no other is recommended. It is empty if
   * `--seconds` was too short for one, and absent for `start` and in earlier releases.
   */
  leaders: z.array(z.string()).optional(),
  /**
   * The engines that can be the best, in the order of `rows`: those that are neither ruled out nor
   * beaten. Absent before `method` 3.
   */
  candidates: z.array(z.string()).optional(),
  /** Each analysis of the trials up to a round, with its error rate. Absent before `method` 3. */
  looks: z
    .array(z.object({ round: z.int().nonnegative(), errorRate: z.number().positive().max(1) }))
    .min(1)
    .optional(),
  /**
   * The standard deviation between equally loaded stores that the intervals assume where trials
   * shared a store; 0.05 is about 5 %. Absent for `--try`, and before `method` 3.
   */
  storeDeviation: z.number().nonnegative().optional(),
  /** Pairs whose order is known. */
  pairs: z.array(pairSchema),
  /** Pairs whose difference is too small to matter. */
  equal: z.array(enginePairSchema),
  /** Pairs whose order is inconclusive; more trials may resolve it. */
  undecided: z.array(enginePairSchema),
  /** The `undecided` pairs with their ratios; absent if `method` is 1. */
  inconclusive: z.array(inconclusiveSchema).optional(),
  /** The version of the method that ordered the pairs; absent for version 1. */
  method: z.int().positive().optional(),
  /**
   * How the trials of an engine were reduced to one value. Earlier releases, which omit this field,
   * took the geometric mean of rates, the highest memory, the last size, and pooled the rest.
   */
  aggregation: z.literal("median").optional(),
  /** The overhead of the benchmark harness itself, measured with the `null` engine. */
  harness: choiceRowSchema.optional(),
  /** The number of trials of the engines that had the most. */
  starts: z.int().nonnegative(),
  /** Compressed size / original size of the values, 0 to 1; absent for YCSB's own values. */
  compressionRatio: z.number().min(0).max(1).optional(),
  /** Throughput as a function of the memory limit; absent if only one limit was measured. */
  curve: z.array(pointSchema).optional(),
  /** How the costs grow with the data; absent where only one size was measured. */
  growth: growthSchema.optional(),
  /**
   * Present if the requested data size was scaled down. All metrics describe the smaller store.
   */
  scale: scaleSchema.optional(),
  /**
   * The share of a trace's data commands that was not replayed, 0 to 1. Present only if it is too
   * large for any engine to be recommended.
   */
  leftOutShare: z.number().min(0).max(1).optional(),
  /** Present if a deadline cut the measurement short. */
  deadline: deadlineNoteSchema.optional(),
  /** With `--try` and several engines: how each was tuned. `rows` then has each at its best. */
  tunings: z.array(tunedEngineSchema).optional(),
});

export type OrderedPair = z.infer<typeof pairSchema>;
export type InconclusivePair = z.infer<typeof inconclusiveSchema>;
export type TrialsNeeded = z.infer<typeof trialsNeededSchema>;
export type ChoiceRow = z.infer<typeof choiceRowSchema>;
export type EvaluatedRequirement = z.infer<typeof evaluatedRequirementSchema>;
export type SustainedRun = z.infer<typeof sustainedRunSchema>;
export type TunedEngine = z.infer<typeof tunedEngineSchema>;
export type CurvePoint = z.infer<typeof pointSchema>;
export type Growth = z.infer<typeof growthSchema>;
export type Scale = z.infer<typeof scaleSchema>;
export type DeadlineNote = z.infer<typeof deadlineNoteSchema>;
export type Choice = z.infer<typeof choiceSchema>;
