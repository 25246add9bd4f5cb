// The iterators of a database, for entries, keys and values. They see the state at their creation,
// or that of a given snapshot.

import type { Engine, MaybePromise } from "../engine.ts";
import {
  EntryIteratorBase,
  type IteratorConstructor,
  KeyIteratorBase,
  type LevelEntry,
  type Owner,
  type Stored,
  ValueIteratorBase,
} from "./abstract.ts";
import { createLevelAbortError, toLevelError, toLevelOpenError } from "./level-error.ts";
import { LevelSnapshot } from "./level-store.ts";
import { type RangeOptions, RangeReader } from "./range-reader.ts";
import { ChunkBytesCopier, type Format } from "./text.ts";

/** The options that abstract-level passes to `_iterator`, `_keys` and `_values`. */
export interface IteratorOptions extends RangeOptions {
  readonly keyEncoding: Format;
  readonly valueEncoding: Format;
  /** If false, entries have undefined in place of their keys; likewise for values. */
  readonly keys?: boolean;
  readonly values?: boolean;
  readonly signal?: AbortSignal;
  readonly snapshot?: unknown;
  /** `nextv` stops after the item that exceeds this size, as in classic-level. Default: 16 KiB. */
  readonly highWaterMarkBytes?: number;
}

const HIGH_WATER_MARK_BYTES = 16 * 1024;

export const EntryIterator = defineIteratorClass(
  EntryIteratorBase,
  createEntryConverter,
  ({ values }) => values === false,
);
export const KeyIterator = defineIteratorClass(KeyIteratorBase, createKeyConverter, () => true);
export const ValueIterator = defineIteratorClass(
  ValueIteratorBase,
  createValueConverter,
  () => false,
);

type ItemIterator<TBase> = new (db: Owner, engine: Engine, options: IteratorOptions) => TBase;

/** Converts records to items that own their memory. */
interface ItemConverter<T> {
  readonly convert: (record: RangeReader) => T;
  /** Returns the size of all keys and values converted so far. */
  readonly countBytes: () => number;
}

function defineIteratorClass<TBase, T>(
  Base: IteratorConstructor<TBase>,
  createConverter: (options: IteratorOptions) => ItemConverter<T>,
  keysOnly: (options: IteratorOptions) => boolean,
): ItemIterator<TBase> {
  const UntypedBase = Base as IteratorConstructor<object>;
  class RangeIterator extends UntypedBase {
    readonly #items: ItemReader<T>;
    readonly #bytesMax: number;

    constructor(db: Owner, engine: Engine, options: IteratorOptions) {
      // The reader is opened first, because the base constructor registers the iterator with the
      // database, which may then close it even if construction fails.
      const reader = openReader(engine, options, keysOnly(options));
      super(db, options);
      this.#items = new ItemReader(reader, createConverter(options), options.signal);
      this.#bytesMax = options.highWaterMarkBytes ?? HIGH_WATER_MARK_BYTES;
    }

    _next(): MaybePromise<T | undefined> {
      return this.#items.next(this.limit - this.count);
    }

    _nextv(size: number): Promise<T[]> {
      return this.#items.nextv(size, this.limit - this.count, this.#bytesMax);
    }

    _all(): Promise<T[]> {
      const remaining = this.limit - this.count;
      return this.#items.nextv(remaining, remaining);
    }

    _seek(target: Stored): void {
      this.#items.seek(target);
    }

    _close(): Promise<void> {
      return this.#items.close();
    }
  }
  return RangeIterator as unknown as ItemIterator<TBase>;
}

/** Opens a reader immediately, so that it does not see later writes. */
function openReader(engine: Engine, options: IteratorOptions, keysOnly: boolean): RangeReader {
  const snapshot = LevelSnapshot.engineSnapshot(options.snapshot, engine);
  try {
    return new RangeReader(engine, options, keysOnly, snapshot);
  } catch (error) {
    throw toLevelOpenError(error);
  }
}

