// Reads a table. Its metadata is always in memory; the index, filter and blocks are read through
// the cache.
//
// Read path (`get`), for a key between the smallest and the largest:
//   1. filter    rules out most keys that are not in the table
//   2. index     identifies the only block that can hold the key
//   3. block     comes from the cache, or is read, verified and decompressed
//   4. seek      finds the key within the block
// A table with an in-memory image (table-image.ts) replaces these steps with one hash lookup.
//
// Invariants:
//  I1. `#blocks[i]` and `#indexAndFilter` are set exactly as long as the cache holds them.
//  I2. The file stays open as long as the table is referenced.
//  I3. `usedBytes` is the sum of the charges of all items in the cache's CLOCK ring. It is at most
//      the capacity, unless a single item is larger than the capacity.
//  I4. An item is in the ring exactly as long as its owner refers to it.
//  I5. Images are not in the ring. They have a separate budget (cache-budget.ts), and an image is
//      dropped only with its table or together with all other images.

import assert from "node:assert";
import { openCached } from "../storage/file-cache.ts";
import type { File, FileSystem } from "../storage/filesystem.ts";
import { compareKeys, compareRanges, countCommonPrefix } from "../storage/keys.ts";
import { VarintReader } from "../storage/varint.ts";
import { BlockSeeker, EntryRun, LookupResult } from "./block.ts";
import { type Filter, openFilter } from "./filter.ts";
import type { SharedBlocks } from "./shared-blocks.ts";
import { releaseShared } from "./shared-memory.ts";
import { BlockReader, getTablePath, readTableMetadata, type TableMetadata } from "./table-file.ts";
import { TableImage, type TableImageBuffers } from "./table-image.ts";

/** The cache slot of the index and filter; a block's slot is its block number. */
const INDEX_SLOT = -1;

/**
 * A table is worth an image once reads have loaded this fraction of its blocks, and at least
 * `HOT_BLOCKS_MIN` blocks.
 */
const HOT_BLOCK_FRACTION = 1 / 8;
const HOT_BLOCKS_MIN = 64;

/** The index and the filter, which a lookup reads before any block. */
interface IndexAndFilter {
  readonly index: TableIndex;
  /** Undefined if the table has no filter. */
  readonly filter: Filter | undefined;
}

/** Counters over all tables of a store, for `stats`. */
export interface TableCounters {
  filterChecks: number;
  filterNegatives: number;
  filterFalsePositives: number;
  getBytesRead: number;
}

export function createTableCounters(): TableCounters {
  return { filterChecks: 0, filterNegatives: 0, filterFalsePositives: 0, getBytesRead: 0 };
}

export class Table implements CacheOwner {
  readonly metadata: TableMetadata;
  readonly file: File;
  readonly #cache: BlockCache;
  readonly #counters: TableCounters;
  readonly #reader: BlockReader;
  readonly #blocks: (CachedItem<Uint8Array> | undefined)[] = [];
  #indexAndFilter: CachedItem<IndexAndFilter> | undefined;
  #image: TableImage | undefined;
  /**
   * The number of blocks that reads have loaded; NaN while the table is not eligible for an image.
   */
  #blocksRead = 0;
  /** The number of tree versions that refer to the table. */
  references = 0;
  /** Whether the current version no longer lists the table; the last release removes the file. */
  isObsolete = false;
  /**
   * The number of droppable tombstones that reads have skipped in this table (compaction-plan.ts).
   */
  deletesSkipped = 0;
  #keyCopies: Pick<TableMetadata, "smallest" | "largest"> | undefined;

  constructor(file: File, metadata: TableMetadata, cache: BlockCache, counters: TableCounters) {
    this.file = file;
    this.metadata = metadata;
    this.#cache = cache;
    this.#counters = counters;
    this.#reader = new BlockReader(file, metadata.id);
    this.#blocks = new Array(metadata.blockCount).fill(undefined);
  }

  /** Opens a table for a background job, which reads it once without caching. */
  static openForJob(fileSystem: FileSystem, dir: string, id: number): Table {
    const file = openCached(fileSystem, getTablePath(dir, id), "read");
    try {
      const counters = createTableCounters();
      return new Table(file, readTableMetadata(file, id), new BlockCache(0), counters);
    } catch (error) {
      file.closeSync();
      throw error;
    }
  }

