// Finds damage in the two meta pages at the start of an LMDB file. The package crashes the process
// if LMDB rejects the first one, and does not validate the second, whose loss undoes a commit. The
// offsets are those of MDB_page_header and MDB_meta in the package's mdb.c, on 64-bit platforms.

import type { ReadRange } from "./strict-recovery.ts";

const FLAGS_AT = 18;
const MAGIC_AT = 24;
const VERSION_AT = 28;
const PAGE_BYTES_AT = 48;
/** The root page numbers of the free list and of the data. An empty tree has -1. */
const ROOTS_AT = [88, 136];
const META_BYTES = 160;
const META_FLAG = 0x08;
const MAGIC = 0xbeef_c0de;
const VERSION = 2;

/** Returns the offset of a meta page that is invalid, or whose roots are not in the file. */
export function findLmdbMetaDamage(read: ReadRange): number | undefined {
  const first = read(0, META_BYTES);
  // A kill during the creation of a store leaves an empty file, which LMDB initializes.
  if (first.length === 0) return undefined;
  const pageBytes = first.length === META_BYTES ? first.readUInt32LE(PAGE_BYTES_AT) : 0;
  if (pageBytes < META_BYTES) return 0;
  const isValidRoot = (page: number) =>
    page === -1 || (page >= 2 && read((page + 1) * pageBytes - 1, 1).length === 1);
  const isValidMeta = (meta: Buffer) =>
    meta.length === META_BYTES &&
    (meta.readUInt16LE(FLAGS_AT) & META_FLAG) !== 0 &&
    meta.readUInt32LE(MAGIC_AT) === MAGIC &&
    meta.readUInt16LE(VERSION_AT) === VERSION &&
    meta.readUInt32LE(PAGE_BYTES_AT) === pageBytes &&
    ROOTS_AT.every((at) => isValidRoot(Number(meta.readBigInt64LE(at))));
  return [0, pageBytes].find((at) => !isValidMeta(read(at, META_BYTES)));
}
