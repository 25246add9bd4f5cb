// Reads a log-based store from a thread other than the owner (the thread that opened the store).
// The index is in shared memory (key-index.ts). Values come from the log's tail if that is in
// shared memory too, and otherwise from files that this thread opens itself.
//
// The owner may change a key's index entry during a read, and may move its record. So the entry is
// read under a seqlock, and the lookup is retried if the record is not written yet, fails
// verification, or does not match the entry. The owner publishes the removal of a file before it
// removes the file, so a read that finds a file missing is retried too.

import path from "node:path";
import type { Engine, EngineHandle } from "../../engine.ts";
import type { OwnerLink } from "../../threads/attached-engine.ts";
import { FollowingReader } from "../../threads/following-reader.ts";
import { openCached } from "../file-cache.ts";
import type { File } from "../filesystem.ts";
import { type IndexChange, KeyIndex } from "../index/key-index.ts";
import { nodeFileSystem } from "../machine.ts";
import {
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  ReadPool,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  valueLengthAt,
  verifyRecord,
} from "../record.ts";
import { TailParts, type TailUpdate } from "./tail-parts.ts";

/**
 * Assigns a file to a slot (word `a` of an index entry), or clears the slot if `file` is omitted.
 */
export interface FileSlotUpdate {
  readonly kind: "file";
  readonly slot: number;
  readonly file?: { readonly id: number; readonly name: string };
}

export type LogUpdate = IndexChange | FileSlotUpdate | TailUpdate;

interface OpenFile {
  readonly id: number;
  readonly file: File;
}

export class LogReader extends FollowingReader<LogUpdate> {
  readonly #dir: string;
  readonly #offsetUnitBytes: number;
  readonly #index = new KeyIndex();
  readonly #files: (OpenFile | undefined)[] = [];
  readonly #tails = new TailParts();
  readonly #pool = new ReadPool();
  /**
   * The words of the index entry that is being read (entry-arena.ts): `a` is the file slot, `b` the
   * record offset, and `c` the value length.
   */
  readonly #words = new Uint32Array(3);

  constructor(name: string, handle: EngineHandle, owner: OwnerLink, offsetUnitBytes: number) {
    super(name, handle, owner);
    this.#dir = handle.options.dir;
    this.#offsetUnitBytes = offsetUnitBytes;
  }

  /**
   * A `tail` update adds a shared buffer of recent log records; `tailEnd` drops a file's oldest
   * buffer.
   */
  protected applyUpdate(update: LogUpdate): void {
    if (update.kind === "file") this.#applyFileUpdate(update);
    else if (update.kind === "tail") this.#tails.add(update.part);
    else if (update.kind === "tailEnd") this.#tails.removeFirst(update.fileId);
    else this.#index.applyChange(update);
  }

  #applyFileUpdate(update: FileSlotUpdate): void {
    this.#files[update.slot]?.file.closeSync();
    this.#files[update.slot] = undefined;
    if (update.file === undefined) return;
    const { id, name } = update.file;
    try {
      const file = openCached(nodeFileSystem, path.join(this.#dir, name), "read");
      this.#files[update.slot] = { id, file };
    } catch {
      // The file has been removed in the meantime; a later update will clear its slot.
    }
  }

  protected read(key: Uint8Array): Uint8Array | undefined | typeof FollowingReader.retry {
    const id = this.#index.findShared(key);
    if (id === 0) return undefined;
    const { entries } = this.#index;
    const words = this.#words;
    if (!entries.readShared(id, words)) return FollowingReader.retry;
    const slot = words[0]!;
    if (slot === 0) return undefined;
    const open = this.#files[slot];
    if (open === undefined) return FollowingReader.retry;
    const offset = words[1]! * this.#offsetUnitBytes;
    const valueLength = words[2]!;
    const keyLength = entries.keyLength(id);
    const length = recordBytes(keyLength, valueLength);
    const tails = this.#tails;
    if (tails.find(open.id, offset, offset + length)) {
      if (!this.#isMatchingRecord(tails.buffer, tails.at, id, valueLength))
        return FollowingReader.retry;
      const valueAt = RECORD_HEADER_BYTES + keyLength;
      return this.#pool.copyValue(tails.buffer, tails.at, length, valueAt, valueLength);
    }
    const at = this.#pool.take(length);
    const { buffer } = this.#pool;
    const keyAt = at + RECORD_HEADER_BYTES;
    const isValid =
      open.file.readSync(buffer.bytes, at, length, offset) === length &&
      verifyRecord(buffer, at, length, open.id, offset) &&
      this.#isMatchingRecord(buffer, at, id, valueLength);
    if (!isValid) return FollowingReader.retry;
    return buffer.bytes.subarray(keyAt + keyLength, keyAt + keyLength + valueLength);
  }

  /** Returns whether the record at `at` is a put of the id's key with a value of this length. */
  #isMatchingRecord(buffer: RecordBuffer, at: number, id: number, valueLength: number): boolean {
    const keyAt = at + RECORD_HEADER_BYTES;
    return (
      kindAt(buffer, at) === RecordKind.put &&
      valueLengthAt(buffer, at) === valueLength &&
      this.#index.entries.keyEquals(id, buffer.bytes, keyAt, keyLengthAt(buffer, at))
    );
  }

  protected closeFiles(): void {
    for (const open of this.#files) open?.file.closeSync();
  }
}

/**
 * Attaches to an open store of the engine with this name.
 *
 * @param offsetUnitBytes the unit of the file offsets in word `b` of the index entries
 */
export function attachToLog(
  name: string,
  handle: EngineHandle,
  offsetUnitBytes: number,
): Promise<Engine> {
  return FollowingReader.attach(
    handle,
    (owner) => new LogReader(name, handle, owner, offsetUnitBytes),
  );
}
