// Where an engine finds the files of a case: in memory if it takes them from `options.fileSystem`,
// which is many times faster; else in a folder.

import fs from "node:fs";
import path from "node:path";
import type { Durability, Engine, EngineModule, EngineOptions } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { MemoryDisk } from "../../engines/storage/memory-disk.ts";
import type { RandomLike } from "../../engines/storage/memory-file.ts";
import type { Files } from "./damage.ts";

const STORE = "/store";
/** Where a store that does not fit in memory is, below the folder of its stage. */
export const STORE_FOLDER = "store";
const CACHE_BYTES = 256 * 1024;

/** The smallest files that our engines take, so that a small store has several. */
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

export interface StageOptions {
  readonly module: EngineModule;
  readonly durability: Durability;
  readonly settings: EngineOptions["settings"];
  /** An existing folder for stores that do not fit in memory. */
  readonly dir: string;
}

export class Stage {
  readonly #options: StageOptions;
  /** Undefined for an engine that opens its files itself. */
  #disk: MemoryDisk | undefined;
  #mount: FileSystem | undefined;

  constructor(options: StageOptions, isInMemory: boolean) {
    this.#options = options;
    if (isInMemory) this.#disk = new MemoryDisk();
  }

  /** The disk of the case; undefined if the engine uses that of the machine. */
  get disk(): MemoryDisk | undefined {
    return this.#disk;
  }

  get supports(): EngineModule["supports"] {
    return this.#options.module.supports;
  }

  /** Lays these files, and nothing else. */
  lay(files: Files): void {
    if (this.#disk !== undefined) {
      const all = [...files].map(([name, bytes]) => [path.join(STORE, name), bytes] as const);
      this.#disk = new MemoryDisk(new Map(all));
      this.#mount = undefined;
      return;
    }
    writeFiles(this.#dir, files);
  }

  /** The files as the kernel has them now. */
  files(): Files {
    if (this.#disk === undefined) return readFiles(this.#dir);
    const all = [...this.#disk.files()].map(([name, bytes]) => {
      return [path.relative(STORE, name), bytes.slice()] as const;
    });
    return new Map(all);
  }

  open(): Promise<Engine> {
    if (this.#disk === undefined) return openIn(this.#options, { dir: this.#dir });
    this.#mount ??= this.#disk.mount();
    return openIn(this.#options, { dir: STORE, fileSystem: this.#mount });
  }

  /** Ends the process of the engine, as far as its disk knows. Only in memory. */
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

function openIn(
  { module, durability, settings }: StageOptions,
  options: Pick<EngineOptions, "dir"> & Partial<EngineOptions>,
): Promise<Engine> {
  const small = { ...SMALL_FILES[module.name], ...settings };
  const all = { durability, cacheBytes: CACHE_BYTES, settings: small, ...options };
  return module.open(completeOptions(all));
}

/** Whether all files of the engine go through `options.fileSystem`. */
export async function takesFileSystem(options: StageOptions): Promise<boolean> {
  const dir = path.join(options.dir, "probe");
  const seen = new Set<string>();
  const fileSystem: FileSystem = {
    ...nodeFileSystem,
    openSync: (name, mode) => {
      const file = nodeFileSystem.openSync(name, mode);
      const write = file.writeSync.bind(file);
      // Adapters may open a file of their store only to sync it.
      file.writeSync = (...range) => {
        seen.add(path.resolve(name));
        write(...range);
      };
      return file;
    },
  };
  const engine = await openIn(options, { dir, fileSystem });
  await engine.put(new Uint8Array([1]), new Uint8Array([1]));
  await engine.close();
  const names = [...readFiles(dir).keys()].filter(
    (name) => !path.basename(name).startsWith("LOCK"),
  );
  const isOurs = (name: string) =>
    seen.has(path.join(dir, name)) || seen.has(path.join(dir, `${name}.tmp`));
  fs.rmSync(dir, { recursive: true, force: true });
  return names.length > 0 && names.every(isOurs);
}

/** Replaces the folder by one with these files. */
export function writeFiles(dir: string, files: Files): void {
  fs.rmSync(dir, { recursive: true, force: true });
  fs.mkdirSync(dir, { recursive: true });
  for (const [name, bytes] of files) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), bytes);
  }
}

export function readFiles(dir: string): Files {
  const files = new Map<string, Uint8Array>();
  for (const entry of fs.readdirSync(dir, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = path.join(entry.parentPath, entry.name);
    const bytes = readIfThere(file);
    if (bytes !== undefined) files.set(path.relative(dir, file), new Uint8Array(bytes));
  }
  return files;
}

/** Some engines remove files in the background. */
function readIfThere(file: string): Buffer | undefined {
  try {
    return fs.readFileSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
