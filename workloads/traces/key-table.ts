// Interns the keys of a trace, so that each distinct key is stored once.

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/**
 * Numbers distinct keys in order of first appearance. It replaces a JavaScript Map, whose limit of
 * 2^24 entries is too low for traces.
 *
 *  I1. The bytes of key n are in `bytes` from `starts[n]` to `starts[n + 1]`; `hashes[n]` is their
 *  hash.
 *  I2. `slots` is a hash table with open addressing and linear probing: a slot contains the number
 *  of a key + 1, or 0. At most half of the slots are used.
 */
export class KeyTable {
  #count = 0;
  #bytes = Buffer.alloc(4096);
  #starts = new Uint32Array(512);
  #hashes = new Uint32Array(512);
  #slots = new Uint32Array(1024);

  get count(): number {
    return this.#count;
  }

  /** Returns the number of a key; a new key gets the previous `count`. */
  intern(key: string): number {
    const start = this.#starts[this.#count]!;
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    const requiredBytes = start + 3 * key.length;
    if (requiredBytes > this.#bytes.length)
      this.#bytes = Buffer.concat([this.#bytes], 2 * requiredBytes);
    const end = start + this.#bytes.write(key, start);
    const hash = hashBytes(this.#bytes, start, end);
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const number = this.#slots[slot]! - 1;
      if (this.#hashes[number] === hash && this.#isKey(number, start, end)) return number;
    }
    this.#slots[slot] = this.#count + 1;
    this.#hashes[this.#count] = hash;
    this.#count++;
    if (this.#starts.length === this.#count) this.#grow();
    this.#starts[this.#count] = end;
    return this.#count - 1;
  }

  /** Copies the bytes of a key to the start of `target`, and returns the key's length. */
  copy(number: number, target: Uint8Array): number {
    const start = this.#starts[number]!;
    const length = this.#starts[number + 1]! - start;
    for (let i = 0; i < length; i++) target[i] = this.#bytes[start + i]!;
    return length;
  }

  #isKey(number: number, start: number, end: number): boolean {
    const from = this.#starts[number]!;
    if (this.#starts[number + 1]! - from !== end - start) return false;
    for (let i = 0; i < end - start; i++) {
      if (this.#bytes[from + i] !== this.#bytes[start + i]) return false;
    }
    return true;
  }

  #grow(): void {
    this.#starts = doubleCapacity(this.#starts);
    this.#hashes = doubleCapacity(this.#hashes);
    this.#slots = new Uint32Array(2 * this.#slots.length);
    const mask = this.#slots.length - 1;
    for (let number = 0; number < this.#count; number++) {
      let slot = this.#hashes[number]! & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = number + 1;
    }
  }
}

/**
 * FNV-1a followed by MurmurHash3's final mix, without which keys that differ only in digits would
 * cluster.
 */
function hashBytes(bytes: Uint8Array, start: number, end: number): number {
  let hash = FNV_OFFSET;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, FNV_PRIME);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Copies the numbers into an array of twice the length. */
export function doubleCapacity(numbers: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> {
  const copy = new Uint32Array(2 * numbers.length);
  copy.set(numbers);
  return copy;
}
