// The file format of a table: blocks with checksums, and at the end facts about the table, which
// can be read without its entries.
//
//   stored := payload, type: u8, checksum: u32                        a block in the file
//   tail   := numbers as varints (FACT_NAMES), smallest key, largest key; stored as a block;
//             from format 2 on the value files that the table points to; in 3 the kind of filter
//   footer := tailOffset: u64 (low word first), tailStoredLength: u32, format: u32,
//             magic: u32 "RBST"
//
// The type says what the payload is: 0 the block itself; 1 its length (u32) and the block as LZ4
// compressed it. The checksum is XXH32 over payload and type, seeded with the file's id and the
// block's offset (storage/record.ts), so that a block in the wrong place does not verify. It is
// checked before anything is decompressed.
//
// The footer has no checksum: a wrong offset, or a wrong length, leads to a tail that does not
// verify.

import { corruption, ioError } from "../errors.ts";
import type { File } from "../storage/filesystem.ts";
import { compressBlock, uncompressBlock } from "../storage/lz4.ts";
import { checksumBytes, placeSeed } from "../storage/record.ts";
import { VARINT_BYTES_MAX, VarintReader, writeVarint } from "../storage/varint.ts";
import { wordAt } from "./block.ts";
import type { FilterFacts } from "./filter.ts";
import type { ValueUse } from "./value-file.ts";

/** The size of a stored block beyond its payload. */
const TRAILER_BYTES = 5;
const TYPE_PLAIN = 0;
const TYPE_LZ4 = 1;

/** Blocks that compress to more than this share are stored uncompressed. */
const WORTHWHILE = 7 / 8;

/**
 * Encodes the block for `offset` of file `fileId`. The next call or read overwrites the result:
 * a buffer for each block would be garbage, which each thread that compacts keeps for a while.
 */
export function encodeStored(
  block: Uint8Array,
  fileId: number,
  offset: number,
  compress: boolean,
): Uint8Array {
  const packed = compress ? compressBlock(block) : undefined;
  const isPacked = packed !== undefined && packed.length < block.length * WORTHWHILE;
  const payload = isPacked ? packed : block;
  const length = payload.length + TRAILER_BYTES;
  const stored = scratchFor(length).subarray(0, length);
  stored.set(payload);
  stored[payload.length] = isPacked ? TYPE_LZ4 : TYPE_PLAIN;
  const checked = stored.subarray(0, payload.length + 1);
  putWord(stored, payload.length + 1, checksumBytes(checked, placeSeed(fileId, offset)));
  return stored;
}

function putWord(bytes: Uint8Array, at: number, word: number): void {
  bytes[at] = word;
  bytes[at + 1] = word >>> 8;
  bytes[at + 2] = word >>> 16;
  bytes[at + 3] = word >>> 24;
}

/** A shared buffer for bytes that are copied or decoded at once. */
let scratch = new Uint8Array(64 * 1024);

/** Longer blocks get their own buffer. */
const SCRATCH_BYTES_MAX = 4 * 1024 * 1024;

function scratchFor(length: number): Uint8Array {
  if (length <= scratch.length) return scratch;
  const larger = new Uint8Array(length);
  if (length <= SCRATCH_BYTES_MAX) scratch = larger;
  return larger;
}

/** Reads blocks. */
export class BlockReader {
  #file: File;
  #fileId: number;
  #ahead: Uint8Array = new Uint8Array(0);
  /** For the blocks of `decodeAhead`, as buffers of their own cost more than decoding them. */
  #block: Uint8Array = new Uint8Array(0);

  constructor(file: File, fileId: number) {
    this.#file = file;
    this.#fileId = fileId;
  }

  /** Switches to another file, with the same buffer. */
  moveTo(file: File, fileId: number): void {
    this.#file = file;
    this.#fileId = fileId;
  }

  /** Returns a copy of the block whose stored form is at `offset`. Throws ENGINE_CORRUPTION. */
  read(offset: number, storedLength: number): Uint8Array {
    const buffer = scratchFor(storedLength);
    this.#fill(buffer, offset, storedLength);
    return this.#decode(buffer, 0, offset, storedLength);
  }

