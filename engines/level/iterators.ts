// The iterators of a database, for entries, keys and values. They see the state at their creation,
// or that of a given snapshot.

import type { Engine, MaybePromise, Snapshot } from "../engine.ts";
import {
  EntryIteratorBase,
  type IteratorConstructor,
  KeyIteratorBase,
  type LevelEntry,
  type Owner,
  type Stored,
  ValueIteratorBase,
} from "./abstract.ts";
import { abortError, levelError, openingError } from "./level-error.ts";
import { RangeReader, type ReadRange } from "./range-reader.ts";
import { BorrowedBytes, copyBytes, type Format } from "./text.ts";

/** Encoded bounds from abstract-level; here `gte` and `lte` take precedence over `gt` and `lt`. */
export interface RangeOptions {
  readonly gt?: Stored;
  readonly gte?: Stored;
  readonly lt?: Stored;
  readonly lte?: Stored;
  readonly reverse: boolean;
}

/** The options that abstract-level passes to `_iterator`, `_keys` and `_values`. */
export interface IteratorOptions extends RangeOptions {
  readonly keyEncoding: Format;
  readonly valueEncoding: Format;
  /** If false, entries have undefined in place of their keys; likewise for values. */
  readonly keys?: boolean;
  readonly values?: boolean;
  readonly signal?: AbortSignal;
  /** `nextv` stops after the item that exceeds this size, as in classic-level. Default: 16 KiB. */
  readonly highWaterMarkBytes?: number;
}

const HIGH_WATER_MARK_BYTES = 16 * 1024;

export const EntryIterator = iteratorOver(
  EntryIteratorBase,
  takeEntry,
  ({ values }) => values === false,
);
export const KeyIterator = iteratorOver(KeyIteratorBase, takeKey, () => true);
export const ValueIterator = iteratorOver(ValueIteratorBase, takeValue, () => false);

type ItemIterator<TBase> = new (
  db: Owner,
  engine: Engine,
  options: IteratorOptions,
  snapshot: Snapshot | undefined,
) => TBase;

/** Converts records to items that own their memory. */
interface Take<T> {
  readonly item: (record: RangeReader) => T;
  /** Returns the size of all keys and values converted so far. */
  readonly countBytes: () => number;
}

/** Copies the range, including its bounds. */
export function readRange(options: RangeOptions, keysOnly: boolean): ReadRange {
  const { gt, gte, lt, lte, reverse } = options;
  return {
    gt: gt === undefined ? undefined : copyBytes(gt),
    gte: gte === undefined ? undefined : copyBytes(gte),
    lt: lt === undefined ? undefined : copyBytes(lt),
    lte: lte === undefined ? undefined : copyBytes(lte),
    reverse,
    keysOnly,
  };
}

function iteratorOver<TBase, T>(
  Base: IteratorConstructor<TBase>,
  takeWith: (options: IteratorOptions) => Take<T>,
  keysOnly: (options: IteratorOptions) => boolean,
): ItemIterator<TBase> {
  const Reading = Base as IteratorConstructor<object>;
  class ItemIteratorOverReader extends Reading {
    readonly #items: ItemReader<T>;
    readonly #bytesMax: number;

    constructor(
      db: Owner,
      engine: Engine,
      options: IteratorOptions,
      snapshot: Snapshot | undefined,
    ) {
      // The reader is opened first, because the base constructor registers the iterator with the
      // database, which may then close it even if construction fails.
      const reader = openReader(engine, readRange(options, keysOnly(options)), snapshot);
      super(db, options);
      this.#items = new ItemReader(reader, takeWith(options), options.signal);
      this.#bytesMax = options.highWaterMarkBytes ?? HIGH_WATER_MARK_BYTES;
    }

    _next(): MaybePromise<T | undefined> {
      return this.#items.next(this.limit - this.count);
    }

    _nextv(size: number): Promise<T[]> {
      return this.#items.nextv(size, this.limit - this.count, this.#bytesMax);
    }

    _all(): Promise<T[]> {
      const most = this.limit - this.count;
      return this.#items.nextv(most, most);
    }

    _seek(target: Stored): void {
      this.#items.seek(copyBytes(target));
    }

    _close(): Promise<void> {
      return this.#items.close();
    }
  }
  return ItemIteratorOverReader as unknown as ItemIterator<TBase>;
}

