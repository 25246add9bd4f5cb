// Hint files store the keys and positions of all records of a segment, so that opening a store
// reads no values. If a hint is missing or damaged, its segment is scanned instead.
//
//   hint   := head, block*, foot
//   head   := magic: u32 "RBHT", format: u32 = 2, fileId: u32
//   block  := payloadBytes: u32, checksum: u32, payload       the payload is entry*
//   entry  := kind: u8, and unless it is a sync mark: keyLength, valueLength, step, key
//   foot   := payloadBytes: u32 = 0, coveredBytes: u32, count: u32, fingerprint: u32,
//             minSequence: u64, maxSequence: u64, checksum: u32
//
// Entries are complete and in the order of the segment, so that offsets follow from the lengths.
// keyLength, valueLength and step are LEB128 numbers; step is the difference from the sequence
// number of the previous entry, zigzag-coded. Other numbers are little-endian. A block's checksum
// is the XXH32 of its payload, and the foot's checksum covers its preceding fields. Both are
// seeded like those of records, with the file id and the offset in the hint.
//
// A sync mark is a log record without key or value, which records that the preceding bytes were
// synced. The fingerprint is a hash of the segment's last bytes (`computeSegmentFingerprint`). The
// sequence numbers of all records are between minSequence and maxSequence.

import assert from "node:assert";
import path from "node:path";
import { KEY_BYTES_MAX } from "../engine.ts";
import { VARINT_BYTES_MAX, VarintReader, writeVarint } from "../storage/codecs/varint.ts";
import { type File, type FileSystem, withFile } from "../storage/filesystem.ts";
import { LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import {
  checksumBytes,
  checksumWords,
  computeLocationSeed,
  createRecordBuffer,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
} from "../storage/record.ts";
import { formatHintName } from "./segments.ts";

const HINT_MAGIC = 0x54484252; // "RBHT" in little-endian

const HINT_FORMAT = 2;
const HINT_HEAD_BYTES = 12;
const HINT_BLOCK_HEAD_BYTES = 8;
const HINT_FOOT_BYTES = 36;
/** The number of 32-bit words in the footer that its checksum covers. */
const HINT_FOOT_WORDS = HINT_FOOT_BYTES / 4 - 1;

/** Called for each put and delete in order; the key is `bytes[start..start + keyLength)`. */
type HintVisitor = (
  kind: number,
  bytes: Uint8Array,
  start: number,
  keyLength: number,
  valueLength: number,
  offset: number,
  sequence: number,
) => void;

interface HintFoot {
  /** The length of the covered part of the segment. */
  readonly coveredBytes: number;
  /** The highest sequence number in use when the hint was written. */
  readonly maxSequence: number;
  /**
   * Fingerprint of the segment's last bytes before `coveredBytes` (`computeSegmentFingerprint`).
   */
  readonly fingerprint: number;
}

interface Hint extends HintFoot {
  /** The size of the hint file. */
  readonly sizeBytes: number;
  forEach(visit: HintVisitor): void;
}

/** Reads the hint of a segment. Returns undefined if it is missing or damaged. */
export function readHint(fileSystem: FileSystem, dir: string, id: number): Hint | undefined {
  const file = path.join(dir, formatHintName(id));
  if (!fileSystem.existsSync(file)) return undefined;
  const bytes = fileSystem.readFileSync(file);
  const foot = verifyHint(id, bytes.length, (at, length) => bytes.subarray(at, at + length));
  return (
    foot && { ...foot, sizeBytes: bytes.length, forEach: (visit) => visitEntries(bytes, visit) }
  );
}

/**
 * Returns the number of segment bytes that the hint covers, or undefined if the hint is missing or
 * damaged. It reads one block at a time, because a hint may be half as large as its segment.
 */
export function readHintCoveredBytes(
  fileSystem: FileSystem,
  dir: string,
  id: number,
): number | undefined {
  const filePath = path.join(dir, formatHintName(id));
  if (!fileSystem.existsSync(filePath)) return undefined;
  const buffer = new Uint8Array(PAYLOAD_BYTES_MAX);
  return withFile(fileSystem, filePath, "read", (file) => {
    const read: RangeReader = (at, length) =>
      buffer.subarray(0, file.readSync(buffer, 0, length, at));
    return verifyHint(id, file.sizeSync(), read)?.coveredBytes;
  });
}

/** Returns a range of a hint file. It is valid until the next call. */
type RangeReader = (at: number, length: number) => Uint8Array;

/** Checks every byte of a hint. Returns undefined if it is damaged. */
function verifyHint(id: number, sizeBytes: number, read: RangeReader): HintFoot | undefined {
  const readWords = (at: number, length: number): Uint32Array => {
    const { words, bytes } = createRecordBuffer(length);
    bytes.set(read(at, length));
    return words;
  };
  const footAt = sizeBytes - HINT_FOOT_BYTES;
  if (footAt < HINT_HEAD_BYTES) return undefined;
  const [magic, format, fileId] = readWords(0, HINT_HEAD_BYTES);
  if (magic !== HINT_MAGIC || format !== HINT_FORMAT || fileId !== id) return undefined;
  for (let at = HINT_HEAD_BYTES; at < footAt;) {
    const [payloadBytes = 0, checksum] = readWords(at, HINT_BLOCK_HEAD_BYTES);
    const end = at + HINT_BLOCK_HEAD_BYTES + payloadBytes;
    if (payloadBytes === 0 || payloadBytes > PAYLOAD_BYTES_MAX || end > footAt) return undefined;
    const payload = read(at + HINT_BLOCK_HEAD_BYTES, payloadBytes);
    if (checksum !== checksumBytes(payload, computeLocationSeed(id, at))) return undefined;
    at = end;
  }
  const foot = readWords(footAt, HINT_FOOT_BYTES);
  const checksum = checksumWords(foot, 0, HINT_FOOT_WORDS, computeLocationSeed(id, footAt));
  if (foot[0] !== 0 || foot[HINT_FOOT_WORDS] !== checksum) return undefined;
  return {
    coveredBytes: foot[1]!,
    maxSequence: foot[6]! + foot[7]! * 0x1_0000_0000,
    fingerprint: foot[3]!,
  };
}

function visitEntries(bytes: Uint8Array, visit: HintVisitor): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const footAt = bytes.length - HINT_FOOT_BYTES;
  const reader = new VarintReader(bytes, HINT_HEAD_BYTES);
  let offset = LOG_HEADER_BYTES;
  let sequence = 0;
  while (reader.at < footAt) {
    const end = reader.at + HINT_BLOCK_HEAD_BYTES + view.getUint32(reader.at, true);
    reader.at += HINT_BLOCK_HEAD_BYTES;
    while (reader.at < end) {
      const kind = bytes[reader.at++]!;
      if (kind === RecordKind.syncMark) {
        offset += RECORD_HEADER_BYTES;
        continue;
      }
      const keyLength = reader.next();
      const valueLength = reader.next();
      const step = reader.next();
      sequence += step % 2 === 0 ? step / 2 : -(step + 1) / 2;
      visit(kind, bytes, reader.at, keyLength, valueLength, offset, sequence);
      reader.at += keyLength;
      offset += recordBytes(keyLength, valueLength);
    }
  }
}

