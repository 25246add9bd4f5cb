// Maps keys to positions on the ring.

import assert from "node:assert";
import { hashKey } from "../../engines/storage/record.ts";

/** The number of positions. They run from 0 to this value minus 1, and wrap around. */
export const RING_POSITIONS = 2 ** 32;

/**
 * Returns the position of a key, from 0 to 2^32 - 1: the engines' hash of the key, mixed once more.
 * Without the mixing, all keys of a partition would share the leading bits of that hash, and so
 * would fall into the same Bloom filter blocks and the same index buckets. The mixer is lowbias32
 * (C. Wellons), which is invertible: two keys share a position only if they share a hash.
 */
export function positionOf(key: Uint8Array): number {
  assert(key instanceof Uint8Array, "a key must be a Uint8Array; encode strings with TextEncoder");
  let bits = hashKey(key);
  bits = Math.imul(bits ^ (bits >>> 16), 0x7feb352d);
  bits = Math.imul(bits ^ (bits >>> 15), 0x846ca68b);
  return (bits ^ (bits >>> 16)) >>> 0;
}
