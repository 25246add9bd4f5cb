// Writes a table: data blocks, the filter, the index and the tail (table-file.ts). Entries must be
// added in ascending key order, with the newest version of a key first.
//
//   table := data block*, filter, index, tail, footer      all but the footer as stored blocks
//
// The value of an index entry is the length of a stored block, as a varint. Its key is a separator:
// the shortest key that is above the last key of the previous block and at or below the first key
// of this block. All versions of a key are in the same block.
//
// Invariants:
//  I1. Keys are in ascending order; versions of a key are ordered newest first.
//  I2. The file holds complete stored blocks, back to back from offset 0.

import assert from "node:assert";
import { ignoreIoErrors, ioError } from "../../errors.ts";
import { writeVarint } from "../../storage/codecs/varint.ts";
import type { File, FileSystem } from "../../storage/filesystem.ts";
import { hashKey } from "../../storage/record.ts";
import { BlockBuilder, EntryKind } from "./block.ts";
import { buildTableFilter, type FilterKind } from "./filter.ts";
import {
  encodeFooter,
  encodeStoredBlock,
  encodeTableMetadata,
  getTableFormat,
  getTablePath,
  type TableMetadata,
} from "./table-file.ts";
import { getValueFilePath, ValueOutput } from "./value-file.ts";

const WRITE_BYTES = 256 * 1024;
/**
 * A table goes to the device in pieces of this size, as with RocksDB's `bytes_per_sync`. If all of
 * it were written by its final sync, the writer's syncs of the manifest would queue up behind it.
 */
const WRITEBACK_BYTES = 512 * 1024;
/** A device may serve no reads while it flushes its cache, and a fuller cache takes longer. */
const SYNC_BYTES = 2 * 1024 * 1024;
const EMPTY = new Uint8Array(0);

export interface TableOptions {
  /** The uncompressed size in bytes at which a new block is started. */
  readonly blockBytes: number;
  /** 0 for no filter. */
  readonly filterBitsPerKey: number;
  /** Default: `bloom`. */
  readonly filter?: FilterKind;
  readonly compress: boolean;
  /** Values of at least this length are written to a value file. Default: no values are. */
  readonly largeValueBytes?: number;
  /** Whether the file is synced after every SYNC_BYTES. Default: false. */
  readonly syncsInPieces?: boolean;
}

/** A value file may grow to this multiple of the table size limit. */
export const VALUE_FILE_SIZE_FACTOR = 16;

// The output files of a flush or compaction job: tables, each with a value file if it has large
// values. The files are created one at a time, and all are removed if the job fails.

export class TableOutput {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  readonly #options: TableOptions;
  readonly #valueFileSizes: ReadonlyMap<number, number>;
  #file: File | undefined;
  #values: ValueOutput | undefined;
  #id = 0;
  readonly #finished: TableMetadata[] = [];
  writer: TableWriter | undefined;

