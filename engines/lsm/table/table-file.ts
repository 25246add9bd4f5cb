// The table file format: checksummed blocks, followed by table metadata that can be read without
// reading any entries.
//
//   stored := payload, type: u8, checksum: u32                        a block in the file
//   tail   := numbers as varints (METADATA_FIELDS), smallest key, largest key; stored as a block;
//             format 2 adds the value files that the table points to; format 3 the filter kind
//   footer := tailOffset: u64 (low word first), tailStoredLength: u32, format: u32,
//             magic: u32 "RBST"
//
// The type identifies the payload: 0 is the uncompressed block; 1 is the block's length (u32)
// followed by the LZ4-compressed block. The checksum is XXH32 over payload and type, seeded with
// the file id and the block offset (storage/record.ts), so that a block at the wrong location fails
// verification. It is checked before decompression.
//
// The footer has no checksum: a wrong offset or length points to a tail that fails verification.

import { corruption, ioError } from "../../errors.ts";
import { compressBlock, uncompressBlock } from "../../storage/codecs/lz4.ts";
import { VARINT_BYTES_MAX, VarintReader, writeVarint } from "../../storage/codecs/varint.ts";
import { hashRange32 } from "../../storage/codecs/xxhash.ts";
import type { File } from "../../storage/filesystem.ts";
import { checksumBytes, computeLocationSeed } from "../../storage/record.ts";
import { readBlockUint32 } from "./block.ts";
import type { FilterMetadata } from "./filter.ts";
import type { ValueUse } from "./value-file.ts";

/** The size of the type and checksum that follow the payload of a stored block. */
const TRAILER_BYTES = 5;
const TYPE_PLAIN = 0;
const TYPE_LZ4 = 1;

/** Blocks that compress to more than this fraction of their size are stored uncompressed. */
const COMPRESSED_FRACTION_MAX = 7 / 8;

/**
 * Encodes a block for storage at `offset` in file `fileId`. The result is overwritten by the next
 * call or read, because a new buffer per block would create garbage that every compaction thread
 * holds for a while.
 */
export function encodeStoredBlock(
  block: Uint8Array,
  fileId: number,
  offset: number,
  compress: boolean,
): Uint8Array {
  const compressed = compress ? compressBlock(block) : undefined;
  const isCompressed =
    compressed !== undefined && compressed.length < block.length * COMPRESSED_FRACTION_MAX;
  const payload = isCompressed ? compressed : block;
  const length = payload.length + TRAILER_BYTES;
  const stored = getScratchBuffer(length).subarray(0, length);
  stored.set(payload);
  stored[payload.length] = isCompressed ? TYPE_LZ4 : TYPE_PLAIN;
  const checked = stored.subarray(0, payload.length + 1);
  writeUint32(
    stored,
    payload.length + 1,
    checksumBytes(checked, computeLocationSeed(fileId, offset)),
  );
  return stored;
}

function writeUint32(bytes: Uint8Array, at: number, word: number): void {
  bytes[at] = word;
  bytes[at + 1] = word >>> 8;
  bytes[at + 2] = word >>> 16;
  bytes[at + 3] = word >>> 24;
}

/** A reusable buffer for bytes that are copied or decoded immediately. */
let scratch = new Uint8Array(64 * 1024);

/** Longer blocks get their own buffer. */
const SCRATCH_BYTES_MAX = 4 * 1024 * 1024;

function getScratchBuffer(length: number): Uint8Array {
  if (length <= scratch.length) return scratch;
  const larger = new Uint8Array(length);
  if (length <= SCRATCH_BYTES_MAX) scratch = larger;
  return larger;
}

/** Whether `BlockReader.decode` returns a view of the stored block that ends at `end`. */
export function isStoredPlain(buffer: Uint8Array, end: number): boolean {
  return buffer[end - TRAILER_BYTES] === TYPE_PLAIN;
}

/** Reads, verifies and decompresses the blocks of a table file. */
export class BlockReader {
  readonly #file: File;
  readonly #fileId: number;

