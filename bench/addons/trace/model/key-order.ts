// Sorts the keys of a trace as a store does, by their bytes.

import type { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";

export interface KeyOrder {
  /** The numbers of the keys that the operations use, in sorted order. */
  readonly sorted: Uint32Array;
  /** The position in `sorted` of each such key, by key number. */
  readonly positions: Uint32Array;
}

/** Below this many keys, comparing them is faster than another round of the radix sort. */
const RADIX_KEYS_MIN = 8;

/** Sorts the keys of the first `length` operations. */
export function sortKeys(trace: OperationTrace, length: number): KeyOrder {
  const positions = new Uint32Array(trace.table.count);
  let count = 0;
  for (let i = 0; i < length; i++) {
    count += 1 - positions[trace.keys[i]!]!;
    positions[trace.keys[i]!] = 1;
  }
  const sorted = new Uint32Array(count);
  for (let key = 0, next = 0; next < count; key++) if (positions[key] === 1) sorted[next++] = key;
  sortByBytes(trace, sorted);
  for (let position = 0; position < count; position++) positions[sorted[position]!] = position;
  return { sorted, positions };
}

/** A radix sort from the first byte on: each round sorts by four bytes, with the native sort. */
function sortByBytes({ table, longestKey }: OperationTrace, keys: Uint32Array): void {
  const bytes = Buffer.alloc(longestKey.bytes + 4);
  const otherBytes = Buffer.alloc(longestKey.bytes);
  const compare = (key: number, other: number) =>
    bytes.compare(otherBytes, 0, table.copy(other, otherBytes), 0, table.copy(key, bytes));
  const pairs = new BigUint64Array(keys.length);
  const words = new Uint32Array(pairs.buffer);
  const high = new Uint32Array(BigUint64Array.of(1n).buffer)[0]!;
  const pending = [0, keys.length, 0];
  while (pending.length > 0) {
    const [start, end, offset] = pending.splice(-3) as [number, number, number];
    if (end - start < RADIX_KEYS_MIN || offset >= longestKey.bytes) {
      keys.subarray(start, end).sort(compare);
      continue;
    }
    let isMixed = false;
    for (let i = start; i < end; i++) {
      const length = table.copy(keys[i]!, bytes);
      let word = 0;
      for (let at = offset; at < offset + 4; at++)
        word = (word << 8) | (at < length ? bytes[at]! : 0);
      words[2 * i + high] = word;
      words[2 * i + 1 - high] = keys[i]!;
      isMixed ||= words[2 * i + high] !== words[2 * start + high];
    }
    if (isMixed) pairs.subarray(start, end).sort();
    for (let i = start, runStart = start; i < end; i++) {
      keys[i] = words[2 * i + 1 - high]!;
      if (i + 1 < end && words[2 * i + 2 + high] === words[2 * i + high]) continue;
      if (i > runStart) pending.push(runStart, i + 1, offset + 4);
      runStart = i + 1;
    }
  }
}

const SAMPLED_PAIRS = 1000;

/**
 * Returns the mean number of bytes in which a key differs from the one before it, that is, without
 * their common prefix and suffix. It determines how well keys compress.
 */
export function measureDistinctBytes(trace: OperationTrace, { sorted }: KeyOrder): number {
  const [bytes, before] = [0, 1].map(() => Buffer.alloc(trace.longestKey.bytes)) as [
    Buffer,
    Buffer,
  ];
  let sum = 0;
  let count = 0;
  for (let i = 1; i < sorted.length; i += Math.ceil(sorted.length / SAMPLED_PAIRS), count++) {
    let end = trace.table.copy(sorted[i]!, bytes);
    let beforeEnd = trace.table.copy(sorted[i - 1]!, before);
    let start = 0;
    while (start < Math.min(end, beforeEnd) && bytes[start] === before[start]) start++;
    for (; Math.min(end, beforeEnd) > start && bytes[end - 1] === before[beforeEnd - 1]; end--)
      beforeEnd--;
    sum += end - start;
  }
  return Math.round(sum / Math.max(1, count));
}
