// The disk of a simulated node. It is held in memory, outlives the node's processes, and can inject
// faults.
//
//   mount        starts a process, which sees the disk as a FileSystem
//   kill         kills the process: unsynced data stays in the page cache; locks are released
//   losePower    kills the process; unsynced data is lost or torn, depending on the seed
//   wipe         kills the process, and replaces the disk with an empty one
//
// Modelled on the storage of TigerBeetle's simulator (src/testing/storage.zig), Pebble's
// MemFS.CrashClone (vfs/mem_fs.go), and the study of what file systems do after a crash by Pillai
// et al., "All File Systems Are Not Created Equal", OSDI 2014, section 3.
//
// Invariants:
//  I1. Only one process at a time has the disk mounted.
//  I2. Once the machine is off, pending operations never settle, and every call throws. Only
//      closing a file and releasing a lock succeed, since engines do both after errors.
//  I3. Between an injected crash and the machine going off the same holds, except that pending
//      operations reject, so that the test that drives the process detects the crash.

import assert from "node:assert";
import path from "node:path";
import { EngineError } from "../../errors.ts";
import type { File, FileSystem, FolderLock, OpenMode } from "../filesystem.ts";
import {
  createSystemError,
  type DiskFault,
  DiskFaults,
  type DiskOperation,
  type FailureOptions,
  type SyncMode,
} from "./memory-faults.ts";
import { MemoryFile, type RandomLike } from "./memory-file.ts";
import { MemoryNames } from "./memory-names.ts";

/** A flipped bit: bit 0 to 7 of the byte at `offset` of `file`. */
interface FlippedBit {
  readonly file: string;
  readonly offset: number;
  readonly bit: number;
}

export class MemoryDisk {
  /** The limit on the total file size. A write that exceeds it is cut short, and throws ENOSPC. */
  capacityBytes = Number.POSITIVE_INFINITY;
  #names = new MemoryNames();
  readonly #faults = new DiskFaults();
  #mount: MemoryMount | undefined;
  #bootId = 1;
  readonly #fileIds = new WeakMap<MemoryFile, number>();
  #fileIdCount = 0;

  /** @param files the initial files by path, whose bytes must not be changed afterwards */
  constructor(files: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.wipe(files);
  }

