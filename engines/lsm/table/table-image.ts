// A table image is an in-memory copy of a table: all its blocks decompressed back to back, plus a
// hash index of their keys. A get then costs two CPU cache misses, one for the slot and one for the
// entry, instead of about a dozen for the filter, the index and the search within a block.
//
// The blocks have the same format as in the file, but without key prefix compression, so that each
// entry can be read on its own.
//
//   slot := 0 if empty; else hash bits (high bits), 1 + offset of the key's newest entry (low bits)
//
// Linear probing for a key starts at slot `hash * slotCount / 2^32`.
//
// An image cut the time of a cached get from 2.1 to 0.8 us. It takes 15 bytes per entry besides the
// key and value, and 0.7 s of a worker's time for a million records. The alternatives gained less.
// A hash index in each cached block made later gets 8 to 15 % faster, but the first million 18 %
// slower. Prefetching all slots of a `getMany` saved 0.15 us per key, and a get into the caller's
// buffer gained 10 % in the memory engine. Decoding ahead on another thread would make a long scan
// at best 1.5 times as fast, which a scan of images reaches too.

import { compareRanges } from "../../storage/keys.ts";
import { hashKey } from "../../storage/record.ts";
import { BlockBuilder, type BlockSeeker, EntryKind, LookupResult } from "./block.ts";
import type { EntryRun } from "./entry-run.ts";
import type { TableMetadata } from "./table-file.ts";

/** The load factor of the hash index. */
const LOAD_FACTOR = 0.7;
/** The approximate size of an entry, excluding its key and value. */
const ENTRY_OVERHEAD_BYTES = 9;
/** The maximum image size, because an offset must fit in a 32-bit slot next to some hash bits. */
const IMAGE_BYTES_MAX = 2 ** 30;

/** Estimates the memory for a table's image; infinite if the table is too large to have one. */
export function estimateTableImageBytes(metadata: TableMetadata): number {
  const bytes = estimateBlocksBytes(metadata);
  const { keyCount, blockCount, filterLength } = metadata;
  const rest = (4 * keyCount) / LOAD_FACTOR + 40 * blockCount + filterLength;
  return bytes > IMAGE_BYTES_MAX ? Number.POSITIVE_INFINITY : bytes + rest;
}

function estimateBlocksBytes({
  keyBytes,
  valueBytes,
  entryCount,
  blockCount,
}: TableMetadata): number {
  return keyBytes + valueBytes + ENTRY_OVERHEAD_BYTES * entryCount + 8 * blockCount;
}

/** The buffers of an image, in memory shared by all threads. */
export interface TableImageBuffers {
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  /** The end of each block in `bytes`. */
  readonly blockEnds: Uint32Array<SharedArrayBuffer>;
  readonly slots: Uint32Array<SharedArrayBuffer>;
}

export function sumImageBufferBytes({ bytes, blockEnds, slots }: TableImageBuffers): number {
  return bytes.byteLength + blockEnds.byteLength + slots.byteLength;
}

export class TableImage {
  /** The shared buffers, from which another thread can construct the same image. */
  readonly parts: TableImageBuffers;
  readonly bytes: Uint8Array;
  /** Creating a view from the buffer takes a third of the time of `subarray`. */
  readonly #memory: SharedArrayBuffer;
  readonly #blockEnds: Uint32Array;
  readonly #slots: Uint32Array;
  readonly #offsetBits: number;

  constructor(buffers: TableImageBuffers) {
    const { bytes, blockEnds, slots } = buffers;
    this.parts = buffers;
    this.bytes = bytes;
    this.#memory = bytes.buffer;
    this.#blockEnds = blockEnds;
    this.#slots = slots;
    this.#offsetBits = countOffsetBits(bytes);
  }

  get memoryBytes(): number {
    return sumImageBufferBytes(this.parts);
  }

