// Decides how the TTLs of a trace are replayed, so that reads find the same keys on every store.
//
//  1. On a store without expiry, a TTL becomes a delete at its time, unless the key is written or
//     deleted before, or the replay ends before.
//  2. On a store with expiry, the write carries the TTL, divided by the speed. Stores take whole
//     seconds, so it is rounded up. The delete is then needed only if the rounding would distort:
//     if it adds more than ROUNDING_SHARE_MAX, or if the key is read before or just after it ends.

import { hasTtls } from "../../../workloads/patterns/trace.ts";
import type { OperationTrace } from "../../../workloads/traces/operation-trace.ts";
import { isWrite, OperationKind } from "../../../workloads/workload.ts";

const ROUNDING_SHARE_MAX = 0.1;
/** An EXPIRE that follows its SET adds a moment to the TTL, which must not add a whole second. */
const ROUNDING_SLACK_SECONDS = 0.001;
/** A store starts a TTL when the write arrives, which may be this long after it was due. */
const LATE_WRITE_US = 100_000;
/** A year: longer than any replay, and within the limit of every store. */
const TTL_SECONDS_MAX = 365 * 86_400;

export interface ExpiryOptions {
  /** The number of operations that are replayed, at least 1. */
  readonly count: number;
  readonly speed: number;
  /** Whether the store expires records itself. */
  readonly hasExpiry: boolean;
}

/** The deletes that stand for expiries, ordered by time and then by the position of the write. */
export interface ExpiryDeletes {
  /** On the scale of `OperationTrace.timesUs`. */
  readonly timesUs: Float64Array;
  readonly keys: Uint32Array;
  /** The position in the trace of the write that expires. */
  readonly writes: Int32Array;
}

/** Returns the TTL that the write at `position` carries on a store with expiry; 0 for none. */
export function computeTtlSeconds(trace: OperationTrace, position: number, speed: number): number {
  const expiresUs = trace.expiresUs?.[position] ?? 0;
  if (expiresUs === 0) return 0;
  const seconds = (expiresUs - trace.timesUs![position]!) / 1e6 / speed;
  return Math.min(TTL_SECONDS_MAX, Math.max(1, Math.ceil(seconds - ROUNDING_SLACK_SECONDS)));
}

export function planExpiryDeletes(trace: OperationTrace, options: ExpiryOptions): ExpiryDeletes {
  const { kinds, keys, expiresUs } = trace;
  const timesUs = trace.timesUs!;
  const found = { timesUs: [] as number[], keys: [] as number[], writes: [] as number[] };
  if (!hasTtls(trace)) return sortDeletes(found);
  // These hold the expiry time (Infinity for never) and the last write of each key.
  const endsUs = new Float64Array(trace.table.count).fill(Number.POSITIVE_INFINITY);
  const writes = new Int32Array(trace.table.count);
  const expire = (key: number, readUs: number): void => {
    const endUs = endsUs[key]!;
    const write = writes[key]!;
    endsUs[key] = Number.POSITIVE_INFINITY;
    if (options.hasExpiry) {
      const ttlUs = 1e6 * options.speed * computeTtlSeconds(trace, write, options.speed);
      const addedUs = timesUs[write]! + ttlUs - endUs;
      const isClose = addedUs <= ROUNDING_SHARE_MAX * (endUs - timesUs[write]!);
      if (isClose && readUs >= endUs + addedUs + options.speed * LATE_WRITE_US) return;
    }
    found.timesUs.push(endUs);
    found.keys.push(key);
    found.writes.push(write);
  };
  for (let position = 0; position < options.count; position++) {
    const key = keys[position]!;
    const kind = kinds[position] as OperationKind;
    const nowUs = timesUs[position]!;
    const isChange = isWrite(kind) || kind === OperationKind.delete;
    if (endsUs[key]! <= nowUs) expire(key, isChange ? Number.POSITIVE_INFINITY : nowUs);
    if (!isChange) continue;
    const endUs = isWrite(kind) ? (expiresUs?.[position] ?? 0) : 0;
    endsUs[key] = endUs === 0 ? Number.POSITIVE_INFINITY : Math.max(endUs, nowUs);
    writes[key] = position;
  }
  const lastUs = timesUs[options.count - 1]!;
  for (let key = 0; key < endsUs.length; key++) {
    if (endsUs[key]! < lastUs) expire(key, Number.POSITIVE_INFINITY);
  }
  return sortDeletes(found);
}

function sortDeletes({
  timesUs,
  keys,
  writes,
}: Record<keyof ExpiryDeletes, readonly number[]>): ExpiryDeletes {
  const order = Uint32Array.from(keys.keys());
  order.sort((a, b) => timesUs[a]! - timesUs[b]! || writes[a]! - writes[b]!);
  return {
    timesUs: Float64Array.from(order, (i) => timesUs[i]!),
    keys: Uint32Array.from(order, (i) => keys[i]!),
    writes: Int32Array.from(order, (i) => writes[i]!),
  };
}
