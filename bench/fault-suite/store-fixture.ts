// Holds the files of the store under test. They are in memory if the engine does all its I/O
// through `options.fileSystem`, which is many times faster, and otherwise in a real directory.

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Durability, Engine, EngineModule, EngineOptions } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import { trimPadding } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { MemoryDisk } from "../../engines/storage/memory-disk/memory-disk.ts";
import type { RandomLike } from "../../engines/storage/memory-disk/memory-file.ts";
import type { Files } from "./damage.ts";
import { readImage, type StoreImage, writeImage } from "./real-files.ts";

const STORE = "/store";
/** The subdirectory of the fixture's directory that holds a store on the real file system. */
export const STORE_FOLDER = "store";
const CACHE_BYTES = 256 * 1024;
const REREADS_MAX = 20;

/**
 * The smallest file sizes that the built-in engines accept, so that even a small store has several
 * files.
 */
const SMALL_FILES: Readonly<Record<string, EngineOptions["settings"]>> = {
  hashlog: { segmentSizeBytes: 64 * 1024 },
  memory: { snapshotLogBytes: 64 * 1024 },
  lsm: {
    memtableBytes: 64 * 1024,
    blockBytes: 256,
    tableBytes: 16 * 1024,
    level0Trigger: 2,
    largeValueBytes: 150,
  },
};

export interface StoreFixtureOptions {
  readonly module: EngineModule;
  readonly durability: Durability;
  readonly settings: EngineOptions["settings"];
  /** An existing directory, for stores that cannot use the in-memory disk. */
  readonly dir: string;
}

export class StoreFixture {
  readonly #options: StoreFixtureOptions;
  /** Undefined for an engine that opens its files itself. */
  #disk: MemoryDisk | undefined;
  #mount: FileSystem | undefined;

  constructor(options: StoreFixtureOptions, isInMemory: boolean) {
    this.#options = options;
    if (isInMemory) this.#disk = new MemoryDisk();
  }

  /** The in-memory disk, or undefined if the engine uses the real file system. */
  get disk(): MemoryDisk | undefined {
    return this.#disk;
  }

  get supports(): EngineModule["supports"] {
    return this.#options.module.supports;
  }

  /** Whether each acknowledged write must survive a power loss. */
  get isSynced(): boolean {
    return this.#options.durability === "group" || this.#options.durability === "sync";
  }

  /** Replaces all files of the store with `files`. */
  replaceFiles(files: Files, paddingBytes: StoreImage["paddingBytes"] = new Map()): void {
    if (this.#disk !== undefined) {
      const all = [...files].map(([name, bytes]) => {
        return [path.join(STORE, name), appendZeros(bytes, paddingBytes.get(name) ?? 0)] as const;
      });
      this.#disk = new MemoryDisk(new Map(all));
      this.#mount = undefined;
      return;
    }
    writeImage(this.#dir, { files, paddingBytes });
  }

  /** Returns the current contents of the files, including data that has not been synced. */
  capture(): StoreImage {
    if (this.#disk === undefined) return readImage(this.#dir);
    const all = [...this.#disk.files()].map(([name, bytes]) => {
      return [path.relative(STORE, name), bytes.slice()] as const;
    });
    return { files: new Map(all) };
  }

  /**
   * Returns the files of an open store as a kill would leave them. Background threads may change
   * them while they are read, so they are read until two results agree.
   */
  captureAfterKill(): StoreImage {
    let image = this.capture();
    for (let i = 0; i < REREADS_MAX; i++) {
      const earlier = image;
      image = this.capture();
      if (isDeepStrictEqual(image, earlier)) break;
    }
    return image;
  }

  /**
   * Returns the sizes of the files, without padding. Only our own engines run on the in-memory
   * disk; in the files of other engines, a few trailing zeros may be data.
   */
  measureFiles(): Map<string, number> {
    if (this.#disk !== undefined) {
      const sizes = [...this.#disk.files()].map(([name, bytes]) => {
        return [path.relative(STORE, name), countDataBytes(bytes)] as const;
      });
      return new Map(sizes);
    }
    return new Map([...this.capture().files].map(([name, { length }]) => [name, length]));
  }

  open(): Promise<Engine> {
    if (this.#disk === undefined) return openEngineIn(this.#options, { dir: this.#dir });
    this.#mount ??= this.#disk.mount();
    return openEngineIn(this.#options, { dir: STORE, fileSystem: this.#mount });
  }

  /** Simulates a kill of the engine's process. Requires the in-memory disk. */
  kill(): void {
    this.#disk!.kill();
    this.#mount = undefined;
  }

  losePower(random: RandomLike): void {
    this.#disk!.losePower(random);
    this.#mount = undefined;
  }

  get #dir(): string {
    return path.join(this.#options.dir, STORE_FOLDER);
  }
}

function appendZeros(bytes: Uint8Array, count: number): Uint8Array {
  if (count === 0) return bytes;
  const longer = new Uint8Array(bytes.length + count);
  longer.set(bytes);
  return longer;
}

/**
 * Returns the size of a file without the zeros that our engines preallocate. Records end at
 * multiples of 4 bytes.
 */
function countDataBytes(bytes: Uint8Array): number {
  const last = trimPadding(bytes).findLastIndex((byte) => byte !== 0);
  return Math.min(bytes.length, 4 * Math.ceil((last + 1) / 4));
}

/** Returns the options with which the suite opens an engine. */
export function getFixtureOptions({
  module,
  durability,
  settings,
}: Pick<StoreFixtureOptions, "module" | "durability" | "settings">) {
  const small = { ...SMALL_FILES[module.name], ...settings };
  return { durability, cacheBytes: CACHE_BYTES, settings: small };
}

function openEngineIn(
  fixture: StoreFixtureOptions,
  options: Pick<EngineOptions, "dir"> & Partial<EngineOptions>,
): Promise<Engine> {
  return fixture.module.open(completeOptions({ ...getFixtureOptions(fixture), ...options }));
}

/** Whether all files of the engine go through `options.fileSystem`. */
export async function usesFileSystemOption(options: StoreFixtureOptions): Promise<boolean> {
  const dir = path.join(options.dir, "probe");
  const seen = new Set<string>();
  const fileSystem: FileSystem = {
    ...nodeFileSystem,
    openSync: (name, mode) => {
      const file = nodeFileSystem.openSync(name, mode);
      const write = file.writeSync.bind(file);
      // Count only writes, because an adapter may open a file through `fileSystem` just to sync it.
      file.writeSync = (...range) => {
        seen.add(path.resolve(name));
        write(...range);
      };
      return file;
    },
  };
  const engine = await openEngineIn(options, { dir, fileSystem });
  await engine.put(new Uint8Array([1]), new Uint8Array([1]));
  await engine.close();
  const names = [...readImage(dir).files.keys()].filter(
    (name) => !path.basename(name).startsWith("LOCK"),
  );
  const wasIntercepted = (name: string) =>
    seen.has(path.join(dir, name)) || seen.has(path.join(dir, `${name}.tmp`));
  fs.rmSync(dir, { recursive: true, force: true });
  return names.length > 0 && names.every(wasIntercepted);
}
