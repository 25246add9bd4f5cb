// A sequence of decoded entries in parallel arrays: an unpacked block, or a range of a memtable.
// Scans and compactions work on such runs, so that both directions cost the same and there is no
// function call per entry.

import assert from "node:assert";
import { readLongVarint, varintBytes } from "../../storage/codecs/varint.ts";
import { sequenceAt } from "../../storage/record.ts";
import type { LogImage } from "../memtable.ts";
import { EntryKind, readBlockUint32, toEntryKind } from "./block.ts";

/** More entries than any block has. */
const ENTRIES_MAX = 2 ** 30;
const POOLED_RUNS_MAX = 32;
/** A run whose buffers have grown beyond this size is not pooled. A scan's read-ahead fits. */
const POOLED_BYTES_MAX = 288 * 1024;
const NO_BYTES = new Uint8Array(0);

export class EntryRun {
  /** The decoded keys, back to back. Unused if `keys` points to a block that stores full keys. */
  #unpackedKeys = new Uint8Array(1024);
  keys: Uint8Array = this.#unpackedKeys;
  keyStarts = new Uint32Array(64);
  keyEnds = new Uint32Array(64);
  values: Uint8Array = new Uint8Array(0);
  valueStarts = new Uint32Array(64);
  valueLengths = new Uint32Array(64);
  /** The sequence number of each entry; 0 for an entry older than every snapshot. */
  sequences = new Float64Array(64);
  /** An `EntryKind` for each entry. */
  kinds = new Uint8Array(64);
  count = 0;
  /** Whether the values are in a table block, not in the in-memory copy of a log (a log image). */
  isBlock = false;
  /**
   * The generation of the scan chunk that holds a copy of this block (0 for none), and the offset
   * of the copy in that chunk. See scan-records.ts.
   */
  copyGeneration = 0;
  copyOffset = 0;
  /** The offset of the copied keys in that scan chunk. */
  keysCopyOffset = 0;
  /** The number of values that scans have read from this block. */
  valuesRead = 0;
  /** Blocks that were read ahead, in their stored form. */
  storedBlocks: Uint8Array = NO_BYTES;
  /** The buffer of `copyBlock`; allocating one per block would cost more than decoding. */
  #blockMemory = new ArrayBuffer(0);

  keyStart(i: number): number {
    return this.keyStarts[i]!;
  }

  keyLength(i: number): number {
    return this.keyEnds[i]! - this.keyStarts[i]!;
  }

  /** The size of the buffers for keys and blocks. */
  get memoryBytes(): number {
    return this.#unpackedKeys.length + this.storedBlocks.length + this.#blockMemory.byteLength;
  }

