// Finds damage in SQLite's write-ahead log (strict-recovery.ts). The format is described at the top
// of SQLite's src/wal.c; all fields are big-endian u32.
//
//   header := magic, version, pageBytes, checkpoint, salt[2], checksum[2]
//   frame  := pageNumber, pageCount (0 unless it ends a commit), salt[2], checksum[2], page
//
// Each checksum continues from the previous one. After a checkpoint the log is overwritten from its
// start with a new salt, so valid frames with an old salt are no sign of damage.
//
// Damage that reaches the last commit, or the frame header before it, counts as a torn tail.

import type { ReadRange } from "./strict-recovery.ts";

const HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/** The magic of a log whose checksums read little-endian words, as on all supported platforms. */
const MAGIC = 0x377f_0682;
const PAGE_BYTES_DEFAULT = 4096;
const SECTOR_BYTES = 512;

/** Returns the offset of the first invalid frame or header, if another commit begins after it. */
export function findSqliteLogDamage(read: ReadRange): number | undefined {
  const header = read(0, HEADER_BYTES);
  if (header.length < HEADER_BYTES) return undefined;
  let checksum = header.subarray(24);
  const isHeaderValid =
    header.readUInt32BE(0) === MAGIC &&
    extendChecksum(Buffer.alloc(8), header.subarray(0, 24)).equals(checksum);
  const pageBytes = isHeaderValid ? header.readUInt32BE(8) : PAGE_BYTES_DEFAULT;
  const frameBytes = FRAME_HEADER_BYTES + pageBytes;
  let invalidAt = isHeaderValid ? undefined : 0;
  let followsCommit = false;
  for (let at = HEADER_BYTES; ; at += frameBytes) {
    const frame = read(at, frameBytes);
    if (frame.length < frameBytes) return undefined;
    const seed = extendChecksum(checksum, frame.subarray(0, 8));
    checksum = frame.subarray(16, FRAME_HEADER_BYTES);
    const isValid =
      frame.readUInt32BE(0) !== 0 &&
      (!isHeaderValid || frame.subarray(8, 16).equals(header.subarray(16, 24))) &&
      extendChecksum(seed, frame.subarray(FRAME_HEADER_BYTES)).equals(checksum);
    if (!isValid) invalidAt ??= at;
    else if (invalidAt !== undefined && followsCommit) return invalidAt;
    // A valid next frame proves that the sector with this frame's checksum was written. If the
    // page count is in another sector, it may be left over from an older frame.
    const isInOneSector = (at % SECTOR_BYTES) + FRAME_HEADER_BYTES <= SECTOR_BYTES;
    followsCommit = frame.readUInt32BE(4) !== 0 && (isValid || isInOneSector);
  }
}

function extendChecksum(previous: Buffer, bytes: Buffer): Buffer {
  let first = previous.readInt32BE(0);
  let second = previous.readInt32BE(4);
  for (let at = 0; at + 8 <= bytes.length; at += 8) {
    first = (first + bytes.readInt32LE(at) + second) | 0;
    second = (second + bytes.readInt32LE(at + 4) + first) | 0;
  }
  const checksum = Buffer.allocUnsafe(8);
  checksum.writeInt32BE(first, 0);
  checksum.writeInt32BE(second, 4);
  return checksum;
}
