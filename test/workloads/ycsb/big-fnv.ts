// A reference implementation of FNV-1a-64 with BigInt, used to check the optimised one.

const MASK = (1n << 64n) - 1n;

/**
 * Returns the absolute value of the signed FNV-1a-64 hash of the number's eight little-endian
 * bytes. As with Java's Math.abs, -2^63 is returned unchanged.
 */
export function hashBigInt(number: bigint): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let i = 0n; i < 8n; i++) {
    hash ^= (number >> (8n * i)) & 0xffn;
    hash = (hash * 0x100000001b3n) & MASK;
  }
  const signed = BigInt.asIntN(64, hash);
  return signed < 0n && signed !== -(1n << 63n) ? -signed : signed;
}
