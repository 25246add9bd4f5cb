// Finds the blocks of a table whose index cannot be read, by their checksums, and determines which
// of them are data blocks.
//
// A stored block ends with its type and a checksum of all its preceding bytes, seeded with the file
// id and the block's offset. So a block ends at the first position where the next four bytes equal
// the checksum of the bytes so far.
//
// Steps:
//  1. Blocks are contiguous from offset 0, so the search for the next block begins at the end of
//     the previous block.
//  2. If no end is found, the block is damaged. Every later offset that looks like the start of a
//     block is then tried, until a checksum matches.
//
// Limitations: every byte that could be a block type costs a checksum, so the search is slow. After
// a damaged block, blocks longer than RESYNC_BYTES_MAX are not found.

import { VarintReader } from "../../storage/codecs/varint.ts";
import { RunningHash32 } from "../../storage/codecs/xxhash.ts";
import type { File } from "../../storage/filesystem.ts";
import { compareRanges } from "../../storage/keys.ts";
import { LogWindow } from "../../storage/log/log-file.ts";
import { computeLocationSeed } from "../../storage/record.ts";
import { RESTART_INTERVAL, readBlockUint32 } from "./block.ts";
import { EntryRun } from "./entry-run.ts";

const CHUNK_BYTES = 64 * 1024;
const RESYNC_BYTES_MAX = 64 * 1024;
const CHECKSUM_BYTES = 4;
/** The type and the checksum. */
const TRAILER_BYTES = 5;
/** The highest valid value of a block's type byte. */
const TYPE_MAX = 1;

interface FoundBlock {
  readonly offset: number;
  readonly storedLength: number;
}

/**
 * Yields the blocks before offset `limit` in order. Also yields undefined at intervals, so that the
 * caller can let other work run.
 */
export function* findBlocks(
  file: File,
  fileId: number,
  limit: number,
): Generator<FoundBlock | undefined> {
  const window = new LogWindow(file);
  let isAfterBlock = true;
  for (let offset = 0; offset + TRAILER_BYTES < limit;) {
    const isCandidate: boolean = isAfterBlock || isPlausibleStart(window, offset);
    const endMax: number = isAfterBlock ? limit : Math.min(limit, offset + RESYNC_BYTES_MAX);
    const end: number = isCandidate ? findBlockEnd(window, fileId, offset, endMax) : 0;
    isAfterBlock = end > 0;
    if (end > 0) yield { offset, storedLength: end - offset };
    else if (offset % CHUNK_BYTES === 0) yield undefined;
    offset = Math.max(end, offset + 1);
  }
}

/**
 * Whether a block could start at `offset`: the previous block's trailer would have a valid type,
 * and the first bytes are plausible.
 */
function isPlausibleStart(window: LogWindow, offset: number): boolean {
  if (offset < TRAILER_BYTES) return false;
  const at = window.locate(offset - TRAILER_BYTES, TRAILER_BYTES + 4);
  if (at < 0 || window.buffer.bytes[at]! > TYPE_MAX) return false;
  const start = at + TRAILER_BYTES;
  // An uncompressed block begins with a 0 byte, as its first key has no shared prefix. A compressed
  // block begins with its uncompressed length, whose high byte is 0.
  return window.buffer.bytes[start] === 0 || window.buffer.bytes[start + 3] === 0;
}

/**
 * Returns the end offset of the block that begins at `start`, or 0 if no end is found before
 * `limit`.
 */
function findBlockEnd(window: LogWindow, fileId: number, start: number, limit: number): number {
  const checksum = new RunningHash32(computeLocationSeed(fileId, start));
  for (let offset = start; offset + CHECKSUM_BYTES < limit;) {
    const length = Math.min(CHUNK_BYTES, limit - offset);
    const at = window.locate(offset, length);
    if (at < 0) return 0;
    const { bytes } = window.buffer;
    const last = at + length - CHECKSUM_BYTES;
    let hashed = at;
    for (let i = at; i < last; i++) {
      if (bytes[i]! > TYPE_MAX || offset + i - at === start) continue;
      checksum.update(bytes.subarray(hashed, i + 1));
      hashed = i + 1;
      if (checksum.digest() === readBlockUint32(bytes, hashed))
        return offset + hashed - at + CHECKSUM_BYTES;
    }
    checksum.update(bytes.subarray(hashed, last));
    offset += length - CHECKSUM_BYTES;
  }
  return 0;
}

/**
 * Whether a block with a valid checksum is a data block, rather than a filter or the table's tail.
 * A small filter is mostly zeros, which parse as short entries, so the order of the entries is
 * checked too.
 */
export function isEntryBlock(bytes: Uint8Array): boolean {
  if (!hasEntryShape(bytes)) return false;
  const run = new EntryRun();
  run.decode(bytes, 1);
  for (let i = 1; i < run.count; i++) {
    const last = run.keyStart(i - 1);
    const lastLength = run.keyLength(i - 1);
    const start = run.keyStart(i);
    const length = run.keyLength(i);
    const order = compareRanges(run.keys, last, lastLength, run.keys, start, length);
    if (order > 0 || (order === 0 && run.sequences[i - 1]! <= run.sequences[i]!)) return false;
  }
  return true;
}

/**
 * Whether the bytes parse as entries: the entry lengths agree with the restart offsets, and no
 * shared prefix is longer than the previous key. An entry's `tag` is twice the length of its value,
 * plus a flag bit (block.ts).
 */
function hasEntryShape(bytes: Uint8Array): boolean {
  const restartCount = bytes.length < 8 ? 0 : readBlockUint32(bytes, bytes.length - 4);
  const restartsAt = bytes.length - 4 - 4 * restartCount;
  if (restartCount === 0 || restartsAt <= 0) return false;
  const reader = new VarintReader(bytes, 0);
  let count = 0;
  let keyLength = 0;
  for (; reader.at < restartsAt; count++) {
    const isRestart = count % RESTART_INTERVAL === 0;
    const restart = restartsAt + (4 * count) / RESTART_INTERVAL;
    if (
      isRestart &&
      (restart >= bytes.length - 4 || readBlockUint32(bytes, restart) !== reader.at)
    ) {
      return false;
    }
    const shared = reader.next();
    if (shared > (isRestart ? 0 : keyLength)) return false;
    const unshared = reader.next();
    keyLength = shared + unshared;
    const tag = reader.next();
    reader.next();
    reader.at += unshared + Math.floor(tag / 2);
  }
  return reader.at === restartsAt && Math.ceil(count / RESTART_INTERVAL) === restartCount;
}
