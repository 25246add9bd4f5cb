// A binary fuse filter: each key has three slots, whose XOR is its fingerprint (Graf and Lemire:
// Binary Fuse Filters, JEA 2022). Compared with a Bloom filter, it has half the false positive rate
// in a tenth less memory, but all keys have to be known before it is built.
//
//   filter := partitionCount: u32, segmentBits: u32, partition*
//   partition := seed: i32, slots of `width` bits, zeros              all of equal length
//
// The slots of a key are in three neighbouring segments. A filter with many keys is split into
// partitions by the high bits of the hash, so that the memory to build it is bounded.
//
// Steps of building a partition:
//  1. Peeling: each key is added to its three slots. A slot with a single key is assigned to that
//     key, which is then removed from its other two slots, and so on, until no key is left.
//  2. In reverse order, each key's assigned slot is set so that the XOR of its three slots is its
//     fingerprint.
// If keys are left in step 1, the next seed is tried; if all seeds fail, the number of slots is
// increased.

import { findPartitionPoint } from "../../partition-point.ts";

const HEADER_BYTES = 8;
const SEED_BYTES = 4;
/** A slot is read as three bytes, so two bytes of padding follow the last slot. */
const PADDING_BYTES = 2;
const WIDTH_MAX = 16;
/** The number of slots per key in a large filter. */
const SLOTS_PER_KEY = 1.125;
const PARTITION_KEYS = 2 ** 20;
const SEEDS_MAX = 32;
const ARITY = 3;
/**
 * With at least eight slots per segment, the slots fill an integer number of bytes, so the slot
 * count can be derived from the length.
 */
const SEGMENT_BITS_MIN = 3;
const SEGMENT_BITS_MAX = 16;

/** Returns the fingerprint width, in bits, that fits in the given bits per key; 0 for no filter. */
export function computeFuseWidth(bitsPerKey: number): number {
  return Math.min(WIDTH_MAX, Math.floor(bitsPerKey / SLOTS_PER_KEY));
}

/**
 * Builds a filter from these key hashes, and sorts `hashes` in place. The filter is empty if there
 * are no hashes or too few bits per key.
 */
export function buildFuse(hashes: Uint32Array, bitsPerKey: number): Uint8Array {
  const width = computeFuseWidth(bitsPerKey);
  if (hashes.length === 0 || width === 0) return new Uint8Array(0);
  const keys = sortAndDeduplicate(hashes);
  for (let slack = 1; ; slack *= 1.1) {
    const filter = new FuseBuilder(keys, width, slack).build();
    if (filter !== undefined) return filter;
  }
}

/** Sorts the hashes and removes duplicates, which could never be peeled. */
function sortAndDeduplicate(hashes: Uint32Array): Uint32Array {
  hashes.sort();
  let count = 1;
  for (let i = 1; i < hashes.length; i++) {
    if (hashes[i] !== hashes[i - 1]) hashes[count++] = hashes[i]!;
  }
  return hashes.subarray(0, count);
}

/** Computes the three slots and the fingerprint of a key. */
class SlotLocator {
  readonly segmentBits: number;
  readonly #segmentLength: number;
  /** The number of slots that can be the first slot of a key. */
  readonly #firstCount: number;
  seed = 0;
  first = 0;
  second = 0;
  third = 0;
  fingerprint = 0;

  constructor(segmentBits: number, slotCount: number) {
    this.segmentBits = segmentBits;
    this.#segmentLength = 2 ** segmentBits;
    this.#firstCount = slotCount - (ARITY - 1) * this.#segmentLength;
  }

