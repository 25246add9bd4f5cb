// Large values are stored separately from their keys, so that compaction moves pointers instead of
// values (as in WiscKey, Lu et al., 2016, and RocksDB's blob files).
//
// Design:
//  1. A write goes through the log and the memtable as usual. The flush separates keys from values:
//     a value of at least `largeValueBytes` is written to the value file of the new table, and the
//     table stores a pointer to it. A compaction does the same with any large values that it finds
//     in tables.
//  2. A value file has the format of a log (storage/log/log-file.ts) that holds puts in key order.
//     Every read of a value therefore verifies a checksum, and repair can determine which key a
//     value belongs to.
//  3. The value file is synced before the table that points to it, and the table before the
//     manifest that lists both. Files that the manifest does not list are removed at the next open.
//  4. The tail (metadata block) of a table records how many bytes of each value file the table
//     points to. The sum over all tables gives the live bytes of a file, so there is no separate
//     counter that a crash could invalidate. A value becomes garbage when a compaction drops its
//     pointer.
//  5. When a compaction finds a pointer into a file that is less than half live, it moves the value
//     to its own output file. If more than half of all value file bytes are garbage, a table that
//     points to such a file is rewritten just for this purpose (compaction-plan.ts). Reclamation is
//     thus driven by writes, and moving values writes at most as many bytes as it frees.
//  6. A value file is removed together with the last table that points to it. Cursors and snapshots
//     may keep that table alive.
//
//   pointer := fileId: varint, offset of the record: varint, length of the value: varint

import { corruption, ioError } from "../../errors.ts";
import { VARINT_BYTES_MAX, writeVarint } from "../../storage/codecs/varint.ts";
import type { File, FileSystem } from "../../storage/filesystem.ts";
import { LOG_HEADER_BYTES, writeLogHeader } from "../../storage/log/log-file.ts";
import {
  createRecordBuffer,
  encodeRecord,
  keyLengthAt,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  valueLengthAt,
  verifyRecord,
} from "../../storage/record.ts";

/** Describes how much of one value file a table points to. */
export interface ValueUse {
  readonly id: number;
  /** The size of the file. */
  readonly fileBytes: number;
  /** The total size of the records that the table points to. */
  readonly liveBytes: number;
}

export function formatValueFileName(id: number): string {
  return `${String(id).padStart(6, "0")}.val`;
}

export function getValueFilePath(dir: string, id: number): string {
  return `${dir}/${formatValueFileName(id)}`;
}

/** A pointer decoded from a verified block. Instances are reused, so reads allocate nothing. */
export class ValuePointer {
  fileId = 0;
  offset = 0;
  valueLength = 0;
  #at = 0;

  decode(bytes: Uint8Array, at: number): void {
    this.#at = at;
    this.fileId = this.#readVarint(bytes);
    this.offset = this.#readVarint(bytes);
    this.valueLength = this.#readVarint(bytes);
  }

  /** Returns the length of the encoded pointer. */
  encode(bytes: Uint8Array): number {
    const at = writeVarint(bytes, writeVarint(bytes, 0, this.fileId), this.offset);
    return writeVarint(bytes, at, this.valueLength);
  }

  #readVarint(bytes: Uint8Array): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[this.#at++]!;
      value += (byte & 127) * scale;
      if (!(byte >= 128)) return value;
    }
  }
}

const WRITE_BYTES = 256 * 1024;

/**
 * The write buffer of the last finished file, reused by the next file to avoid zeroing and
 * garbage-collecting a new buffer.
 */
let spareBuffer: RecordBuffer | undefined;
const NO_BUFFER = createRecordBuffer(0);

// Writes a table's own value file, which is created for the first large value, and counts the bytes
// that the table references in each value file, including files inherited from the compaction
// inputs.

export class ValueOutput {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #id: number;
  readonly #sizes: ReadonlyMap<number, number>;
  readonly #liveBytes = new Map<number, number>();
  readonly #pointer = new ValuePointer();
  /** The pointer to the value that was added last. */
  readonly pointerBytes = new Uint8Array(3 * VARINT_BYTES_MAX);
  #file: File | undefined;
  #buffer = NO_BUFFER;
  #buffered = 0;
  #written = LOG_HEADER_BYTES;

  /** @param sizes the sizes, by id, of the value files that the compaction inputs point to */
  constructor(
    fileSystem: FileSystem,
    dir: string,
    id: number,
    sizes: ReadonlyMap<number, number> = new Map(),
  ) {
    this.#fileSystem = fileSystem;
    this.#path = getValueFilePath(dir, id);
    this.#id = id;
    this.#sizes = sizes;
  }

