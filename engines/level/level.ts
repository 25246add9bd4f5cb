// `ringbench/level` exposes ringbench's engines as Level databases. RingbenchLevel corresponds to
// classic-level, but works with any engine, and has the API and the behaviour of abstract-level.
// Methods with an underscore are called by abstract-level, which has already checked the arguments
// and the state, and encoded keys and values.
//
// Invariants:
//  I1. The store, with its open engine, exists exactly while the status is `open` or `closing`.
//      After a failed close it remains until the next call to `close`.

import path from "node:path";
import type { AbstractChainedBatch } from "abstract-level";
import type { Engine, EngineModule, MaybePromise } from "../engine.ts";
import { LevelBase, type Owner, type Stored, type SyncOption } from "./abstract.ts";
import { EntryIterator, type IteratorOptions, KeyIterator, ValueIterator } from "./iterators.ts";
import { LevelError, toLevelError, toLevelOpenError } from "./level-error.ts";
import {
  createLevelManifest,
  type OpenOptions,
  openLevelEngine,
  pickEngineOptions,
  pickLevelOptions,
  type RingbenchLevelOptions,
  type UserEngineOptions,
} from "./level-options.ts";
import {
  ChainedBatch,
  type ClearRange,
  type LevelOperation,
  LevelSnapshot,
  LevelStore,
} from "./level-store.ts";
import type { Format } from "./text.ts";

export type { RingbenchLevelOptions } from "./level-options.ts";

interface SnapshotOption {
  readonly snapshot?: unknown;
}

interface GetOptions extends SnapshotOption {
  readonly valueEncoding: Format;
}

/**
 * A Level database in the folder `location`, which is created if absent. Errors of the engine
 * become LevelError with a code of abstract-level, and the EngineError as `cause`.
 */
export class RingbenchLevel<K = string, V = string> extends LevelBase<K, V> {
  readonly #location: string;
  readonly #dir: string;
  readonly #module: string | EngineModule;
  readonly #engineOptions: UserEngineOptions;
  #store: LevelStore | undefined;

  /** Throws TypeError when the location is not a path, or no engine is given. */
  constructor(location: string, options: RingbenchLevelOptions<K, V>) {
    if (typeof location !== "string" || location === "") {
      throw new TypeError("The first argument 'location' must be a non-empty string");
    }
    const engine = options?.engine;
    if (typeof engine !== "string" && typeof engine?.open !== "function") {
      throw new TypeError("The option 'engine' must be the name of an engine or its module");
    }
    const manifest = createLevelManifest(typeof engine === "string" ? undefined : engine.supports);
    super(manifest, pickLevelOptions(options));
    this.#location = location;
    // Resolved now, as the working directory may change before the database is opened again.
    this.#dir = path.resolve(location);
    this.#module = engine;
    this.#engineOptions = pickEngineOptions(options);
  }

  /** The location as given. */
  get location(): string {
    return this.#location;
  }

  /** The underlying engine. Throws LEVEL_DATABASE_NOT_OPEN when the database is not open. */
  get engine(): Engine {
    return this.#requireStore().engine;
  }

  /**
   * Compacts the entire store, since engines cannot compact a range. `start` and `end` are required
   * for compatibility with classic-level. Resolves when the compaction is complete.
   */
  async compactRange<A = K>(start: A, end: A): Promise<void> {
    if (start === undefined || end === undefined) {
      throw new TypeError("The arguments 'start' and 'end' are required");
    }
    if (this.status === "opening") return this.deferAsync(() => this.compactRange(start, end));
    return this.#requireStore().compact();
  }

  async _open(options: OpenOptions): Promise<void> {
    try {
      const merged = { ...this.#engineOptions, ...options };
      this.#store = new LevelStore(await openLevelEngine(this.#dir, this.#module, merged));
    } catch (error) {
      throw toLevelError(error);
    }
  }

  async _close(): Promise<void> {
    await this.#requireStore().close();
    this.#store = undefined;
  }

  _get(key: Stored, options: GetOptions): MaybePromise<Stored | undefined> {
    return this.#requireStore().get(key, options.valueEncoding, options.snapshot);
  }

  _getSync(key: Stored, options: GetOptions): Stored | undefined {
    return this.#requireStore().getSync(key, options.valueEncoding, options.snapshot);
  }

  _getMany(keys: readonly Stored[], options: GetOptions): Promise<(Stored | undefined)[]> {
    return this.#requireStore().getMany(keys, options.valueEncoding, options.snapshot);
  }

  async _has(key: Stored, options: SnapshotOption): Promise<boolean> {
    return (await this.#requireStore().has([key], options.snapshot))[0]!;
  }

  _hasMany(keys: readonly Stored[], options: SnapshotOption): Promise<boolean[]> {
    return this.#requireStore().has(keys, options.snapshot);
  }

  _put(key: Stored, value: Stored, options: SyncOption): MaybePromise<void> {
    return this.#requireStore().put(key, value, options.sync === true);
  }

  _del(key: Stored, options: SyncOption): MaybePromise<void> {
    return this.#requireStore().delete(key, options.sync === true);
  }

  _batch(operations: readonly LevelOperation[], options: SyncOption): MaybePromise<void> {
    return this.#requireStore().batch(operations, options.sync === true);
  }

  _chainedBatch(): AbstractChainedBatch<this, K, V> {
    const batch: unknown = new ChainedBatch(this.#owner, this.#requireStore());
    return batch as AbstractChainedBatch<this, K, V>;
  }

  _clear(options: ClearRange & SyncOption): Promise<void> {
    return this.#requireStore().clear(options, options.sync === true);
  }

  _iterator(options: IteratorOptions): object {
    return new EntryIterator(this.#owner, this.engine, options);
  }

  _keys(options: IteratorOptions): object {
    return new KeyIterator(this.#owner, this.engine, options);
  }

  _values(options: IteratorOptions): object {
    return new ValueIterator(this.#owner, this.engine, options);
  }

  _snapshot(options: object): LevelSnapshot {
    try {
      return new LevelSnapshot(options, this.engine);
    } catch (error) {
      throw toLevelOpenError(error);
    }
  }

  /** This database with the type that the constructors of abstract-level expect. */
  get #owner(): Owner {
    return this as unknown as Owner;
  }

  #requireStore(): LevelStore {
    if (this.#store !== undefined) return this.#store;
    throw new LevelError("LEVEL_DATABASE_NOT_OPEN", "Database is not open");
  }
}
