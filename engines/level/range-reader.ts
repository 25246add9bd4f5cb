// Reads the records of a range one by one through cursors of an engine, in either direction, with
// seeks, and always from the same state.
//
// Steps of `advance`:
//   1. pause      After many records, let the event loop run.
//   2. cursor     Open one if there is none. The first is limited to a few records, since most
//                 callers need only one or two after a seek; the next cursor has no such limit.
//   3. chunk      Read the next chunk of the cursor. If there is none, the range has ended.
//
// Invariants:
//  I1. Every cursor reads the reader's initial snapshot, also after a seek.
//  I2. At most one cursor is open, and its chunk is read completely before the next one is
//      requested.
//  I3. The position is within the chunk, or at its end.

import assert from "node:assert";
import type { Cursor, Engine, MaybePromise, ScanChunk, Snapshot } from "../engine.ts";
import { yieldToEventLoop } from "../storage/machine.ts";

/** The reader yields to the event loop after this many records. */
const RECORDS_PER_YIELD = 1000;

export interface ReadRange {
  /** The exclusive lower bound. The inclusive `gte` takes precedence, unlike in ScanOptions. */
  readonly gt?: Uint8Array | undefined;
  readonly gte?: Uint8Array | undefined;
  /** The exclusive upper bound. The inclusive `lte` takes precedence. */
  readonly lt?: Uint8Array | undefined;
  readonly lte?: Uint8Array | undefined;
  readonly reverse: boolean;
  /** Does not read values. */
  readonly keysOnly: boolean;
}

export class RangeReader {
  readonly #engine: Engine;
  readonly #reverse: boolean;
  readonly #keysOnly: boolean;
  readonly #lower: Uint8Array | undefined;
  readonly #lowerInclusive: boolean;
  readonly #upper: Uint8Array | undefined;
  readonly #upperInclusive: boolean;
  readonly #snapshot: Snapshot | undefined;
  readonly #ownsSnapshot: boolean;
  /** The key at which the next cursor starts; if set, it overrides the range's bound. */
  #from: Uint8Array | undefined;
  #fromInclusive = true;
  #cursor: Cursor | undefined;
  /** The number of records that the open cursor may still return. */
  #cursorLeft = 0;
  #isFirstCursor = true;
  #chunk: ScanChunk | undefined;
  #position = 0;
  #count = 0;
  #atEnd = false;
  #recordsSinceYield = 0;
  #closing: Promise<unknown> | undefined;

  /**
   * Without a snapshot the reader creates its own, if the engine supports it. The bounds are not
   * copied, and must not be changed later.
   */
  constructor(engine: Engine, range: ReadRange, snapshot: Snapshot | undefined) {
    this.#engine = engine;
    this.#reverse = range.reverse;
    this.#keysOnly = range.keysOnly;
    this.#lower = range.gte ?? range.gt;
    this.#lowerInclusive = range.gte !== undefined;
    this.#upper = range.lte ?? range.lt;
    this.#upperInclusive = range.lte !== undefined;
    this.#ownsSnapshot = snapshot === undefined && engine.supports.snapshot;
    this.#snapshot = this.#ownsSnapshot ? engine.snapshot() : snapshot;
  }

  /** Whether a record can be read. */
  get ready(): boolean {
    return this.#position < this.#count;
  }

  /** The number of records that can be read without another `advance`. */
  get readyCount(): number {
    return this.#count - this.#position;
  }

  /** The key of the next record. A view, valid until the next `advance`, `seek` or `close`. */
  key(): Uint8Array {
    assert(this.ready, "I3: no record is ready; call advance() first");
    return this.#chunk!.key(this.#position);
  }

  /** The value of the next record, empty with `keysOnly`. A view, like the key. */
  value(): Uint8Array {
    assert(this.ready, "I3: no record is ready; call advance() first");
    return this.#chunk!.value(this.#position);
  }

  step(): void {
    this.#position++;
  }

