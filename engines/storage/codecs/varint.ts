// Unsigned integers in groups of seven bits, least significant first. The top bit of a byte
// indicates that more bytes follow.
//
// Block readers on the hot path decode the first two bytes inline, and call `readLongVarint` only
// for longer numbers, because a call costs more than decoding a short number.

/** The maximum encoded size, which 2^53 - 1 needs. */
export const VARINT_BYTES_MAX = 8;

/** Writes `value`, 0 to 2^53 - 1, and returns the offset after it. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  while (rest >= 0x1000_0000) {
    bytes[at++] = (rest % 128) | 128;
    rest = Math.floor(rest / 128);
  }
  while (rest >= 128) {
    bytes[at++] = (rest & 127) | 128;
    rest >>>= 7;
  }
  bytes[at++] = rest;
  return at;
}

/** Returns the size of the encoded value. */
export function varintBytes(value: number): number {
  let count = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) count++;
  return count;
}

/** Finishes decoding a number whose first two groups are `low`, and whose third byte is at `at`. */
export function readLongVarint(bytes: Uint8Array, at: number, low: number): number {
  let value = low;
  for (let scale = 2 ** 14; ; scale *= 128) {
    const byte = bytes[at++]!;
    value += (byte & 127) * scale;
    if (byte < 128 || scale > 2 ** 49) return value;
  }
}

/** Reads consecutive numbers. */
export class VarintReader {
  readonly bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  next(): number {
    const first = this.bytes[this.at++]!;
    if (first < 128) return first;
    const second = this.bytes[this.at++]!;
    const low = (first & 127) | ((second & 127) << 7);
    if (second < 128) return low;
    const value = readLongVarint(this.bytes, this.at, low);
    this.at += varintBytes(value) - 2;
    return value;
  }
}
