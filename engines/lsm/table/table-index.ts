// The in-memory index of a table holds the offset of each block and a lower bound on its keys.
//
// All keys of a table share the common prefix of its smallest and largest keys, so the next four
// bytes distinguish most bounds. The search compares those bytes as numbers, and compares full keys
// only if they are equal.

import assert from "node:assert";
import { VarintReader } from "../../storage/codecs/varint.ts";
import { compareRanges, countCommonPrefix } from "../../storage/keys.ts";
import { EntryRun } from "./entry-run.ts";

export class TableIndex {
  /** The file offset of each block, followed by the end offset of the last block. */
  readonly offsets: Float64Array;
  readonly #commonLength: number;
  readonly #abbreviatedKeys: Uint32Array;
  readonly #bounds: Uint8Array;
  readonly #boundEnds: Uint32Array;

  /** `block` is the index block; `smallest` and `largest` are the table's key bounds. */
  constructor(block: Uint8Array, smallest: Uint8Array, largest: Uint8Array) {
    const run = new EntryRun();
    run.decode(block, 0);
    const { count } = run;
    this.offsets = new Float64Array(count + 1);
    this.#boundEnds = run.keyEnds.slice(0, count);
    this.#bounds = run.keys.slice(0, this.#boundEnds[count - 1]);
    this.#abbreviatedKeys = new Uint32Array(count);
    const lengthMax = Math.min(smallest.length, largest.length);
    this.#commonLength = countCommonPrefix(smallest, 0, largest, 0, lengthMax);
    const value = new VarintReader(run.values, 0);
    for (let i = 0; i < count; i++) {
      value.at = run.valueStarts[i]!;
      this.offsets[i + 1] = this.offsets[i]! + value.next();
      this.#abbreviatedKeys[i] = abbreviateKey(
        run.keys,
        run.keyStart(i),
        run.keyLength(i),
        this.#commonLength,
      );
    }
  }

  get blockCount(): number {
    return this.#abbreviatedKeys.length;
  }

  get memoryBytes(): number {
    return (
      this.offsets.byteLength +
      this.#abbreviatedKeys.byteLength +
      this.#bounds.byteLength +
      this.#boundEnds.byteLength
    );
  }

  /** Returns the only block that can hold the key, which is within the table's range. */
  findBlock(key: Uint8Array): number {
    const abbreviated = abbreviateKey(key, 0, key.length, this.#commonLength);
    let low = 0;
    let high = this.#abbreviatedKeys.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const bound = this.#abbreviatedKeys[middle]!;
      if (bound < abbreviated || (bound === abbreviated && this.#isBoundAtOrBefore(middle, key)))
        low = middle;
      else high = middle - 1;
    }
    assert(low < this.#abbreviatedKeys.length, "a table must have at least one block");
    return low;
  }

  #isBoundAtOrBefore(i: number, key: Uint8Array): boolean {
    const start = i === 0 ? 0 : this.#boundEnds[i - 1]!;
    const length = this.#boundEnds[i]! - start;
    return compareRanges(this.#bounds, start, length, key, 0, key.length) <= 0;
  }
}

/** Returns the four key bytes starting at `from` as a big-endian number, padded with zeros. */
function abbreviateKey(bytes: Uint8Array, start: number, length: number, from: number): number {
  let abbreviated = 0;
  for (let i = from; i < from + 4; i++)
    abbreviated = (abbreviated << 8) | (i < length ? bytes[start + i]! : 0);
  return abbreviated >>> 0;
}
