// The file live.hint is written on a clean close, and marks the newest record of each key. With
// this file, opening the store inserts each live key into the index once, without comparing
// records.
//
//   live    := magic: u32 "RBLV", format: u32, sequence: u64, keys: u64, segments: u32, segment*,
//              checksum: u32           XXH32 of everything before
//   segment := fileId: u32, sizeBytes: u32, fingerprint: u32, bits: u32 * ceil(sizeBytes / 512)
//
// Bit n of a segment stands for the record that starts in bytes 16 n to 16 n + 15. At most one
// record starts there, since a record has at least 20 bytes. All numbers are little-endian.
//
// The file is valid only for the listed files with exactly these lengths, since every write extends
// a file and every merge creates one. Opening the store removes it.

import path from "node:path";
import { corruption } from "../errors.ts";
import { type File, type FileSystem, withFile } from "../storage/filesystem.ts";
import { replaceFile } from "../storage/folder.ts";
import type { KeyIndex } from "../storage/index/key-index.ts";
import { formatLogName } from "../storage/log/log-file.ts";
import type { ManifestEntry } from "../storage/manifest.ts";
import { checksumFile, checksumWords, createRecordBuffer } from "../storage/record.ts";
import { computeSegmentFingerprint } from "./hint.ts";
import type { Segment } from "./segments.ts";

/**
 * The file has the suffix of hint files because it is optional too: without it, opening is only
 * slower.
 */
export const LIVE_NAME = "live.hint";
const LIVE_MAGIC = 0x564c4252; // "RBLV" in little-endian
const LIVE_FORMAT = 1;
const LIVE_HEAD_WORDS = 7;
const LIVE_SEGMENT_HEAD_WORDS = 3;
/** The number of segment bytes that one 32-bit word of the bitmap covers. */
const WORD_SPAN_BYTES = 512;

export interface LiveRecords {
  readonly sequence: number;
  readonly keys: number;
  /** The fingerprint of the segment's last bytes (`computeSegmentFingerprint`). */
  getFingerprint(fileId: number): number;
  /** Whether the record at `offset` of the segment is the newest of its key. */
  isLive(fileId: number, offset: number): boolean;
}

/**
 * Writes live.hint. The segment sizes must be final, and the index must not
 * point to any other segment. In an index entry, `a` is the slot of the record's segment (0 for a
 * deleted key), and `b` its offset.
 */
export function writeLiveFile(
  fileSystem: FileSystem,
  dir: string,
  index: KeyIndex,
  segments: readonly Segment[],
  totals: { readonly sequence: number; readonly keys: number },
): void {
  let wordCount = LIVE_HEAD_WORDS + 1;
  const bitmapOffsets: number[] = [];
  for (const { slot, sizeBytes } of segments) {
    bitmapOffsets[slot] = wordCount - 1 + LIVE_SEGMENT_HEAD_WORDS;
    wordCount += LIVE_SEGMENT_HEAD_WORDS + countLiveBitmapWords(sizeBytes);
  }
  const { words, bytes } = createRecordBuffer(wordCount * 4);
  words[0] = LIVE_MAGIC;
  words[1] = LIVE_FORMAT;
  words[2] = totals.sequence % 0x1_0000_0000;
  words[3] = totals.sequence / 0x1_0000_0000;
  words[4] = totals.keys % 0x1_0000_0000;
  words[5] = totals.keys / 0x1_0000_0000;
  words[6] = segments.length;
  for (const { id, slot, file, sizeBytes } of segments) {
    const at = bitmapOffsets[slot]! - LIVE_SEGMENT_HEAD_WORDS;
    words[at] = id;
    words[at + 1] = sizeBytes;
    words[at + 2] = computeSegmentFingerprint(file, sizeBytes);
  }
  const { entries } = index;
  for (const id of entries.ids()) {
    const slot = entries.a(id);
    if (slot === 0) continue;
    const offset = entries.b(id);
    const word = bitmapOffsets[slot]! + Math.floor(offset / WORD_SPAN_BYTES);
    words[word] = words[word]! | (1 << ((offset >>> 4) & 31));
  }
  words[wordCount - 1] = checksumWords(words, 0, wordCount - 1, LIVE_MAGIC);
  replaceFile(fileSystem, dir, LIVE_NAME, bytes);
}

