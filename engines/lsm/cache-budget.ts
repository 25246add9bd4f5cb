// Divides the cache budget of a store between table images (decompressed in-memory copies of
// tables, see table-image.ts) and the threads that read the store:
//
//  - If the images of all tables fit, they are kept. Each thread also has its own cache of blocks,
//    indexes and filters.
//  - Otherwise, with one thread, there are no images, and that thread's cache has the entire
//    budget.
//  - Otherwise, with several threads, blocks are kept in a shared cache, and each thread caches its
//    own indexes and filters.
//
// With one thread, the block cache also borrows the part of the memtables' budget that they do not
// use, and pays for what their indexes take beyond it. Images never borrow: they would all be
// dropped when the memtables fill.
//
// The process takes more than the budget. At the peak of YCSB A with 64 MiB, each worker thread
// took 16 MiB, the main thread's heap 10 MiB, and buffers that awaited a collection 20 MiB. With
// more than two cores, the second worker stays longer. `stats().memoryBytes` reports `memtables`
// and `cache`, which share the budget, and `threads` and `scanBuffers`, which are beyond it. The
// index of a memtable can exceed the budget if records are very small, or once a scan has sorted
// it.
//
// Invariants:
//  I1. An image counts once, however many threads read it.
//  I2. Images, shared blocks, and the caches of all threads take at most `cacheBytes` in total,
//      plus what they borrow.

import assert from "node:assert";
import type { BlockCache } from "./cache/block-cache.ts";
import { SharedBlocks } from "./cache/shared-blocks.ts";
import { releaseShared } from "./cache/shared-memory.ts";
import type { LsmSettings } from "./settings.ts";
import type { Table } from "./table/table.ts";
import { estimateTableImageBytes } from "./table/table-image.ts";

/** The approximate memory that a table's index takes per block. */
const INDEX_BYTES_PER_BLOCK = 48;
/**
 * Once images were dropped, they are allowed again only if they fit in this fraction of the cache.
 * This hysteresis avoids rebuilding them repeatedly.
 */
const READMIT_FRACTION = 7 / 8;
/** The most that the block cache gives up for memtables, so that indexes and filters still fit. */
const CEDED_FRACTION_MAX = 1 / 4;

export class CacheBudget {
  /** The cache of the thread that owns the store. */
  readonly #cache: BlockCache;
  readonly #cacheBytes: number;
  readonly #blockBytes: number;
  readonly #memtablesBudgetBytes: number;
  /** The unused budget of the memtables; negative if they exceed it. */
  #borrowedBytes = 0;
  #threads = 1;
  /** The size of the shared block cache; 0 if there is none. */
  #sharedBytes = 0;
  #areImagesDropped = false;

  constructor(cache: BlockCache, { blockCacheBytes, blockBytes, cacheBytes }: LsmSettings) {
    this.#cache = cache;
    this.#cacheBytes = blockCacheBytes;
    this.#blockBytes = blockBytes;
    this.#memtablesBudgetBytes = cacheBytes - blockCacheBytes;
  }

