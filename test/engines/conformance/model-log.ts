// The log of the model engine: one record per write, prefixed with its length and checksum.

import { crc32 } from "node:zlib";
import type { OperationKind } from "../../../engines/conformance/cases/crash-plan.ts";
import type { Durability } from "../../../engines/engine.ts";
import type { File } from "../../../engines/storage/filesystem.ts";
import type { Bug } from "./bugs.ts";

export type Operation = readonly [key: Uint8Array, value: Uint8Array | undefined];

const TOMBSTONE_LENGTH = 0xffff_ffff;

/** The record header: a 4-byte length and a 4-byte checksum. */
const HEADER_BYTES = 8;
/** The size at which a real engine might begin a second log. */
const FIRST_LOG_BYTES = 4 * 1024 * 1024;

/** Encodes one log record: the header, then the two lengths, key and value of each operation. */
function encodeRecord(operations: readonly Operation[]): Uint8Array {
  let length = HEADER_BYTES;
  for (const [key, value] of operations) length += 8 + key.length + (value?.length ?? 0);
  const out = new Uint8Array(length);
  const view = new DataView(out.buffer);
  view.setUint32(0, length - HEADER_BYTES);
  let at = HEADER_BYTES;
  for (const [key, value] of operations) {
    view.setUint32(at, key.length);
    view.setUint32(at + 4, value === undefined ? TOMBSTONE_LENGTH : value.length);
    out.set(key, at + 8);
    at += 8 + key.length;
    if (value !== undefined) {
      out.set(value, at);
      at += value.length;
    }
  }
  view.setUint32(4, crc32(out.subarray(HEADER_BYTES)));
  return out;
}

/**
 * Visits the operations of each complete record in order, and stops at the first record that fails
 * its checksum. Returns the end offset of the last record visited.
 */
function decodeRecords(
  bytes: Uint8Array,
  verifiesChecksums: boolean,
  visit: (key: Uint8Array, value: Uint8Array | undefined) => void,
): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let start = 0;
  while (start + HEADER_BYTES <= bytes.length) {
    const end = start + HEADER_BYTES + view.getUint32(start);
    if (end > bytes.length) break;
    const checksum = crc32(bytes.subarray(start + HEADER_BYTES, end));
    if (verifiesChecksums && checksum !== view.getUint32(start + 4)) break;
    for (let at = start + HEADER_BYTES; at < end;) {
      const keyEnd = at + 8 + view.getUint32(at);
      const valueLength = view.getUint32(at + 4);
      const key = bytes.slice(at + 8, keyEnd);
      at = keyEnd + (valueLength === TOMBSTONE_LENGTH ? 0 : valueLength);
      visit(key, valueLength === TOMBSTONE_LENGTH ? undefined : bytes.slice(keyEnd, at));
    }
    start = end;
  }
  return start;
}

/** The log file, which also implements the planted bugs that involve files. */
export class ModelLog {
  readonly file: File;
  readonly #durability: Durability;
  readonly #bug: Bug;
  #pending: Uint8Array[] = [];
  /** The size of the file at the last sync of an append. */
  #syncedAt = 0;
  #isCompacted = false;
  sizeBytes = 0;

  constructor(file: File, durability: Durability, bug: Bug) {
    this.file = file;
    this.#durability = durability;
    this.#bug = bug;
  }

  /** Replays the complete records, and truncates a torn tail. */
  replay(visit: (key: Uint8Array, value: Uint8Array | undefined) => void): void {
    const bytes = new Uint8Array(this.file.sizeSync());
    this.file.readSync(bytes, 0, bytes.length, 0);
    const verifiesChecksums = this.#bug !== "corrupted data is returned";
    const isCut = this.#bug === "the log is not replayed beyond 4 MiB";
    const replayed = isCut ? bytes.subarray(0, FIRST_LOG_BYTES) : bytes;
    this.sizeBytes = decodeRecords(replayed, verifiesChecksums, visit);
    if (this.sizeBytes < bytes.length) this.file.truncateSync(this.sizeBytes);
  }

  /** Logs the operations as one record. `keyCount` is the number of keys in the store. */
  write(operations: readonly Operation[], keyCount: number, kind: OperationKind): void {
    const isTorn = this.#bug === "batch is torn at reopen" && operations.length > 1;
    const record = encodeRecord(isTorn ? operations.slice(1) : operations);
    if (this.#bug === "deletes are lost at reopen" && operations[0]?.[1] === undefined) return;
    const isInPlace = kind === "an overwrite of the same length";
    if (this.#bug === "overwrites of the same length are not logged" && isInPlace) return;
    if (this.#bug === "nothing is logged after compact" && this.#isCompacted) return;
    if (this.#bug.endsWith("waits for the next write")) {
      this.#writePending();
      if (this.#bug.startsWith(kind)) return void this.#pending.push(record);
    }
    const isBuffered =
      this.#bug === "writes are acknowledged too early" ||
      this.#bug === "last write is lost at reopen";
    if (!isBuffered) {
      // Delays some writes, so that a crash leaves a hole in the sequence of writes.
      if (this.#bug === "writes are logged out of order" && keyCount % 7 === 3)
        this.#pending.push(record);
      else this.#append(record, this.#bug === `${kind} is not synced`);
      return;
    }
    this.#pending.push(record);
    const pendingMax = this.#bug === "last write is lost at reopen" ? 1 : 8;
    while (this.#pending.length > pendingMax) this.#append(this.#pending.shift()!);
  }

  flush(): void {
    this.#writePending();
    this.file.syncSync();
  }

  replaceAll(operations: readonly Operation[]): void {
    this.#writePending();
    this.file.truncateSync(0);
    this.sizeBytes = 0;
    for (const operation of operations) this.#append(encodeRecord([operation]));
    this.#isCompacted = true;
  }

  close(): void {
    if (this.#bug !== "last write is lost at reopen") this.#writePending();
    this.file.closeSync();
  }

  #append(record: Uint8Array, skipsSync = false): void {
    this.file.writeSync(record, 0, record.length, this.sizeBytes);
    this.sizeBytes += record.length;
    if (this.#durability !== "group" && this.#durability !== "sync") return;
    if (skipsSync || this.#bug === "nothing is synced") return;
    if (this.#bug === "nothing is synced after compact" && this.#isCompacted) return;
    if (this.#bug === "the log is not synced beyond 4 MiB" && this.sizeBytes > FIRST_LOG_BYTES)
      return;
    if (this.#bug === "several writes share one sync" && this.sizeBytes <= this.#syncedAt + 100)
      return;
    this.file.syncSync();
    this.#syncedAt = this.sizeBytes;
  }

  #writePending(): void {
    for (const record of this.#pending) this.#append(record);
    this.#pending = [];
  }
}
