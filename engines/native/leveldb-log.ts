// Finds damage in a log of LevelDB or RocksDB (strict-recovery.ts). Both write the format of
// LevelDB's db/log_writer.cc: blocks of 32 KiB, whose last 6 bytes may be padding.
//
//   record := checksum: u32, length: u16, type: u8, payload
//
// A record never crosses a block. A commit is one FULL record, or a FIRST one and its
// continuations. RocksDB compresses only the payload.

import type { ReadRange } from "./strict-recovery.ts";

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const LENGTH_AT = 4;
const TYPE_AT = 6;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

const CRC32C_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
  return crc;
});

/** Returns the offset of the first invalid record, if another commit begins after it. */
export function findLeveldbLogDamage(read: ReadRange): number | undefined {
  let invalidAt: number | undefined;
  for (let start = 0; ; start += BLOCK_BYTES) {
    const block = read(start, BLOCK_BYTES);
    if (block.length === 0) return undefined;
    for (let at = 0; at + HEADER_BYTES <= block.length; at = readEnd(block, at)) {
      if (!matchesChecksum(block, at, readEnd(block, at))) {
        invalidAt ??= start + at;
        if (hasLaterCommit(block, at)) return invalidAt;
        break;
      }
      if (invalidAt !== undefined && beginsCommit(block, at)) return invalidAt;
    }
  }
}

/** Searches every offset, because the length of the invalid record may be wrong. */
function hasLaterCommit(block: Buffer, invalidAt: number): boolean {
  const end = readEnd(block, invalidAt);
  const type = block[invalidAt + TYPE_AT]!;
  const isHeaderPlausible = type >= FULL && type <= LAST && end <= BLOCK_BYTES;
  for (let at = invalidAt + HEADER_BYTES; at + HEADER_BYTES <= block.length; at++) {
    if (!beginsCommit(block, at) || !matchesChecksum(block, at, readEnd(block, at))) continue;
    // A torn value may itself contain a log, so a match inside the payload counts only if the
    // checksum proves that the record ends there.
    if (!isHeaderPlausible || at >= end || matchesChecksum(block, invalidAt, at)) return true;
  }
  return false;
}

function beginsCommit(block: Buffer, at: number): boolean {
  return block[at + TYPE_AT] === FULL || block[at + TYPE_AT] === FIRST;
}

function readEnd(block: Buffer, at: number): number {
  return at + HEADER_BYTES + block.readUInt16LE(at + LENGTH_AT);
}

/** The checksum is the CRC-32C of the type and the payload, masked as in util/crc32c.h. */
function matchesChecksum(block: Buffer, at: number, end: number): boolean {
  if (end > block.length) return false;
  let crc = -1;
  for (let i = at + TYPE_AT; i < end; i++) {
    crc = CRC32C_TABLE[(crc ^ block[i]!) & 0xff]! ^ (crc >>> 8);
  }
  return (((~crc >>> 15) | (~crc << 17)) + 0xa282_ead8) >>> 0 === block.readUInt32LE(at);
}
