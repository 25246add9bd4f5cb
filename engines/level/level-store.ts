// Reads and writes of a database on its open engine. It converts keys and values to bytes, and
// errors to those of Level.
//
// Write path (`put`, `delete`, `batch`, `clear`):
//   1. encode     keys and values into reused buffers
//   2. engine     put, delete or batch, acknowledged at the engine's durability
//   3. sync       a flush, if requested and the durability is below `group`
// Read path (`get`, `getSync`, `getMany`): encode the key, call the engine, and return its result
// without copying it, as the caller already owns it.
//
// Invariants:
//  I1. The engine is closed only when no call to it is running.

import assert from "node:assert";
import { AbstractChainedBatch } from "abstract-level";
import { WriteBatch } from "../batch.ts";
import type { Engine, MaybePromise, Snapshot } from "../engine.ts";
import { canOverlapGets } from "../overlapped-get.ts";
import { type Owner, SnapshotBase, type Stored, type SyncOption } from "./abstract.ts";
import { LevelError, toLevelError, toLevelWriteError } from "./level-error.ts";
import { type RangeOptions, RangeReader } from "./range-reader.ts";
import { type Format, TextEncoding, toLevelFormat } from "./text.ts";

/** The number of keys that `clear` deletes per batch. */
const CLEAR_KEYS = 1000;
/** A batch larger than this is not reused, so that its memory is freed. */
const REUSED_BATCH_BYTES_MAX = 1024 * 1024;

/** An operation of `batch` from abstract-level; deletions have no value. */
export interface LevelOperation {
  readonly type: "put" | "del";
  readonly key: Stored;
  readonly value: Stored;
}

export interface ClearRange extends RangeOptions {
  /** The maximum number of keys to delete; -1 means no limit. Never 0. */
  readonly limit: number;
  readonly snapshot?: unknown;
}

export class LevelStore {
  readonly engine: Engine;
  readonly keys = new TextEncoding();
  readonly values = new TextEncoding();
  readonly #inFlight = new Set<Promise<unknown>>();
  /** Whether the engine acknowledges writes before they are durable. */
  readonly #syncNeedsFlush: boolean;
  readonly #overlapsGets: boolean;
  #batch = new WriteBatch();
  #isEngineClosed = false;

  constructor(engine: Engine) {
    this.engine = engine;
    this.#syncNeedsFlush = engine.durability === "memory" || engine.durability === "os";
    this.#overlapsGets = canOverlapGets(engine);
  }

  /**
   * Returns the value in the given format, or undefined. `snapshot` is the option as the user
   * passed it.
   */
  get(key: Stored, format: Format, snapshot: unknown): MaybePromise<Stored | undefined> {
    const value = this.#read(key, snapshot, this.#overlapsGets);
    if (value instanceof Promise) {
      return value.then((resolved) =>
        resolved === undefined ? undefined : toLevelFormat(resolved, format),
      );
    }
    return value === undefined ? undefined : toLevelFormat(value, format);
  }

  /** Like `get`, but synchronous. Throws LEVEL_NOT_SUPPORTED when the engine returns a promise. */
  getSync(key: Stored, format: Format, snapshot: unknown): Stored | undefined {
    const value = this.#read(key, snapshot, false);
    if (value === undefined) return undefined;
    if (!(value instanceof Promise)) return toLevelFormat(value, format);
    value.catch(() => {});
    throw new LevelError(
      "LEVEL_NOT_SUPPORTED",
      `engine ${this.engine.name} reads asynchronously and does not support getSync(); use get()`,
    );
  }

  async getMany(
    keys: readonly Stored[],
    format: Format,
    snapshot: unknown,
  ): Promise<(Stored | undefined)[]> {
    const values: (Stored | undefined)[] = new Array(keys.length);
    for (let i = 0; i < keys.length; i++) {
      let value = this.#read(keys[i]!, snapshot, false);
      if (value instanceof Promise) value = await value;
      values[i] = value === undefined ? undefined : toLevelFormat(value, format);
    }
    return values;
  }

  async has(keys: readonly Stored[], snapshot: unknown): Promise<boolean[]> {
    const values = await this.getMany(keys, "view", snapshot);
    return values.map((value) => value !== undefined);
  }

