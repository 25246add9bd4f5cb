// Reads a store's hot (in-memory) values from a thread other than the one that opened the store
// (the owner), directly from the owner's shared memory (hot-values.ts).
//
// A read uses a sequence lock (storage/index/seqlock.ts):
//  1. Read the version of the key's hash table. An odd version means that the owner is modifying
//     the table.
//  2. Find the key and copy its value. The owner may be writing to it concurrently.
//  3. Read the version again. If it is unchanged, the copy is consistent.
//
// If the value is not found, or keeps changing, the caller falls back to reading it through the
// index.
//
// These reads do not mark a value as used, so eviction is based only on the owner's reads and on
// all writes.

import { HotRecords } from "../storage/hot/hot-records.ts";
import type { HotTableUpdate } from "../storage/hot/hot-table.ts";
import { type HotUpdate, ValuePool } from "../storage/hot/hot-values.ts";
import { isUnchanged } from "../storage/index/seqlock.ts";
import { hashKey } from "../storage/record.ts";

const ATTEMPTS_MAX = 4;

export class HotReader {
  readonly #records: HotRecords;
  readonly #pool = new ValuePool();
  #shift = 31;
  #directory: (HotTableUpdate | undefined)[] = [undefined, undefined];

  /** @param budgetBytes the owner's memory budget, which determines the page size */
  constructor(budgetBytes: number) {
    this.#records = new HotRecords(budgetBytes);
  }

  applyUpdate(update: HotUpdate): void {
    if (update.kind === "hotPage") {
      this.#records.pages.applyUpdate(update);
      return;
    }
    for (; 32 - this.#shift < update.depth; this.#shift--) {
      this.#directory = this.#directory.flatMap((table) => [table, table]);
    }
    this.#directory.fill(update, update.first, update.first + update.cells);
  }

  /** Returns a copy of the key's value if it is in memory. */
  read(key: Uint8Array): Uint8Array | undefined {
    const hash = hashKey(key, 0, key.length);
    const { slots, version } = this.#directory[hash >>> this.#shift]!;
    for (let tries = 0; tries < ATTEMPTS_MAX; tries++) {
      const before = Atomics.load(version, 0);
      if ((before & 1) === 1) continue;
      const value = this.#find(slots, hash, key);
      if (isUnchanged(version, 0, before)) return value;
    }
    return undefined;
  }

  #find(slots: Uint32Array, hash: number, key: Uint8Array): Uint8Array | undefined {
    const records = this.#records;
    const mask = slots.length - 1;
    let at = (hash << 1) & mask;
    // Bound the probe sequence, because concurrent slot moves could otherwise make it endless.
    for (let left = slots.length; left > 0; left -= 2, at = (at + 2) & mask) {
      const address = slots[at + 1]!;
      if (address === 0) return undefined;
      if (slots[at] !== hash) continue;
      const words = records.pageWords(address);
      if (words === undefined || !records.keyEquals(address, key, 0, key.length)) continue;
      const start = records.valueStart(address) >>> 2;
      const length = records.valueLength(address);
      return start * 4 + length <= words.byteLength
        ? this.#pool.copy(words, start, length)
        : undefined;
    }
    return undefined;
  }
}
