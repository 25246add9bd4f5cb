// The engine interface over one session of a driver.
//
// Calls block the event loop. Each write is a commit of its own, unless `writeGrouping` is "tick",
// as in a cluster node. The clients of a benchmark have their own threads and sessions
// (bench/measure/native/).
//
// Invariants:
//  I1. Every open cursor and snapshot is in `#readers`, so that it is released before the session.
//  I2. Nothing refers to the thread's buffer after a method has returned.

import { WriteBatch } from "../batch.ts";
import type {
  Batch,
  Cursor,
  Engine,
  EngineOptions,
  EngineStats,
  ExportedSettings,
  MaybePromise,
  ScanChunk,
  ScanOptions,
  Snapshot,
} from "../engine.ts";
import { createClosedSnapshotError, type EngineError } from "../errors.ts";
import { GatheringEngine } from "../native/gathering-engine.ts";
import {
  CHUNK_BYTES,
  CHUNK_RECORDS,
  type NativeFolder,
  sharesCommits,
} from "../native/native-engine.ts";
import { countChunkGarbage, countGarbage } from "../storage/garbage.ts";
import { createRecordBuffer, type RecordBuffer } from "../storage/record.ts";
import { type DriverDescription, restrictCapabilities } from "./description.ts";
import {
  ABSENT,
  createDriverError,
  type DriverFunctions,
  ERROR_LIMIT,
  getThreadBuffer,
  readError,
} from "./library.ts";

const EMPTY = new Uint8Array(0);
export const SeekFlag = { reverse: 1, keysOnly: 2 } as const;
const NO_CURSOR = 0;

export interface DriverSession {
  readonly description: DriverDescription;
  readonly functions: DriverFunctions;
  readonly handle: number;
  /** The session that opened the store, to which others attach. */
  readonly firstHandle: number;
  /** The duration of `rb_open`; absent for a session that has attached. */
  readonly openNs?: number;
}

/** Makes writes on other threads. Its methods copy their arguments. */
export interface WriteDelegate {
  /** Whether it has space for a write or a batch of this size. */
  canTake(bytes: number): boolean;
  /** @param value undefined for a delete */
  write(key: Uint8Array, value: Uint8Array | undefined): Promise<void>;
  batch(batch: WriteBatch): Promise<void>;
}

interface Reader {
  /** The position in the engine's list of open readers; -1 once it is closed. */
  slot: number;
  close(): void;
}

export class DriverEngine extends GatheringEngine implements Engine {
  readonly session: DriverSession;
  readonly driverEngine = this;
  writeDelegate: WriteDelegate | undefined;
  /** Ends the sessions that were attached without the engine's knowledge. */
  beforeClose: (() => void) | undefined;
  readonly #handle: number;
  readonly #get: DriverFunctions["get"];
  readonly #put: DriverFunctions["put"];
  readonly #buffer = getThreadBuffer();
  /** The start of the buffer, as long as the last value. Most values have the same length. */
  #lastValue: Uint8Array = EMPTY;
  readonly #readers: Reader[] = [];
  /** The keys of the last `getMany`, which a driver takes in the layout of a batch. */
  readonly #keys = new WriteBatch();
  #isAbandoned = false;

  constructor(session: DriverSession, options: EngineOptions, folder: NativeFolder) {
    const gathers = options.writeGrouping === "tick" && sharesCommits(options);
    const supports = restrictCapabilities(session.description.supports, options.settings);
    super({ name: session.description.name, supports }, options, folder, gathers);
    this.session = session;
    this.#handle = session.handle;
    this.#get = session.functions.get;
    this.#put = session.functions.put;
  }

  /** Whether each write must survive a loss of power. */
  get syncsWrites(): boolean {
    return this.durability === "sync" || this.durability === "group" || this.#isGuarding;
  }