  /**
   * Fetches more records if none is ready; if there is still none afterwards, the range has ended.
   * `wanted` is the number of records needed now, and `remaining` the most that will ever be
   * needed. Both are at least 1, and `remaining` may be Infinity. Returns undefined if it completed
   * synchronously.
   */
  advance(wanted: number, remaining: number): Promise<void> | undefined {
    if (this.ready || this.#atEnd) return undefined;
    if (this.#recordsSinceYield >= RECORDS_PER_YIELD || this.#closing !== undefined) {
      return this.#advanceLater(wanted, remaining);
    }
    const chunk = this.#nextChunk(wanted, remaining);
    if (chunk instanceof Promise) return chunk.then((resolved) => this.#setChunk(resolved));
    this.#setChunk(chunk);
    return undefined;
  }

  /** Moves to the first record at or after the target; in reverse, at or before it. */
  seek(target: Uint8Array): void {
    this.#dropCursor();
    this.#from = Buffer.from(target);
    this.#fromInclusive = true;
    this.#isFirstCursor = true;
    this.#atEnd = !this.#contains(target);
  }

  close(): MaybePromise<void> {
    this.#atEnd = true;
    this.#dropCursor();
    if (this.#closing !== undefined) return this.#closing.then(() => this.#dropSnapshot());
    this.#dropSnapshot();
  }

  async #advanceLater(wanted: number, remaining: number): Promise<void> {
    await this.#closing;
    this.#closing = undefined;
    if (this.#recordsSinceYield >= RECORDS_PER_YIELD) {
      this.#recordsSinceYield = 0;
      await yieldToEventLoop();
    }
    this.#setChunk(await this.#nextChunk(wanted, remaining));
  }

  #nextChunk(wanted: number, remaining: number): MaybePromise<ScanChunk | undefined> {
    if (this.#cursor !== undefined && this.#cursorLeft === 0) this.#closeExhaustedCursor();
    this.#cursor ??= this.#openCursor(this.#isFirstCursor ? wanted : remaining);
    return this.#cursor.next();
  }

  /** Closes an exhausted cursor; the next one continues after its last record. */
  #closeExhaustedCursor(): void {
    this.#from = Buffer.from(this.#chunk!.key(this.#count - 1));
    this.#fromInclusive = false;
    this.#dropCursor();
  }

  #openCursor(limit: number): Cursor {
    assert(this.#cursor === undefined, "I2: a cursor is already open");
    this.#isFirstCursor = false;
    this.#cursorLeft = limit;
    const from = this.#from;
    const lower = this.#reverse ? this.#lower : (from ?? this.#lower);
    const upper = this.#reverse ? (from ?? this.#upper) : this.#upper;
    const fromLower = from !== undefined && !this.#reverse;
    const fromUpper = from !== undefined && this.#reverse;
    const lowerInclusive = fromLower ? this.#fromInclusive : this.#lowerInclusive;
    const upperInclusive = fromUpper ? this.#fromInclusive : this.#upperInclusive;
    return this.#engine.scan({
      ...(lower === undefined ? {} : lowerInclusive ? { gte: lower } : { gt: lower }),
      ...(upper === undefined ? {} : upperInclusive ? { lte: upper } : { lt: upper }),
      reverse: this.#reverse,
      limit: Number.isFinite(limit) ? limit : -1,
      keysOnly: this.#keysOnly,
      ...(this.#snapshot === undefined ? {} : { snapshot: this.#snapshot }),
    });
  }

  #setChunk(chunk: ScanChunk | undefined): void {
    assert(!this.ready, "I2: the previous chunk has unread records");
    this.#chunk = chunk;
    this.#position = 0;
    this.#count = chunk?.count ?? 0;
    this.#cursorLeft -= this.#count;
    this.#recordsSinceYield += this.#count;
    if (chunk === undefined) this.#atEnd = true;
  }

  /** Whether the key is in the range. */
  #contains(key: Uint8Array): boolean {
    if (this.#lower !== undefined) {
      const comparison = Buffer.compare(key, this.#lower);
      if (comparison < 0 || (comparison === 0 && !this.#lowerInclusive)) return false;
    }
    if (this.#upper === undefined) return true;
    const comparison = Buffer.compare(key, this.#upper);
    return comparison < 0 || (comparison === 0 && this.#upperInclusive);
  }

  #dropCursor(): void {
    const closed = this.#cursor?.close();
    // A failure is reported by the next `advance`, or by `close`.
    if (closed instanceof Promise) this.#closing = Promise.all([this.#closing, closed]);
    this.#closing?.catch(() => {});
    this.#cursor = undefined;
    this.#chunk = undefined;
    this.#position = 0;
    this.#count = 0;
  }

  #dropSnapshot(): void {
    if (this.#ownsSnapshot) this.#snapshot!.close();
  }
}