const BLOCK_BYTES = 32 * 1024;
const ENTRY_HEAD_BYTES_MAX = 1 + 3 * VARINT_BYTES_MAX;
/** A block grows beyond `BLOCK_BYTES` only as far as its longest entry needs. */
const PAYLOAD_BYTES_MAX = ENTRY_HEAD_BYTES_MAX + KEY_BYTES_MAX;

// Writes the hint of a growing segment: one entry per record, in blocks.
//
// The file has a temporary name until `publish`, which is called only after the segment was synced:
// so a hint proves that these bytes were once intact. The hint itself is never synced. If a crash
// damages it, its checksum fails, which costs a scan but no data.
//
// Invariants:
//  I1. Entries cover the segment without a gap. When a record was undone, or the disk is full, the
//      hint is abandoned (`isBroken`).

export class HintWriter {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  readonly #id: number;
  #file: File | undefined;
  #buffer = new Uint8Array(BLOCK_BYTES);
  /** Bytes used in the current block, including its header. */
  #used = HINT_BLOCK_HEAD_BYTES;
  #count = 0;
  /** The offset in the segment after the last entry's record. */
  #end = LOG_HEADER_BYTES;
  #lastSequence = 0;
  #minSequence = Number.POSITIVE_INFINITY;
  #broken = false;
  /** The size of the file so far. */
  bytesWritten = 0;