  /** Reads one state of the store, unless the driver has neither `rb_get_many` nor snapshots. */
  override getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    if (keys.length < 2) return super.getMany(keys, snapshot);
    const values = this.#getTogether(keys, snapshot);
    if (values !== undefined) return values;
    if (snapshot !== undefined || !this.supports.snapshot) return super.getMany(keys, snapshot);
    // Like a get, this does not commit the writes that are being gathered.
    const own = this.#takeSnapshot();
    try {
      return super.getMany(keys, own);
    } finally {
      own.close();
    }
  }

  override put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    if (!this.writeDelegate?.canTake(key.length + value.length)) return super.put(key, value);
    this.checkAndCountWrite(key, value);
    return this.writeDelegate.write(key, value);
  }

  override delete(key: Uint8Array): MaybePromise<void> {
    if (!this.writeDelegate?.canTake(key.length)) return super.delete(key);
    this.checkAndCountWrite(key, EMPTY);
    return this.writeDelegate.write(key, undefined);
  }

  override batch(batch: Batch): MaybePromise<void> {
    // Each write has three offsets, and up to three bytes of padding.
    const isTaken = this.writeDelegate?.canTake(batch.byteLength + 15 * batch.count);
    if (!isTaken || batch.count === 0) return super.batch(batch);
    this.checkAndCountBatch(batch);
    return this.writeDelegate!.batch(WriteBatch.of(batch));
  }

  scan(options: ScanOptions = {}): DriverCursor {
    this.checkScan(options);
    if (!this.supports.scan) throw this.createUnsupportedError("scan");
    this.commitPending();
    const { gt, gte, lt, lte, limit = -1, reverse, keysOnly } = options;
    const snapshot = this.#getSnapshotHandle(options.snapshot);
    const lowerBytes = this.#appendBound(0, gt ?? gte ?? EMPTY, gt !== undefined);
    const upper = lt ?? lte;
    const upperBytes = upper ? this.#appendBound(lowerBytes, upper, lt === undefined) : -1;
    if (limit === 0 || (upper !== undefined && this.#isEmptyRange(lowerBytes, upperBytes))) {
      return new DriverCursor(this, NO_CURSOR, 0);
    }
    const flags = (reverse ? SeekFlag.reverse : 0) | (keysOnly ? SeekFlag.keysOnly : 0);
    const { seek } = this.session.functions;
    const cursor = this.check(seek(this.#handle, lowerBytes, upperBytes, flags, snapshot), "scan");
    return this.#addReader(new DriverCursor(this, cursor, limit < 0 ? Infinity : limit));
  }

  snapshot(): Snapshot {
    if (this.closed || !this.supports.snapshot) throw this.createUnsupportedError("snapshot");
    this.commitPending();
    return this.#takeSnapshot();
  }

  override async compact(): Promise<void> {
    if (this.closed || !this.supports.compact) throw this.createUnsupportedError("compact");
    this.commitPending();
    this.check(this.session.functions.compact!(this.#handle), "compact");
  }

  stats(): EngineStats {
    const common = this.getCommonStats();
    const { stats } = this.session.functions;
    if (this.closed) return common;
    const guarded = this.#isGuarding && { durability: this.supports.osOnceFlushed! };
    if (stats === undefined) return { ...common, ...guarded };
    const own: EngineStats = JSON.parse(this.#readText(stats(this.#handle), "stats"));
    const written = Object.values(own.bytesWritten ?? {}).reduce((sum, bytes) => sum + bytes, 0);
    const writeAmplification = written / this.userBytesWritten;
    const hasRatio = own.bytesWritten !== undefined && Number.isFinite(writeAmplification);
    return { ...common, ...(hasRatio && { writeAmplification }), ...own, ...guarded };
  }

  exportSettings(): ExportedSettings | undefined {
    this.assertOpen();
    const { description, functions } = this.session;
    const { exportExtension: extension } = description;
    if (extension === undefined) return undefined;
    return { extension, text: this.#readText(functions.export!(this.#handle), "export") };
  }

  /** Returns the result of a call, or throws its error. */
  check(result: number, what: string): number {
    if (result >= 0) return result;
    throw readError(result, `engine ${this.name}: ${what}`, this.dataDir);
  }

  /** Converts the negative result of another session's call to an error. */
  createError(result: number, what: string, message: string): EngineError {
    return createDriverError(result, `engine ${this.name}: ${what}`, message, this.dataDir);
  }

  /** Returns why a key and a value exceed the limits of the driver; undefined if they do not. */
  describeRefusal(key: Uint8Array, value: Uint8Array): string | undefined {
    const { minKeyBytes, maxKeyBytes, maxValueBytes } = this.supports;
    if (key.length < minKeyBytes || key.length > maxKeyBytes) {
      const range = `${minKeyBytes} to ${maxKeyBytes}`;
      return `a key has ${key.length} bytes, but only ${range} are supported`;
    }
    if (value.length <= maxValueBytes) return undefined;
    return `a value has ${value.length} bytes, but at most ${maxValueBytes} are supported`;
  }

  /** Adds the keys and values that other sessions have read and written to the statistics. */
  countUserBytes(readBytes: number, writtenBytes: number): void {
    this.userBytesRead += readBytes;
    this.userBytesWritten += writtenBytes;
  }

  /**
   * Gives the store up while another thread is blocked in a call. The driver is not called again,
   * since it might block too, and the store stays open until the process ends.
   */
  abandon(): void {
    this.closed = true;
    this.#isAbandoned = true;
  }

  /** Removes a cursor or snapshot from the open ones. Returns false if it was closed before. */
  removeReader(reader: Reader): boolean {
    if (reader.slot < 0) return false;
    const last = this.#readers.pop()!;
    if (last !== reader) this.#readers[reader.slot] = last;
    last.slot = reader.slot;
    reader.slot = -1;
    return true;
  }

  protected read(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    const state = snapshot === undefined ? 0 : this.#getSnapshotHandle(snapshot);
    this.#buffer.set(key);
    const length = this.#get(this.#handle, key.length, state);
    if (length === ABSENT) return undefined;
    if (length !== this.#lastValue.length) {
      this.#lastValue = new Uint8Array(this.#buffer.buffer, 0, this.check(length, "get"));
    }
    countGarbage(length);
    const value = Buffer.allocUnsafe(length);
    value.set(this.#lastValue);
    return value;
  }

  protected commitPut(key: Uint8Array, value: Uint8Array): void {
    this.#buffer.set(key);
    this.#buffer.set(value, key.length);
    this.check(this.#put(this.#handle, key.length, value.length, this.#sync), "put");
  }

  protected commitDelete(key: Uint8Array): void {
    this.#buffer.set(key);
    this.check(this.#put(this.#handle, key.length, -1, this.#sync), "delete");
  }

  protected commitBatch(given: Batch): void {
    countChunkGarbage(given.count);
    const { buffer, offsets, count } = WriteBatch.of(given);
    const { batch } = this.session.functions;
    this.check(batch(this.#handle, buffer.bytes, offsets, count, this.#sync), "batch");
  }

  protected async syncStore(): Promise<void> {
    if (this.closed) this.beforeClose?.();
    if (this.#isAbandoned) return;
    this.commitPending();
    if (this.syncsWrites) return;
    this.guardFlushed();
    this.check(this.session.functions.sync(this.#handle), "sync");
  }

  protected async closeStore(): Promise<void> {
    if (this.#isAbandoned) return;
    while (this.#readers.length > 0) this.#readers.at(-1)!.close();
    this.check(this.session.functions.close(this.#handle), "close");
  }

  protected override getNativeHandle(): number {
    return this.#handle;
  }

  /** Whether writes at `os` are synced, because they could otherwise destroy flushed data. */
  get #isGuarding(): boolean {
    return this.isGuarded && this.durability === "os" && this.supports.osOnceFlushed !== undefined;
  }

  get #sync(): number {
    return this.syncsWrites ? 1 : 0;
  }

  #takeSnapshot(): DriverSnapshot {
    const handle = this.check(this.session.functions.snapshot!(this.#handle), "snapshot");
    return this.#addReader(new DriverSnapshot(this, handle));
  }

  /** Checks the keys. Returns undefined if the driver cannot get all their values in one call. */
  #getTogether(keys: readonly Uint8Array[], snapshot: Snapshot | undefined) {
    for (const key of keys) this.checkKey(key);
    const { get_many: getMany } = this.session.functions;
    if (getMany === undefined) return undefined;
    const packed = this.#keys;
    packed.clear();
    for (const key of keys) packed.delete(key);
    const state = this.#getSnapshotHandle(snapshot);
    const result = getMany(this.#handle, packed.buffer.bytes, packed.offsets, keys.length, state);
    if (result === ERROR_LIMIT) return undefined;
    countGarbage(this.check(result, "getMany"));
    const lengths = new Int32Array(this.#buffer.buffer, 0, keys.length);
    let end = lengths.byteLength;
    return keys.map((key, i) => {
      const length = lengths[i]!;
      if (length === ABSENT) return undefined;
      end += length;
      this.userBytesRead += key.length + length;
      return Buffer.from(this.#buffer.subarray(end - length, end));
    });
  }

  #readText(result: number, what: string): string {
    return Buffer.from(this.#buffer.buffer, 0, this.check(result, what)).toString();
  }

  #addReader<T extends Reader>(reader: T): T {
    reader.slot = this.#readers.push(reader) - 1;
    return reader;
  }

  /** A driver would crash on a handle that it does not know. */
  #getSnapshotHandle(snapshot: Snapshot | undefined): number {
    if (snapshot === undefined) return 0;
    if (!this.supports.snapshot) throw this.createUnsupportedError("snapshot");
    if (snapshot instanceof DriverSnapshot && this.#readers[snapshot.slot] === snapshot) {
      return snapshot.handle;
    }
    throw createClosedSnapshotError();
  }

  /**
   * Copies a bound to the buffer, and returns its length there. With a NUL byte appended, it
   * becomes the next possible key. Bytes beyond the longest key do not affect the order.
   */
  #appendBound(offset: number, bound: Uint8Array, isNext: boolean): number {
    const length = Math.min(bound.length, this.supports.maxKeyBytes + 1);
    this.#buffer.set(length < bound.length ? bound.subarray(0, length) : bound, offset);
    this.#buffer[offset + length] = 0;
    return isNext && length <= this.supports.maxKeyBytes ? length + 1 : length;
  }

  #isEmptyRange(lowerBytes: number, upperBytes: number): boolean {
    const upper = this.#buffer.subarray(lowerBytes, lowerBytes + upperBytes);
    return Buffer.compare(this.#buffer.subarray(0, lowerBytes), upper) >= 0;
  }
}

class DriverSnapshot implements Snapshot, Reader {
  readonly handle: number;
  slot = -1;
  readonly #engine: DriverEngine;

  constructor(engine: DriverEngine, handle: number) {
    this.#engine = engine;
    this.handle = handle;
  }

  close(): void {
    const { functions, handle } = this.#engine.session;
    if (this.#engine.removeReader(this)) functions.release!(handle, this.handle);
  }
}

/** The memory of closed cursors, since allocating it would take longer than a short scan. */
const spareChunks: RecordBuffer[] = [];
const SPARE_CHUNKS_MAX = 4;
const SPARE_CHUNK_BYTES = 2 * CHUNK_BYTES;

/** The cursor is its own chunk: a copy of what `rb_next` left in the buffer (I2). */
class DriverCursor implements Cursor, ScanChunk, Reader {
  count = 0;
  slot = -1;
  readonly #engine: DriverEngine;
  readonly #handle: number;
  #recordsLeft: number;
  #chunk: RecordBuffer | undefined;

  constructor(engine: DriverEngine, handle: number, limit: number) {
    this.#engine = engine;
    this.#handle = handle;
    this.#recordsLeft = limit;
  }

  next(): ScanChunk | undefined {
    const engine = this.#engine;
    engine.assertOpen();
    if (this.#recordsLeft > 0 && this.slot >= 0) {
      const { functions, handle } = engine.session;
      const limit = Math.min(this.#recordsLeft, CHUNK_RECORDS);
      this.count = engine.check(functions.next(handle, this.#handle, limit), "scan");
      this.#recordsLeft -= this.count;
      if (this.count > 0) return this.#copyChunk();
    }
    this.close();
    return undefined;
  }

  key(i: number): Uint8Array {
    const { memory, words } = this.#chunk!;
    return new Uint8Array(memory, words[2 * i], words[2 * i + 1]! - words[2 * i]!);
  }

  value(i: number): Uint8Array {
    const { memory, words } = this.#chunk!;
    return new Uint8Array(memory, words[2 * i + 1], words[2 * i + 2]! - words[2 * i + 1]!);
  }

  close(): void {
    if (!this.#engine.removeReader(this)) return;
    const { functions, handle } = this.#engine.session;
    functions.end(handle, this.#handle);
    const isSpare = this.#chunk?.bytes.length === SPARE_CHUNK_BYTES;
    if (isSpare && spareChunks.length < SPARE_CHUNKS_MAX) spareChunks.push(this.#chunk!);
  }

  #copyChunk(): this {
    const bytes = getThreadBuffer();
    const at = 8 * this.count;
    const length =
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    this.#chunk ??= spareChunks.pop() ?? createRecordBuffer(SPARE_CHUNK_BYTES);
    if (length > this.#chunk.bytes.length) this.#chunk = createRecordBuffer(length);
    this.#chunk.bytes.set(bytes.subarray(0, length));
    countChunkGarbage(this.count);
    this.#engine.countRead(length - this.#chunk.words[0]!);
    return this;
  }
}
