// Reads a tree from a thread other than the one that opened the store (the owner). Memtables live
// in shared memory. Each reader opens the table files itself, but blocks come from a shared cache,
// or from a shared image that holds all decompressed blocks of a table. The owner sends an update
// whenever any of these change; the base class, FollowingReader, receives these updates and retries
// reads that raced with a change.
//
// The owner never reuses the memory of a memtable that this thread may still read.
//
// Images are shared because a get through the shared block cache takes three to four times the
// processor time, and an image for each thread would multiply the memory. Images and shared blocks
// do not take turns in the same memory, since a reader could then find a block where its image was.
// Each thread counts its own reads of a table, since a shared counter would make every miss write
// to memory that all threads use. Searching a shared block in place was no faster than copying it.

import type { Engine, EngineHandle } from "../../engine.ts";
import { openCached } from "../../storage/file-cache.ts";
import { nodeFileSystem } from "../../storage/machine.ts";
import { hashKey, ReadPool } from "../../storage/record.ts";
import type { OwnerLink } from "../../threads/attached-engine.ts";
import { FollowingReader } from "../../threads/following-reader.ts";
import { BlockCache } from "../cache/block-cache.ts";
import { SharedBlocks, type SharedBlocksMemory } from "../cache/shared-blocks.ts";
import { releaseShared } from "../cache/shared-memory.ts";
import { findSharedRecord, LogImage } from "../memtable.ts";
import { createTableCounters, Table } from "../table/table.ts";
import { getTablePath, type TableMetadata } from "../table/table-file.ts";
import type { TableImageBuffers } from "../table/table-image.ts";
import { getValueFilePath } from "../table/value-file.ts";
import { ValueFiles } from "../table/value-reader.ts";
import { TreeVersion } from "../version.ts";
import { TableSearch } from "./table-search.ts";

/** Memtables and tables are sent together, because a flush moves data from one to the other. */
export interface TreeUpdate {
  /** The memtables, newest first. */
  readonly memtables: readonly {
    readonly memory: SharedArrayBuffer;
    readonly slots: Uint32Array;
  }[];
  readonly levels: readonly (readonly TableMetadata[])[];
  /** The images of fully decompressed tables, by table id. */
  readonly images: ReadonlyMap<number, TableImageBuffers>;
  /** The size of this thread's private block cache. */
  readonly cacheBytes: number;
  /** The block cache shared by all threads. */
  readonly blocks: SharedBlocksMemory | undefined;
}

interface SharedMemtable {
  readonly image: LogImage;
  readonly slots: Uint32Array;
}

class LsmReader extends FollowingReader<TreeUpdate> {
  readonly #dir: string;
  readonly #cache = new BlockCache(0);
  readonly #counters = createTableCounters();
  readonly #pool = new ReadPool();
  readonly #tables = new Map<number, Table>();
  readonly #values: ValueFiles;
  readonly #search: TableSearch;
  #memtables: readonly SharedMemtable[] = [];
  #version = TreeVersion.empty(() => {});
  /** Whether a table could not be opened because the owner deleted it after the last update. */
  #isStale = false;

  constructor(handle: EngineHandle, owner: OwnerLink) {
    super("lsm", handle, owner);
    this.#dir = handle.options.dir;
    // Request that the owner decompress a hot table for all threads. The request fails if the owner
    // has closed the store, which is harmless.
    this.#cache.onHotTable = (tableId) => {
      owner.send({ kind: "hot", part: tableId }).catch(() => {});
    };
    this.#values = new ValueFiles(
      (id) => openCached(nodeFileSystem, getValueFilePath(this.#dir, id), "read"),
      () => {},
    );
    this.#search = new TableSearch(this.#values);
  }

  protected applyUpdate(update: TreeUpdate): void {
    this.#search.forget();
    this.#cache.resize(update.cacheBytes);
    const { blocks } = update;
    if (blocks?.id !== this.#cache.shared?.memory.id) {
      const before = this.#cache.shared;
      this.#cache.shared = blocks && new SharedBlocks(blocks);
      releaseShared(before?.sizeBytes ?? 0);
    }
    this.#memtables = update.memtables.map(({ memory, slots }) => {
      return { image: LogImage.view(memory), slots };
    });
    const obsoleteIds = new Set(this.#tables.keys());
    this.#isStale = false;
    const levels = update.levels.map((list) =>
      list.flatMap((metadata) => {
        obsoleteIds.delete(metadata.id);
        return this.#getOrOpenTable(metadata) ?? [];
      }),
    );
    for (const id of obsoleteIds) {
      this.#close(this.#tables.get(id)!);
      this.#tables.delete(id);
    }
    this.#version = new TreeVersion(levels, () => {});
    for (const table of this.#tables.values()) {
      const parts = update.images.get(table.metadata.id);
      if (parts === undefined) table.dropImage();
      else if (table.image === undefined) table.installImage(parts);
    }
  }

  #getOrOpenTable(metadata: TableMetadata): Table | undefined {
    const open = this.#tables.get(metadata.id);
    if (open !== undefined) return open;
    try {
      this.#values.hold(metadata.valueUses);
      const table = this.#openTable(metadata);
      this.#tables.set(metadata.id, table);
      return table;
    } catch {
      this.#isStale = true;
      return undefined;
    }
  }

  #openTable(metadata: TableMetadata): Table {
    try {
      const file = openCached(nodeFileSystem, getTablePath(this.#dir, metadata.id), "read");
      return new Table(file, metadata, this.#cache, this.#counters);
    } catch (error) {
      this.#values.release(metadata.valueUses);
      throw error;
    }
  }

  #close(table: Table): void {
    table.close();
    this.#values.release(table.metadata.valueUses);
  }

  protected read(key: Uint8Array): Uint8Array | undefined | typeof FollowingReader.retry {
    if (this.#isStale) return FollowingReader.retry;
    const hash = hashKey(key, 0, key.length);
    for (const { image, slots } of this.#memtables) {
      const offset = findSharedRecord(slots, image, hash, key);
      if (offset === 0) continue;
      if (!image.isPut(offset)) return undefined;
      const start = image.valueStart(offset);
      const length = image.valueLength(offset);
      // After a failed write is rolled back, its header may be overwritten with other bytes.
      if (start + length > image.capacityBytes) return FollowingReader.retry;
      return this.#pool.copy(image.buffer.bytes, start, length);
    }
    return this.#search.get(this.#version, key, hash, Number.POSITIVE_INFINITY);
  }

  protected closeFiles(): void {
    for (const table of this.#tables.values()) this.#close(table);
  }
}

export async function attachToTree(handle: EngineHandle): Promise<Engine> {
  return FollowingReader.attach(handle, (owner) => new LsmReader(handle, owner));
}
