// The cache of one thread. It holds blocks, and the index and filter of each table, up to a size
// limit in bytes. Eviction uses the CLOCK algorithm with one reference bit, which is clear for new
// items, so items used once are evicted before items used twice.
//
// A full cache admits only a sample of the blocks that were missed, and copies each into the buffer
// of a block that it evicts. A buffer per miss would cost more than reading the block, and V8 frees
// long-lived buffers only after 64 MiB of them have accumulated (shared-memory.ts).
//
// Invariants:
//  I1. `usedBytes` is the sum of the charges of all items in the CLOCK ring. It is at most the
//      capacity, unless a single item is larger than the capacity.
//  I2. An item is in the ring exactly as long as its owner refers to it.
//  I3. The bytes of a cached block are valid only until the next call of `offerBlock`.

import assert from "node:assert";
import type { SharedBlocks } from "./shared-blocks.ts";

/** The memory that a cached item takes besides its content: its objects in V8 and in C++. */
const OVERHEAD_BYTES = 384;
/**
 * A full cache admits one in this many missed blocks. A block that is read often is still admitted
 * soon, and is less likely to be evicted for one that is read once.
 */
const MISSES_PER_ADMISSION = 16;

/** The owner of cached items: a table. */
export interface CacheOwner {
  /** Drops the reference to an item that is no longer cached. */
  evict(slot: number): void;
}

export class CachedItem<T> {
  readonly content: T;
  readonly owner: CacheOwner;
  /** The number by which the owner identifies the item. */
  readonly slot: number;
  readonly chargeBytes: number;
  /** The reference bit: set by each use of the item, and cleared by the clock hand. */
  wasUsed = false;
  /** The index in the cache's ring; -1 when the item is not cached. */
  ringIndex = -1;

  constructor(content: T, owner: CacheOwner, slot: number, contentBytes: number) {
    this.content = content;
    this.owner = owner;
    this.slot = slot;
    this.chargeBytes = contentBytes + OVERHEAD_BYTES;
  }
}

export class BlockCache {
  #capacityBytes: number;
  readonly #ring: (CachedItem<unknown> | undefined)[] = [];
  readonly #free: number[] = [];
  #clockHand = 0;
  #usedBytes = 0;
  #randomState = 1;
  hits = 0;
  misses = 0;
  /** If other threads also read the store, blocks are kept in this shared cache instead. */
  shared: SharedBlocks | undefined;
  /** Called when a table has been read enough to be worth an in-memory image. */
  onHotTable: (tableId: number) => void = () => {};

  constructor(capacityBytes: number) {
    this.#capacityBytes = capacityBytes;
  }

  get capacityBytes(): number {
    return this.#capacityBytes;
  }

  /** Evicts items that no longer fit. */
  resize(capacityBytes: number): void {
    this.#capacityBytes = capacityBytes;
    while (this.#usedBytes > capacityBytes) this.#evictOne();
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Adds the item, and evicts others until it fits. */
  add(item: CachedItem<unknown>): void {
    while (this.#usedBytes + item.chargeBytes > this.#capacityBytes && this.#usedBytes > 0) {
      this.#evictOne();
    }
    item.ringIndex = this.#free.pop() ?? this.#ring.length;
    this.#ring[item.ringIndex] = item;
    this.#usedBytes += item.chargeBytes;
  }

  /** Caches a copy of a block that was missed. Returns undefined if the block is not admitted. */
  offerBlock(
    block: Uint8Array,
    owner: CacheOwner,
    slot: number,
  ): CachedItem<Uint8Array> | undefined {
    const { length } = block;
    const bufferBytes = roundUpToSizeClass(length);
    const usedBytesMax = this.#capacityBytes - bufferBytes - OVERHEAD_BYTES;
    const isFull = this.#usedBytes > usedBytesMax;
    if (isFull && (usedBytesMax < 0 || !this.#sampleMiss())) return undefined;
    let buffer: ArrayBufferLike | undefined;
    while (this.#usedBytes > usedBytesMax) {
      const { content, chargeBytes } = this.#evictOne();
      const isSameSize = chargeBytes === bufferBytes + OVERHEAD_BYTES;
      if (isSameSize && content instanceof Uint8Array) buffer = content.buffer;
    }
    const copy = new Uint8Array(buffer ?? new ArrayBuffer(bufferBytes), 0, length);
    copy.set(block);
    const item = new CachedItem(copy, owner, slot, bufferBytes);
    this.add(item);
    return item;
  }

  /** Removes an item at the request of its owner, without calling `evict`. */
  remove(item: CachedItem<unknown>): void {
    assert(
      this.#ring[item.ringIndex] === item,
      "I2: an item must be in the block cache when it is removed",
    );
    this.#ring[item.ringIndex] = undefined;
    this.#free.push(item.ringIndex);
    item.ringIndex = -1;
    this.#usedBytes -= item.chargeBytes;
    assert(this.#usedBytes >= 0, "I1: the used bytes of the cache must not be negative");
  }

  /**
   * Samples with a linear congruential generator (constants from Numerical Recipes). A fixed
   * interval could skip a block forever if the reads have the same period.
   */
  #sampleMiss(): boolean {
    this.#randomState = (Math.imul(this.#randomState, 1_664_525) + 1_013_904_223) | 0;
    return this.#randomState >>> 0 < 2 ** 32 / MISSES_PER_ADMISSION;
  }

  #evictOne(): CachedItem<unknown> {
    for (;;) {
      if (this.#clockHand >= this.#ring.length) this.#clockHand = 0;
      const item = this.#ring[this.#clockHand++];
      if (item === undefined) continue;
      if (item.wasUsed) {
        item.wasUsed = false;
        continue;
      }
      this.remove(item);
      item.owner.evict(item.slot);
      return item;
    }
  }
}

/**
 * Rounds up to one of 16 sizes per power of two. The blocks of a table have similar lengths, so
 * most of them can then use each other's buffers.
 */
function roundUpToSizeClass(length: number): number {
  const step = 1 << Math.max(0, 27 - Math.clz32(length));
  return Math.ceil(length / step) * step;
}
