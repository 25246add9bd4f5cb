// Interns the keys of a trace, so that each distinct key is stored once.

import assert from "node:assert";
import { ensureIndex } from "./growing-arrays.ts";

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const NUMBER_MASK = 2 ** 25 - 1;

/**
 * Numbers distinct keys in order of first appearance. It replaces a JavaScript Map, whose limit of
 * 2^24 entries is too low for traces.
 *
 *  I1. The bytes of key n are in `bytes` from `starts[n]` to `starts[n + 1]`.
 *  I2. `slots` is a hash table with open addressing and linear probing. A slot is 0, or has the
 *      number of a key + 1 in NUMBER_MASK and the top of its hash in the other bits, which saves
 *      most comparisons with other keys. At most half of the slots are used.
 */
export class KeyTable {
  #count = 0;
  #bytes = new Uint8Array(4096);
  #starts = new Uint32Array(512);
  #slots = new Int32Array(1024);

  get count(): number {
    return this.#count;
  }

  /** The total length of all keys. It must stay below 2^32. */
  get totalBytes(): number {
    return this.#starts[this.#count]!;
  }

  /** Returns the number of the key from `start` to `end`; a new key gets the previous `count`. */
  internBytes(bytes: Uint8Array, start: number, end: number): number {
    const hash = hashBytes(bytes, start, end);
    const slot = this.#findSlot(hash, bytes, start, end);
    if (this.#slots[slot] !== 0) return (this.#slots[slot]! & NUMBER_MASK) - 1;
    assert(this.#count < NUMBER_MASK, "I2");
    const number = this.#count++;
    const offset = this.#starts[number]! - start;
    this.#bytes = ensureIndex(this.#bytes, offset + end);
    for (let i = start; i < end; i++) this.#bytes[offset + i] = bytes[i]!;
    this.#starts = ensureIndex(this.#starts, number + 1);
    this.#starts[number + 1] = offset + end;
    this.#slots[slot] = (hash & ~NUMBER_MASK) | (number + 1);
    if (2 * this.#count === this.#slots.length) this.#doubleSlots();
    return number;
  }

  /** Returns the number of a key, or -1 if it is not in the table. */
  find(bytes: Uint8Array, start: number, end: number): number {
    const slot = this.#findSlot(hashBytes(bytes, start, end), bytes, start, end);
    return (this.#slots[slot]! & NUMBER_MASK) - 1;
  }

  /** Copies the bytes of a key to the start of `target`, and returns the key's length. */
  copy(number: number, target: Uint8Array): number {
    const start = this.#starts[number]!;
    const length = this.#starts[number + 1]! - start;
    for (let i = 0; i < length; i++) target[i] = this.#bytes[start + i]!;
    return length;
  }

  /** Returns the slot of a key, or else the free slot where it belongs. */
  #findSlot(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const entry = this.#slots[slot]!;
      if (((entry ^ hash) & ~NUMBER_MASK) !== 0) continue;
      if (this.#isKey((entry & NUMBER_MASK) - 1, bytes, start, end)) break;
    }
    return slot;
  }

  #isKey(number: number, bytes: Uint8Array, start: number, end: number): boolean {
    const from = this.#starts[number]!;
    if (this.#starts[number + 1]! - from !== end - start) return false;
    const stored = this.#bytes;
    for (let i = 0; i < end - start; i++) {
      if (stored[from + i] !== bytes[start + i]) return false;
    }
    return true;
  }

  #doubleSlots(): void {
    this.#slots = new Int32Array(2 * this.#slots.length);
    const mask = this.#slots.length - 1;
    for (let number = 0; number < this.#count; number++) {
      const hash = hashBytes(this.#bytes, this.#starts[number]!, this.#starts[number + 1]!);
      let slot = hash & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = (hash & ~NUMBER_MASK) | (number + 1);
    }
  }
}

/**
 * FNV-1a followed by MurmurHash3's final mix, without which keys that differ only in digits would
 * cluster.
 */
export function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  let hash = FNV_OFFSET;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, FNV_PRIME);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