  /** Returns a copy of the block, which the next call overwrites. */
  copyBlock(block: Uint8Array): Uint8Array {
    const { length } = block;
    if (this.#blockMemory.byteLength < length) this.#blockMemory = new ArrayBuffer(roundUp(length));
    const copy = new Uint8Array(this.#blockMemory, 0, length);
    copy.set(block);
    return copy;
  }

  /** Returns `storedBlocks`, with space for at least `length` bytes. */
  reserveStoredBlocks(length: number): Uint8Array {
    if (this.storedBlocks.length < length) this.storedBlocks = new Uint8Array(roundUp(length));
    return this.storedBlocks;
  }

  clear(values: Uint8Array): void {
    this.keys = this.#unpackedKeys;
    this.values = values;
    this.count = 0;
    this.isBlock = false;
    this.copyGeneration = 0;
    this.valuesRead = 0;
  }

  /**
   * Decodes the entries of a block, starting at offset `from`, which must be a restart point. Once
   * there are `entriesMin` entries, it stops at the next entry that stores its full key, and
   * returns the offset of that entry. Returns 0 at the end of the block.
   */
  decode(bytes: Uint8Array, baseSequence: number, from = 0, entriesMin = ENTRIES_MAX): number {
    this.clear(bytes);
    this.isBlock = true;
    const restartsAt = bytes.length - 4 - 4 * readBlockUint32(bytes, bytes.length - 4);
    assert(restartsAt > 0, "a block must have at least one entry");
    let keyEnd = 0;
    let keyStart = 0;
    let count = 0;
    for (let at = from; at < restartsAt;) {
      let shared = bytes[at++]!;
      if (shared > 127) {
        shared = this.#readLongVarint(bytes, at, shared);
        at = this.#varintEnd;
      }
      let unshared = bytes[at++]!;
      if (unshared > 127) {
        unshared = this.#readLongVarint(bytes, at, unshared);
        at = this.#varintEnd;
      }
      let tag = bytes[at++]!;
      if (tag > 127) {
        tag = this.#readLongVarint(bytes, at, tag);
        at = this.#varintEnd;
      }
      let age = bytes[at++]!;
      if (age > 127) {
        age = this.#readLongVarint(bytes, at, age);
        at = this.#varintEnd;
      }
      if (count === this.keyEnds.length) this.#growEntries();
      const needsCapacity = keyEnd + shared + unshared > this.keys.length;
      if (needsCapacity) this.#growKeys(keyEnd + shared + unshared);
      const keys = this.keys;
      for (let i = 0; i < shared; i++) keys[keyEnd + i] = keys[keyStart + i]!;
      keyStart = keyEnd;
      keyEnd += shared;
      for (let i = 0; i < unshared; i++) keys[keyEnd + i] = bytes[at + i]!;
      keyEnd += unshared;
      at += unshared;
      const valueLength = Math.floor(tag / 2);
      this.keyStarts[count] = keyStart;
      this.keyEnds[count] = keyEnd;
      this.valueStarts[count] = at;
      this.valueLengths[count] = valueLength;
      this.sequences[count] = age === 0 ? 0 : baseSequence + age - 1;
      this.kinds[count] = toEntryKind(tag);
      count++;
      at += valueLength;
      if (count < entriesMin || at === restartsAt || bytes[at] !== 0) continue;
      this.count = count;
      return at;
    }
    this.count = count;
    return 0;
  }

  /**
   * Like `decode`, for a block that stores full keys. The keys are referenced in place, not copied.
   */
  decodeFullKeys(
    bytes: Uint8Array,
    baseSequence: number,
    from = 0,
    entriesMin = ENTRIES_MAX,
  ): number {
    this.clear(bytes);
    this.isBlock = true;
    this.keys = bytes;
    // Every entry is a restart point.
    const entryCount = readBlockUint32(bytes, bytes.length - 4);
    const restartsAt = bytes.length - 4 - 4 * entryCount;
    assert(restartsAt > 0, "a block must have at least one entry");
    while (this.keyEnds.length < entryCount) this.#growEntries();
    const { keyStarts, keyEnds, valueStarts, valueLengths, sequences, kinds } = this;
    let count = 0;
    let at = from;
    while (at < restartsAt && count < entriesMin) {
      assert(bytes[at] === 0, "an entry in a block of full keys has a shared prefix");
      let length = bytes[at + 1]!;
      at += 2;
      if (length > 127) {
        length = this.#readLongVarint(bytes, at, length);
        at = this.#varintEnd;
      }
      let tag = bytes[at++]!;
      if (tag > 127) {
        tag = this.#readLongVarint(bytes, at, tag);
        at = this.#varintEnd;
      }
      let age = bytes[at++]!;
      if (age > 127) {
        age = this.#readLongVarint(bytes, at, age);
        at = this.#varintEnd;
      }
      // The tag fits in 32 bits, since a table image is at most 1 GiB.
      const valueLength = tag >>> 1;
      keyStarts[count] = at;
      at += length;
      keyEnds[count] = at;
      valueStarts[count] = at;
      valueLengths[count] = valueLength;
      sequences[count] = age === 0 ? 0 : baseSequence + age - 1;
      kinds[count] = (tag & 1) === 0 ? EntryKind.value : toEntryKind(tag);
      count++;
      at += valueLength;
    }
    this.count = count;
    return at < restartsAt ? at : 0;
  }

  /**
   * Points the run at records of a log image. Keys and values are referenced in place, not copied.
   */
  viewLog(image: LogImage, offsets: Uint32Array, count: number): void {
    const { bytes } = image.buffer;
    this.clear(bytes);
    this.keys = bytes;
    while (this.keyEnds.length < count) this.#growEntries();
    for (let i = 0; i < count; i++) {
      const offset = offsets[i]!;
      const keyStart = image.keyStart(offset);
      const keyEnd = keyStart + image.keyLength(offset);
      this.keyStarts[i] = keyStart;
      this.keyEnds[i] = keyEnd;
      this.valueStarts[i] = keyEnd;
      this.valueLengths[i] = image.valueLength(offset);
      this.sequences[i] = sequenceAt(image.buffer, offset);
      this.kinds[i] = image.isPut(offset) ? EntryKind.value : EntryKind.delete;
    }
    this.count = count;
  }

  #varintEnd = 0;

  /**
   * Reads a multi-byte varint whose first byte is `first`, and whose second byte is at `at`, and
   * sets `#varintEnd`. It duplicates the method in BlockSeeker on purpose: a shared module-level
   * function makes seeks markedly slower.
   */
  #readLongVarint(bytes: Uint8Array, at: number, first: number): number {
    const second = bytes[at]!;
    const low = (first & 127) | ((second & 127) << 7);
    this.#varintEnd = at + 1;
    if (second < 128) return low;
    const third = bytes[at + 1]!;
    this.#varintEnd = at + 2;
    if (third < 128) return low | (third << 14);
    const value = readLongVarint(bytes, at + 1, low);
    this.#varintEnd = at + varintBytes(value) - 1;
    return value;
  }

  #growKeys(needed: number): void {
    const larger = new Uint8Array(Math.max(needed, this.keys.length * 2));
    larger.set(this.keys);
    this.#unpackedKeys = larger;
    this.keys = larger;
  }

  #growEntries(): void {
    const capacity = this.keyEnds.length * 2;
    const copyInto = <T extends Uint32Array | Float64Array | Uint8Array>(old: T, larger: T): T => {
      larger.set(old);
      return larger;
    };
    this.keyStarts = copyInto(this.keyStarts, new Uint32Array(capacity));
    this.keyEnds = copyInto(this.keyEnds, new Uint32Array(capacity));
    this.valueStarts = copyInto(this.valueStarts, new Uint32Array(capacity));
    this.valueLengths = copyInto(this.valueLengths, new Uint32Array(capacity));
    this.sequences = copyInto(this.sequences, new Float64Array(capacity));
    this.kinds = copyInto(this.kinds, new Uint8Array(capacity));
  }
}

/** Rounds up to a power of two, because the next block or read is often a few bytes longer. */
function roundUp(length: number): number {
  return 2 ** Math.ceil(Math.log2(length));
}

/** Pools unused runs, since a short scan would otherwise spend most of its time allocating them. */
export class RunPool {
  readonly #free: EntryRun[] = [];

  get memoryBytes(): number {
    return this.#free.reduce((sum, run) => sum + run.memoryBytes, 0);
  }

  take(): EntryRun {
    return this.#free.pop() ?? new EntryRun();
  }

  release(run: EntryRun): void {
    // Clearing drops the run's references to its block.
    run.clear(NO_BYTES);
    if (this.#free.length < POOLED_RUNS_MAX && run.memoryBytes <= POOLED_BYTES_MAX)
      this.#free.push(run);
  }
}