function createEntryConverter(options: IteratorOptions): ItemConverter<LevelEntry> {
  const { keys = true, values = true, keyEncoding, valueEncoding } = options;
  const keyBytes = new ChunkBytesCopier();
  const valueBytes = new ChunkBytesCopier();
  return {
    convert: (record) => [
      keys ? keyBytes.copy(record.key(), keyEncoding) : undefined,
      values ? valueBytes.copy(record.value(), valueEncoding) : undefined,
    ],
    countBytes: () => keyBytes.copiedBytes + valueBytes.copiedBytes,
  };
}

function createKeyConverter({ keyEncoding }: IteratorOptions): ItemConverter<Stored> {
  const bytes = new ChunkBytesCopier();
  return {
    convert: (record) => bytes.copy(record.key(), keyEncoding),
    countBytes: () => bytes.copiedBytes,
  };
}

function createValueConverter({ valueEncoding }: IteratorOptions): ItemConverter<Stored> {
  const bytes = new ChunkBytesCopier();
  return {
    convert: (record) => bytes.copy(record.value(), valueEncoding),
    countBytes: () => bytes.copiedBytes,
  };
}

// Reads the items of Level's iterators, one per record of a range. It is shared by the iterators of
// entries, keys and values. Errors are converted to LevelError, and a signal can abort a running
// read.

class ItemReader<T> {
  readonly #reader: RangeReader;
  readonly #converter: ItemConverter<T>;
  readonly #signal: AbortSignal | undefined;

  /** `converter` turns the next record into an item, and must copy any bytes that it keeps. */
  constructor(reader: RangeReader, converter: ItemConverter<T>, signal: AbortSignal | undefined) {
    this.#reader = reader;
    this.#converter = converter;
    this.#signal = signal;
  }

  /**
   * Returns the next item, or undefined at the end. `remaining`, at least 1, is the number of items
   * that the iterator's limit still allows.
   */
  next(remaining: number): MaybePromise<T | undefined> {
    if (this.#signal !== undefined) return this.#nextUnlessAborted(remaining);
    const reader = this.#reader;
    try {
      if (!reader.ready) {
        const waiting = reader.advance(1, remaining);
        if (waiting !== undefined) return this.#nextAfter(waiting);
        if (!reader.ready) return undefined;
      }
      return this.#readOne();
    } catch (error) {
      throw toLevelError(error);
    }
  }

  /**
   * Reads up to `size` items, where `size` is from 1 to `remaining`. Returns an empty array at the
   * end. Stops after the item that brings their total size above `bytesMax`.
   */
  async nextv(size: number, remaining: number, bytesMax = Number.POSITIVE_INFINITY): Promise<T[]> {
    const endBytes = this.#converter.countBytes() + bytesMax;
    const reader = this.#reader;
    const items: T[] = [];
    try {
      while (items.length < size) {
        await reader.advance(size - items.length, remaining - items.length);
        if (this.#signal?.aborted) throw createLevelAbortError();
        if (!reader.ready) break;
        const count = Math.min(reader.readyCount, size - items.length);
        for (let i = 0; i < count; i++) {
          items.push(this.#readOne());
          if (this.#converter.countBytes() > endBytes) return items;
        }
      }
    } catch (error) {
      throw toLevelError(error);
    }
    return items;
  }

  seek(target: Stored): void {
    this.#reader.seek(target);
  }

  async close(): Promise<void> {
    try {
      await this.#reader.close();
    } catch (error) {
      throw toLevelError(error);
    }
  }

  #readOne(): T {
    const item = this.#converter.convert(this.#reader);
    this.#reader.step();
    return item;
  }

  async #nextAfter(waiting: Promise<void>): Promise<T | undefined> {
    try {
      await waiting;
      return this.#reader.ready ? this.#readOne() : undefined;
    } catch (error) {
      throw toLevelError(error);
    }
  }

  async #nextUnlessAborted(remaining: number): Promise<T | undefined> {
    const [item] = await this.nextv(1, remaining);
    return item;
  }
}
