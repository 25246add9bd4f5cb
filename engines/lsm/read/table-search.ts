// Finds a key in the tables of a version: in each table of level 0, and then in the one table of
// each deeper level that covers the key. A "position" is such a table or level.
//
// An overlapped search does not wait for a block or a large value that is not in the page cache,
// but is deferred (deferred-reads.ts). It copies what it needs later, since the caller may reuse
// the key, and other reads overwrite the block. An index or a filter is always read at once.

import type { MaybePromise } from "../../engine.ts";
import { ReadPool } from "../../storage/record.ts";
import { LookupResult } from "../table/block.ts";
import { type Table, TableSeeker } from "../table/table.ts";
import type { ValueFiles } from "../table/value-reader.ts";
import type { TreeVersion } from "../version.ts";
import { DeferredReads } from "./deferred-reads.ts";

type Value = Uint8Array | undefined;

export class TableSearch {
  readonly deferred = new DeferredReads();
  /** Called with the size of the key and value that a deferred get has found. */
  onDeferredFind = (_bytes: number): void => {};
  readonly #values: ValueFiles;
  readonly #seeker = new TableSeeker();
  readonly #pool = new ReadPool();

  constructor(values: ValueFiles) {
    this.#values = values;
  }

  /** Returns a copy of the newest value up to `sequence`, or undefined if there is none. */
  get(version: TreeVersion, key: Uint8Array, hash: number, sequence: number): Value {
    return this.#search(version, key, hash, sequence, 0, false) as Value;
  }

  getOverlapped(
    version: TreeVersion,
    key: Uint8Array,
    hash: number,
    sequence: number,
  ): MaybePromise<Value> {
    return this.#search(version, key, hash, sequence, 0, this.deferred.admit());
  }

  /** Releases the last block, which could otherwise keep an unused image alive. */
  forget(): void {
    this.#seeker.forget();
  }

  #search(
    version: TreeVersion,
    key: Uint8Array,
    hash: number,
    sequence: number,
    firstPosition: number,
    mayDefer: boolean,
  ): MaybePromise<Value> {
    const { levels } = version;
    const level0 = levels[0]!;
    const end = level0.length + levels.length - 1;
    for (let at = firstPosition; at < end; at++) {
      const level = at - level0.length + 1;
      if (level > 0 ? levels[level]!.length === 0 : !level0[at]!.covers(key)) continue;
      const table = level > 0 ? version.findTable(level, key) : level0[at];
      if (table === undefined) continue;
      const found = table.get(key, hash, sequence, this.#seeker, mayDefer);
      if (found === LookupResult.notFound) continue;
      if (found !== LookupResult.deferred) return this.#readValue(version, found, key, mayDefer);
      return this.#deferBlock(version, new Uint8Array(key), hash, sequence, at, table);
    }
    return undefined;
  }

  #readValue(version: TreeVersion, found: LookupResult, key: Uint8Array, mayDefer: boolean) {
    if (found === LookupResult.tombstone) return undefined;
    const { block, inBlock } = this.#seeker;
    if (found === LookupResult.value) {
      return this.#pool.copy(block, inBlock.valueStart, inBlock.valueLength);
    }
    if (!mayDefer) return this.#values.get(block, inBlock.valueStart, key.length);
    const value = this.#values.tryGet(block, inBlock.valueStart, key.length);
    return value ?? this.#deferValue(version, key.length);
  }

  /** This and the next method are separate, since a function with a closure always allocates. */
  #deferBlock(
    version: TreeVersion,
    key: Uint8Array,
    hash: number,
    sequence: number,
    at: number,
    table: Table,
  ): Promise<Value> {
    const number = this.#seeker.deferredBlock;
    return this.deferred.add(version, () => {
      const found = table.getFromBlock(number, key, sequence, this.#seeker);
      const value =
        found === LookupResult.notFound
          ? this.#search(version, key, hash, sequence, at + 1, true)
          : this.#readValue(version, found, key, true);
      if (value instanceof Uint8Array) this.onDeferredFind(key.length + value.length);
      return value;
    });
  }

  #deferValue(version: TreeVersion, keyLength: number): Promise<Value> {
    const { block, inBlock } = this.#seeker;
    const { valueStart, valueLength } = inBlock;
    const pointer = new Uint8Array(block.subarray(valueStart, valueStart + valueLength));
    return this.deferred.add(version, () => {
      const value = this.#values.get(pointer, 0, keyLength);
      this.onDeferredFind(keyLength + value.length);
      return value;
    });
  }
}
