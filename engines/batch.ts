// A write batch in one flat buffer, without an object per operation.
//
// Engines with a log read the operations in place, by index: creating a view of each key and value
// would cost more than writing its log record. Like a log record, an operation begins at a multiple
// of 4, and its value follows the key, so that it can be copied in 32-bit words.
//
// Invariants:
//  I1. `ends` has 3 numbers per operation: start of the key, start of the value, end of the value.
//  I2. A delete has DELETE_MARK as its end.

import assert from "node:assert";
import { checkBatch, checkBytes } from "./check-bytes.ts";
import { type Batch, type BatchVisitor, KEY_BYTES_MAX } from "./engine.ts";
import { EngineError } from "./errors.ts";
import {
  checkLimits,
  createRecordBuffer,
  hashKey,
  LOGGED_VALUE_BYTES_MAX,
  type RecordBuffer,
  recordBytes,
} from "./storage/record.ts";

const DELETE_MARK = 0xffff_ffff;
/** The records of a batch must fit one buffer of a log, whose size is a signed 32-bit integer. */
const BUFFER_BYTES_MAX = 2 ** 30;
const EMPTY = new Uint8Array(0);
/** Keys up to this length are copied by a loop, longer ones by `TypedArray.set`. */
const LOOP_BYTES_MAX = 64;

/** The operations of a batch as plain data, for another thread. */
export interface PackedBatch<Memory extends ArrayBufferLike = ArrayBuffer> {
  readonly bytes: Uint8Array<Memory>;
  readonly ends: Uint32Array<Memory>;
}

/** `put` and `delete` throw ENGINE_LIMIT beyond 1 GiB, with up to 3 bytes of padding per write. */
export class WriteBatch implements Batch {
  #buffer = createRecordBuffer(1024);
  #usedBytes = 0;
  #ends = new Uint32Array(3 * 16);
  #count = 0;
  #byteLength = 0;
  #keyBytesMax = 0;
  #valueBytesMax = 0;

  /** Returns the batch itself if it is a WriteBatch, and otherwise a WriteBatch copy of it. */
  static of(batch: Batch): WriteBatch {
    if (batch instanceof WriteBatch) return batch;
    checkBatch(batch);
    return new WriteBatch().addAll(batch);
  }

  /** Copies the operations of another batch to the end of this one. */
  addAll(batch: Batch): this {
    batch.forEach((key, value) => {
      if (value === undefined) this.delete(key);
      else this.put(key, value);
    });
    return this;
  }

  get count(): number {
    return this.#count;
  }

  get byteLength(): number {
    return this.#byteLength;
  }

  /** The buffer with the keys and values; valid until the batch changes. */
  get buffer(): RecordBuffer {
    return this.#buffer;
  }

  /** The three offsets of each operation (I1 and I2); valid until the batch changes. */
  get offsets(): Uint32Array {
    return this.#ends;
  }

