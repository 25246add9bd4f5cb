// Copies the records of a scan from memory and files.
//
// A scan remembers where it found each hot value, as a shortcut in the leaf of the ordered index:
// the record's address, and the serial number of its page (I6 in hot-records.ts). Later scans need
// neither a search nor the index entry while that record is live. Writes and evictions need not
// maintain the shortcuts.
//
// The values of consecutive keys are scattered across memory. A batch is therefore processed in
// passes, each with one memory access per record, so that the cache misses within a pass overlap.

import type { FlatChunk } from "../scan.ts";
import type { HotValues } from "../storage/hot/hot-values.ts";
import {
  type BatchReader,
  CHUNK_BYTES,
  LOCATION_WORDS,
  pushRecord,
  type RecordBatch,
} from "../storage/index/index-cursor.ts";
import { LEAF_MAX, type Leaf, SHORTCUT_WORDS } from "../storage/index/ordered-index.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { TieredValues } from "./tiered-values.ts";

export class ScanReader implements BatchReader {
  readonly #versions: VersionedIndex;
  readonly #values: TieredValues;
  readonly #countKeys: () => number;
  /** For each record of a batch, its probable address in memory, or 0. */
  readonly #addresses = new Uint32Array(LEAF_MAX);

  constructor(versions: VersionedIndex, values: TieredValues, countKeys: () => number) {
    this.#countKeys = countKeys;
    this.#versions = versions;
    this.#values = values;
  }

  readShortcuts(leaf: Leaf, firstSlot: number, step: number, count: number, chunk: FlatChunk) {
    const { records } = this.#values.getHotValues();
    const shortcuts = leaf.shortcuts!;
    const addresses = this.#addresses;
    for (let i = 0; i < count; i++) {
      addresses[i] = shortcuts[(firstSlot + step * i) * SHORTCUT_WORDS]!;
    }
    records.prefetch(addresses, count);
    for (let i = 0; i < count && chunk.byteLength < CHUNK_BYTES; i++) {
      const serial = shortcuts[(firstSlot + step * i) * SHORTCUT_WORDS + 1]!;
      if (!records.isLive(addresses[i]!, serial)) return;
      records.pushTo(chunk, addresses[i]!);
    }
  }

  read({ locations, slots, count }: RecordBatch, chunk: FlatChunk, leaf: Leaf): void {
    const hot = this.#values.getHotValues();
    const { entries } = this.#versions.index;
    // If most values are cold, the reads of files take the time, and shortcuts only take memory.
    if (2 * hot.count >= this.#countKeys())
      leaf.shortcuts ??= new Uint32Array(LEAF_MAX * SHORTCUT_WORDS);
    const { shortcuts } = leaf;
    this.#findCandidates(locations, count, hot);
    for (let i = 0; i < count; i++) {
      const id = locations[i * LOCATION_WORDS]!;
      const a = locations[i * LOCATION_WORDS + 1]!;
      const b = locations[i * LOCATION_WORDS + 2]!;
      const c = locations[i * LOCATION_WORDS + 3]!;
      const isNewest = entries.pointsTo(id, a, b);
      const address = isNewest ? this.#confirmCandidate(this.#addresses[i]!, id, hot) : 0;
      if (address === 0) {
        pushRecord(chunk, entries, id, this.#values.readForScan(id, a, b, c), 0, c);
        continue;
      }
      hot.records.pushTo(chunk, address);
      if (shortcuts === undefined) continue;
      shortcuts[slots[i]! * SHORTCUT_WORDS] = address;
      shortcuts[slots[i]! * SHORTCUT_WORDS + 1] = hot.records.pages.getPage(address).serial;
    }
  }

  /** Hashes the keys, reads their slots, and prefetches the records that these point to. */
  #findCandidates(locations: Uint32Array, count: number, hot: HotValues): void {
    const { entries } = this.#versions.index;
    const addresses = this.#addresses;
    for (let i = 0; i < count; i++) addresses[i] = entries.hashKey(locations[i * LOCATION_WORDS]!);
    for (let i = 0; i < count; i++) addresses[i] = hot.findCandidate(addresses[i]!);
    hot.records.prefetch(addresses, count);
  }

  /** Returns the address of the key's value in memory, or 0. */
  #confirmCandidate(candidate: number, id: number, hot: HotValues): number {
    if (candidate === 0) return 0;
    const { entries } = this.#versions.index;
    const page = entries.keyPage(id);
    const start = entries.keyStart(id);
    const length = entries.keyLength(id);
    const isMatch = hot.records.keyEquals(candidate, page, start, length);
    return isMatch ? candidate : hot.find(page, start, length);
  }
}