  /** The size of the table's own value file. */
  get sizeBytes(): number {
    return this.#file === undefined ? 0 : this.#written + this.#buffered;
  }

  /** Adds a value to the file; returns the length of its pointer. */
  add(sequence: number, key: Uint8Array, value: Uint8Array): number {
    const file = this.#file ?? this.#create();
    const length = recordBytes(key.length, value.length);
    if (this.#buffered + length > this.#buffer.bytes.length) this.#flush(file, length);
    const at = this.#buffered;
    const offset = this.#written + at;
    encodeRecord(this.#buffer, at, this.#id, offset, RecordKind.put, 0, sequence, key, value);
    this.#buffered += length;
    this.#pointer.fileId = this.#id;
    this.#pointer.offset = offset;
    this.#pointer.valueLength = value.length;
    return this.#pointer.encode(this.pointerBytes);
  }

  /** Records that the table contains the pointer at `at`. */
  trackPointer(bytes: Uint8Array, at: number, keyLength: number): void {
    this.#pointer.decode(bytes, at);
    const { fileId, valueLength } = this.#pointer;
    const liveBytes = this.#liveBytes.get(fileId) ?? 0;
    this.#liveBytes.set(fileId, liveBytes + recordBytes(keyLength, valueLength));
  }

  /** Syncs the file, and returns the table's use of each value file that it points to. */
  finish(): ValueUse[] {
    const { sizeBytes } = this;
    if (this.#file !== undefined) {
      this.#flush(this.#file, 0);
      this.#file.syncSync();
    }
    this.close();
    return [...this.#liveBytes].map(([id, liveBytes]) => {
      return { id, fileBytes: id === this.#id ? sizeBytes : this.#sizes.get(id)!, liveBytes };
    });
  }

  close(): void {
    this.#file?.closeSync();
    this.#file = undefined;
    if (this.#buffer.bytes.length === WRITE_BYTES) spareBuffer = this.#buffer;
    this.#buffer = NO_BUFFER;
  }

  #create(): File {
    // A crash may have left an orphaned file with this name, which no manifest lists.
    this.#fileSystem.removeSync(this.#path);
    this.#file = this.#fileSystem.openSync(this.#path, "create");
    writeLogHeader(this.#file, this.#id, "sync", 0);
    this.#buffer = spareBuffer ?? createRecordBuffer(WRITE_BYTES);
    spareBuffer = undefined;
    return this.#file;
  }

  #flush(file: File, nextRecordBytes: number): void {
    file.writeSync(this.#buffer.bytes, 0, this.#buffered, this.#written);
    this.#written += this.#buffered;
    this.#buffered = 0;
    if (nextRecordBytes > this.#buffer.bytes.length)
      this.#buffer = createRecordBuffer(nextRecordBytes);
  }
}

/**
 * Reads up to `length` bytes at `offset`, and returns the number of bytes read. Throws
 * ENGINE_CORRUPTION if that is less than `neededBytes`.
 */
export function readValues(
  file: File,
  buffer: RecordBuffer,
  at: number,
  length: number,
  offset: number,
  neededBytes: number,
): number {
  let count: number;
  try {
    count = file.readSync(buffer.bytes, at, length, offset);
  } catch (cause) {
    throw ioError(cause, `cannot read ${file.path}`, file.path);
  }
  if (count < neededBytes) throw corruption(file.path, offset + count, "truncated value");
  return count;
}

/** Returns false rather than wait for the device. The file must have `tryReadSync`. */
export function tryReadValue(
  file: File,
  buffer: RecordBuffer,
  at: number,
  length: number,
  offset: number,
): boolean {
  try {
    return file.tryReadSync!(buffer.bytes, at, length, offset);
  } catch (cause) {
    throw ioError(cause, `cannot read ${file.path}`, file.path);
  }
}

/** Throws ENGINE_CORRUPTION unless the record at `at` is intact and matches the pointer. */
export function checkValue(
  file: File,
  { fileId, offset, valueLength }: ValuePointer,
  keyLength: number,
  buffer: RecordBuffer,
  at: number,
): void {
  const isIntact =
    verifyRecord(buffer, at, recordBytes(keyLength, valueLength), fileId, offset) &&
    keyLengthAt(buffer, at) === keyLength &&
    valueLengthAt(buffer, at) === valueLength;
  if (!isIntact) throw corruption(file.path, offset, "value record failed verification");
}
