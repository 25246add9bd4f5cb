// Generates keys with the same ring position, which random keys almost never have.

/** The inverse of an odd number modulo 2^32, by Newton's method. */
function invertOdd(odd: number): number {
  let inverse = odd;
  for (let i = 0; i < 5; i++) inverse = Math.imul(inverse, 2 - Math.imul(odd, inverse));
  return inverse;
}

/**
 * Returns an 8-byte key whose hash, and therefore ring position, is the same for every `i`. The
 * last four bytes cancel the effect of the first four on the hash of engines/storage/record.ts.
 */
export function createCollidingKey(i: number): Uint8Array {
  const c1 = 0xcc9e2d51 | 0;
  const c2 = 0x1b873593 | 0;
  const scramble = (word: number): number => {
    const mixed = Math.imul(word, c1);
    return Math.imul((mixed << 15) | (mixed >>> 17), c2);
  };
  const unscramble = (word: number): number => {
    const mixed = Math.imul(word, invertOdd(c2));
    return Math.imul((mixed >>> 15) | (mixed << 17), invertOdd(c1));
  };
  const first = (0x9747b28c | 0) ^ scramble(i);
  const hash = (Math.imul((first << 13) | (first >>> 19), 5) + 0xe6546b64) | 0;
  const key = new DataView(new ArrayBuffer(8));
  key.setInt32(0, i, true);
  key.setInt32(4, unscramble(hash ^ 12345), true);
  return new Uint8Array(key.buffer);
}
