// Small maps from ids to numbers in typed arrays, with no deletion of single entries. `IdTable`
// tracks changes while a snapshot is open. `SequenceTable` tracks the sequence numbers seen during
// recovery.
//
// Invariants:
//  I1. Id 0 marks a free slot; it is never a key.

import assert from "node:assert";

// The table uses open addressing, and doubles when it is 3/4 full.

export class IdTable {
  #slots = new Uint32Array(2 * 64);
  #count = 0;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  get memoryBytes(): number {
    return this.#slots.byteLength;
  }

  /** Returns the number stored for the id, or -1. */
  get(id: number): number {
    const mask = this.#slots.length - 1;
    for (let at = findFirstSlot(id, mask); ; at = (at + 2) & mask) {
      const found = this.#slots[at]!;
      if (found === id) return this.#slots[at + 1]!;
      if (found === 0) return -1;
    }
  }

  set(id: number, value: number): void {
    assert(id > 0, "I1: id 0 is reserved for free slots");
    if (this.#count * 8 >= this.#slots.length * 3) this.#grow();
    const mask = this.#slots.length - 1;
    let at = findFirstSlot(id, mask);
    while (this.#slots[at] !== 0 && this.#slots[at] !== id) at = (at + 2) & mask;
    if (this.#slots[at] === 0) this.#count++;
    this.#slots[at] = id;
    this.#slots[at + 1] = value;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(old.length * 2);
    this.#count = 0;
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) this.set(old[at]!, old[at + 1]!);
  }
}

function findFirstSlot(id: number, mask: number): number {
  return ((Math.imul(id, 0x9e3779b1) >>> 8) << 1) & mask;
}

// Tracks the highest sequence number of each id during recovery. If a key has two records, the
// higher sequence number wins, regardless of the order of the files.

export class SequenceTable {
  readonly #indexes = new IdTable();
  #sequences = new Float64Array(1024);
  #count = 0;

  /** Records the sequence number, and returns whether it is the highest so far for this id. */
  recordIfNewest(id: number, sequence: number): boolean {
    const index = this.#indexes.get(id);
    if (index >= 0) {
      if (this.#sequences[index]! >= sequence) return false;
      this.#sequences[index] = sequence;
      return true;
    }
    if (this.#count === this.#sequences.length) {
      const larger = new Float64Array(this.#count * 2);
      larger.set(this.#sequences);
      this.#sequences = larger;
    }
    this.#indexes.set(id, this.#count);
    this.#sequences[this.#count++] = sequence;
    return true;
  }
}