  /** Starts a process. `kill`, `losePower` or `wipe` must have ended the previous one. */
  mount(options: MountOptions = {}): FileSystem {
    assert(
      this.#mount === undefined,
      "I1: the previous process must end before the disk is mounted again",
    );
    this.#mount = new MemoryMount({
      bootId: this.#bootId,
      identify: (file) => {
        return this.#fileIds.getOrInsertComputed(file, () => ++this.#fileIdCount);
      },
      names: this.#names,
      faults: this.#faults,
      freeBytes: () =>
        this.capacityBytes === Number.POSITIVE_INFINITY
          ? this.capacityBytes
          : Math.max(0, this.capacityBytes - this.#names.usedBytes()),
      onFull: options.onFull ?? (() => {}),
      settle: options.settle ?? ((_kind, _bytes, done) => queueMicrotask(done)),
    });
    return this.#mount;
  }

  /** Ends the process, and leaves the files unchanged. */
  kill(): void {
    if (this.#mount !== undefined) this.#mount.state = "off";
    this.#mount = undefined;
    this.#faults.clear();
  }

  /**
   * Ends the process, and drops a random subset of the unsynced sectors and directory changes, or
   * all of them if `random` is omitted. As on some real file systems, a lost sector may contain
   * data from a removed file.
   */
  losePower(random?: RandomLike): void {
    this.kill();
    this.#bootId++;
    this.#names.losePower(random);
    const { freed } = this.#names;
    for (const file of this.#names.entries().values()) file.losePower(random, freed);
  }

  /** Ends the process, and leaves only these files on the disk, as in the constructor. */
  wipe(files: ReadonlyMap<string, Uint8Array> = new Map()): void {
    this.kill();
    this.#names = new MemoryNames();
    for (const [filePath, bytes] of files) {
      this.#names.addDurable(path.resolve(filePath), new MemoryFile(bytes));
    }
  }

  /**
   * Schedules a crash at the `count`-th mutating operation from now (1 is the next one). If that is
   * a write, the fraction `writtenShare` (0 to 1) of its bytes is written; any other operation has
   * no effect. Every later call throws until `kill` or `losePower`. Replaces a previously scheduled
   * crash; a count of Infinity cancels it.
   */
  crashAt(count: number, writtenShare = 0): void {
    this.#faults.planCrash(count, writtenShare);
  }

  /** Makes the `count`-th operation from now (1 is the next one) fail; see FailureOptions. */
  failAt(count: number, options: FailureOptions = {}): void {
    this.#faults.planFailure(count, options);
  }

  /** Sets whether syncs of files and folders succeed, fail or silently do nothing. */
  set syncMode(mode: SyncMode) {
    this.#faults.syncMode = mode;
  }

  /** Whether the scheduled crash has happened, and the process has not been ended yet. */
  get hasCrashed(): boolean {
    return this.#mount?.state === "crashed";
  }

  /** The number of mutating operations so far, across all processes. */
  get operations(): number {
    return this.#faults.operations;
  }

  /**
   * Simulates bit rot: flips `bits` distinct bits of durable data, in files whose path contains
   * `inFiles` (default: any file), within the first `getLimitBytes` bytes of each (default: all).
   * Returns the flipped bits, which are fewer than requested if there is not enough data.
   */
  rot(
    random: RandomLike,
    bits: number,
    inFiles = "",
    getLimitBytes = (_file: string, sizeBytes: number): number => sizeBytes,
  ): FlippedBit[] {
    const files = [...this.#names.entries()]
      .filter(([name]) => name.includes(inFiles))
      .map(([name, file]) => ({ name, file, bytes: getLimitBytes(name, file.durableSizeBytes) }));
    const total = files.reduce((sum, { bytes }) => sum + bytes, 0);
    const flipped = new Set<number>();
    const rotten: FlippedBit[] = [];
    while (rotten.length < Math.min(bits, total * 8)) {
      const bitIndex = random.nextBelow(total * 8);
      if (flipped.has(bitIndex)) continue;
      flipped.add(bitIndex);
      let offset = Math.floor(bitIndex / 8);
      const target = files.find(({ bytes }) => {
        if (offset < bytes) return true;
        offset -= bytes;
        return false;
      });
      assert(target !== undefined, "the offset of a flipped bit must be within one of the files");
      target.file.flip(offset, bitIndex % 8);
      rotten.push({ file: target.name, offset, bit: bitIndex % 8 });
    }
    return rotten;
  }

  /** Flips one bit of a file. Returns false if the file has no durable data at that offset. */
  flip(file: string, offset: number, bit: number): boolean {
    const target = this.#names.entries().get(file);
    if (target === undefined || offset >= target.durableSizeBytes) return false;
    target.flip(offset, bit);
    return true;
  }

  /** Returns all files by path, as the kernel sees them now. */
  files(): Map<string, Uint8Array> {
    const files = new Map<string, Uint8Array>();
    for (const [name, file] of this.#names.entries()) files.set(name, file.share());
    return files;
  }
}

/**
 * Models I/O latency. Called when a sync or an asynchronous read starts, with the number of bytes
 * to transfer. The operation completes when `done` is called, immediately or later; only then is
 * synced data durable.
 */
type CompletionScheduler = (kind: "sync" | "read", bytes: number, done: () => void) => void;

interface MountOptions {
  /** By default `done` is called in a microtask. */
  readonly settle?: CompletionScheduler;
  /** Called for each write that does not fit on the disk. */
  readonly onFull?: () => void;
}

/** The state that a mount shares with its disk. */
interface MountDeps {
  readonly bootId: number;
  /** Returns a number that no other file of this disk has had. */
  readonly identify: (file: MemoryFile) => number;
  readonly names: MemoryNames;
  readonly faults: DiskFaults;
  /** Returns the free space; called for each write that extends a file. */
  readonly freeBytes: () => number;
  readonly onFull: () => void;
  readonly settle: CompletionScheduler;
}

// The FileSystem of one process on the disk, with its open files.

class MemoryMount implements FileSystem {
  /** The disk's state and hooks, which the open files use too. */
  readonly parts: MountDeps;
  readonly #locked = new Set<string>();
  state: "on" | "crashed" | "off" = "on";

  constructor(deps: MountDeps) {
    this.parts = deps;
  }

  openSync(filePath: string, mode: OpenMode): File {
    const { names } = this.parts;
    const name = path.resolve(filePath);
    this.#checkUsable(filePath);
    if (names.isFolder(name)) throw createSystemError("EISDIR", filePath);
    const found = names.file(name);
    if (found !== undefined) {
      if (mode === "create") throw createSystemError("EEXIST", filePath);
      return new OpenFile(this, filePath, found, mode === "read");
    }
    const canCreate = mode !== "read" && names.isFolder(path.dirname(name));
    if (!canCreate) throw createSystemError("ENOENT", filePath);
    this.countOperation("open", filePath);
    const file = new MemoryFile();
    names.create(name, file);
    return new OpenFile(this, filePath, file, false);
  }

  listSync(dir: string): string[] {
    this.#checkUsable(dir);
    return this.parts.names.list(path.resolve(dir));
  }

  existsSync(filePath: string): boolean {
    const { names } = this.parts;
    const name = path.resolve(filePath);
    this.#checkUsable(filePath);
    return names.file(name) !== undefined || names.isFolder(name);
  }

  makeDirSync(dir: string): void {
    const { names } = this.parts;
    const name = path.resolve(dir);
    this.#checkUsable(dir);
    if (names.isFolder(name)) return;
    this.countOperation("makeDir", dir);
    names.makeFolder(name);
  }

  renameSync(from: string, to: string): void {
    const { names } = this.parts;
    const target = path.resolve(to);
    this.#checkUsable(from);
    if (names.file(path.resolve(from)) === undefined) throw createSystemError("ENOENT", from);
    if (names.isFolder(target)) throw createSystemError("EISDIR", to);
    if (!names.isFolder(path.dirname(target))) throw createSystemError("ENOENT", to);
    this.countOperation("rename", from);
    names.rename(path.resolve(from), target);
  }

  removeSync(filePath: string): void {
    const { names } = this.parts;
    const name = path.resolve(filePath);
    this.#checkUsable(filePath);
    if (names.isFolder(name)) throw createSystemError("EISDIR", filePath);
    if (names.file(name) === undefined) return;
    this.countOperation("remove", filePath);
    names.remove(name);
  }

  syncDirSync(dir: string): void {
    const { names, faults } = this.parts;
    const name = path.resolve(dir);
    this.#checkUsable(dir);
    if (!names.isFolder(name)) throw createSystemError("ENOENT", dir);
    this.countOperation("syncDir", dir);
    if (faults.syncMode === "failing") throw createSystemError("EIO", dir);
    if (faults.syncMode === "honest") names.sync(name);
  }

  readFileSync(filePath: string): Uint8Array {
    const file = this.openSync(filePath, "read");
    const bytes = new Uint8Array(file.sizeSync());
    file.readSync(bytes, 0, bytes.length, 0);
    return bytes;
  }

  bootId(): number {
    return this.parts.bootId;
  }

  /** Folders and times are not modelled. */
  identifySync(filePath: string): { id: string; changed: string; sizeBytes: number } | undefined {
    this.#checkUsable(filePath);
    const file = this.parts.names.file(path.resolve(filePath));
    return (
      file && { id: String(this.parts.identify(file)), changed: "", sizeBytes: file.sizeBytes }
    );
  }

  lockSync(dir: string): FolderLock {
    const name = path.resolve(dir);
    this.#checkUsable(dir);
    if (!this.parts.names.isFolder(name)) throw createSystemError("ENOENT", dir);
    if (this.#locked.has(name)) {
      throw new EngineError("ENGINE_LOCKED", `${dir} is in use; close it first`, { file: dir });
    }
    this.#locked.add(name);
    let isHeld = true;
    return {
      release: () => {
        if (isHeld) this.#locked.delete(name);
        isHeld = false;
      },
    };
  }

  /** Counts an operation, and throws if a fault is scheduled for it. */
  countOperation(operation: DiskOperation, filePath: string): void {
    const fault = this.parts.faults.next(operation);
    if (fault !== undefined) throw this.fail(fault, filePath);
  }

  /**
   * Returns the error for an injected fault. If the fault is a crash, marks the process as crashed.
   */
  fail(fault: DiskFault, filePath: string): Error {
    if (fault.kind === "crash") this.state = "crashed";
    return fault.kind === "crash"
      ? createPowerOffError(filePath)
      : createSystemError(fault.code, filePath);
  }

  #checkUsable(filePath: string): void {
    if (this.state !== "on") throw createPowerOffError(filePath);
  }
}

/** The preallocation unit for files that expect appends. */
const PREALLOCATION_BYTES = 4096;

class OpenFile implements File {
  readonly path: string;
  readonly #mount: MemoryMount;
  readonly #file: MemoryFile;
  readonly #isReadOnly: boolean;
  #isOpen = true;
  /** The end of the written data while appends are expected. Preallocated zeros follow it. */
  #end: number | undefined;
  #areSynced = false;

  constructor(mount: MemoryMount, filePath: string, file: MemoryFile, isReadOnly: boolean) {
    this.path = filePath;
    this.#mount = mount;
    this.#file = file;
    this.#isReadOnly = isReadOnly;
  }

  readSync(buffer: Uint8Array, offset: number, length: number, position: number): number {
    this.#checkUsable();
    this.#mount.countOperation("read", this.path);
    return this.#file.read(buffer, offset, length, position);
  }

  /** Returns the data as it is when the read completes, not when it starts. */
  async read(
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<number> {
    this.#checkUsable();
    this.#mount.countOperation("read", this.path);
    const bytes = Math.min(length, Math.max(0, this.#file.sizeBytes - position));
    return this.#completeLater("read", bytes, () => {
      this.#checkUsable();
      return this.#file.read(buffer, offset, length, position);
    });
  }

  writeSync(buffer: Uint8Array, offset: number, length: number, position: number): void {
    this.#checkWritable();
    const { faults, freeBytes } = this.#mount.parts;
    const file = this.#file;
    const fault = faults.next("write");
    if (fault !== undefined) {
      file.write(buffer, offset, Math.floor(length * fault.writtenShare), position);
      throw this.#mount.fail(fault, this.path);
    }
    const growth = position + length - file.sizeBytes;
    const missing = growth > 0 ? growth - freeBytes() : 0;
    if (missing > 0) {
      file.write(buffer, offset, Math.max(0, length - missing), position);
      this.#mount.parts.onFull();
      throw createSystemError("ENOSPC", this.path);
    }
    if (this.#end !== undefined) this.#preallocate(position + length);
    file.write(buffer, offset, length, position);
  }

  /** Preallocates space, so that a crash leaves trailing zeros, as it does in a real file. */
  expectAppends(areExpected: boolean, areSynced = false): void {
    this.#checkWritable();
    this.#trim();
    this.#areSynced = areSynced;
    this.#end = areExpected ? this.#file.sizeBytes : undefined;
  }

  #preallocate(end: number): void {
    this.#end = Math.max(this.#end!, end);
    const allocatedEnd = Math.ceil(end / PREALLOCATION_BYTES) * PREALLOCATION_BYTES;
    const growth = allocatedEnd - this.#file.sizeBytes;
    if (growth > 0 && growth <= this.#mount.parts.freeBytes()) this.#file.truncate(allocatedEnd);
  }

  #trim(): void {
    if (this.#end !== undefined && this.#end < this.#file.sizeBytes) this.#file.truncate(this.#end);
  }

  syncSync(): void {
    this.#checkUsable();
    if (!this.#areSynced) this.#trim();
    const { faults } = this.#mount.parts;
    const fault = faults.next("sync");
    if (fault?.kind === "crash") throw this.#mount.fail(fault, this.path);
    if (fault !== undefined || faults.syncMode === "failing") throw this.#failSync(fault);
    if (faults.syncMode === "honest") this.#file.endSync(this.#file.beginSync());
  }

  async sync(): Promise<void> {
    this.#checkUsable();
    if (!this.#areSynced) this.#trim();
    const { faults } = this.#mount.parts;
    const fault = faults.next("sync");
    if (fault?.kind === "crash") throw this.#mount.fail(fault, this.path);
    const bytes = this.#file.unsyncedBytes;
    if (fault !== undefined || faults.syncMode === "failing") {
      const error = this.#failSync(fault);
      return this.#completeLater("sync", bytes, () => {
        throw error;
      });
    }
    const version = faults.syncMode === "honest" ? this.#file.beginSync() : undefined;
    return this.#completeLater("sync", bytes, () => {
      if (version !== undefined) this.#file.endSync(version);
    });
  }

  truncateSync(sizeBytes: number): void {
    this.#checkWritable();
    const growth = sizeBytes - this.#file.sizeBytes;
    if (growth > 0 && growth > this.#mount.parts.freeBytes()) {
      throw createSystemError("ENOSPC", this.path);
    }
    this.#mount.countOperation("truncate", this.path);
    this.#file.truncate(sizeBytes);
    if (this.#end !== undefined) this.#end = sizeBytes;
  }

  sizeSync(): number {
    this.#checkUsable();
    return this.#end ?? this.#file.sizeBytes;
  }

  closeSync(): void {
    if (this.#isOpen && this.#mount.state === "on") this.#trim();
    this.#isOpen = false;
  }

  #failSync(fault: DiskFault | undefined): Error {
    this.#file.failSync();
    return createSystemError(fault?.code ?? "EIO", this.path);
  }

  /**
   * Completes when the `settle` hook calls back, or never if the machine is off by then (I2, I3).
   */
  #completeLater<T>(kind: "sync" | "read", bytes: number, complete: () => T): Promise<T> {
    const mount = this.#mount;
    return new Promise((resolve, reject) => {
      mount.parts.settle(kind, bytes, () => {
        if (mount.state === "off") return;
        try {
          if (mount.state === "crashed") throw createPowerOffError(this.path);
          resolve(complete());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #checkUsable(): void {
    if (this.#mount.state !== "on") throw createPowerOffError(this.path);
    if (!this.#isOpen) throw createSystemError("EBADF", this.path);
  }

  #checkWritable(): void {
    this.#checkUsable();
    if (this.#isReadOnly) throw createSystemError("EBADF", this.path);
  }
}

function createPowerOffError(filePath: string): Error {
  return createSystemError("EIO", filePath, "the machine is off");
}
