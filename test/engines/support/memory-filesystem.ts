// A MemoryDisk and its single mount, combined into one FileSystem, for tests that open a store
// thousands of times. It can be created from another one's files without copying them.

import type {
  File,
  FileSystem,
  FolderLock,
  OpenMode,
} from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";

/** The bytes of each file, by path. */
export type Files = ReadonlyMap<string, Uint8Array>;

export class MemoryFileSystem implements FileSystem {
  readonly disk: MemoryDisk;
  readonly #mount: FileSystem;

  constructor(files: Files = new Map()) {
    this.disk = new MemoryDisk(files);
    this.#mount = this.disk.mount();
  }

  /** Returns the current contents of all files. */
  files(): Map<string, Uint8Array> {
    return this.disk.files();
  }

  /**
   * Disables preallocation, because many tests rely on files ending with their data after a crash.
   */
  openSync(filePath: string, mode: OpenMode): File {
    return Object.assign(this.#mount.openSync(filePath, mode), { expectAppends() {} });
  }

  listSync(dir: string): string[] {
    return this.#mount.listSync(dir);
  }

  existsSync(filePath: string): boolean {
    return this.#mount.existsSync(filePath);
  }

  makeDirSync(dir: string): void {
    this.#mount.makeDirSync(dir);
  }

  renameSync(from: string, to: string): void {
    this.#mount.renameSync(from, to);
  }

  removeSync(filePath: string): void {
    this.#mount.removeSync(filePath);
  }

  syncDirSync(dir: string): void {
    this.#mount.syncDirSync(dir);
  }

  readFileSync(filePath: string): Uint8Array {
    return this.#mount.readFileSync(filePath);
  }

  lockSync(dir: string): FolderLock {
    return this.#mount.lockSync(dir);
  }
}