  block(number: number): Uint8Array {
    const start = number === 0 ? 0 : this.#blockEnds[number - 1]!;
    return new Uint8Array(this.#memory, start, this.#blockEnds[number]! - start);
  }

  /** Finds the newest entry of the key, and leaves its position within `bytes` in `seeker`. */
  find(key: Uint8Array, hash: number, seeker: BlockSeeker): LookupResult {
    const slots = this.#slots;
    const bits = this.#offsetBits;
    const hashBits = hash << bits;
    for (let at = computeFirstSlot(hash, slots.length); ;) {
      const slot = slots[at]!;
      if (slot === 0) return LookupResult.notFound;
      if ((slot ^ hashBits) >>> bits === 0) {
        const offset = (slot & ((1 << bits) - 1)) - 1;
        const found = seeker.readAt(this.bytes, offset, key);
        if (found !== LookupResult.notFound) return found;
      }
      if (++at === slots.length) at = 0;
    }
  }
}

function countOffsetBits(bytes: Uint8Array): number {
  return 32 - Math.clz32(bytes.length);
}

function computeFirstSlot(hash: number, slotCount: number): number {
  return Math.floor((hash * slotCount) / 0x1_0000_0000);
}

function allocateSharedBytes(length: number): Uint8Array<SharedArrayBuffer> {
  return new Uint8Array(new SharedArrayBuffer(length));
}

function allocateSharedUint32s(length: number): Uint32Array<SharedArrayBuffer> {
  return new Uint32Array(new SharedArrayBuffer(4 * length));
}

/** Builds the image of a table from its blocks, which are added in order. */
export class ImageBuilder {
  readonly #baseSequence: number;
  readonly #block = new BlockBuilder(true);
  readonly #blockEnds: Uint32Array<SharedArrayBuffer>;
  #blockCount = 0;
  #bytes: Uint8Array<SharedArrayBuffer>;
  #used = 0;
  /** Two words per key: its hash, and the offset of its newest entry. */
  readonly #keys: Uint32Array;
  #keyCount = 0;

  constructor(metadata: TableMetadata) {
    this.#baseSequence = metadata.baseSequence;
    this.#blockEnds = allocateSharedUint32s(metadata.blockCount);
    this.#bytes = allocateSharedBytes(Math.ceil(estimateBlocksBytes(metadata)));
    this.#keys = new Uint32Array(2 * metadata.keyCount);
  }

  add(run: EntryRun): void {
    const { keys, values } = run;
    for (let i = 0; i < run.count; i++) {
      const start = run.keyStart(i);
      const length = run.keyLength(i);
      const isNewKey =
        i === 0 ||
        compareRanges(keys, run.keyStart(i - 1), run.keyLength(i - 1), keys, start, length) !== 0;
      if (isNewKey) {
        this.#keys[2 * this.#keyCount] = hashKey(keys, start, length);
        this.#keys[2 * this.#keyCount + 1] = this.#used + this.#block.endOffset;
        this.#keyCount++;
      }
      const sequence = run.sequences[i]!;
      // The `age` field of block.ts: the sequence number relative to the base, or 0 if zeroed.
      const storedSequence = sequence === 0 ? 0 : sequence - this.#baseSequence + 1;
      const valueLength = run.valueLengths[i]!;
      const tag = valueLength * 2 + (run.kinds[i] === EntryKind.value ? 0 : 1);
      const valueStart = run.valueStarts[i]!;
      this.#block.add(keys, start, length, tag, storedSequence, values, valueStart, valueLength);
    }
    const block = this.#block.finish();
    const end = this.#used + block.length;
    if (end > this.#bytes.length) {
      const larger = allocateSharedBytes(Math.ceil(end * 1.25));
      larger.set(this.#bytes.subarray(0, this.#used));
      this.#bytes = larger;
    }
    this.#bytes.set(block, this.#used);
    this.#used = end;
    this.#blockEnds[this.#blockCount++] = end;
  }

  finish(): TableImageBuffers {
    const slots = allocateSharedUint32s(Math.ceil(this.#keyCount / LOAD_FACTOR) + 1);
    const bits = countOffsetBits(this.#bytes);
    for (let i = 0; i < this.#keyCount; i++) {
      const hash = this.#keys[2 * i]!;
      let at = computeFirstSlot(hash, slots.length);
      while (slots[at] !== 0) if (++at === slots.length) at = 0;
      slots[at] = (hash << bits) | (this.#keys[2 * i + 1]! + 1);
    }
    return { bytes: this.#bytes, blockEnds: this.#blockEnds, slots };
  }
}
