// Reads the values that tables point to (value-file.ts). `ValueFiles` reads a single value for a
// get, with one read and no copy. `ValueReader` reads many values in key order, with read-ahead.

import type { File } from "../../storage/filesystem.ts";
import {
  createRecordBuffer,
  RECORD_HEADER_BYTES,
  ReadPool,
  recordBytes,
  sequenceAt,
} from "../../storage/record.ts";
import { checkValue, readValues, tryReadValue, ValuePointer, type ValueUse } from "./value-file.ts";

/** The open value files of a store, reference-counted by the tables that point to them. */
export class ValueFiles {
  readonly #openFile: (id: number) => File;
  readonly #onRead: (bytes: number) => void;
  readonly #open = new Map<number, { readonly file: File; references: number }>();
  readonly #pointer = new ValuePointer();
  readonly #pool = new ReadPool();

  constructor(openFile: (id: number) => File, onRead: (bytes: number) => void) {
    this.#openFile = openFile;
    this.#onRead = onRead;
  }

  /**
   * Takes a reference to each value file in `uses`, opening it if needed. If this throws, no
   * reference is taken.
   */
  hold(uses: readonly ValueUse[]): void {
    const held: ValueUse[] = [];
    try {
      for (const use of uses) {
        const open = this.#open.get(use.id) ?? { file: this.#openFile(use.id), references: 0 };
        open.references++;
        this.#open.set(use.id, open);
        held.push(use);
      }
    } catch (error) {
      this.release(held);
      throw error;
    }
  }

  /** Drops a reference to each file. Closes and returns the files that have no references left. */
  release(uses: readonly ValueUse[]): File[] {
    const closed: File[] = [];
    for (const { id } of uses) {
      const open = this.#open.get(id)!;
      if (--open.references > 0) continue;
      this.#open.delete(id);
      open.file.closeSync();
      closed.push(open.file);
    }
    return closed;
  }

  close(): void {
    for (const { file } of this.#open.values()) file.closeSync();
    this.#open.clear();
  }

  /** Returns an open file; a reference to it must be held. */
  readonly getFile = (id: number): File => this.#open.get(id)!.file;

  /** Reads the value of the pointer at `at`. The caller owns the result. */
  get(bytes: Uint8Array, at: number, keyLength: number): Uint8Array {
    return this.#read(bytes, at, keyLength, false)!;
  }

  /** Like `get`, but returns undefined rather than wait for the device. */
  tryGet(bytes: Uint8Array, at: number, keyLength: number): Uint8Array | undefined {
    return this.#read(bytes, at, keyLength, true);
  }

  #read(bytes: Uint8Array, at: number, keyLength: number, mayDefer: boolean) {
    const pointer = this.#pointer;
    pointer.decode(bytes, at);
    const length = recordBytes(keyLength, pointer.valueLength);
    const start = this.#pool.take(length);
    const { buffer } = this.#pool;
    const file = this.getFile(pointer.fileId);
    if (!mayDefer || file.tryReadSync === undefined) {
      readValues(file, buffer, start, length, pointer.offset, length);
    } else if (!tryReadValue(file, buffer, start, length, pointer.offset)) {
      this.#pool.giveBack(start);
      return undefined;
    }
    this.#onRead(length);
    checkValue(file, pointer, keyLength, buffer, start);
    const valueStart = start + RECORD_HEADER_BYTES + keyLength;
    return buffer.bytes.subarray(valueStart, valueStart + pointer.valueLength);
  }
}

/** A window reads ahead when the next value is at most this far from its buffered range. */
const NEAR_BYTES = 64 * 1024;
const READ_AHEAD_BYTES_MAX = 256 * 1024;
/** The approximate read-ahead limit for all windows of a reader combined. */
const TOTAL_READ_AHEAD_BYTES = 4 * 1024 * 1024;

// In the value file written by a flush, values of adjacent keys are adjacent. After compactions
// they are spread over several files, so each file gets its own read window, which moves in one
// direction.

export class ValueReader {
  readonly #getFile: (id: number) => File;
  readonly #reverse: boolean;
  readonly #onRead: (bytes: number) => void;
  readonly #windows = new Map<number, ValueWindow>();
  readonly pointer = new ValuePointer();
  /** The most recently read value is `bytes[start..start + length)`, valid until the next read. */
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  length = 0;
  /** The sequence number of the most recently read value. */
  sequence = 0;

  constructor(
    getFile: (id: number) => File,
    reverse: boolean,
    onRead: (bytes: number) => void = () => {},
  ) {
    this.#getFile = getFile;
    this.#reverse = reverse;
    this.#onRead = onRead;
  }

  /** Reads the value of the pointer at `at`. */
  read(bytes: Uint8Array, at: number, keyLength: number): void {
    const { pointer } = this;
    pointer.decode(bytes, at);
    let window = this.#windows.get(pointer.fileId);
    if (window === undefined) {
      window = new ValueWindow(this.#getFile(pointer.fileId), this.#onRead);
      this.#windows.set(pointer.fileId, window);
    }
    const bytesPerWindow = Math.floor(TOTAL_READ_AHEAD_BYTES / this.#windows.size) & ~3;
    const aheadMax = Math.min(READ_AHEAD_BYTES_MAX, bytesPerWindow);
    const length = recordBytes(keyLength, pointer.valueLength);
    const found = window.locate(pointer.offset, length, aheadMax, this.#reverse);
    checkValue(window.file, pointer, keyLength, window.buffer, found);
    this.bytes = window.buffer.bytes;
    this.start = found + RECORD_HEADER_BYTES + keyLength;
    this.length = pointer.valueLength;
    this.sequence = sequenceAt(window.buffer, found);
  }
}

class ValueWindow {
  readonly file: File;
  readonly #onRead: (bytes: number) => void;
  buffer = createRecordBuffer(0);
  #from = 0;
  #to = 0;
  #aheadBytes = 0;

  constructor(file: File, onRead: (bytes: number) => void) {
    this.file = file;
    this.#onRead = onRead;
  }

  /** Returns the index in `buffer` of the record at `offset`. All lengths are multiples of 4. */
  locate(offset: number, length: number, aheadMax: number, reverse: boolean): number {
    const end = offset + length;
    if (offset >= this.#from && end <= this.#to) return offset - this.#from;
    const distance = reverse ? this.#from - end : offset - this.#to;
    const isNear = this.#to > 0 && distance >= 0 && distance <= NEAR_BYTES;
    this.#aheadBytes = isNear ? Math.min(aheadMax, Math.max(2 * length, 2 * this.#aheadBytes)) : 0;
    const readBytes = Math.max(length, this.#aheadBytes);
    const from = reverse ? Math.max(0, end - readBytes) : offset;
    const needed = end - from;
    if (readBytes > this.buffer.bytes.length) this.buffer = createRecordBuffer(readBytes);
    // Invalidate the buffer first, in case the read fails.
    this.#to = 0;
    const count = readValues(this.file, this.buffer, 0, reverse ? needed : readBytes, from, needed);
    this.#onRead(count);
    this.#from = from;
    this.#to = from + count;
    return offset - from;
  }
}
