// Hints and the key index store a key under a prefix, which may exceed the key limit of the engine.
// Such an entry is stored under a digest instead, and its value holds what the digest replaces.

import { createHash } from "node:crypto";

/** With a lower key limit, a shortened key would have too few bits to keep keys apart. */
export const KEY_LIMIT_BYTES_MIN = 8;

/**
 * Returns `prefix` followed by the SHA-256 of `key`, cut to `bytesMax`. A cryptographic hash is
 * used because clients choose the keys, and two keys with one digest would share an entry.
 */
export function shortenKey(prefix: Uint8Array, key: Uint8Array, bytesMax: number): Uint8Array {
  return Buffer.concat([prefix, createHash("sha256").update(key).digest()]).subarray(0, bytesMax);
}
