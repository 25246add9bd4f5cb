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
//  I1. `#indexAndFilter` is set exactly as long as the cache holds it.
//  I2. The file stays open as long as the table is referenced.
//  I3. Images are not in the block cache. They have a separate budget (cache-budget.ts), and an
//      image is dropped only with its table or together with all other images.
//  I4. A block that a table returns is borrowed: it is valid only until this thread reads another
//      block or index of any table, unless it is part of an image. A caller that needs it for
//      longer must copy it.

import assert from "node:assert";
import { openCached } from "../../storage/file-cache.ts";
import type { File, FileSystem } from "../../storage/filesystem.ts";
import { compareKeys } from "../../storage/keys.ts";
import { BlockCache, CachedItem, type CacheOwner } from "../cache/block-cache.ts";
import { CachedBlocks } from "../cache/block-segment.ts";
import { releaseShared } from "../cache/shared-memory.ts";
import { BlockSeeker, LookupResult } from "./block.ts";
import { type Filter, openFilter } from "./filter.ts";
import { BlockReader, getTablePath, readTableMetadata, type TableMetadata } from "./table-file.ts";
import { TableImage, type TableImageBuffers } from "./table-image.ts";
import { TableIndex } from "./table-index.ts";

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
  getFileReads: number;
}

export function createTableCounters(): TableCounters {
  return {
    filterChecks: 0,
    filterNegatives: 0,
    filterFalsePositives: 0,
    getBytesRead: 0,
    getFileReads: 0,
  };
}

export class Table implements CacheOwner {
  readonly metadata: TableMetadata;
  readonly file: File;
  readonly reader: BlockReader;
  readonly #cache: BlockCache;
  readonly #counters: TableCounters;
  /** Created by the first miss. */
  #blocks: CachedBlocks | undefined;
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
    this.reader = new BlockReader(file, metadata.id);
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

  /**
   * Looks up a key. If it is found, `seeker` holds the block and the position of the value.
   *
   * @param mayDefer whether to return `deferred` rather than wait for the device to read the block
   */
  get(
    key: Uint8Array,
    hash: number,
    sequence: number,
    seeker: TableSeeker,
    mayDefer = false,
  ): LookupResult {
    const ageMax = this.#computeAgeMax(sequence);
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
    const number = index.findBlock(key);
    const block = this.#getCachedBlock(number) ?? this.#load(index, number, this.#onRead, mayDefer);
    if (block !== undefined) return this.#seek(block, key, ageMax, seeker);
    seeker.deferredBlock = number;
    return LookupResult.deferred;
  }

  /** Finishes a lookup that was deferred at this block. */
  getFromBlock(number: number, key: Uint8Array, sequence: number, seeker: TableSeeker) {
    const block = this.readFirstScanBlock(number, this.#onRead);
    return this.#seek(block, key, this.#computeAgeMax(sequence), seeker);
  }

  /**
   * Blocks store the `age` of an entry: its sequence number relative to `baseSequence`, so higher
   * is newer (block.ts). Entries older than every snapshot have age 0, and are always visible.
   */
  #computeAgeMax(sequence: number): number {
    return Math.max(0, sequence - this.metadata.baseSequence + 1);
  }

  #seek(block: Uint8Array, key: Uint8Array, ageMax: number, seeker: TableSeeker): LookupResult {
    const found = seeker.inBlock.seekPoint(block, key, ageMax);
    if (found !== LookupResult.notFound) seeker.block = block;
    else if (this.metadata.filterLength > 0) this.#counters.filterFalsePositives++;
    return found;
  }

  loadIndexAndFilter(): IndexAndFilter {
    const cached = this.#indexAndFilter;
    if (cached !== undefined) {
      cached.wasUsed = true;
      return cached.content;
    }
    const { metadata } = this;
    const indexBlock = this.reader.borrow(metadata.indexOffset, metadata.indexLength);
    const index = new TableIndex(indexBlock, metadata.smallest, metadata.largest);
    const filterBytes =
      metadata.filterLength === 0
        ? new Uint8Array(0)
        : this.reader.read(metadata.filterOffset, metadata.filterLength);
    this.#onRead(metadata.indexLength);
    if (metadata.filterLength > 0) this.#onRead(metadata.filterLength);
    const loaded = { index, filter: openFilter(metadata, filterBytes) };
    const placesBytes = CachedBlocks.BYTES_PER_BLOCK * metadata.blockCount;
    const sizeBytes = index.memoryBytes + filterBytes.length + placesBytes;
    this.#indexAndFilter = new CachedItem(loaded, this, sizeBytes);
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
    this.#cache.onHotTable(this.metadata.id);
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

  /** Returns the block (I4) if it is cached, and marks it as used if `isUse`; for scans. */
  peekCachedBlock(number: number, isUse: boolean): Uint8Array | undefined {
    if (this.#image !== undefined) return this.#image.block(number);
    return this.#blocks?.find(number, isUse) ?? this.#cache.shared?.find(this.metadata.id, number);
  }

  evict(): void {
    this.#indexAndFilter = undefined;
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
    if (this.#blocks !== undefined) this.#cache.removeBlocks(this.#blocks);
    this.#blocks = undefined;
  }

  /** Returns the first block of a scan, or that of a deferred get (I4), and caches it. */
  readFirstScanBlock(number: number, onRead: (bytes: number) => void): Uint8Array {
    const cached = this.#getCachedBlock(number);
    return cached ?? this.#load(this.loadIndexAndFilter().index, number, onRead, false)!;
  }

  readonly #onRead = (bytes: number): void => {
    this.#counters.getBytesRead += bytes;
    this.#counters.getFileReads++;
  };

  #getCachedBlock(number: number): Uint8Array | undefined {
    const block = this.peekCachedBlock(number, true);
    if (block !== undefined) this.#cache.hits++;
    return block;
  }

  #load(index: TableIndex, number: number, onRead: (bytes: number) => void, mayDefer: boolean) {
    const { reader } = this;
    const offset = index.offsets[number]!;
    const storedLength = index.offsets[number + 1]! - offset;
    const block = mayDefer
      ? reader.tryBorrow(offset, storedLength)
      : reader.borrow(offset, storedLength);
    if (block === undefined) return undefined;
    this.#cache.misses++;
    onRead(storedLength);
    this.offerBlock(number, block);
    return block;
  }

  /** Offers a block that was read from the file to the cache. */
  offerBlock(number: number, block: Uint8Array): void {
    const cache = this.#cache;
    if (cache.shared?.add(this.metadata.id, number, block) === true) return;
    if (cache.capacityBytes > 0) {
      this.#blocks ??= new CachedBlocks(this.metadata.blockCount);
      cache.offerBlock(block, this.#blocks, number);
    }
    this.countRead();
  }

  /** Counts a block that a read needed and did not find in the cache. */
  countRead(): void {
    const wasHot = this.isHot;
    this.#blocksRead++;
    if (this.isHot && !wasHot) this.#cache.onHotTable(this.metadata.id);
  }
}

const NO_BLOCK: Uint8Array = new Uint8Array(0);

/** Holds the position of a found value. A store reuses one seeker, so lookups allocate nothing. */
export class TableSeeker {
  readonly inBlock = new BlockSeeker();
  block = NO_BLOCK;
  /** The number of the block that a deferred lookup needs. */
  deferredBlock = 0;

  /** Releases the block, which could otherwise keep an unused image alive. */
  forget(): void {
    this.block = NO_BLOCK;
  }
}