  put(key: Stored, value: Stored, sync: boolean): MaybePromise<void> {
    const keyBytes = this.keys.encode(key);
    let done: MaybePromise<void>;
    try {
      done = this.engine.put(keyBytes, this.values.encode(value));
    } catch (error) {
      throw toLevelWriteError(error, this.#isKeyOverLimit(keyBytes));
    }
    return this.#finish(done, sync);
  }

  delete(key: Stored, sync: boolean): MaybePromise<void> {
    let done: MaybePromise<void>;
    try {
      done = this.engine.delete(this.keys.encode(key));
    } catch (error) {
      throw toLevelError(error);
    }
    return this.#finish(done, sync);
  }

  batch(operations: readonly LevelOperation[], sync: boolean): MaybePromise<void> {
    const batch = this.#batch;
    batch.clear();
    for (let i = 0; i < operations.length; i++) {
      const { type, key, value } = operations[i]!;
      if (type === "put") batch.put(this.keys.encode(key), this.values.encode(value));
      else batch.delete(this.keys.encode(key));
    }
    if (batch.byteLength > REUSED_BATCH_BYTES_MAX) this.#batch = new WriteBatch();
    return this.commit(batch, sync);
  }

  commit(batch: WriteBatch, sync: boolean): MaybePromise<void> {
    let done: MaybePromise<void>;
    try {
      done = this.engine.batch(batch);
    } catch (error) {
      let overLimit = false;
      batch.forEach((key) => {
        overLimit ||= this.#isKeyOverLimit(key);
      });
      throw toLevelWriteError(error, overLimit);
    }
    return this.#finish(done, sync);
  }

  /** Deletes the current keys in the range, or those in the snapshot. Not atomic. */
  clear(range: ClearRange, sync: boolean): Promise<void> {
    return this.#track(this.#deleteRange(range, sync));
  }

  async compact(): Promise<void> {
    try {
      await this.#track(this.engine.compact());
    } catch (error) {
      throw toLevelError(error);
    }
  }

  /**
   * Waits for running calls, and closes the engine. An engine releases its folder even if closing
   * fails; so after an error the next close succeeds, and the database can be opened again.
   */
  async close(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight);
    assert(this.#inFlight.size === 0, "I1: cannot close the engine while calls are in flight");
    if (this.#isEngineClosed) return;
    this.#isEngineClosed = true;
    try {
      await this.engine.close();
    } catch (error) {
      throw toLevelError(error);
    }
  }

  #read(key: Stored, snapshot: unknown, overlaps: boolean): MaybePromise<Uint8Array | undefined> {
    const { engine } = this;
    const from = LevelSnapshot.engineSnapshot(snapshot, engine);
    try {
      const bytes = this.keys.encode(key);
      const value = overlaps ? engine.getOverlapped!(bytes, from) : engine.get(bytes, from);
      return value instanceof Promise ? this.#track(value) : value;
    } catch (error) {
      throw toLevelError(error);
    }
  }

  #finish(done: MaybePromise<void>, sync: boolean): MaybePromise<void> {
    if (sync && this.#syncNeedsFlush) return this.#track(this.#flushAfter(done));
    return done instanceof Promise ? this.#track(done) : undefined;
  }

  async #flushAfter(done: MaybePromise<void>): Promise<void> {
    await done;
    await this.engine.flush();
  }

  /** Keeps the engine open until the promise settles, and converts its error to a LevelError. */
  async #track<T>(promise: Promise<T>): Promise<T> {
    this.#inFlight.add(promise);
    try {
      return await promise;
    } catch (error) {
      throw toLevelError(error);
    } finally {
      this.#inFlight.delete(promise);
    }
  }

  async #deleteRange(range: ClearRange, sync: boolean): Promise<void> {
    const { engine } = this;
    const snapshot = LevelSnapshot.engineSnapshot(range.snapshot, engine);
    const reader = new RangeReader(engine, range, true, snapshot);
    const batch = new WriteBatch();
    let left = range.limit < 0 ? Number.POSITIVE_INFINITY : range.limit;
    try {
      while (left > 0) {
        await reader.advance(left, left);
        if (!reader.ready) break;
        batch.clear();
        while (reader.ready && batch.count < Math.min(left, CLEAR_KEYS)) {
          batch.delete(reader.key());
          reader.step();
        }
        left -= batch.count;
        await engine.batch(batch);
      }
    } finally {
      await reader.close();
    }
    if (sync && this.#syncNeedsFlush) await engine.flush();
  }

  #isKeyOverLimit(key: Uint8Array): boolean {
    const { minKeyBytes, maxKeyBytes } = this.engine.supports;
    return key.length < minKeyBytes || key.length > maxKeyBytes;
  }
}

// The engine's snapshot, with its lifetime managed by abstract-level. It is closed with the
// database, but not during a read from it.

export class LevelSnapshot extends SnapshotBase {
  readonly #engine: Engine;
  readonly #snapshot: Snapshot;

  constructor(options: object, engine: Engine) {
    // The engine's snapshot is created first, because the base constructor registers this object
    // with the database, which may close it immediately.
    const snapshot = engine.snapshot();
    super(options);
    this.#engine = engine;
    this.#snapshot = snapshot;
  }

  /**
   * Returns the engine's snapshot for the `snapshot` option of a read, or undefined if the option
   * is not set.
   */
  static engineSnapshot(option: unknown, engine: Engine): Snapshot | undefined {
    if (option === undefined || option === null) return undefined;
    if (option instanceof LevelSnapshot && option.#engine === engine) return option.#snapshot;
    throw new LevelError(
      "LEVEL_NOT_SUPPORTED",
      "the snapshot does not belong to this database; create one with db.snapshot()",
    );
  }

  protected async _close(): Promise<void> {
    this.#snapshot.close();
  }
}

// `db.batch().put(...).del(...).write()`: operations are collected in a WriteBatch, and written
// together.

export class ChainedBatch extends AbstractChainedBatch<Owner, unknown, unknown> {
  readonly #operations = new WriteBatch();
  readonly #store: LevelStore;

  constructor(db: Owner, store: LevelStore) {
    super(db);
    this.#store = store;
  }

  protected _put(key: Stored, value: Stored): void {
    this.#operations.put(this.#store.keys.encode(key), this.#store.values.encode(value));
  }

  protected _del(key: Stored): void {
    this.#operations.delete(this.#store.keys.encode(key));
  }

  protected _clear(): void {
    this.#operations.clear();
  }

  protected async _write(options: SyncOption): Promise<void> {
    await this.#store.commit(this.#operations, options.sync === true);
  }

  protected async _close(): Promise<void> {
    this.#operations.clear();
  }
}
