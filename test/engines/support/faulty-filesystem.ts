// A file system wrapper that injects faults. It counts the mutating operations on the underlying
// file system, which is the real one by default.
//
//  - `crashAt`: that operation and all later ones throw, as if the process had been killed just
//    before it. Data written earlier is kept, as it would be in the page cache.
//  - `failAt`: only that operation throws, with the given error code. A write may be partly done.

import type { File, FileSystem, FolderLock } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";

export interface Fault {
  /** The 1-based number of the mutating operation; Infinity for never. */
  readonly crashAt?: number;
  readonly failAt?: number;
  readonly code?: string;
  /**
   * Counts only operations with this name: write, sync, truncate, open, rename, remove or syncDir.
   */
  readonly only?: string;
  /** The fraction of its bytes that a failing or crashing write writes first. */
  readonly partial?: number;
}

class CrashError extends Error {}

export class FaultyFileSystem implements FileSystem {
  readonly #fault: Fault;
  readonly #base: FileSystem;
  /** The number of mutating operations so far. */
  operations = 0;
  /** Called before each asynchronous read, so that a test can act while a merge waits for I/O. */
  onBackgroundRead: () => void = () => {};
  /** Whether the crash has happened. All later mutating operations throw. */
  crashed = false;
  readonly #files: File[] = [];

  constructor(fault: Fault = {}, base: FileSystem = nodeFileSystem) {
    this.#fault = fault;
    this.#base = base;
  }

  /** The number of files opened through this wrapper that are still open. */
  openFiles = 0;
  #failNext: { readonly name: string; readonly code: string } | undefined;

  /** Makes the next operation with this name fail, in addition to the configured fault. */
  failNext(name: string, code: string): void {
    this.#failNext = { name, code };
  }

  /** Counts an operation. If it is the one that must fail, calls `before` and then throws. */
  step(name: string, before: () => void = () => {}): void {
    if (this.crashed) throw new CrashError("the simulated process has crashed");
    if (this.#failNext?.name === name) {
      const { code } = this.#failNext;
      this.#failNext = undefined;
      throw Object.assign(new Error(`${code}: injected fault`), { code });
    }
    if (this.#fault.only !== undefined && this.#fault.only !== name) return;
    this.operations++;
    if (this.operations === this.#fault.crashAt) {
      before();
      this.crashed = true;
      throw new CrashError(`crash at operation ${this.operations} (${name})`);
    }
    if (this.operations === this.#fault.failAt) {
      before();
      throw Object.assign(new Error(`${this.#fault.code}: injected fault`), {
        code: this.#fault.code,
      });
    }
  }

  /** Closes all files, as the operating system does for a dead process. */
  closeAll(): void {
    for (const file of this.#files) file.closeSync();
  }

  openSync(path: string, mode: "read" | "write" | "create"): File {
    if (mode !== "read") this.step("open");
    const file = this.#base.openSync(path, mode);
    this.#files.push(file);
    this.openFiles++;
    let open = true;
    const { partial = 0 } = this.#fault;
    return {
      path,
      readSync: (...args) => file.readSync(...args),
      read: (...args) => {
        this.onBackgroundRead();
        return file.read(...args);
      },
      writeSync: (buffer, offset, length, position) => {
        const partialLength = Math.floor(length * partial);
        this.step("write", () => file.writeSync(buffer, offset, partialLength, position));
        file.writeSync(buffer, offset, length, position);
      },
      syncSync: () => this.step("sync"),
      sync: async () => this.step("sync"),
      truncateSync: (size) => {
        this.step("truncate");
        file.truncateSync(size);
      },
      sizeSync: () => file.sizeSync(),
      closeSync: () => {
        if (open) this.openFiles--;
        open = false;
        file.closeSync();
      },
    };
  }

  listSync(dir: string): string[] {
    return this.#base.listSync(dir);
  }

  existsSync(path: string): boolean {
    return this.#base.existsSync(path);
  }

  readFileSync(path: string): Uint8Array {
    return this.#base.readFileSync(path);
  }

  makeDirSync(dir: string): void {
    this.#base.makeDirSync(dir);
  }

  readonly #locks: FolderLock[] = [];

  bootId(): number {
    return this.#base.bootId?.() ?? 0;
  }

  lockSync(dir: string): FolderLock {
    const lock = this.#base.lockSync(dir);
    this.#locks.push(lock);
    return lock;
  }

  renameSync(from: string, to: string): void {
    this.step("rename");
    this.#base.renameSync(from, to);
  }

  removeSync(path: string): void {
    this.step("remove");
    this.#base.removeSync(path);
  }

  syncDirSync(_dir: string): void {
    this.step("syncDir");
  }

  /** Closes all files and releases all locks, as the kernel does when a process exits. */
  simulateExit(): void {
    this.closeAll();
    for (const lock of this.#locks) lock.release();
  }
}
