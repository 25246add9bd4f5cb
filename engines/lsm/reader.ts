// Reads a tree from a thread other than the one that opened the store (the owner). Memtables live
// in shared memory. Each reader opens the table files itself, but blocks come from a shared cache,
// or from a shared image that holds all decompressed blocks of a table. The owner sends an update
// whenever any of these change.
//
// The owner never reuses the memory of a memtable that this thread may still read.

import type { Engine, EngineHandle } from "../engine.ts";
import { openCached } from "../storage/file-cache.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { hashKey, ReadPool } from "../storage/record.ts";
import type { OwnerLink } from "../threads/attached-engine.ts";
import { FollowingReader } from "../threads/following-reader.ts";
import { LookupResult } from "./block.ts";
import { findSharedRecord, LogImage } from "./memtable.ts";
import { SharedBlocks, type SharedBlocksMemory } from "./shared-blocks.ts";
import { releaseShared } from "./shared-memory.ts";
import { BlockCache, noTableCounters, Table, TableSeeker } from "./table.ts";
import { type TableFacts, tablePath } from "./table-file.ts";
import type { TableImageParts } from "./table-image.ts";
import { valueFilePath } from "./value-file.ts";
import { ValueFiles } from "./value-reader.ts";
import { TreeVersion } from "./version.ts";

/** Memtables and tables are sent together, because a flush moves data from one to the other. */
export interface TreeNews {
  /** The memtables, newest first. */
  readonly memtables: readonly {
    readonly memory: SharedArrayBuffer;
    readonly slots: Uint32Array;
  }[];
  readonly levels: readonly (readonly TableFacts[])[];
  /** The images of fully decompressed tables, by table id. */
  readonly images: ReadonlyMap<number, TableImageParts>;
  /** The size of this thread's private block cache. */
  readonly cacheBytes: number;
  /** The block cache shared by all threads. */
  readonly blocks: SharedBlocksMemory | undefined;
}

interface SharedMemtable {
  readonly image: LogImage;
  readonly slots: Uint32Array;
}

class LsmReader extends FollowingReader<TreeNews> {
  readonly #dir: string;
  readonly #cache = new BlockCache(0);
  readonly #counters = noTableCounters();
  readonly #seeker = new TableSeeker();
  readonly #pool = new ReadPool();
  readonly #tables = new Map<number, Table>();
  readonly #values: ValueFiles;
  #memtables: readonly SharedMemtable[] = [];
  #version = TreeVersion.empty(() => {});
  /** Whether a table could not be opened because the owner deleted it after the last update. */
  #isBehind = false;

  constructor(handle: EngineHandle, owner: OwnerLink) {
    super("lsm", handle, owner);
    this.#dir = handle.options.dir;
    // Request that the owner decompress a hot table for all threads. The request fails if the owner
    // has closed the store, which is harmless.
    this.#cache.onWanted = ({ facts }) => {
      owner.send({ kind: "hot", part: facts.id }).catch(() => {});
    };
    this.#values = new ValueFiles(
      (id) => openCached(nodeFileSystem, valueFilePath(this.#dir, id), "read"),
      () => {},
    );
  }

  protected follow(news: TreeNews): void {
    this.#seeker.forget();
    this.#cache.resize(news.cacheBytes);
    const { blocks } = news;
    if (blocks?.id !== this.#cache.shared?.memory.id) {
      const before = this.#cache.shared;
      this.#cache.shared = blocks && new SharedBlocks(blocks);
      releaseShared(before?.sizeBytes ?? 0);
    }
    this.#memtables = news.memtables.map(({ memory, slots }) => {
      return { image: LogImage.view(memory), slots };
    });
    const left = new Set(this.#tables.keys());
    this.#isBehind = false;
    const levels = news.levels.map((list) =>
      list.flatMap((facts) => {
        left.delete(facts.id);
        return this.#tableOf(facts) ?? [];
      }),
    );
    for (const id of left) {
      this.#close(this.#tables.get(id)!);
      this.#tables.delete(id);
    }
    this.#version = new TreeVersion(levels, () => {});
    for (const table of this.#tables.values()) {
      const parts = news.images.get(table.facts.id);
      if (parts === undefined) table.dropImage();
      else if (table.image === undefined) table.takeImage(parts);
    }
  }

  #tableOf(facts: TableFacts): Table | undefined {
    const open = this.#tables.get(facts.id);
    if (open !== undefined) return open;
    try {
      this.#values.hold(facts.valueUses);
      const table = this.#openTable(facts);
      this.#tables.set(facts.id, table);
      return table;
    } catch {
      this.#isBehind = true;
      return undefined;
    }
  }

  #openTable(facts: TableFacts): Table {
    try {
      const file = openCached(nodeFileSystem, tablePath(this.#dir, facts.id), "read");
      return new Table(file, facts, this.#cache, this.#counters);
    } catch (error) {
      this.#values.release(facts.valueUses);
      throw error;
    }
  }

  #close(table: Table): void {
    table.close();
    this.#values.release(table.facts.valueUses);
  }

  protected read(key: Uint8Array): Uint8Array | undefined | typeof FollowingReader.again {
    if (this.#isBehind) return FollowingReader.again;
    const hash = hashKey(key, 0, key.length);
    for (const { image, slots } of this.#memtables) {
      const offset = findSharedRecord(slots, image, hash, key);
      if (offset === 0) continue;
      if (!image.isPut(offset)) return undefined;
      const start = image.valueStart(offset);
      const length = image.valueLength(offset);
      // After a failed write is rolled back, its header may be overwritten with other bytes.
      if (start + length > image.capacityBytes) return FollowingReader.again;
      return this.#pool.copy(image.buffer.bytes, start, length);
    }
    const { levels } = this.#version;
    for (const table of levels[0]!) {
      if (!table.covers(key)) continue;
      const found = table.get(key, hash, Number.POSITIVE_INFINITY, this.#seeker);
      if (found !== LookupResult.nothing) return this.#tableValue(found, key);
    }
    for (let level = 1; level < levels.length; level++) {
      if (levels[level]!.length === 0) continue;
      const table = this.#version.tableOf(level, key);
      const found = table?.get(key, hash, Number.POSITIVE_INFINITY, this.#seeker);
      if (found !== undefined && found !== LookupResult.nothing) {
        return this.#tableValue(found, key);
      }
    }
    return undefined;
  }

  #tableValue(found: LookupResult, key: Uint8Array): Uint8Array | undefined {
    if (found === LookupResult.tombstone) return undefined;
    const { block, inBlock } = this.#seeker;
    if (found === LookupResult.pointer) {
      return this.#values.get(block, inBlock.valueStart, key.length);
    }
    return this.#pool.copy(block, inBlock.valueStart, inBlock.valueLength);
  }

  protected closeFiles(): void {
    for (const table of this.#tables.values()) this.#close(table);
  }
}

export async function attachToTree(handle: EngineHandle): Promise<Engine> {
  return FollowingReader.attach(handle, (owner) => new LsmReader(handle, owner));
}
