// Counts the live keys in a stream of unordered records, in bounded memory.
//
// Steps:
//  1. A hash table stores a 64-bit hash and the newest sequence number of each key. It grows up to
//     a limit.
//  2. When the table is full at that limit, half of its keys, selected by one bit of their hash,
//     are removed and deferred. The pass continues with the other half.
//  3. The deferred keys need another pass over all records (`nextPass`), and may be halved again.
//
// Two keys with the same hash count as one. With a hundred million keys, the probability of any
// such collision is 1 in 3000.

import { hashKey } from "../storage/record.ts";

const SLOTS_MAX = 2 ** 20;
const SLOTS_INITIAL = 256;
const GROWTH = 4;
const FREE = -1;

/** A partition of the keys: those for which `secondHash & mask` equals `value`. */
interface Partition {
  readonly mask: number;
  readonly value: number;
}

export class LiveKeys {
  readonly #slotsMax: number;
  #slotMask = 0;
  #countMax = 0;
  #firstHashes = new Uint32Array(0);
  #secondHashes = new Uint32Array(0);
  /** Twice the key's sequence number, plus 1 if it has a value; or FREE. */
  #states = new Float64Array(0);
  #count = 0;
  #partition: Partition = { mask: 0, value: 0 };
  readonly #deferred: Partition[] = [];
  #live = 0;

  /** `slotsMax` is a power of two; each slot takes 16 bytes. */
  constructor(slotsMax = SLOTS_MAX) {
    this.#slotsMax = slotsMax;
    this.#resize(Math.min(SLOTS_INITIAL, slotsMax));
  }

  /** Adds a record of the key `bytes[start..start + length)`. The highest sequence number wins. */
  addRecord(
    bytes: Uint8Array,
    start: number,
    length: number,
    sequence: number,
    isPut: boolean,
  ): void {
    const second = secondHash(bytes, start, length);
    if (!this.#covers(second)) return;
    const first = hashKey(bytes, start, length);
    const slot = this.#find(first, second);
    const known = this.#states[slot]!;
    const state = 2 * sequence + (isPut ? 1 : 0);
    if (known !== FREE) {
      if (sequence > Math.floor(known / 2)) this.#states[slot] = state;
      return;
    }
    this.#set(slot, first, second, state);
    if (this.#count <= this.#countMax) return;
    const slots = this.#states.length;
    if (slots < this.#slotsMax) this.#resize(Math.min(GROWTH * slots, this.#slotsMax));
    else this.#halve();
  }

  /**
   * Counts a live key from a source older than all records (a table), unless a record overrides it.
   * Call it once per key, after all records of the pass.
   */
  addOlderKey(bytes: Uint8Array, start: number, length: number): void {
    const second = secondHash(bytes, start, length);
    if (!this.#covers(second)) return;
    const slot = this.#find(hashKey(bytes, start, length), second);
    if (this.#states[slot] === FREE) this.#live++;
  }

  /** Ends a pass. If it returns true, all records must be added again for the next pass. */
  nextPass(): boolean {
    for (const state of this.#states) if (state !== FREE && state % 2 === 1) this.#live++;
    this.#states.fill(FREE);
    this.#count = 0;
    const next = this.#deferred.pop();
    if (next !== undefined) this.#partition = next;
    return next !== undefined;
  }

  /** The number of live keys; valid after the last pass. */
  get live(): number {
    return this.#live;
  }

  #covers(second: number): boolean {
    return (second & this.#partition.mask) === this.#partition.value;
  }

  #find(first: number, second: number): number {
    let slot = first & this.#slotMask;
    while (
      this.#states[slot] !== FREE &&
      (this.#firstHashes[slot] !== first || this.#secondHashes[slot] !== second)
    ) {
      slot = (slot + 1) & this.#slotMask;
    }
    return slot;
  }

  #set(slot: number, first: number, second: number, state: number): void {
    this.#firstHashes[slot] = first;
    this.#secondHashes[slot] = second;
    this.#states[slot] = state;
    this.#count++;
  }

  /** Moves all entries to a table of this size. */
  #resize(slots: number): void {
    const first = this.#firstHashes;
    const second = this.#secondHashes;
    const states = this.#states;
    this.#slotMask = slots - 1;
    this.#countMax = Math.floor(slots * 0.85);
    this.#firstHashes = new Uint32Array(slots);
    this.#secondHashes = new Uint32Array(slots);
    this.#states = new Float64Array(slots).fill(FREE);
    this.#count = 0;
    for (let i = 0; i < states.length; i++) {
      if (states[i] === FREE) continue;
      this.#set(this.#find(first[i]!, second[i]!), first[i]!, second[i]!, states[i]!);
    }
  }

  /** Step 2: defers half of the current partition to a later pass. */
  #halve(): void {
    const { mask, value } = this.#partition;
    const bit = mask + 1;
    this.#partition = { mask: mask + bit, value };
    this.#deferred.push({ mask: mask + bit, value: value + bit });
    // Start after a free slot, so that no entry is shifted into a slot that was already visited.
    const start = this.#states.indexOf(FREE) + 1;
    for (let i = start; i < start + this.#states.length;) {
      const slot = i & this.#slotMask;
      if (this.#states[slot] === FREE || this.#covers(this.#secondHashes[slot]!)) i++;
      else this.#remove(slot);
    }
  }

  /** Frees the slot, and shifts later entries back towards their home slots. */
  #remove(slot: number): void {
    const slotMask = this.#slotMask;
    let free = slot;
    for (let next = (free + 1) & slotMask; this.#states[next] !== FREE;) {
      const home = this.#firstHashes[next]! & slotMask;
      if (((next - home) & slotMask) >= ((next - free) & slotMask)) {
        this.#firstHashes[free] = this.#firstHashes[next]!;
        this.#secondHashes[free] = this.#secondHashes[next]!;
        this.#states[free] = this.#states[next]!;
        free = next;
      }
      next = (next + 1) & slotMask;
    }
    this.#states[free] = FREE;
    this.#count--;
  }
}

/** FNV-1a with a final mix, which is independent of `hashKey`. */
function secondHash(bytes: Uint8Array, start: number, length: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = start; i < start + length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}
