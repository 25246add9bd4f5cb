// The output of `trace --json`: the description of a trace. It contains no key and no value. What
// the trace does not show is null, never 0. Ratios are from 0 to 1.

import { z } from "zod";

/** The percentiles are at most 0.2 % too high; the other values are exact. */
const summarySchema = z.object({
  count: z.int(),
  min: z.number(),
  p50: z.number(),
  mean: z.number(),
  p99: z.number(),
  max: z.number(),
});

const sizesSchema = z.object({
  /** Over the distinct keys. */
  keyBytes: summarySchema,
  /** Over the writes, and the gets that found a value, whose size is known. */
  writtenBytes: summarySchema.nullable(),
  readBytes: summarySchema.nullable(),
  scanRecords: summarySchema.nullable(),
  unknownSizeWrites: z.int(),
  unknownSizeGets: z.int(),
  /** Keys that have a value, but no size anywhere in the trace. */
  unknownSizeKeys: z.int(),
  /** `--value`, if it was given and there are such keys. */
  assumedValueBytes: z.number().nullable(),
});

const timeSchema = z.object({
  /** From the first timestamp to the last. */
  durationUs: z.number(),
  /** The greatest common divisor of the times. */
  resolutionUs: z.number(),
  meanPerSec: z.number(),
  /** The busiest sliding window of each length that the resolution and the duration allow. */
  peaks: z.array(z.object({ windowUs: z.number(), perSec: z.number() })),
  longestPause: z.object({ startUs: z.number(), durationUs: z.number() }),
  intervalUs: z.number(),
  /** The rate in each interval. The last one also includes the remainder of the trace. */
  intervalsPerSec: z.array(z.number()),
});

const expirySchema = z.object({
  /** From a write to its expiry, after all later changes of its TTL. */
  ttlUs: summarySchema.nullable(),
  /** Always 0, since a change of a TTL is a write. Earlier releases counted keys without one. */
  olderKeys: z.int(),
  /** Records that expire during the trace, before they are overwritten or deleted. */
  expiredRecords: z.int(),
});

/** `bytes` counts each key that ever has a value, with its largest value. */
const footprintSchema = z.object({ keys: z.int(), bytes: z.number().nullable() });

const workingSetSchema = footprintSchema.extend({
  usedOnceKeys: z.int(),
  /** The most popular 1 % of the keys, rounded up, and the operations on them. */
  popularKeys: z.int(),
  popularOperations: z.int(),
  /** The working set of the first `operations`. */
  growth: z.array(footprintSchema.extend({ operations: z.int() })),
});

const curveSchema = z.object({
  /** The size that each hit ratio needs, at most 0.2 % too high; null if it is out of reach. */
  targets: z.array(z.object({ hitRatio: z.number(), size: z.number().nullable() })),
  /** Exact values at powers of two. The last point is the smallest size with `hitRatioMax`. */
  points: z.array(z.object({ size: z.number(), hitRatio: z.number() })),
});

const cacheSchema = z.object({
  gets: z.int(),
  /** Gets that miss at every size, because the cache has not seen the record yet. */
  firstAccesses: z.int(),
  /** Gets that miss at every size: recorded misses, and gets of deleted or expired keys. */
  absentGets: z.int(),
  hitRatioMax: z.number(),
  byKeys: curveSchema,
  byBytes: curveSchema.nullable(),
});

const savedModelSchema = z.object({
  file: z.string(),
  sizeBytes: z.int(),
  /** The model's errors; bench/addons/trace/model/assess.ts defines the other fields. */
  assessment: z.looseObject({ isPoor: z.boolean() }),
  /** The assessment in sentences. */
  findings: z.array(z.string()),
});

export const traceSchema = z.object({
  schemaVersion: z.literal(1),
  file: z.string(),
  format: z.string(),
  /** Commands or rows in the file. One of them may be several operations. */
  recordedCount: z.int(),
  /** Those of them that touch no data, such as PING and MULTI. They are not in `leftOut`. */
  controlCount: z.int(),
  /** The commands or rows that are not replayed, the most frequent first. */
  leftOut: z.array(z.object({ name: z.string(), count: z.int() })),
  /** How the file was interpreted, including a summary of `leftOut`. */
  notes: z.array(z.string()),
  operations: z.int(),
  mix: z.object({
    get: z.int(),
    set: z.int(),
    add: z.int(),
    readModifyWrite: z.int(),
    delete: z.int(),
    scan: z.int(),
  }),
  sizes: sizesSchema,
  /** Null without usable timestamps; `timeProblem` then says why. */
  time: timeSchema.nullable(),
  timeProblem: z.string().nullable(),
  /** Null if nothing has a TTL, or without usable timestamps. */
  expiry: expirySchema.nullable(),
  workingSet: workingSetSchema,
  /** An LRU cache that starts empty; null if the trace has no gets. */
  cache: cacheSchema.nullable(),
  /** Only with `--save-model`. */
  model: savedModelSchema.optional(),
});

/** How a result identifies a trace that it replayed. */
export const traceIdentitySchema = z.object({
  path: z.string(),
  sha256: z.string(),
  /** For a Redis capture, the version of the mapping of its commands; absent for version 1. */
  mapping: z.int().positive().optional(),
});

export type TraceDocument = z.infer<typeof traceSchema>;
export type TraceSummary = z.infer<typeof summarySchema>;
export type TraceCache = z.infer<typeof cacheSchema>;
export type TraceCurve = z.infer<typeof curveSchema>;