/**
 * Reads live.hint for these segments. Returns undefined if it is missing or damaged, or if the
 * store was not closed cleanly. Throws ENGINE_CORRUPTION if the file belongs to other segments.
 */
export function readLiveFile(
  fileSystem: FileSystem,
  dir: string,
  listed: readonly ManifestEntry[],
): LiveRecords | undefined {
  const filePath = path.join(dir, LIVE_NAME);
  const isClosed = listed.every((entry) => entry.sizeBytes !== undefined);
  if (!isClosed || !fileSystem.existsSync(filePath)) return undefined;
  return withFile(fileSystem, filePath, "read", (file) => {
    if (!isLiveFileIntact(file)) return undefined;
    const layout = readLiveLayout(file, listed);
    if ("problem" in layout) throw corruption(filePath, layout.offset, layout.problem);
    const { sequence, keys, segments } = layout;
    const words = readWords(file, 0, file.sizeSync() / 4);
    return {
      sequence,
      keys,
      getFingerprint: (fileId) => segments.get(fileId)!.fingerprint,
      isLive(fileId, offset) {
        const word = segments.get(fileId)!.bitmapAt + Math.floor(offset / WORD_SPAN_BYTES);
        return ((words[word]! >>> ((offset >>> 4) & 31)) & 1) === 1;
      },
    };
  });
}

export function isLiveFileIntact(file: File): boolean {
  const last = file.sizeSync() / 4 - 1;
  if (!Number.isInteger(last) || last < LIVE_HEAD_WORDS) return false;
  const [magic, format] = readWords(file, 0, LIVE_HEAD_WORDS);
  if (magic !== LIVE_MAGIC || format !== LIVE_FORMAT) return false;
  return checksumFile(file, 0, last * 4, LIVE_MAGIC) === readWords(file, last, 1)[0];
}

interface LiveSegment {
  readonly sizeBytes: number;
  readonly fingerprint: number;
  /** The position of its bitmap in the file, in 32-bit words. */
  readonly bitmapAt: number;
}

interface LiveLayout extends Pick<LiveRecords, "sequence" | "keys"> {
  readonly segments: ReadonlyMap<number, LiveSegment>;
}

/** Reads an intact file without its bitmaps. Returns a problem if it is for other segments. */
export function readLiveLayout(
  file: File,
  listed: readonly ManifestEntry[],
): LiveLayout | { offset: number; problem: string } {
  const head = readWords(file, 0, LIVE_HEAD_WORDS);
  const segments = new Map<number, LiveSegment>();
  let at = LIVE_HEAD_WORDS;
  for (let i = 0; i < head[6]!; i++) {
    const [id = 0, sizeBytes = 0, fingerprint = 0] = readWords(file, at, LIVE_SEGMENT_HEAD_WORDS);
    const name = formatLogName(id);
    if (!listed.some((entry) => entry.name === name && entry.sizeBytes === sizeBytes)) {
      return { offset: at * 4, problem: describeOtherVersion(name) };
    }
    segments.set(id, { sizeBytes, fingerprint, bitmapAt: at + LIVE_SEGMENT_HEAD_WORDS });
    at += LIVE_SEGMENT_HEAD_WORDS + countLiveBitmapWords(sizeBytes);
  }
  if (at !== file.sizeSync() / 4 - 1 || segments.size !== listed.length) {
    const problem = "the file does not match the segments in the manifest; remove it";
    return { offset: 24, problem };
  }
  const sequence = head[2]! + head[3]! * 0x1_0000_0000;
  return { sequence, keys: head[4]! + head[5]! * 0x1_0000_0000, segments };
}

export function describeOtherVersion(segmentName: string): string {
  return `the file was written for a different version of ${segmentName}; remove it`;
}

/** `at` and `count` are in 32-bit words. Words past the end of the file read as zero. */
function readWords(file: File, at: number, count: number): Uint32Array {
  const { words, bytes } = createRecordBuffer(count * 4);
  file.readSync(bytes, 0, bytes.length, at * 4);
  return words;
}

/** Returns the number of 32-bit words in the bitmap for a segment of this length. */
function countLiveBitmapWords(sizeBytes: number): number {
  return Math.ceil(sizeBytes / WORD_SPAN_BYTES);
}
