// The answer to "which engine?" for one workload, with the figures that it rests on.

import { z } from "zod";

export const pairSchema = z.object({
  faster: z.string(),
  slower: z.string(),
  /** How many times faster. */
  ratio: z.number().positive(),
  /** By how many percent it is faster, at least and at most. */
  ciPercent: z.tuple([z.number(), z.number()]),
});

/** What would probably decide a question that is inconclusive. */
export const neededSchema = z.object({
  /** Starts of each engine; 100 stands for that many or more. */
  startsNeeded: z.int().positive().optional(),
  /** The value of `--seconds` that gives these starts, if it is known. */
  secondsNeeded: z.number().positive().optional(),
});

/** `ahead` had the higher rate in these starts, which may be chance. */
const inconclusiveSchema = z.object({
  ahead: z.string(),
  behind: z.string(),
  ...pairSchema.pick({ ratio: true, ciPercent: true }).shape,
  ...neededSchema.shape,
});

const names = z.tuple([z.string(), z.string()]);

/** What an engine makes of a wish of the reader (`--need`). */
const judgedWishSchema = z.object({
  wish: z.string(),
  /** By the whole interval: kept if all of it is within the limit, broken if none of it is. */
  verdict: z.enum(["kept", "broken", "undecided"]),
  /** Where the figure is, with 95 % confidence, in its unit (`reopen`: ms), if it is known. */
  interval: z.tuple([z.number(), z.number()]).optional(),
  /** The same for readers. */
  range: z.string().optional(),
  /** Why the rows may not be used for this metric. */
  problem: z.string().optional(),
  ...neededSchema.shape,
});

export const choiceRowSchema = z.object({
  engine: z.string(),
  /** Where another database runs. Only its answers are measured, so many figures are absent. */
  address: z.string().optional(),
  /** Number of measured operations. */
  operations: z.number().optional(),
  /** By which engines are ranked: with syncs, and for writing traffic with compactions. */
  opsPerSec: z.number().optional(),
  /** Without what the engine did after its last operation. */
  opsPerSecBusy: z.number().optional(),
  readP99Ns: z.number().optional(),
  writeP99Ns: z.number().optional(),
  cpuNsPerOperation: z.number().optional(),
  /** Anonymous memory; `peakSharedBytes` has pages of files and shared memory. */
  peakMemoryBytes: z.number().optional(),
  peakSharedBytes: z.number().optional(),
  deviceBytesRead: z.number().optional(),
  deviceBytesWritten: z.number().optional(),
  /** Bytes written to the device for each byte that was put. */
  writeAmplification: z.number().optional(),
  /** The size of the folder after the last start. */
  diskBytes: z.number().optional(),
  /** Time to open after `kill -9`. */
  reopenMs: z.number().optional(),
  /** Whether the figures had levelled off; `unsteady` names those that had not. */
  steady: z.boolean().optional(),
  unsteady: z.array(z.string()).optional(),
  /** The level that it works at, if that is stronger than what was asked for. */
  durability: z.string().optional(),
  /** The most that it had yet to compact before or after a start, and did not get on with. */
  compactionLeftBytes: z.number().positive().optional(),
  /** Wishes of the reader that it surely breaks. */
  misses: z.array(z.string()).optional(),
  wishes: z.array(judgedWishSchema).optional(),
  /** Why it could not take part to the end. */
  failure: z.string().optional(),
});

/** The throughput of an engine under one bound of its memory. */
const pointSchema = z.object({
  engine: z.string(),
  memoryBytes: z.number().positive(),
  /** Size of the data over that of the memory. */
  dataPerMemory: z.number().positive(),
  opsPerSec: z.number(),
  /** Bytes read from the device per operation, if the system tells. */
  deviceBytesRead: z.number().optional(),
});

const range = z.tuple([z.number(), z.number()]).optional();

const growthSchema = z.object({
  /** The two sizes at which the figures were measured. */
  fromDataBytes: z.number().positive(),
  toDataBytes: z.number().positive(),
  rows: z.array(
    z.object({
      engine: z.string(),
      /** What each GiB of data adds to these figures. */
      perGiB: choiceRowSchema.pick({ peakMemoryBytes: true, diskBytes: true, reopenMs: true }),
      /**
       * Where these slopes are with 95 % confidence, by the spread between starts. Growth is not
       * measurable unless the lower end is above 0. Absent in results of earlier releases.
       */
      rangePerGiB: z
        .object({ peakMemoryBytes: range, diskBytes: range, reopenMs: range })
        .optional(),
    }),
  ),
});

const sizesSchema = z.object({
  dataBytes: z.number().positive(),
  memoryBytes: z.number().positive(),
  cacheBytes: z.number().nonnegative(),
});

export const scaleSchema = z.object({ asked: sizesSchema, measured: sizesSchema });

export const choiceSchema = z.object({
  answer: z.object({
    /** The best engine, and those equal to it; empty if none surely meets the wishes. */
    engines: z.array(z.string()),
    text: z.string(),
  }),
  /** One for each engine, the fastest first. */
  rows: z.array(choiceRowSchema),
  /** Pairs whose order is known. */
  pairs: z.array(pairSchema),
  /** Pairs whose difference is too small to count. */
  equal: z.array(names),
  /** Pairs that more starts may order. */
  undecided: z.array(names),
  /** The same pairs with their ratios; absent in choices of method 1. */
  inconclusive: z.array(inconclusiveSchema).optional(),
  /** The version of the method that ordered the pairs; absent for 1. */
  method: z.int().positive().optional(),
  /** What the program that measures needs by itself, with the engine `null`. */
  harness: choiceRowSchema.optional(),
  /** Number of times that each engine was started. */
  starts: z.int().nonnegative(),
  /** Compressed size / original size of the values, 0 to 1; absent for YCSB's own values. */
  compressionRatio: z.number().min(0).max(1).optional(),
  /** Throughput by the size of the memory; absent for a single size. */
  curve: z.array(pointSchema).optional(),
  /** How the costs grow with the data; absent where only one size was measured. */
  growth: growthSchema.optional(),
  /** Present if less data stood for what was asked. All figures are those of the smaller store. */
  scale: scaleSchema.optional(),
});

export type OrderedPair = z.infer<typeof pairSchema>;
export type InconclusivePair = z.infer<typeof inconclusiveSchema>;
export type StartsNeeded = z.infer<typeof neededSchema>;
export type ChoiceRow = z.infer<typeof choiceRowSchema>;
export type JudgedWish = z.infer<typeof judgedWishSchema>;
export type CurvePoint = z.infer<typeof pointSchema>;
export type Growth = z.infer<typeof growthSchema>;
export type Scale = z.infer<typeof scaleSchema>;
export type Choice = z.infer<typeof choiceSchema>;