/** Opens a reader immediately, so that it does not see later writes. */
function openReader(engine: Engine, range: ReadRange, snapshot: Snapshot | undefined): RangeReader {
  try {
    return new RangeReader(engine, range, snapshot);
  } catch (error) {
    throw openingError(error);
  }
}

function takeEntry(options: IteratorOptions): Take<LevelEntry> {
  const { keys = true, values = true, keyEncoding, valueEncoding } = options;
  const keyBytes = new BorrowedBytes();
  const valueBytes = new BorrowedBytes();
  return {
    item: (record) => [
      keys ? keyBytes.take(record.key(), keyEncoding) : undefined,
      values ? valueBytes.take(record.value(), valueEncoding) : undefined,
    ],
    countBytes: () => keyBytes.takenBytes + valueBytes.takenBytes,
  };
}

function takeKey({ keyEncoding }: IteratorOptions): Take<Stored> {
  const bytes = new BorrowedBytes();
  return {
    item: (record) => bytes.take(record.key(), keyEncoding),
    countBytes: () => bytes.takenBytes,
  };
}

function takeValue({ valueEncoding }: IteratorOptions): Take<Stored> {
  const bytes = new BorrowedBytes();
  return {
    item: (record) => bytes.take(record.value(), valueEncoding),
    countBytes: () => bytes.takenBytes,
  };
}

// Reads the items of Level's iterators, one per record of a range. It is shared by the iterators of
// entries, keys and values. Errors are converted to LevelError, and a signal can abort a running
// read.

class ItemReader<T> {
  readonly #reader: RangeReader;
  readonly #take: Take<T>;
  readonly #signal: AbortSignal | undefined;

  /** `converter` turns the next record into an item, and must copy any bytes that it keeps. */
  constructor(reader: RangeReader, take: Take<T>, signal: AbortSignal | undefined) {
    this.#reader = reader;
    this.#take = take;
    this.#signal = signal;
  }

  /**
   * Returns the next item, or undefined at the end. `remaining`, at least 1, is the number of items
   * that the iterator's limit still allows.
   */
  next(most: number): MaybePromise<T | undefined> {
    if (this.#signal !== undefined) return this.#nextUnlessAborted(most);
    const reader = this.#reader;
    try {
      if (!reader.ready) {
        const waiting = reader.advance(1, most);
        if (waiting !== undefined) return this.#nextAfter(waiting);
        if (!reader.ready) return undefined;
      }
      return this.#takeOne();
    } catch (error) {
      throw levelError(error);
    }
  }

  /**
   * Reads up to `size` items, where `size` is from 1 to `remaining`. Returns an empty array at the
   * end. Stops after the item that brings their total size above `bytesMax`.
   */
  async nextv(size: number, most: number, bytesMax = Number.POSITIVE_INFINITY): Promise<T[]> {
    const endBytes = this.#take.countBytes() + bytesMax;
    const reader = this.#reader;
    const items: T[] = [];
    try {
      while (items.length < size) {
        await reader.advance(size - items.length, most - items.length);
        if (this.#signal?.aborted) throw abortError();
        if (!reader.ready) break;
        const count = Math.min(reader.readyCount, size - items.length);
        for (let i = 0; i < count; i++) {
          items.push(this.#takeOne());
          if (this.#take.countBytes() > endBytes) return items;
        }
      }
    } catch (error) {
      throw levelError(error);
    }
    return items;
  }

  seek(target: Uint8Array): void {
    this.#reader.seek(target);
  }

  async close(): Promise<void> {
    try {
      await this.#reader.close();
    } catch (error) {
      throw levelError(error);
    }
  }

  #takeOne(): T {
    const item = this.#take.item(this.#reader);
    this.#reader.step();
    return item;
  }

  async #nextAfter(waiting: Promise<void>): Promise<T | undefined> {
    try {
      await waiting;
      return this.#reader.ready ? this.#takeOne() : undefined;
    } catch (error) {
      throw levelError(error);
    }
  }

  async #nextUnlessAborted(most: number): Promise<T | undefined> {
    const [item] = await this.nextv(1, most);
    return item;
  }
}
