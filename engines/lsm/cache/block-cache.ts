// The cache of one thread. It holds blocks, and the index and filter of each table, up to a size
// limit in bytes. Eviction uses the CLOCK algorithm with one reference bit, which is clear for new
// items, so items used once are evicted before items used twice.
//
// Blocks are not items of their own, but lie in segments (block-segment.ts). To make space for a
// block, the clock hand evicts the unused blocks of the next segment, which is then filled again.
//
// A full cache admits a block only on its second miss, if it would still be cached had it been
// admitted on the first (as in 2Q, Johnson and Shasha, 1994). So blocks that are read once evict
// nothing.
//
// The price of this rule is that a loop over more blocks than fit gets none of them into a full
// cache.
//
// Invariants:
//  I1. `usedBytes` is the sum of the charges of all items in the CLOCK ring. It is at most the
//      capacity, unless a single item is larger than the capacity.
//  I2. An item is in the ring exactly as long as its owner refers to it.
//  I3. The bytes of a cached block are valid only until the next change of the cache.

import assert from "node:assert";
import { trimCHeap } from "../../storage/c-library.ts";
import { BlockSegment, type CachedBlocks, computeEntryBytes } from "./block-segment.ts";
import type { SharedBlocks } from "./shared-blocks.ts";

/** The memory that a cached item takes besides its content: its objects in V8 and in C++. */
const OVERHEAD_BYTES = 384;
const SEGMENT_BYTES_MAX = 256 * 1024;
/** The cache grows and shrinks by entire segments, so a small cache has small ones. */
const SEGMENTS_MIN = 32;
/** After shrinking by this much, the cache returns the memory to the system. */
const TRIMMED_BYTES_MIN = 1024 * 1024;

/** The owner of a cached item. */
export interface CacheOwner {
  /** Drops the reference to an item that is no longer cached. */
  evict(): void;
}

export class CachedItem<T> {
  readonly content: T;
  readonly owner: CacheOwner;
  readonly chargeBytes: number;
  /** The reference bit: set by each use of the item, and cleared by the clock hand. */
  wasUsed = false;
  /** The index in the cache's ring; -1 when the item is not cached. */
  ringIndex = -1;

  constructor(content: T, owner: CacheOwner, contentBytes: number) {
    this.content = content;
    this.owner = owner;
    this.chargeBytes = contentBytes + OVERHEAD_BYTES;
  }
}

export class BlockCache {
  #capacityBytes: number;
  readonly #ring: (CachedItem<unknown> | undefined)[] = [];
  readonly #free: number[] = [];
  #clockHand = 0;
  #usedBytes = 0;
  readonly #segmentItems = new Map<BlockSegment, CachedItem<BlockSegment>>();
  /** The segment that takes new blocks. */
  #open: BlockSegment | undefined;
  /** Counts the misses of a full cache. It starts far from 0, which stands for no miss. */
  #missTime = 2 ** 30;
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
    const excessBytes = this.#usedBytes - capacityBytes;
    this.#shrinkTo(capacityBytes);
    if (excessBytes >= TRIMMED_BYTES_MIN) trimCHeap();
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Adds the item, and evicts others until it fits. */
  add(item: CachedItem<unknown>): void {
    this.#shrinkTo(Math.max(0, this.#capacityBytes - item.chargeBytes));
    item.ringIndex = this.#free.pop() ?? this.#ring.length;
    this.#ring[item.ringIndex] = item;
    this.#usedBytes += item.chargeBytes;
  }

  /** Caches a copy of a block that was missed, if it is admitted. */
  offerBlock(block: Uint8Array, owner: CachedBlocks, number: number): void {
    const entryBytes = computeEntryBytes(block.length);
    const wantedBytes = Math.min(SEGMENT_BYTES_MAX, this.#capacityBytes / SEGMENTS_MIN);
    const segmentBytes = Math.max(entryBytes, wantedBytes & ~3);
    const usedBytesMax = this.#capacityBytes - segmentBytes - OVERHEAD_BYTES;
    if (usedBytesMax < 0) return;
    if (this.#usedBytes > usedBytesMax) {
      this.#missTime = (this.#missTime + 1) | 0;
      const missesSince = (this.#missTime - owner.places[number]!) >>> 0;
      owner.places[number] = this.#missTime;
      if (missesSince * entryBytes > this.#capacityBytes) return;
    }
    if (this.#open === undefined || this.#open.freeBytes < entryBytes)
      this.#open = this.#findFreeSpace(entryBytes, usedBytesMax) ?? this.#addSegment(segmentBytes);
    this.#open.add(owner, number, block);
  }

  /** Removes the blocks of a table, which must not use `owner` again. */
  removeBlocks({ segments }: CachedBlocks): void {
    for (const segment of segments) {
      if (segment === undefined || --segment.liveCount > 0) continue;
      this.#evict(this.#segmentItems.get(segment)!);
    }
    segments.length = 0;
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

  /** Gathers the used blocks of segments in fewer segments, and evicts what is unused. */
  #shrinkTo(usedBytesMax: number): void {
    while (this.#usedBytes > usedBytesMax) {
      const item = this.#findVictim();
      const { content } = item;
      if (content instanceof BlockSegment) {
        content.evictBlocks("unused");
        if (content.liveCount > 0 && !(this.#open && content.tryMoveTo(this.#open))) {
          if (content.freeBytes > (this.#open?.freeBytes ?? 0)) this.#open = content;
          continue;
        }
      }
      this.#evict(item);
    }
  }

  /** Evicts until a segment has space, and returns it; or until `usedBytesMax` is reached. */
  #findFreeSpace(entryBytes: number, usedBytesMax: number): BlockSegment | undefined {
    while (this.#usedBytes > usedBytesMax) {
      const item = this.#findVictim();
      const { content } = item;
      if (content instanceof BlockSegment) {
        content.evictBlocks("unused");
        if (content.freeBytes >= entryBytes) return content;
        if (content.liveCount > 0) continue;
      }
      this.#evict(item);
    }
    return undefined;
  }

  #addSegment(sizeBytes: number): BlockSegment {
    const segment = new BlockSegment(sizeBytes);
    const evict = (): void => {
      if (this.#open === segment) this.#open = undefined;
      this.#segmentItems.delete(segment);
      segment.free();
    };
    const item = new CachedItem(segment, { evict }, sizeBytes);
    this.#segmentItems.set(segment, item);
    this.add(item);
    return segment;
  }

  #findVictim(): CachedItem<unknown> {
    for (;;) {
      if (this.#clockHand >= this.#ring.length) this.#clockHand = 0;
      const item = this.#ring[this.#clockHand++];
      if (item === undefined) continue;
      if (!item.wasUsed) return item;
      item.wasUsed = false;
    }
  }

  #evict(item: CachedItem<unknown>): void {
    this.remove(item);
    item.owner.evict();
  }
}