  find(hash: number): void {
    const shift = 32 - this.segmentBits;
    // Use the high bits of each product, since they depend on all bits of the input.
    const mixed = mix(hash ^ this.seed);
    const offset = Math.imul(mixed, 0x9e3779b1);
    const secondOffset = Math.imul(offset ^ (offset >>> 15), 0x85ebca6b);
    this.first = (((mixed >>> 0) * this.#firstCount) / 0x1_0000_0000) | 0;
    this.second = (this.first + this.#segmentLength) ^ (offset >>> shift);
    this.third = (this.first + 2 * this.#segmentLength) ^ (secondOffset >>> shift);
    this.fingerprint = Math.imul(secondOffset ^ (secondOffset >>> 13), 0xc2b2ae35) >>> 16;
  }
}

/** The finaliser of MurmurHash3: each bit of the result depends on all bits of the input. */
function mix(number: number): number {
  let bits = Math.imul(number ^ (number >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}

class FuseBuilder {
  readonly #keys: Uint32Array;
  readonly #width: number;
  readonly #partitionCount: number;
  readonly #slotCount: number;
  readonly #locator: SlotLocator;
  /** For each slot, the number of its keys, and the XOR of these keys. */
  readonly #counts: Uint32Array;
  readonly #keyXors: Uint32Array;
  /** A stack of slots that have had exactly one key, and are not processed yet. */
  readonly #singletonSlots: Uint32Array;
  /** The keys in the order in which they were peeled, and the slot assigned to each key. */
  readonly #peelOrder: Uint32Array;
  readonly #assignedSlots: Uint32Array;

  constructor(keys: Uint32Array, width: number, slack: number) {
    this.#keys = keys;
    this.#width = width;
    this.#partitionCount = Math.ceil(keys.length / PARTITION_KEYS);
    let maxKeys = 0;
    for (let i = 0, end = 0; i < this.#partitionCount; i++) {
      const start = end;
      end = this.#findPartitionEnd(i);
      maxKeys = Math.max(maxKeys, end - start);
    }
    // These sizes are from section 3 of the paper.
    const logarithm = Math.log(Math.max(maxKeys, 2));
    const bestBits = Math.floor(logarithm / Math.log(3.33) + 2.25);
    const segmentBits = Math.min(SEGMENT_BITS_MAX, Math.max(SEGMENT_BITS_MIN, bestBits));
    const perKey = Math.max(SLOTS_PER_KEY, 0.875 + (0.25 * Math.log(1e6)) / logarithm);
    const segments = Math.ceil((slack * perKey * maxKeys) / 2 ** segmentBits);
    this.#slotCount = Math.max(ARITY, segments) * 2 ** segmentBits;
    this.#locator = new SlotLocator(segmentBits, this.#slotCount);
    this.#counts = new Uint32Array(this.#slotCount);
    this.#keyXors = new Uint32Array(this.#slotCount);
    this.#singletonSlots = new Uint32Array(this.#slotCount);
    this.#peelOrder = new Uint32Array(maxKeys);
    this.#assignedSlots = new Uint32Array(maxKeys);
  }

  /** Returns the filter, or undefined if a partition needs more slots. */
  build(): Uint8Array | undefined {
    const partitionBytes = computePartitionBytes(this.#slotCount, this.#width);
    const filter = new Uint8Array(HEADER_BYTES + this.#partitionCount * partitionBytes);
    const header = new DataView(filter.buffer);
    header.setUint32(0, this.#partitionCount, true);
    header.setUint32(4, this.#locator.segmentBits, true);
    for (let i = 0, end = 0; i < this.#partitionCount; i++) {
      const start = end;
      end = this.#findPartitionEnd(i);
      const keys = this.#keys.subarray(start, end);
      const at = HEADER_BYTES + i * partitionBytes;
      if (!this.#peel(keys)) return undefined;
      header.setInt32(at, this.#locator.seed, true);
      this.#fill(filter, at + SEED_BYTES, keys.length);
    }
    return filter;
  }

  /** Returns the index in `#keys` at which the partition ends. */
  #findPartitionEnd(partition: number): number {
    const limit = ((partition + 1) * 0x1_0000_0000) / this.#partitionCount;
    return findPartitionPoint(this.#keys, (key) => key < limit);
  }

  /** Step 1, for the keys of a partition. Returns false if peeling fails with every seed. */
  #peel(keys: Uint32Array): boolean {
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      this.#locator.seed = Math.imul(seed, 0x9e3779b1);
      if (this.#peelOnce(keys)) return true;
    }
    return false;
  }

  #peelOnce(keys: Uint32Array): boolean {
    const locator = this.#locator;
    const counts = this.#counts;
    const keyXors = this.#keyXors;
    const singletonSlots = this.#singletonSlots;
    counts.fill(0);
    keyXors.fill(0);
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]!;
      locator.find(key);
      const { first, second, third } = locator;
      counts[first] = counts[first]! + 1;
      counts[second] = counts[second]! + 1;
      counts[third] = counts[third]! + 1;
      keyXors[first] = keyXors[first]! ^ key;
      keyXors[second] = keyXors[second]! ^ key;
      keyXors[third] = keyXors[third]! ^ key;
    }
    let waiting = 0;
    for (let slot = 0; slot < counts.length; slot++)
      if (counts[slot] === 1) singletonSlots[waiting++] = slot;
    let found = 0;
    while (waiting > 0) {
      const slot = singletonSlots[--waiting]!;
      if (counts[slot] !== 1) continue;
      const key = keyXors[slot]!;
      this.#peelOrder[found] = key;
      this.#assignedSlots[found++] = slot;
      locator.find(key);
      const { first, second, third } = locator;
      keyXors[first] = keyXors[first]! ^ key;
      keyXors[second] = keyXors[second]! ^ key;
      keyXors[third] = keyXors[third]! ^ key;
      if (--counts[first]! === 1) singletonSlots[waiting++] = first;
      if (--counts[second]! === 1) singletonSlots[waiting++] = second;
      if (--counts[third]! === 1) singletonSlots[waiting++] = third;
    }
    return found === keys.length;
  }

  /** Step 2. The slots begin at byte `from`, and must be zero. */
  #fill(filter: Uint8Array, from: number, keyCount: number): void {
    const locator = this.#locator;
    const width = this.#width;
    for (let i = keyCount - 1; i >= 0; i--) {
      const assignedSlot = this.#assignedSlots[i]!;
      locator.find(this.#peelOrder[i]!);
      const { first, second, third, fingerprint } = locator;
      // The key's assigned slot is still zero, so it does not affect the XOR.
      const bits =
        fingerprint ^
        readSlot(filter, from, first, width) ^
        readSlot(filter, from, second, width) ^
        readSlot(filter, from, third, width);
      const shifted = (bits & (2 ** width - 1)) << ((assignedSlot * width) & 7);
      const at = from + ((assignedSlot * width) >>> 3);
      filter[at] = filter[at]! | shifted;
      filter[at + 1] = filter[at + 1]! | (shifted >>> 8);
      filter[at + 2] = filter[at + 2]! | (shifted >>> 16);
    }
  }
}

/**
 * Returns the slot's value in the lowest `width` bits. The higher bits belong to the following
 * slots, and must be masked off.
 */
function readSlot(filter: Uint8Array, from: number, slot: number, width: number): number {
  const bit = slot * width;
  const at = from + (bit >>> 3);
  return (filter[at]! | (filter[at + 1]! << 8) | (filter[at + 2]! << 16)) >>> (bit & 7);
}

function computePartitionBytes(slotCount: number, width: number): number {
  return SEED_BYTES + (slotCount * width) / 8 + PADDING_BYTES;
}

/** Queries a filter that `buildFuse` has built. */
export class FuseFilter {
  readonly #filter: Uint8Array;
  readonly #seeds: Int32Array;
  readonly #mask: number;
  readonly #width: number;
  readonly #partitionCount: number;
  readonly #partitionBytes: number;
  readonly #locator: SlotLocator;

  constructor(filter: Uint8Array, width: number) {
    this.#filter = filter;
    this.#width = width;
    this.#mask = 2 ** width - 1;
    const header = new DataView(filter.buffer, filter.byteOffset, filter.length);
    this.#partitionCount = header.getUint32(0, true);
    this.#partitionBytes = (filter.length - HEADER_BYTES) / this.#partitionCount;
    this.#seeds = Int32Array.from({ length: this.#partitionCount }, (_, i) => {
      return header.getInt32(HEADER_BYTES + i * this.#partitionBytes, true);
    });
    const segmentBits = header.getUint32(4, true);
    const slotCount = ((this.#partitionBytes - SEED_BYTES - PADDING_BYTES) * 8) / width;
    this.#locator = new SlotLocator(segmentBits, slotCount);
  }

  /** Returns false only if no key with this hash was added. */
  mayContain(hash: number): boolean {
    const filter = this.#filter;
    const locator = this.#locator;
    const width = this.#width;
    const partition = Math.floor((hash * this.#partitionCount) / 0x1_0000_0000);
    const from = HEADER_BYTES + partition * this.#partitionBytes + SEED_BYTES;
    locator.seed = this.#seeds[partition]!;
    locator.find(hash);
    const bits =
      locator.fingerprint ^
      readSlot(filter, from, locator.first, width) ^
      readSlot(filter, from, locator.second, width) ^
      readSlot(filter, from, locator.third, width);
    return (bits & this.#mask) === 0;
  }
}
