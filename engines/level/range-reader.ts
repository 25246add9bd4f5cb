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
import type { Cursor, Engine, MaybePromise, ScanChunk, ScanOptions, Snapshot } from "../engine.ts";
import { yieldToEventLoop } from "../storage/machine.ts";
import type { Stored } from "./abstract.ts";

/** The reader yields to the event loop after this many records. */
const RECORDS_PER_YIELD = 1000;

/** Encoded bounds from abstract-level; here `gte` and `lte` take precedence over `gt` and `lt`. */
export interface RangeOptions {
  readonly gt?: Stored;
  readonly gte?: Stored;
  readonly lt?: Stored;
  readonly lte?: Stored;
  readonly reverse: boolean;
}

/** At most one bound, in the form that an engine takes. */
type Bound = Pick<ScanOptions, "gt" | "gte" | "lt" | "lte">;

export class RangeReader {
  readonly #engine: Engine;
  readonly #reverse: boolean;
  readonly #keysOnly: boolean;
  readonly #lower: Bound = {};
  readonly #upper: Bound = {};
  readonly #snapshot: Snapshot | undefined;
  readonly #ownsSnapshot: boolean;
  /** The next cursor starts here. At first, this is one of the range's bounds. */
  #from: Bound;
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

  /** Copies the bounds. Without a snapshot, it creates its own if the engine supports that. */
  constructor(engine: Engine, range: RangeOptions, keysOnly: boolean, snapshot?: Snapshot) {
    const { gt, gte, lt, lte, reverse } = range;
    this.#engine = engine;
    this.#reverse = reverse;
    this.#keysOnly = keysOnly;
    if (gte !== undefined) this.#lower = { gte: Buffer.from(gte) };
    else if (gt !== undefined) this.#lower = { gt: Buffer.from(gt) };
    if (lte !== undefined) this.#upper = { lte: Buffer.from(lte) };
    else if (lt !== undefined) this.#upper = { lt: Buffer.from(lt) };
    this.#from = reverse ? this.#upper : this.#lower;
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
  seek(target: Stored): void {
    const key = Buffer.from(target);
    this.#dropCursor();
    this.#from = this.#reverse ? { lte: key } : { gte: key };
    this.#isFirstCursor = true;
    this.#atEnd = !this.#contains(key);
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
    const last = Buffer.from(this.#chunk!.key(this.#count - 1));
    this.#from = this.#reverse ? { lt: last } : { gt: last };
    this.#dropCursor();
  }

  #openCursor(limit: number): Cursor {
    assert(this.#cursor === undefined, "I2: a cursor is already open");
    this.#isFirstCursor = false;
    this.#cursorLeft = limit;
    return this.#engine.scan({
      ...this.#from,
      ...(this.#reverse ? this.#lower : this.#upper),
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
    const { gt, gte } = this.#lower;
    const { lt, lte } = this.#upper;
    return (
      (gt === undefined || Buffer.compare(key, gt) > 0) &&
      (gte === undefined || Buffer.compare(key, gte) >= 0) &&
      (lt === undefined || Buffer.compare(key, lt) < 0) &&
      (lte === undefined || Buffer.compare(key, lte) <= 0)
    );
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