  /** @param valueFileSizes the sizes, by id, of the value files that the input tables point to */
  constructor(
    fileSystem: FileSystem,
    dir: string,
    options: TableOptions,
    valueFileSizes: ReadonlyMap<number, number> = new Map(),
  ) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
    this.#options = options;
    this.#valueFileSizes = valueFileSizes;
  }

  /**
   * Whether the current table has reached `tableBytes`, or its value file has reached its limit.
   */
  isFull(tableBytes: number): boolean {
    if (this.writer === undefined) return false;
    const valueBytes = this.#values?.sizeBytes ?? 0;
    return this.writer.sizeBytes >= tableBytes || valueBytes >= VALUE_FILE_SIZE_FACTOR * tableBytes;
  }

  /** Creates a table; the previous one must be finished. */
  start(id: number, baseSequence: number, newestSequence: number): TableWriter {
    this.#id = id;
    const path = getTablePath(this.#dir, id);
    // A crash may have left an orphaned file with this name, which no manifest lists.
    this.#fileSystem.removeSync(path);
    this.#file = this.#fileSystem.openSync(path, "create");
    this.#values = new ValueOutput(this.#fileSystem, this.#dir, id, this.#valueFileSizes);
    const options = this.#options;
    const sequences = [baseSequence, newestSequence] as const;
    this.writer = new TableWriter(this.#file, id, ...sequences, options, this.#values);
    return this.writer;
  }

  /** Finishes the current table, if any, and yields its file for the caller to sync and close. */
  *finish(): Generator<File, void> {
    if (this.writer === undefined) return;
    this.#finished.push(this.writer.finish());
    const file = this.#file!;
    this.#file = undefined;
    this.#close();
    yield file;
  }

  /** The finished tables. They are durable once their files and the directory are synced. */
  get tables(): TableMetadata[] {
    return this.#finished;
  }

  /** Closes and removes everything; returns the error to throw. */
  discard(cause: unknown): Error {
    this.#close();
    for (const id of [...this.#finished.map((metadata) => metadata.id), this.#id]) {
      if (id === 0) continue;
      this.#remove(getTablePath(this.#dir, id));
      this.#remove(getValueFilePath(this.#dir, id));
    }
    const path = this.#id === 0 ? "" : getTablePath(this.#dir, this.#id);
    return ioError(cause, `cannot write ${path}`, path);
  }

  #close(): void {
    this.writer = undefined;
    this.#values?.close();
    this.#values = undefined;
    this.#file?.closeSync();
    this.#file = undefined;
  }

  #remove(path: string): void {
    ignoreIoErrors(() => this.#fileSystem.removeSync(path));
  }
}

/**
 * The write buffer of the last finished table, reused by the next table. With a new buffer per
 * table, a compaction would spend much of its time zeroing and garbage-collecting memory.
 */
let spareBuffer: Uint8Array | undefined;

export class TableWriter {
  readonly #file: File;
  readonly #id: number;
  readonly #options: TableOptions;
  readonly #baseSequence: number;
  readonly #block = new BlockBuilder();
  readonly #index = new BlockBuilder();
  readonly #buffer: Uint8Array;
  #buffered = 0;
  #offset = 0;
  #writebackOffset = 0;
  #hashes = new Uint32Array(4096);
  #hashCount = 0;
  #separator: Uint8Array = EMPTY;
  #smallest: Uint8Array = EMPTY;
  #blockCount = 0;
  #keyCount = 0;
  #entryCount = 0;
  #deleteCount = 0;
  #keyBytes = 0;
  #valueBytes = 0;
  #minSequence = Number.POSITIVE_INFINITY;
  #maxSequence: number;
  readonly #lengthBytes = new Uint8Array(8);
  readonly #values: ValueOutput;
  readonly #largeValueBytes: number;

  /**
   * @param baseSequence a lower bound on all sequence numbers that are stored (not zeroed)
   * @param newestSequence a lower bound on the table's `maxSequence`, even if all entries are older
   */
  constructor(
    file: File,
    id: number,
    baseSequence: number,
    newestSequence: number,
    options: TableOptions,
    values: ValueOutput,
  ) {
    this.#values = values;
    this.#largeValueBytes = options.largeValueBytes ?? Number.POSITIVE_INFINITY;
    this.#buffer = spareBuffer ?? new Uint8Array(WRITE_BYTES);
    spareBuffer = undefined;
    this.#maxSequence = newestSequence;
    this.#file = file;
    this.#id = id;
    this.#baseSequence = baseSequence;
    this.#options = options;
  }

  get entryCount(): number {
    return this.#entryCount;
  }

  /** The current size of the file, excluding the unfinished block. */
  get sizeBytes(): number {
    return this.#offset;
  }

  /** Returns whether the key differs from that of the last entry; true at the start. */
  isNewKey(keyBytes: Uint8Array, keyStart: number, keyLength: number): boolean {
    return this.#entryCount === 0 || !this.#block.isLastKey(keyBytes, keyStart, keyLength);
  }

  /**
   * @param isNewKey whether the key differs from the key of the previous entry
   * @param canZeroSequence whether the sequence number can be zeroed, because no snapshot needs it
   *        and no older version of the key exists in a deeper level
   * @param valueBytes the buffer that holds the value, or the pointer to the value
   */
  add(
    isNewKey: boolean,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    sequence: number,
    canZeroSequence: boolean,
    kind: EntryKind,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): void {
    if (kind === EntryKind.value && valueLength >= this.#largeValueBytes) {
      const values = this.#values;
      const key = keyBytes.subarray(keyStart, keyStart + keyLength);
      const value = valueBytes.subarray(valueStart, valueStart + valueLength);
      const length = values.add(sequence, key, value);
      const pointer = [EntryKind.pointer, values.pointerBytes, 0, length] as const;
      this.add(isNewKey, keyBytes, keyStart, keyLength, sequence, canZeroSequence, ...pointer);
      return;
    }
    if (kind === EntryKind.pointer) this.#values.trackPointer(valueBytes, valueStart, keyLength);
    if (isNewKey) {
      this.#startKey(keyBytes, keyStart, keyLength);
      this.#keyCount++;
    }
    assert(
      canZeroSequence || sequence >= this.#baseSequence,
      "I1: a sequence number must not be below the table's base sequence number",
    );
    const storedSequence = canZeroSequence ? 0 : sequence - this.#baseSequence + 1;
    const tag = valueLength * 2 + (kind === EntryKind.value ? 0 : 1);
    this.#block.add(
      keyBytes,
      keyStart,
      keyLength,
      tag,
      storedSequence,
      valueBytes,
      valueStart,
      valueLength,
    );
    this.#entryCount++;
    if (kind === EntryKind.delete) this.#deleteCount++;
    this.#keyBytes += keyLength;
    this.#valueBytes += valueLength;
    if (sequence < this.#minSequence) this.#minSequence = sequence;
    if (sequence > this.#maxSequence) this.#maxSequence = sequence;
  }

  /** Writes the rest of the table, which must not be empty. The writer must not be used again. */
  finish(): TableMetadata {
    assert(this.#entryCount > 0, "I2: a table must have at least one entry");
    // Finish the value file first: a table must never point to data that a crash could lose.
    const valueUses = this.#values.finish();
    const largest = this.#block.lastKey.slice();
    this.#endBlock();
    const { filter: kind = "bloom", filterBitsPerKey } = this.#options;
    const hashes = this.#hashes.subarray(0, this.#hashCount);
    const { bytes: filter, ...filterMetadata } = buildTableFilter(kind, hashes, filterBitsPerKey);
    const filterOffset = this.#offset;
    const filterLength = filter.length === 0 ? 0 : this.#writeBlock(filter, false);
    const indexOffset = this.#offset;
    const indexLength = this.#writeBlock(this.#index.finish(), this.#options.compress);
    const metadata = {
      id: this.#id,
      indexOffset,
      indexLength,
      filterOffset,
      filterLength,
      ...filterMetadata,
      blockCount: this.#blockCount,
      keyCount: this.#keyCount,
      entryCount: this.#entryCount,
      deleteCount: this.#deleteCount,
      keyBytes: this.#keyBytes,
      valueBytes: this.#valueBytes,
      baseSequence: this.#baseSequence,
      minSequence: this.#minSequence,
      maxSequence: this.#maxSequence,
      smallest: this.#smallest,
      largest,
      valueUses,
    };
    const tailOffset = this.#offset;
    const tailLength = this.#writeBlock(encodeTableMetadata(metadata), false);
    this.#write(encodeFooter(tailOffset, tailLength, getTableFormat(metadata)));
    this.#flush();
    spareBuffer = this.#buffer;
    return { ...metadata, sizeBytes: this.#offset };
  }

  #startKey(keyBytes: Uint8Array, keyStart: number, keyLength: number): void {
    if (this.#entryCount === 0) {
      this.#smallest = keyBytes.slice(keyStart, keyStart + keyLength);
    } else if (this.#block.sizeBytes >= this.#options.blockBytes) {
      const last = this.#block.lastKey;
      let shared = 0;
      while (shared < last.length && last[shared] === keyBytes[keyStart + shared]) shared++;
      assert(shared < keyLength, "I1: keys must be added in ascending order");
      const separator = keyBytes.slice(keyStart, keyStart + shared + 1);
      this.#endBlock();
      this.#separator = separator;
    }
    if (this.#options.filterBitsPerKey > 0) {
      this.#addHash(hashKey(keyBytes, keyStart, keyLength));
    }
  }

  #endBlock(): void {
    const length = this.#writeBlock(this.#block.finish(), this.#options.compress);
    const lengthLength = writeVarint(this.#lengthBytes, 0, length);
    const tag = lengthLength * 2;
    const separator = this.#separator;
    this.#index.add(separator, 0, separator.length, tag, 0, this.#lengthBytes, 0, lengthLength);
    this.#blockCount++;
  }

  #addHash(hash: number): void {
    if (this.#hashCount === this.#hashes.length) {
      const larger = new Uint32Array(this.#hashCount * 2);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#hashCount++] = hash;
  }

  #writeBlock(block: Uint8Array, compress: boolean): number {
    const stored = encodeStoredBlock(block, this.#id, this.#offset, compress);
    this.#write(stored);
    return stored.length;
  }

  #write(bytes: Uint8Array): void {
    if (this.#buffered + bytes.length > this.#buffer.length) this.#flush();
    if (bytes.length > this.#buffer.length) {
      this.#file.writeSync(bytes, 0, bytes.length, this.#offset);
    } else {
      this.#buffer.set(bytes, this.#buffered);
      this.#buffered += bytes.length;
    }
    this.#offset += bytes.length;
  }

  #flush(): void {
    if (this.#buffered === 0) return;
    this.#file.writeSync(this.#buffer, 0, this.#buffered, this.#offset - this.#buffered);
    this.#buffered = 0;
    // Only whole pieces: the next write would change the last page again.
    const end = this.#offset - (this.#offset % WRITEBACK_BYTES);
    if (end === this.#writebackOffset) return;
    this.#file.startWriteback?.(this.#writebackOffset, end - this.#writebackOffset);
    if (this.#options.syncsInPieces === true && end % SYNC_BYTES < end - this.#writebackOffset) {
      this.#file.syncSync();
    }
    this.#writebackOffset = end;
  }
}
