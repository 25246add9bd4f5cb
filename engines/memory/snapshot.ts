// Replaces the files of a store with snapshot files, while reads and writes continue.
//
// Steps:
//  1. The log is synced in the background, so that later syncs are short, and a new log is started.
//  2. Incrementally, each record that is the newest of its key and lies in a previous file is
//     copied to a snapshot file. Keys written since step 1 have their record in the new log. Every
//     copy gets the sequence number as of step 1, so that records in the new log are newer.
//  3. The snapshot files are synced, and then the log, because the previous files will be removed
//     and newer records exist only in the log.
//  4. The manifest is rewritten to list the snapshot files instead of the previous files.
//  5. Incrementally, the index entries of the copied keys are updated by compare-and-swap.
//  6. The previous files are retired, and removed once no open read snapshot refers to them.
//
// Writers are paced meanwhile (write-pacer.ts). Each step admits as many bytes as it copies. A sync
// admits bytes before it begins, so that the writers need not idle while the disk works.
//
// A crash before step 4 leaves unlisted snapshot files; a crash after it leaves unlisted previous
// files. The next open removes either kind.
//
// Invariants:
//  I1. No write can be rolled back while the index is read, so skipped keys need not be revisited.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { ignoreIoErrors, ioError } from "../errors.ts";
import type { File } from "../storage/filesystem.ts";
import type { EntryArena } from "../storage/index/entry-arena.ts";
import type { IndexSnapshot, VersionedIndex } from "../storage/index/versioned-index.ts";
import { createLogFile, LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { createRecordBuffer, encodeRecord, RecordKind, recordBytes } from "../storage/record.ts";
import {
  formatSnapshotName,
  OFFSET_UNIT_BYTES,
  type SnapshotFile,
  type StoreFile,
} from "./files.ts";

/** The maximum number of entries examined per step, copied or not. */
const STEP_ENTRIES = 512;

/**
 * Returns the value of index entry `id` from memory or from its file, valid until the next call.
 * `a`, `b` and `c` are the entry's file number, record position and value length (I1 in memory.ts).
 */
type ValueSource = (id: number, a: number, b: number, c: number) => Uint8Array;

export interface SnapshotFileDeps {
  readonly options: EngineOptions;
  readonly versions: VersionedIndex;
  readonly readValue: ValueSource;
  readonly fileSizeBytes: number;
  readonly nextId: () => number;
  /** Yields to the event loop, after a step that has copied this many bytes. */
  readonly pause: (copiedBytes: number) => Promise<unknown>;
  /** Called before this many bytes of a snapshot file are synced. */
  readonly beforeSync: (bytes: number) => void;
  /** Throws if the engine was closed meanwhile. */
  readonly assertOpen: () => void;
}

interface ReplaceDeps extends SnapshotFileDeps {
  readonly writer: LogWriter;
  /** Syncs the log. */
  readonly flush: () => Promise<void>;
  /** Step 1: starts a new log; returns the previous files. */
  readonly startLog: () => readonly StoreFile[];
  readonly sequence: () => number;
  /** Step 4: lists the new files in place of the replaced ones; returns their numbers. */
  readonly replace: (replaced: readonly StoreFile[], files: readonly SnapshotFile[]) => number[];
  /** Step 6: retires the previous files, and removes those that nothing reads. */
  readonly retire: (replaced: readonly StoreFile[]) => Promise<void>;
}

/**
 * Returns the number of bytes written. Throws EngineError and leaves the store unchanged on
 * failure.
 */
export async function replaceWithSnapshot(deps: ReplaceDeps): Promise<number> {
  const { options, writer, versions } = deps;
  await deps.flush();
  deps.assertOpen();
  const replaced = deps.startLog();
  const sequence = deps.sequence();
  const isReplaced = new Uint8Array(1 + Math.max(0, ...replaced.map((file) => file.number)));
  for (const { number } of replaced) isReplaced[number] = 1;
  const output = new SnapshotWriter({ ...deps, dir: options.dir, sequence });
  const moves = new MoveList();
  let numbers: number[];
  try {
    await copyRecords(deps, output, undefined, () => writer.writeAll(), isReplaced, moves);
    await deps.flush();
    deps.assertOpen();
    numbers = deps.replace(replaced, output.files);
  } catch (cause) {
    const error = ioError(cause, "cannot replace the logs with a snapshot file");
    // After ENGINE_READ_ONLY the manifest may list the new files, so they must be kept.
    if (error.code !== "ENGINE_READ_ONLY") output.discard();
    throw error;
  }
  for (
    completePendingWrites(writer);
    moves.step(versions.index.entries, numbers);
    completePendingWrites(writer)
  ) {
    await deps.pause(0);
  }
  await deps.retire(replaced);
  return output.bytesWritten;
}

/** Writes the records that a read snapshot sees to another directory, and returns the files. */
export async function copySnapshot(
  deps: SnapshotFileDeps,
  dir: string,
  snapshot: IndexSnapshot,
  sequence: number,
): Promise<readonly SnapshotFile[]> {
  const output = new SnapshotWriter({ ...deps, dir, sequence });
  try {
    await copyRecords(deps, output, snapshot, () => {}, undefined, undefined);
    return output.files;
  } catch (cause) {
    output.discard();
    throw ioError(cause, `cannot write a checkpoint to ${dir}`, dir);
  }
}

/** Step 2. `isReplaced` is indexed by the number of a file; undefined selects all files. */
async function copyRecords(
  deps: SnapshotFileDeps,
  output: SnapshotWriter,
  snapshot: IndexSnapshot | undefined,
  beforeStep: () => void,
  isReplaced: Uint8Array | undefined,
  moves: MoveList | undefined,
): Promise<void> {
  const { versions, readValue } = deps;
  const { index } = versions;
  beforeStep();
  let examined = 0;
  for (let id of index.entries.ids()) {
    if (++examined >= STEP_ENTRIES || output.isFull) {
      examined = 0;
      await deps.pause(await output.step());
      deps.assertOpen();
      beforeStep();
    }
    // The index can be rebuilt during a checkpoint, which renumbers the keys.
    if (versions.index !== index) id = versions.index.find(index.entries.keyView(id));
    if (id === 0) continue;
    versions.read(id, snapshot);
    const { a, b, c } = versions;
    if (a === 0 || (isReplaced !== undefined && isReplaced[a] !== 1)) continue;
    const offset = output.add(versions.index.entries, id, readValue(id, a, b, c));
    moves?.add(id, a, b, output.fileIndex, offset / OFFSET_UNIT_BYTES);
  }
  await output.finish();
}

/** Completes pending writes, so that none can be undone (I1). */
function completePendingWrites(writer: LogWriter): void {
  try {
    writer.writeAll();
  } catch {
    // The error has already been reported to the caller of the write.
  }
}

const BUFFER_BYTES = 128 * 1024;
/** The approximate bytes per step; reading them from files takes a few tenths of a millisecond. */
const STEP_BYTES = 32 * 1024;
/** Written bytes are synced in intervals of this size, so that the last sync is short. */
const SYNC_BYTES = 8 * 1024 * 1024;

interface SnapshotWriterOptions {
  readonly options: EngineOptions;
  readonly dir: string;
  /** The sequence number for every record: that of the last write before the snapshot. */
  readonly sequence: number;
  /** A new file is started when one has reached this size. */
  readonly fileSizeBytes: number;
  /** Returns the id of the next file. */
  readonly nextId: () => number;
  readonly beforeSync: (bytes: number) => void;
}

// Writes snapshot files, which hold live records in the log format but have their own file
// extension. It works in steps so that other work can run in between, and starts a new file when
// the current file is full.

class SnapshotWriter {
  readonly #options: SnapshotWriterOptions;
  /** The finished files. */
  readonly files: SnapshotFile[] = [];
  #file: File | undefined;
  #id = 0;
  #buffer = createRecordBuffer(BUFFER_BYTES);
  #used = 0;
  /** The offset in the file of the first byte of the buffer. */
  #offset = 0;
  #unsynced = 0;
  /** The size of all files so far. */
  bytesWritten = 0;

  constructor(options: SnapshotWriterOptions) {
    this.#options = options;
  }

  /** The index in `files` that the current file will have. */
  get fileIndex(): number {
    return this.files.length;
  }

  /** Whether the buffer holds enough data for one step. */
  get isFull(): boolean {
    return this.#used >= STEP_BYTES;
  }

  /** Adds a put record for the entry's key; returns its offset in the file. */
  add(entries: EntryArena, id: number, value: Uint8Array): number {
    this.#file ??= this.#startFile();
    const needed = recordBytes(entries.keyLength(id), value.length);
    if (this.#used + needed > this.#buffer.bytes.length) {
      this.#write();
      if (needed > this.#buffer.bytes.length) this.#buffer = createRecordBuffer(needed);
    }
    const offset = this.#offset + this.#used;
    const { sequence } = this.#options;
    const key = entries.keyView(id);
    const put = RecordKind.put;
    encodeRecord(this.#buffer, this.#used, this.#id, offset, put, 0, sequence, key, value);
    this.#used += needed;
    return offset;
  }

  /**
   * Writes the buffer, then finishes or syncs the file if enough bytes have been written. Returns
   * the size of the buffer's records.
   */
  async step(): Promise<number> {
    const bytes = this.#used;
    this.#write();
    if (this.#offset >= this.#options.fileSizeBytes) await this.#endFile();
    else if (this.#unsynced >= SYNC_BYTES) {
      this.#options.beforeSync(this.#unsynced);
      this.#unsynced = 0;
      await this.#file?.sync();
    }
    return bytes;
  }

  /** Syncs all files, but not their directory. */
  async finish(): Promise<void> {
    this.#write();
    await this.#endFile();
  }

  /** Removes the written files, now or at the next open. */
  discard(): void {
    const { fileSystem } = this.#options.options;
    const names = this.files.map((file) => file.name);
    if (this.#file !== undefined) names.push(formatSnapshotName(this.#id));
    this.#file?.closeSync();
    this.#file = undefined;
    for (const name of names) {
      ignoreIoErrors(() => fileSystem.removeSync(path.join(this.#options.dir, name)));
    }
  }

  #startFile(): File {
    const { options, dir, nextId } = this.#options;
    this.#id = nextId();
    this.#offset = LOG_HEADER_BYTES;
    const filePath = path.join(dir, formatSnapshotName(this.#id));
    return createLogFile(options.fileSystem, filePath, this.#id, "sync");
  }

  #write(): void {
    const file = this.#file;
    if (file === undefined || this.#used === 0) return;
    try {
      file.writeSync(this.#buffer.bytes, 0, this.#used, this.#offset);
    } catch (cause) {
      throw ioError(cause, `cannot write ${file.path}`, file.path);
    }
    this.#offset += this.#used;
    this.bytesWritten += this.#used;
    this.#unsynced += this.#used;
    this.#used = 0;
  }

  async #endFile(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    this.#options.beforeSync(this.#unsynced);
    try {
      await file.sync();
    } catch (cause) {
      throw ioError(cause, `cannot sync ${file.path}`, file.path);
    }
    file.closeSync();
    this.#file = undefined;
    this.#unsynced = 0;
    this.files.push({ id: this.#id, name: formatSnapshotName(this.#id), sizeBytes: this.#offset });
  }
}

/**
 * A move takes four 32-bit words: the entry id; the old file number (low half) and the index of the
 * new file (high half); the old position; and the new position.
 */
const MOVE_WORDS = 4;
const BLOCK_MOVES = 8192;

// The old and new positions of copied records, used to update the index once the snapshot files are
// in the manifest. The list is stored in blocks, so that it can grow without copying.

class MoveList {
  readonly #blocks: Uint32Array[] = [];
  #last = BLOCK_MOVES;
  #done = 0;

  add(id: number, number: number, position: number, fileIndex: number, newPosition: number): void {
    if (this.#last === BLOCK_MOVES) {
      this.#blocks.push(new Uint32Array(MOVE_WORDS * BLOCK_MOVES));
      this.#last = 0;
    }
    const block = this.#blocks.at(-1)!;
    const at = this.#last++ * MOVE_WORDS;
    block[at] = id;
    block[at + 1] = number | (fileIndex << 16);
    block[at + 2] = position;
    block[at + 3] = newPosition;
  }

  /**
   * Updates the index entries of one block of moves by compare-and-swap: a key that was written or
   * deleted in the meantime keeps its newer entry. `numbers` holds the file numbers of the new
   * files. Returns false when no moves remain.
   */
  step(entries: EntryArena, numbers: readonly number[]): boolean {
    const block = this.#blocks[this.#done];
    if (block === undefined) return false;
    this.#done++;
    const count = this.#done === this.#blocks.length ? this.#last : BLOCK_MOVES;
    for (let at = 0; at < count * MOVE_WORDS; at += MOVE_WORDS) {
      const id = block[at]!;
      const from = block[at + 1]!;
      if (entries.a(id) !== (from & 0xffff) || entries.b(id) !== block[at + 2]!) continue;
      entries.set(id, numbers[from >>> 16]!, block[at + 3]!, entries.c(id));
    }
    return true;
  }
}