  /** Resizes the block cache to what remains of the budget when the memtables take `sizeBytes`. */
  chargeMemtables(tables: readonly Table[], sizeBytes: number): void {
    this.#borrowedBytes = this.#memtablesBudgetBytes - sizeBytes;
    if (this.#threads === 1) this.#resizeOwnCache(tables);
  }

  /** Whether the images of all tables fit in the cache. */
  fits(tables: readonly Table[]): boolean {
    let bytes = (this.#threads - 1) * estimateIndexAndFilterBytes(tables);
    for (const { metadata } of tables) bytes += estimateTableImageBytes(metadata);
    return bytes <= this.#cacheBytes * (this.#areImagesDropped ? READMIT_FRACTION : 1);
  }

  /** Whether an image of this size fits in addition to the existing images. */
  canAddImage(tables: readonly Table[], sizeBytes: number): boolean {
    return sumImageBytes(tables) + sizeBytes <= this.#cacheBytes;
  }

  /**
   * Redistributes the budget, and drops all images if they do not fit. Call it whenever tables,
   * images or the number of threads have changed.
   */
  divide(tables: readonly Table[], threads = this.#threads): void {
    const hasThreadCountChanged = threads !== this.#threads;
    this.#threads = threads;
    this.#areImagesDropped = !this.fits(tables);
    if (this.#areImagesDropped) for (const table of tables) table.dropImage();
    if (threads > 1 && this.#areImagesDropped) {
      if (hasThreadCountChanged || this.#sharedBytes === 0) this.#shareBlocks(tables);
      else this.#fitFrames(tables);
    } else {
      this.#replaceShared(undefined);
      this.#sharedBytes = 0;
      this.#resizeOwnCache(tables);
    }
    const usedBytes = sumImageBytes(tables) + this.#sharedBytes;
    const borrowedBytes = threads === 1 ? Math.max(0, this.#borrowedBytes) : 0;
    assert(
      usedBytes + threads * this.#cache.capacityBytes <= this.#cacheBytes + borrowedBytes,
      "I2: the caches exceed cacheBytes",
    );
  }

  #resizeOwnCache(tables: readonly Table[]): void {
    const freeBytes = this.#cacheBytes - sumImageBytes(tables);
    const borrowedBytes = Math.max(this.#borrowedBytes, -CEDED_FRACTION_MAX * freeBytes);
    const threads = this.#threads;
    this.#cache.resize(Math.floor(threads === 1 ? freeBytes + borrowedBytes : freeBytes / threads));
  }

  #shareBlocks(tables: readonly Table[]): void {
    const threads = this.#threads;
    // Each thread needs headroom beyond the current indexes and filters: tables are added and
    // removed, and some blocks are too long for the shared cache.
    const wantedBytes = Math.max(
      this.#cacheBytes / (4 * threads),
      1.5 * estimateIndexAndFilterBytes(tables),
    );
    const perThreadBytes = Math.floor(Math.min(wantedBytes, this.#cacheBytes / threads));
    this.#cache.resize(perThreadBytes);
    this.#sharedBytes = this.#cacheBytes - threads * perThreadBytes;
    this.#replaceShared(
      SharedBlocks.ofSize(this.#sharedBytes, this.#estimateLongestBlockBytes(tables)),
    );
  }

  /**
   * Recreates the shared cache with larger frames (block slots) if some tables now have longer
   * blocks.
   */
  #fitFrames(tables: readonly Table[]): void {
    const { shared } = this.#cache;
    const longestBytes = this.#estimateLongestBlockBytes(tables);
    if (shared === undefined || shared.memory.frameBytes >= longestBytes) return;
    this.#replaceShared(SharedBlocks.ofSize(this.#sharedBytes, longestBytes));
  }

  #replaceShared(blocks: SharedBlocks | undefined): void {
    const before = this.#cache.shared;
    this.#cache.shared = blocks;
    if (before !== undefined) releaseShared(before.sizeBytes);
  }

  /**
   * Estimates the length of the longest blocks. A block can exceed `blockBytes`, because it
   * includes the entry that fills it.
   */
  #estimateLongestBlockBytes(tables: readonly Table[]): number {
    const lengths = tables.map(({ metadata }) => {
      const entryBytes = Math.max(
        1,
        (metadata.keyBytes + metadata.valueBytes) / metadata.entryCount,
      );
      return Math.ceil(this.#blockBytes / entryBytes) * entryBytes;
    });
    return Math.ceil(Math.max(this.#blockBytes, ...lengths));
  }
}

export function sumImageBytes(tables: readonly Table[]): number {
  return tables.reduce((sum, { image }) => sum + (image?.memoryBytes ?? 0), 0);
}

/** Estimates the memory that the indexes and filters take in each thread. */
function estimateIndexAndFilterBytes(tables: readonly Table[]): number {
  return tables.reduce((sum, { metadata: { filterLength, blockCount } }) => {
    return sum + filterLength + INDEX_BYTES_PER_BLOCK * blockCount;
  }, 0);
}
