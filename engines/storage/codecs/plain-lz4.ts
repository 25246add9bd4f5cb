// Decompresses a block of LZ4 (github.com/lz4/lz4, doc/lz4_Block_format.md) in JavaScript, where
// the decoder in WebAssembly cannot be used (lz4.ts).

/** For shorter ranges, a loop is faster than a call into the runtime. */
const CALL_BYTES_MIN = 40;
const MATCH_BYTES_MIN = 4;

/** Decodes `packed` from `start` on. Returns true if it is valid and fills `block` exactly. */
export function decodeLz4(packed: Uint8Array, start: number, block: Uint8Array): boolean {
  const end = packed.length;
  let from = start;
  let to = 0;
  while (from < end) {
    const token = packed[from++]!;
    let literals = token >>> 4;
    // A length of 15 continues in the next bytes, up to the first that is not 255.
    for (let more = literals === 15; more && from < end; more = packed[from++] === 255) {
      literals += packed[from]!;
    }
    if (from + literals > end || to + literals > block.length) return false;
    if (literals >= CALL_BYTES_MIN) block.set(packed.subarray(from, from + literals), to);
    else for (let i = 0; i < literals; i++) block[to + i] = packed[from + i]!;
    from += literals;
    to += literals;
    // The last literals have no match after them.
    if (from + 2 > end) return from === end && to === block.length;
    const offset = packed[from++]! | (packed[from++]! << 8);
    let length = token & 15;
    for (let more = length === 15; more && from < end; more = packed[from++] === 255) {
      length += packed[from]!;
    }
    length += MATCH_BYTES_MIN;
    if (offset === 0 || offset > to || to + length > block.length) return false;
    // A match may overlap its own output. Only a byte-by-byte copy then repeats the pattern.
    if (length >= CALL_BYTES_MIN && offset >= length) {
      block.copyWithin(to, to - offset, to - offset + length);
    } else for (let i = to; i < to + length; i++) block[i] = block[i - offset]!;
    to += length;
  }
  return false;
}
