// Simulates the block cache of a store that keeps its records in sorted order.

import { Random } from "../../../../workloads/random.ts";
import { type OperationTrace, UNKNOWN } from "../../../../workloads/traces/operation-trace.ts";
import { Action, isWriteAction } from "./actions.ts";
import { sortKeys } from "./key-order.ts";
import { RecencyStack } from "./recency-stack.ts";

const BLOCK_BYTES = 4096;
/** The size of a value for which the trace has none. */
export const ASSUMED_VALUE_BYTES = 100;
const CACHE_SHARE = 0.1;
/** Memtables, indexes and filters may leave only this part of a small cache to the blocks. */
const SMALL_CACHE_FRACTION = 1 / 4;
/** The cache of `lsm` admits one in this many missed blocks (engines/lsm/cache/block-cache.ts). */
const MISSES_PER_ADMISSION = 16;
/** A scan counts with at most this many blocks, which bounds the time of the simulation. */
const SCAN_BLOCKS_MAX = 16;

/** Blocks read per operation, with a cache of a tenth of the blocks. */
export interface BlockMisses {
  readonly lru: number;
  /** With a cache that favours blocks that are read often, which LRU alone would not show. */
  readonly sampled: number;
  readonly sampledInSmallCache: number;
}

/** Hits and scans read blocks. A filter answers misses, and writes go to a log. */
export function simulateBlockMisses(trace: OperationTrace, actions: Uint8Array): BlockMisses {
  const { sorted, positions } = sortKeys(trace, actions.length);
  const isStored = new Uint8Array(trace.table.count);
  for (const key of trace.loaded) isStored[key] = 1;
  for (let i = 0; i < actions.length; i++)
    if (isWriteAction(actions[i]!)) isStored[trace.keys[i]!] = 1;
  const blocks = new Uint32Array(sorted.length);
  let block = 0;
  for (let position = 0, bytes = 0; position < sorted.length; position++) {
    const key = sorted[position]!;
    if (bytes >= BLOCK_BYTES) [block, bytes] = [block + 1, 0];
    blocks[position] = block;
    const size = trace.sizes[trace.firstSizes[key]!]!;
    if (isStored[key] === 0) continue;
    bytes += trace.keySizes[key]! + (size === UNKNOWN ? ASSUMED_VALUE_BYTES : size);
  }
  const capacity = Math.ceil(CACHE_SHARE * (block + 1));
  const stack = new RecencyStack(block + 1);
  const clock = new SamplingCache(block + 1, capacity);
  const small = new SamplingCache(block + 1, Math.ceil(SMALL_CACHE_FRACTION * capacity));
  let lru = 0;
  let sampled = 0;
  let sampledInSmallCache = 0;
  for (let i = 0; i < actions.length; i++) {
    if (actions[i] !== Action.hit && actions[i] !== Action.scan) continue;
    const position = positions[trace.keys[i]!]!;
    const records = actions[i] === Action.scan ? trace.amounts[i]! : 1;
    const first = blocks[position]!;
    const last = blocks[Math.min(position + records, blocks.length) - 1]!;
    for (let read = first; read <= Math.min(last, first + SCAN_BLOCKS_MAX - 1); read++) {
      const depth = stack.findDepth(read);
      if (depth < 0 || depth >= capacity) lru++;
      if (depth !== 0) stack.touch(read);
      if (!clock.read(read)) sampled++;
      if (!small.read(read)) sampledInSmallCache++;
    }
  }
  return {
    lru: lru / actions.length,
    sampled: sampled / actions.length,
    sampledInSmallCache: sampledInSmallCache / actions.length,
  };
}

const BlockState = { absent: 0, cached: 1, used: 2 } as const;

/** CLOCK eviction; once it is full, it admits only a sample of the missed blocks. */
class SamplingCache {
  readonly #states: Uint8Array;
  readonly #ring: Uint32Array;
  readonly #random = new Random(0);
  #size = 0;
  #hand = 0;

  constructor(blockCount: number, capacity: number) {
    this.#states = new Uint8Array(blockCount);
    this.#ring = new Uint32Array(capacity);
  }

  /** Returns whether the block was cached. */
  read(block: number): boolean {
    const states = this.#states;
    const ring = this.#ring;
    if (states[block] !== BlockState.absent) {
      states[block] = BlockState.used;
      return true;
    }
    if (this.#size < ring.length) ring[this.#size++] = block;
    else if (this.#random.nextBelow(MISSES_PER_ADMISSION) > 0) return false;
    else {
      while (states[ring[this.#hand]!]!-- === BlockState.used)
        this.#hand = (this.#hand + 1) % ring.length;
      ring[this.#hand] = block;
      this.#hand = (this.#hand + 1) % ring.length;
    }
    states[block] = BlockState.cached;
    return false;
  }
}