  put(key: Uint8Array, value: Uint8Array): this {
    checkBytes("value", value);
    const { length } = value;
    this.#append(key, length);
    this.#buffer.bytes.set(value, this.#usedBytes);
    this.#usedBytes += length;
    this.#ends[this.#count * 3 - 1] = this.#usedBytes;
    this.#byteLength += length;
    if (length > this.#valueBytesMax) this.#valueBytesMax = length;
    return this;
  }

  delete(key: Uint8Array): this {
    this.#append(key, 0);
    this.#ends[this.#count * 3 - 1] = DELETE_MARK;
    return this;
  }

  isDelete(i: number): boolean {
    return this.#ends[i * 3 + 2] === DELETE_MARK;
  }

  /** The offset of key `i` in the buffer, a multiple of 4. Its value follows it. */
  keyStart(i: number): number {
    return this.#ends[i * 3]!;
  }

  keyLength(i: number): number {
    return this.#ends[i * 3 + 1]! - this.#ends[i * 3]!;
  }

  valueLength(i: number): number {
    const end = this.#ends[i * 3 + 2]!;
    return end === DELETE_MARK ? 0 : end - this.#ends[i * 3 + 1]!;
  }

  /** Returns the hash of key `i`, as used by hash indexes. */
  keyHash(i: number): number {
    return hashKey(this.#buffer.bytes, this.keyStart(i), this.keyLength(i));
  }

  /**
   * Returns the total size of the operations' log records. Throws ENGINE_LIMIT like `checkLimits`.
   */
  recordBytes(): number {
    if (this.#keyBytesMax > KEY_BYTES_MAX || this.#valueBytesMax > LOGGED_VALUE_BYTES_MAX) {
      this.forEach((key, value = EMPTY) => {
        checkLimits(key, value);
      });
    }
    let length = 0;
    for (let i = 0; i < this.#count; i++)
      length += recordBytes(this.keyLength(i), this.valueLength(i));
    return length;
  }

  forEach(visit: BatchVisitor): void {
    const { bytes } = this.#buffer;
    for (let i = 0; i < this.#count; i++) {
      const keyStart = this.#ends[i * 3]!;
      const valueStart = this.#ends[i * 3 + 1]!;
      const end = this.#ends[i * 3 + 2]!;
      assert(keyStart <= valueStart, "I1: a key ends where its value starts");
      visit(
        bytes.subarray(keyStart, valueStart),
        end === DELETE_MARK ? undefined : bytes.subarray(valueStart, end),
      );
    }
  }

  /** Returns a copy of the operations as plain data. */
  pack(): PackedBatch {
    const bytes = new Uint8Array((this.#usedBytes + 3) & ~3);
    bytes.set(this.#buffer.bytes.subarray(0, bytes.length));
    return { bytes, ends: this.#ends.slice(0, this.#count * 3) };
  }

  static unpack(packed: PackedBatch): WriteBatch {
    return new WriteBatch().load(packed);
  }

  /** Replaces the operations with a copy of the packed ones. */
  load({ bytes, ends }: PackedBatch<ArrayBufferLike>): this {
    this.clear();
    if (bytes.length > this.#buffer.bytes.length) this.#buffer = createRecordBuffer(bytes.length);
    if (ends.length > this.#ends.length) this.#ends = new Uint32Array(ends.length);
    this.#buffer.bytes.set(bytes);
    this.#ends.set(ends);
    this.#usedBytes = bytes.length;
    this.#count = ends.length / 3;
    for (let i = 0; i < this.#count; i++) {
      const keyLength = this.keyLength(i);
      const valueLength = this.valueLength(i);
      this.#byteLength += keyLength + valueLength;
      if (keyLength > this.#keyBytesMax) this.#keyBytesMax = keyLength;
      if (valueLength > this.#valueBytesMax) this.#valueBytesMax = valueLength;
    }
    return this;
  }

  clear(): void {
    this.#usedBytes = 0;
    this.#count = 0;
    this.#byteLength = 0;
    this.#keyBytesMax = 0;
    this.#valueBytesMax = 0;
  }

  /** Reserves space for the operation, copies its key, and stores where key and value start. */
  #append(key: Uint8Array, valueLength: number): void {
    checkBytes("key", key);
    const start = this.#usedBytes + (-this.#usedBytes & 3);
    const needed = start + key.length + valueLength;
    if (needed > this.#buffer.bytes.length) this.#grow(needed);
    if (this.#count * 3 === this.#ends.length) {
      const longer = new Uint32Array(this.#ends.length * 2);
      longer.set(this.#ends);
      this.#ends = longer;
    }
    const { bytes } = this.#buffer;
    if (key.length > LOOP_BYTES_MAX) bytes.set(key, start);
    else for (let i = 0; i < key.length; i++) bytes[start + i] = key[i]!;
    this.#usedBytes = start + key.length;
    this.#ends[this.#count * 3] = start;
    this.#ends[this.#count * 3 + 1] = this.#usedBytes;
    this.#byteLength += key.length;
    if (key.length > this.#keyBytesMax) this.#keyBytesMax = key.length;
    this.#count++;
  }

  #grow(neededBytes: number): void {
    if (neededBytes > BUFFER_BYTES_MAX) {
      const problem = `a batch must be at most ${BUFFER_BYTES_MAX} bytes, got ${neededBytes}`;
      throw new EngineError("ENGINE_LIMIT", problem);
    }
    const doubled = Math.min(BUFFER_BYTES_MAX, this.#buffer.bytes.length * 2);
    const larger = createRecordBuffer(Math.max(neededBytes, doubled));
    larger.bytes.set(this.#buffer.bytes.subarray(0, this.#usedBytes));
    this.#buffer = larger;
  }
}