  /**
   * Copies of the key bounds, for a custom compaction policy that might modify them. Cached, as
   * copying is slow.
   */
  get keyCopies(): Pick<TableMetadata, "smallest" | "largest"> {
    this.#keyCopies ??= {
      smallest: new Uint8Array(this.metadata.smallest),
      largest: new Uint8Array(this.metadata.largest),
    };
    return this.#keyCopies;
  }

  covers(key: Uint8Array): boolean {
    const { smallest, largest } = this.metadata;
    return compareKeys(smallest, key) <= 0 && compareKeys(key, largest) <= 0;
  }

  /** Looks up a key. If it is found, `seeker` holds the block and the position of the value. */
  get(key: Uint8Array, hash: number, sequence: number, seeker: TableSeeker): LookupResult {
    const { baseSequence } = this.metadata;
    // Blocks store the `age` of an entry: its sequence number relative to `baseSequence`, so higher
    // is newer (block.ts). Entries older than every snapshot have age 0, and are always visible.
    const ageMax = Math.max(0, sequence - baseSequence + 1);
    const image = this.#image;
    if (image !== undefined) {
      this.#cache.hits++;
      const found = image.find(key, hash, seeker.inBlock);
      seeker.block = image.bytes;
      if (found === LookupResult.notFound || seeker.inBlock.age <= ageMax) return found;
    }
    const { index, filter } = this.loadIndexAndFilter();
    if (filter !== undefined) {
      this.#counters.filterChecks++;
      if (!filter.mayContain(hash)) {
        this.#counters.filterNegatives++;
        return LookupResult.notFound;
      }
    }
    const block = this.#getBlock(index, index.findBlock(key));
    const found = seeker.inBlock.seekPoint(block, key, ageMax);
    if (found === LookupResult.notFound) {
      if (filter !== undefined) this.#counters.filterFalsePositives++;
      return found;
    }
    seeker.block = block;
    return found;
  }

  loadIndexAndFilter(): IndexAndFilter {
    const cached = this.#indexAndFilter;
    if (cached !== undefined) {
      cached.wasUsed = true;
      return cached.content;
    }
    const { metadata } = this;
    const indexBlock = this.#reader.read(metadata.indexOffset, metadata.indexLength);
    const index = new TableIndex(indexBlock, metadata.smallest, metadata.largest);
    const filterBytes =
      metadata.filterLength === 0
        ? new Uint8Array(0)
        : this.#reader.read(metadata.filterOffset, metadata.filterLength);
    this.#counters.getBytesRead += metadata.indexLength + metadata.filterLength;
    const loaded = { index, filter: openFilter(metadata, filterBytes) };
    const sizeBytes = index.memoryBytes + filterBytes.length + 8 * metadata.blockCount;
    this.#indexAndFilter = new CachedItem(loaded, this, INDEX_SLOT, sizeBytes);
    this.#cache.add(this.#indexAndFilter);
    return loaded;
  }

  /** Reads and verifies index and filter again, even if they are cached. */
  reload(): void {
    if (this.#indexAndFilter !== undefined) this.#cache.remove(this.#indexAndFilter);
    this.#indexAndFilter = undefined;
    this.loadIndexAndFilter();
  }

  /** Whether reads have loaded so much of the table that it should get an in-memory image. */
  get isHot(): boolean {
    const blocksMin = Math.max(HOT_BLOCKS_MIN, HOT_BLOCK_FRACTION * this.metadata.blockCount);
    return this.#blocksRead >= blocksMin;
  }

  get image(): TableImage | undefined {
    return this.#image;
  }

  /** Replaces the cached blocks with an image. */
  installImage(parts: TableImageBuffers): void {
    this.disableImageRequests();
    this.#forgetBlocks();
    this.#image = new TableImage(parts);
  }

  /** Requests an image on behalf of another thread. */
  requestImage(): void {
    if (Number.isNaN(this.#blocksRead)) return;
    this.#blocksRead = Number.POSITIVE_INFINITY;
    this.#cache.onHotTable(this);
  }

  /** Marks the table as not eligible for an image, so that no further image is requested. */
  disableImageRequests(): void {
    this.#blocksRead = Number.NaN;
  }

  /** Drops the image; reads use individually cached blocks again. */
  dropImage(): void {
    if (this.#image === undefined) return;
    const { memoryBytes } = this.#image;
    this.#image = undefined;
    this.#blocksRead = 0;
    releaseShared(memoryBytes);
  }

  /** Returns the block if it is cached, without marking it as used; for scans. */
  peekCachedBlock(number: number): Uint8Array | undefined {
    if (this.#image !== undefined) return this.#image.block(number);
    const cached = this.#blocks[number]?.content;
    if (cached !== undefined || this.#cache.shared === undefined) return cached;
    const copy = this.#cache.shared.find(this.metadata.id, number);
    return copy === undefined ? undefined : new Uint8Array(copy);
  }

  evict(slot: number): void {
    if (slot === INDEX_SLOT) this.#indexAndFilter = undefined;
    else this.#blocks[slot] = undefined;
  }

  /** Removes the table's data from the cache, and closes the file. */
  close(): void {
    this.forget();
    this.file.closeSync();
  }

  /** Removes the table's data from the cache. */
  forget(): void {
    assert(this.references === 0, "I2: a table must have no references when it is closed");
    if (this.#indexAndFilter !== undefined) this.#cache.remove(this.#indexAndFilter);
    this.#indexAndFilter = undefined;
    this.dropImage();
    this.#forgetBlocks();
  }

  #forgetBlocks(): void {
    for (const [number, item] of this.#blocks.entries()) {
      if (item !== undefined) this.#cache.remove(item);
      this.#blocks[number] = undefined;
    }
  }

  /** Returns the first block of a scan, and caches it as a get would. */
  readFirstScanBlock(number: number, onRead: (bytes: number) => void): Uint8Array {
    const found =
      this.#getCachedBlock(number) ?? this.#load(this.loadIndexAndFilter().index, number, onRead);
    // A block returned by the shared cache is valid only until the next call.
    return this.#cache.shared === undefined ? found : new Uint8Array(found);
  }

  #getBlock(index: TableIndex, number: number): Uint8Array {
    return this.#getCachedBlock(number) ?? this.#load(index, number, this.#onRead);
  }

  readonly #onRead = (bytes: number): void => {
    this.#counters.getBytesRead += bytes;
  };

  #getCachedBlock(number: number): Uint8Array | undefined {
    if (this.#image !== undefined) {
      this.#cache.hits++;
      return this.#image.block(number);
    }
    const cached = this.#blocks[number];
    if (cached !== undefined) {
      cached.wasUsed = true;
      this.#cache.hits++;
      return cached.content;
    }
    const copy = this.#cache.shared?.find(this.metadata.id, number);
    if (copy !== undefined) this.#cache.hits++;
    return copy;
  }

  #load(index: TableIndex, number: number, onRead: (bytes: number) => void): Uint8Array {
    const { shared } = this.#cache;
    this.#cache.misses++;
    const offset = index.offsets[number]!;
    const storedLength = index.offsets[number + 1]! - offset;
    const block = this.#reader.read(offset, storedLength);
    onRead(storedLength);
    if (shared?.add(this.metadata.id, number, block) === true) return block;
    const item = new CachedItem(block, this, number, block.length);
    this.#cache.add(item);
    this.#blocks[number] = item;
    assert(
      this.#blocks[number] === item,
      "I1: a block must be found in the cache after it is added",
    );
    this.countRead();
    return block;
  }

  /** Counts a block that a read needed and did not find in the cache. */
  countRead(): void {
    const wasHot = this.isHot;
    this.#blocksRead++;
    if (this.isHot && !wasHot) this.#cache.onHotTable(this);
  }
}

const NO_BLOCK: Uint8Array = new Uint8Array(0);

/** Holds the position of a found value. A store reuses one seeker, so lookups allocate nothing. */
export class TableSeeker {
  readonly inBlock = new BlockSeeker();
  block = NO_BLOCK;

  /** Releases the block, which could otherwise keep an unused image alive. */
  forget(): void {
    this.block = NO_BLOCK;
  }
}

// The in-memory index of a table holds the offset of each block and a lower bound on its keys.
//
// All keys of a table share the common prefix of its smallest and largest keys, so the next four
// bytes distinguish most bounds. The search compares those bytes as numbers, and compares full keys
// only if they are equal.

export class TableIndex {
  /** The file offset of each block, followed by the end offset of the last block. */
  readonly offsets: Float64Array;
  readonly #commonLength: number;
  readonly #abbreviatedKeys: Uint32Array;
  readonly #bounds: Uint8Array;
  readonly #boundEnds: Uint32Array;

  /** `block` is the index block; `smallest` and `largest` are the table's key bounds. */
  constructor(block: Uint8Array, smallest: Uint8Array, largest: Uint8Array) {
    const run = new EntryRun();
    run.decode(block, 0);
    const { count } = run;
    this.offsets = new Float64Array(count + 1);
    this.#boundEnds = run.keyEnds.slice(0, count);
    this.#bounds = run.keys.slice(0, this.#boundEnds[count - 1]);
    this.#abbreviatedKeys = new Uint32Array(count);
    const lengthMax = Math.min(smallest.length, largest.length);
    this.#commonLength = countCommonPrefix(smallest, 0, largest, 0, lengthMax);
    const value = new VarintReader(run.values, 0);
    for (let i = 0; i < count; i++) {
      value.at = run.valueStarts[i]!;
      this.offsets[i + 1] = this.offsets[i]! + value.next();
      this.#abbreviatedKeys[i] = abbreviateKey(
        run.keys,
        run.keyStart(i),
        run.keyLength(i),
        this.#commonLength,
      );
    }
  }

  get blockCount(): number {
    return this.#abbreviatedKeys.length;
  }

  get memoryBytes(): number {
    return (
      this.offsets.byteLength +
      this.#abbreviatedKeys.byteLength +
      this.#bounds.byteLength +
      this.#boundEnds.byteLength
    );
  }

  /** Returns the only block that can hold the key, which is within the table's range. */
  findBlock(key: Uint8Array): number {
    const abbreviated = abbreviateKey(key, 0, key.length, this.#commonLength);
    let low = 0;
    let high = this.#abbreviatedKeys.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const bound = this.#abbreviatedKeys[middle]!;
      if (bound < abbreviated || (bound === abbreviated && this.#isBoundAtOrBefore(middle, key)))
        low = middle;
      else high = middle - 1;
    }
    assert(low < this.#abbreviatedKeys.length, "a table must have at least one block");
    return low;
  }

  #isBoundAtOrBefore(i: number, key: Uint8Array): boolean {
    const start = i === 0 ? 0 : this.#boundEnds[i - 1]!;
    const length = this.#boundEnds[i]! - start;
    return compareRanges(this.#bounds, start, length, key, 0, key.length) <= 0;
  }
}

/** Returns the four key bytes starting at `from` as a big-endian number, padded with zeros. */
function abbreviateKey(bytes: Uint8Array, start: number, length: number, from: number): number {
  let abbreviated = 0;
  for (let i = from; i < from + 4; i++)
    abbreviated = (abbreviated << 8) | (i < length ? bytes[start + i]! : 0);
  return abbreviated >>> 0;
}

/** The memory overhead of a cached item: its object and its entry in the ring. */
const OVERHEAD_BYTES = 128;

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

// The cache holds blocks, and the index and filter of each table, up to a size limit in bytes.
// Eviction uses the CLOCK algorithm with one reference bit, which is clear for new items, so items
// used once are evicted before items used twice. A scan caches only the first block that it reads
// in each level.

export class BlockCache {
  #capacityBytes: number;
  readonly #ring: (CachedItem<unknown> | undefined)[] = [];
  readonly #free: number[] = [];
  #clockHand = 0;
  #usedBytes = 0;
  hits = 0;
  misses = 0;
  /** If other threads also read the store, blocks are kept in this shared cache instead. */
  shared: SharedBlocks | undefined;
  /** Called when a table has been read enough to be worth an in-memory image. */
  onHotTable: (table: Table) => void = () => {};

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

  /** Removes an item at the request of its owner, without calling `evict`. */
  remove(item: CachedItem<unknown>): void {
    assert(
      this.#ring[item.ringIndex] === item,
      "I4: an item must be in the block cache when it is removed",
    );
    this.#ring[item.ringIndex] = undefined;
    this.#free.push(item.ringIndex);
    item.ringIndex = -1;
    this.#usedBytes -= item.chargeBytes;
    assert(this.#usedBytes >= 0, "I3: the used bytes of the cache must not be negative");
  }

  #evictOne(): void {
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
      return;
    }
  }
}