  /** Reads `length` bytes of stored blocks at once, for `decodeAhead`. */
  readAhead(offset: number, length: number): void {
    if (this.#ahead.length < length) {
      // A power of two, since the next read is often a few bytes longer.
      this.#ahead = new Uint8Array(2 ** Math.ceil(Math.log2(length)));
    }
    this.#fill(this.#ahead, offset, length);
  }

  /**
   * Decodes the block at `at` in the result of `readAhead`, and at `offset` in the file. The next
   * call overwrites it.
   */
  decodeAhead(at: number, offset: number, storedLength: number): Uint8Array {
    const block = this.#decode(this.#ahead, at, offset, storedLength, this.#block);
    if (block.length > this.#block.length) this.#block = new Uint8Array(2 * block.length);
    return block;
  }

  #fill(buffer: Uint8Array, offset: number, length: number): void {
    let count: number;
    try {
      count = this.#file.readSync(buffer, 0, length, offset);
    } catch (cause) {
      throw ioError(cause, `cannot read ${this.#file.path}`, this.#file.path);
    }
    if (count < length) throw corruption(this.#file.path, offset + count, "a block is cut short");
  }

  /** Returns the block in `target` if that is long enough, else in an array of its own. */
  #decode(
    buffer: Uint8Array,
    at: number,
    offset: number,
    storedLength: number,
    target?: Uint8Array,
  ): Uint8Array {
    const end = at + storedLength - TRAILER_BYTES;
    const checked = buffer.subarray(at, end + 1);
    const checksum = checksumBytes(checked, placeSeed(this.#fileId, offset));
    if (storedLength <= TRAILER_BYTES || checksum !== wordAt(buffer, end + 1)) {
      throw corruption(this.#file.path, offset, "a block does not verify");
    }
    const type = buffer[end]!;
    if (type === TYPE_PLAIN) return copyOf(buffer.subarray(at, end), target);
    if (type !== TYPE_LZ4) throw corruption(this.#file.path, offset, `block type ${type}`);
    const block = uncompressBlock(buffer.subarray(at, end), target);
    if (block === undefined) throw corruption(this.#file.path, offset, "a block is not valid LZ4");
    return block;
  }
}

function copyOf(bytes: Uint8Array, target: Uint8Array | undefined): Uint8Array {
  if (target === undefined || target.length < bytes.length) return bytes.slice();
  target.set(bytes);
  return target.subarray(0, bytes.length);
}

const FOOTER_BYTES = 20;
const MAGIC = 0x54534252; // "RBST" in little-endian
/** Older releases read `plain` tables, then those that point to value files, and not the last. */
const Format = { plain: 1, values: 2, filterKind: 3 } as const;

/** The names of the numbers in the tail, in their order. */
const FACT_NAMES = [
  "indexOffset",
  "indexLength",
  "filterOffset",
  "filterLength",
  "filterProbes",
  "blockCount",
  "keyCount",
  "entryCount",
  "deleteCount",
  "keyBytes",
  "valueBytes",
  "baseSequence",
  "minSequence",
  "maxSequence",
] as const;

export interface TableFacts extends FilterFacts {
  readonly id: number;
  readonly sizeBytes: number;
  readonly indexOffset: number;
  readonly indexLength: number;
  readonly filterOffset: number;
  readonly blockCount: number;
  /** The number of different keys. */
  readonly keyCount: number;
  /** The number of their versions, deletes included. */
  readonly entryCount: number;
  readonly deleteCount: number;
  /** The sums of the lengths of keys and values. */
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The base of the ages (block.ts). */
  readonly baseSequence: number;
  /** The range of the entries' sequences; starts at 0 if an entry has lost its sequence. */
  readonly minSequence: number;
  readonly maxSequence: number;
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
  /** The value files that the table points to. */
  readonly valueUses: readonly ValueUse[];
}

export function tablePath(dir: string, id: number): string {
  return `${dir}/${tableName(id)}`;
}

export function tableName(id: number): string {
  return `${String(id).padStart(6, "0")}.sst`;
}

/** The format of a table with these facts, which is also the least that its folder needs. */
export function tableFormat({
  filterKind,
  valueUses,
}: Pick<TableFacts, "filterKind" | "valueUses">) {
  if (filterKind > 0) return Format.filterKind;
  return valueUses.length > 0 ? Format.values : Format.plain;
}

/** Encodes the tail block. */
export function encodeFacts(facts: Omit<TableFacts, "sizeBytes">): Uint8Array {
  const { smallest, largest, valueUses, filterKind } = facts;
  const numbers = FACT_NAMES.length + 4 + 3 * valueUses.length;
  const room = numbers * VARINT_BYTES_MAX + smallest.length + largest.length;
  const bytes = new Uint8Array(room);
  let at = 0;
  for (const name of FACT_NAMES) at = writeVarint(bytes, at, facts[name]);
  for (const key of [smallest, largest]) {
    at = writeVarint(bytes, at, key.length);
    bytes.set(key, at);
    at += key.length;
  }
  const format = tableFormat(facts);
  if (format >= Format.values) at = writeVarint(bytes, at, valueUses.length);
  for (const { id, fileBytes, liveBytes } of valueUses) {
    for (const number of [id, fileBytes, liveBytes]) at = writeVarint(bytes, at, number);
  }
  if (format >= Format.filterKind) at = writeVarint(bytes, at, filterKind);
  return bytes.slice(0, at);
}

export function encodeFooter(
  tailOffset: number,
  tailLength: number,
  format: number = Format.plain,
): Uint8Array {
  const bytes = new Uint8Array(FOOTER_BYTES);
  putWord(bytes, 0, tailOffset % 0x1_0000_0000);
  putWord(bytes, 4, tailOffset / 0x1_0000_0000);
  putWord(bytes, 8, tailLength);
  putWord(bytes, 12, format);
  putWord(bytes, 16, MAGIC);
  return bytes;
}

/** Reads the facts of a table. Throws ENGINE_CORRUPTION. */
export function readFacts(file: File, id: number): TableFacts {
  const sizeBytes = file.sizeSync();
  const footerAt = sizeBytes - FOOTER_BYTES;
  const footer = new Uint8Array(FOOTER_BYTES);
  if (footerAt < 0 || file.readSync(footer, 0, FOOTER_BYTES, footerAt) < FOOTER_BYTES) {
    throw corruption(file.path, sizeBytes, "the table is cut short");
  }
  if (wordAt(footer, 16) !== MAGIC) throw corruption(file.path, footerAt, "it has no footer");
  // The format was already checked by the mark of the folder, so another number is damage.
  const format = wordAt(footer, 12);
  if (!Object.values(Format).some((known) => known === format)) {
    throw corruption(file.path, footerAt + 12, `its format is ${format}`);
  }
  const tailOffset = wordAt(footer, 0) + wordAt(footer, 4) * 0x1_0000_0000;
  const tailLength = wordAt(footer, 8);
  if (tailOffset + tailLength !== footerAt) {
    throw corruption(file.path, footerAt, "the footer does not fit the file");
  }
  const tail = new VarintReader(new BlockReader(file, id).read(tailOffset, tailLength), 0);
  const numbers = Object.fromEntries(FACT_NAMES.map((name) => [name, tail.next()])) as Record<
    (typeof FACT_NAMES)[number],
    number
  >;
  const [smallest, largest] = [keyFrom(tail), keyFrom(tail)];
  // The format is not covered by a checksum, but what follows the keys is.
  const useCount = tail.at < tail.bytes.length ? tail.next() : 0;
  const valueUses = Array.from({ length: useCount }, () => {
    return { id: tail.next(), fileBytes: tail.next(), liveBytes: tail.next() };
  });
  const filterKind = tail.at < tail.bytes.length ? tail.next() : 0;
  return { id, sizeBytes, ...numbers, filterKind, smallest, largest, valueUses };
}

function keyFrom(tail: VarintReader): Uint8Array {
  const length = tail.next();
  const key = tail.bytes.slice(tail.at, tail.at + length);
  tail.at += length;
  return key;
}