  constructor(file: File, fileId: number) {
    this.#file = file;
    this.#fileId = fileId;
  }

  /** Returns a copy of the block whose stored form is at `offset`. Throws ENGINE_CORRUPTION. */
  read(offset: number, storedLength: number): Uint8Array {
    return this.borrow(offset, storedLength).slice();
  }

  /**
   * Like `read`, without the copy. The result is valid until this thread reads or encodes another
   * block.
   */
  borrow(offset: number, storedLength: number): Uint8Array {
    const buffer = getScratchBuffer(storedLength);
    this.readStored(buffer, offset, storedLength);
    return this.decode(buffer, 0, offset, storedLength);
  }

  /** Like `borrow`, but returns undefined rather than wait for the device. */
  tryBorrow(offset: number, storedLength: number): Uint8Array | undefined {
    if (this.#file.tryReadSync === undefined) return this.borrow(offset, storedLength);
    const buffer = getScratchBuffer(storedLength);
    try {
      if (!this.#file.tryReadSync(buffer, 0, storedLength, offset)) return undefined;
    } catch (cause) {
      throw ioError(cause, `cannot read ${this.#file.path}`, this.#file.path);
    }
    return this.decode(buffer, 0, offset, storedLength);
  }

  /** Reads `length` bytes of stored blocks at once, for `decode`. */
  readStored(buffer: Uint8Array, offset: number, length: number): void {
    let count: number;
    try {
      count = this.#file.readSync(buffer, 0, length, offset);
    } catch (cause) {
      throw ioError(cause, `cannot read ${this.#file.path}`, this.#file.path);
    }
    if (count < length) throw corruption(this.#file.path, offset + count, "truncated block");
  }

  /**
   * Decodes the block that is at index `at` of the buffer and at `offset` in the file. The result
   * is valid as long as that of `borrow`.
   */
  decode(buffer: Uint8Array, at: number, offset: number, storedLength: number): Uint8Array {
    const end = at + storedLength - TRAILER_BYTES;
    const seed = computeLocationSeed(this.#fileId, offset);
    const isIntact =
      storedLength > TRAILER_BYTES &&
      hashRange32(buffer, at, end + 1, seed) === readBlockUint32(buffer, end + 1);
    if (!isIntact) throw corruption(this.#file.path, offset, "block checksum mismatch");
    const type = buffer[end]!;
    if (type === TYPE_PLAIN) return buffer.subarray(at, end);
    if (type !== TYPE_LZ4) throw corruption(this.#file.path, offset, `unknown block type ${type}`);
    const block = uncompressBlock(buffer, at, end);
    if (block === undefined) throw corruption(this.#file.path, offset, "invalid LZ4 data in block");
    return block;
  }
}

const FOOTER_BYTES = 20;
const MAGIC = 0x54534252; // "RBST" in little-endian
/**
 * Table format versions. A table uses the lowest version that supports its contents, so that older
 * releases can still read it: 2 adds pointers to value files, and 3 adds the filter kind.
 */
const Format = { plain: 1, values: 2, filterKind: 3 } as const;

/** The numeric fields of the tail, in stored order. */
const METADATA_FIELDS = [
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

export interface TableMetadata extends FilterMetadata {
  readonly id: number;
  readonly sizeBytes: number;
  readonly indexOffset: number;
  readonly indexLength: number;
  readonly filterOffset: number;
  readonly blockCount: number;
  /** The number of distinct keys. */
  readonly keyCount: number;
  /** The number of entries, counting every version of a key, including tombstones. */
  readonly entryCount: number;
  readonly deleteCount: number;
  /** The total length of all keys; `valueBytes` is the same for values. */
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Entries store their sequence numbers relative to this number (see block.ts). */
  readonly baseSequence: number;
  /**
   * The lowest sequence number of any entry. It is 0 if a compaction has zeroed the sequence number
   * of an entry because no snapshot needed it.
   */
  readonly minSequence: number;
  readonly maxSequence: number;
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
  /** The value files that the table points to. */
  readonly valueUses: readonly ValueUse[];
}

export function getTablePath(dir: string, id: number): string {
  return `${dir}/${formatTableName(id)}`;
}

export function formatTableName(id: number): string {
  return `${String(id).padStart(6, "0")}.sst`;
}

/** Returns the format version of a table, which is also the minimum version of its store. */
export function getTableFormat({
  filterKind,
  valueUses,
}: Pick<TableMetadata, "filterKind" | "valueUses">) {
  if (filterKind > 0) return Format.filterKind;
  return valueUses.length > 0 ? Format.values : Format.plain;
}

/** Encodes the tail block. */
export function encodeTableMetadata(metadata: Omit<TableMetadata, "sizeBytes">): Uint8Array {
  const { smallest, largest, valueUses, filterKind } = metadata;
  const numbers = METADATA_FIELDS.length + 4 + 3 * valueUses.length;
  const capacityBytes = numbers * VARINT_BYTES_MAX + smallest.length + largest.length;
  const bytes = new Uint8Array(capacityBytes);
  let at = 0;
  for (const name of METADATA_FIELDS) at = writeVarint(bytes, at, metadata[name]);
  for (const key of [smallest, largest]) {
    at = writeVarint(bytes, at, key.length);
    bytes.set(key, at);
    at += key.length;
  }
  const format = getTableFormat(metadata);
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
  writeUint32(bytes, 0, tailOffset % 0x1_0000_0000);
  writeUint32(bytes, 4, tailOffset / 0x1_0000_0000);
  writeUint32(bytes, 8, tailLength);
  writeUint32(bytes, 12, format);
  writeUint32(bytes, 16, MAGIC);
  return bytes;
}

/** Reads the metadata of a table. Throws ENGINE_CORRUPTION. */
export function readTableMetadata(file: File, id: number): TableMetadata {
  const sizeBytes = file.sizeSync();
  const footerAt = sizeBytes - FOOTER_BYTES;
  const footer = new Uint8Array(FOOTER_BYTES);
  if (footerAt < 0 || file.readSync(footer, 0, FOOTER_BYTES, footerAt) < FOOTER_BYTES) {
    throw corruption(file.path, sizeBytes, "truncated table");
  }
  if (readBlockUint32(footer, 16) !== MAGIC)
    throw corruption(file.path, footerAt, "missing table footer");
  // The store's marker file has already passed the version check, so an unknown format is
  // corruption.
  const format = readBlockUint32(footer, 12);
  if (!Object.values(Format).some((known) => known === format)) {
    throw corruption(file.path, footerAt + 12, `unknown table format ${format}`);
  }
  const tailOffset = readBlockUint32(footer, 0) + readBlockUint32(footer, 4) * 0x1_0000_0000;
  const tailLength = readBlockUint32(footer, 8);
  if (tailOffset + tailLength !== footerAt) {
    throw corruption(file.path, footerAt, "the footer does not match the file size");
  }
  const tail = new VarintReader(new BlockReader(file, id).read(tailOffset, tailLength), 0);
  const numbers = Object.fromEntries(METADATA_FIELDS.map((name) => [name, tail.next()])) as Record<
    (typeof METADATA_FIELDS)[number],
    number
  >;
  const smallest = readKey(tail);
  const largest = readKey(tail);
  // Use the tail's length rather than the format number, which is not covered by a checksum.
  const useCount = tail.at < tail.bytes.length ? tail.next() : 0;
  const valueUses = Array.from({ length: useCount }, () => {
    return { id: tail.next(), fileBytes: tail.next(), liveBytes: tail.next() };
  });
  const filterKind = tail.at < tail.bytes.length ? tail.next() : 0;
  return { id, sizeBytes, ...numbers, filterKind, smallest, largest, valueUses };
}

function readKey(tail: VarintReader): Uint8Array {
  const length = tail.next();
  const key = tail.bytes.slice(tail.at, tail.at + length);
  tail.at += length;
  return key;
}