  /** The file is created with the first block. */
  constructor(fileSystem: FileSystem, dir: string, id: number) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
    this.#id = id;
  }

  get isBroken(): boolean {
    return this.#broken;
  }

  get memoryBytes(): number {
    return this.#buffer.length;
  }

  /** Adds the record at `offset` of the segment; its key is `page[start..start + keyLength)`. */
  add(
    kind: number,
    page: Uint8Array,
    start: number,
    keyLength: number,
    valueLength: number,
    offset: number,
    sequence: number,
  ): void {
    if (this.#broken) return;
    if (offset !== this.#end) this.#skipTo(offset);
    this.#reserve(ENTRY_HEAD_BYTES_MAX + keyLength);
    const buffer = this.#buffer;
    let at = this.#used;
    buffer[at++] = kind;
    at = writeVarint(buffer, at, keyLength);
    at = writeVarint(buffer, at, valueLength);
    const step = sequence - this.#lastSequence;
    at = writeVarint(buffer, at, step < 0 ? -2 * step - 1 : 2 * step);
    for (let i = 0; i < keyLength; i++) buffer[at + i] = page[start + i]!;
    this.#used = at + keyLength;
    this.#lastSequence = sequence;
    if (sequence < this.#minSequence) this.#minSequence = sequence;
    this.#end = offset + recordBytes(keyLength, valueLength);
    this.#count++;
  }

  /**
   * Completes the file by writing its footer. The segment has `sizeBytes` bytes, and `maxSequence`
   * is the highest sequence number in use. Returns false if the hint was abandoned.
   */
  finish(segment: File, sizeBytes: number, maxSequence: number): boolean {
    if (!this.#broken && sizeBytes !== this.#end) this.#skipTo(sizeBytes);
    this.#writeBlock();
    const { words, bytes } = createRecordBuffer(HINT_FOOT_BYTES);
    const min = Math.min(this.#minSequence, maxSequence);
    words[1] = sizeBytes;
    words[2] = this.#count;
    words[3] = computeSegmentFingerprint(segment, sizeBytes);
    words[4] = min % 0x1_0000_0000;
    words[5] = min / 0x1_0000_0000;
    words[6] = maxSequence % 0x1_0000_0000;
    words[7] = maxSequence / 0x1_0000_0000;
    const seed = computeLocationSeed(this.#id, Math.max(this.bytesWritten, HINT_HEAD_BYTES));
    words[HINT_FOOT_WORDS] = checksumWords(words, 0, HINT_FOOT_WORDS, seed);
    this.#write(bytes, HINT_FOOT_BYTES);
    this.#file?.closeSync();
    this.#file = undefined;
    if (this.#broken) this.discard();
    return !this.#broken;
  }

  /** Gives the finished file its final name; the segment must be synced. */
  publish(): void {
    assert(!this.#broken, "I1: cannot publish an abandoned hint file");
    this.#fileSystem.renameSync(this.#path, path.join(this.#dir, formatHintName(this.#id)));
  }

  /** Abandons the hint, and removes its file now or at the next open. */
  discard(): void {
    this.#broken = true;
    const hasFile = this.bytesWritten > 0;
    this.bytesWritten = 0;
    this.#file?.closeSync();
    this.#file = undefined;
    try {
      if (hasFile) this.#fileSystem.removeSync(this.#path);
    } catch {
      // The next open removes files that end in .tmp.
    }
  }

  get #path(): string {
    return path.join(this.#dir, `${formatHintName(this.#id)}.tmp`);
  }

  /** Adds the sync marks that the log wrote between two records. */
  #skipTo(offset: number): void {
    const gap = offset - this.#end;
    if (gap < 0 || gap % RECORD_HEADER_BYTES !== 0) {
      this.discard();
      return;
    }
    for (let i = 0; i < gap; i += RECORD_HEADER_BYTES) {
      this.#reserve(1);
      this.#buffer[this.#used++] = RecordKind.syncMark;
    }
    this.#end = offset;
  }

  #reserve(length: number): void {
    if (this.#used + length <= this.#buffer.length) return;
    this.#writeBlock();
    if (HINT_BLOCK_HEAD_BYTES + length > this.#buffer.length) {
      this.#buffer = new Uint8Array(HINT_BLOCK_HEAD_BYTES + length);
    }
  }

  #writeBlock(): void {
    const payloadBytes = this.#used - HINT_BLOCK_HEAD_BYTES;
    if (payloadBytes === 0 || this.#broken) return;
    const offset = Math.max(this.bytesWritten, HINT_HEAD_BYTES);
    const payload = this.#buffer.subarray(HINT_BLOCK_HEAD_BYTES, this.#used);
    const head = new DataView(this.#buffer.buffer);
    head.setUint32(0, payloadBytes, true);
    head.setUint32(4, checksumBytes(payload, computeLocationSeed(this.#id, offset)), true);
    this.#write(this.#buffer, this.#used);
    this.#used = HINT_BLOCK_HEAD_BYTES;
  }

  #write(bytes: Uint8Array, length: number): void {
    if (this.#broken) return;
    try {
      this.#file ??= this.#create();
      this.#file.writeSync(bytes, 0, length, this.bytesWritten);
      this.bytesWritten += length;
    } catch {
      // The disk is full or failing: the next open scans the segment instead.
      this.discard();
    }
  }

  #create(): File {
    this.#fileSystem.removeSync(this.#path);
    const file = this.#fileSystem.openSync(this.#path, "create");
    this.bytesWritten = HINT_HEAD_BYTES;
    const { words, bytes } = createRecordBuffer(HINT_HEAD_BYTES);
    words.set([HINT_MAGIC, HINT_FORMAT, this.#id]);
    try {
      file.writeSync(bytes, 0, HINT_HEAD_BYTES, 0);
    } catch (error) {
      file.closeSync();
      throw error;
    }
    return file;
  }
}

const TAIL_BYTES = 64;

/**
 * Computes the fingerprint that binds a hint to its segment: the XXH32 of the last 64 bytes before
 * `sizeBytes`, or of the entire file if it is shorter. A file with the same name in another store,
 * or in an older copy of this store, ends with different bytes.
 */
export function computeSegmentFingerprint(file: File, sizeBytes: number): number {
  const start = Math.max(0, sizeBytes - TAIL_BYTES);
  const bytes = new Uint8Array(sizeBytes - start);
  const length = file.readSync(bytes, 0, bytes.length, start);
  return checksumBytes(bytes.subarray(0, length), sizeBytes);
}
