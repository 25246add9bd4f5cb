// Compares keys. Their order is bytewise and unsigned; a prefix sorts before a longer
// key.

/** A collection of keys that are addressed by numeric id, independent of how they are stored. */
export interface KeySource {
  /** Returns bytes `from` to `from + 3` of the key as a big-endian number, padded with zeros. */
  keyWord(id: number, from: number): number;
  /** Returns a view of the key. */
  keyView(id: number): Uint8Array;
  /** Returns a negative, zero or positive number if the key is below, equal to or above `key`. */
  compareKey(id: number, key: Uint8Array): number;
  /** Compares two keys by id. An implementation may break ties between equal keys. */
  compareEntries(left: number, right: number): number;
}

/** Returns a negative, zero or positive number if `left` sorts before, with or after `right`. */
export function compareRanges(
  left: Uint8Array,
  leftStart: number,
  leftLength: number,
  right: Uint8Array,
  rightStart: number,
  rightLength: number,
): number {
  const common = Math.min(leftLength, rightLength);
  for (let i = 0; i < common; i++) {
    const difference = left[leftStart + i]! - right[rightStart + i]!;
    if (difference !== 0) return difference;
  }
  return leftLength - rightLength;
}

/** Compares two complete keys in the same way. */
export function compareKeys(left: Uint8Array, right: Uint8Array): number {
  return compareRanges(left, 0, left.length, right, 0, right.length);
}

/**
 * Returns a copy of a range. V8 keeps a short array on its heap, and a loop fills it several times
 * as fast as `slice` or a copying constructor would.
 */
export function copyKey(bytes: Uint8Array, start: number, length: number): Uint8Array {
  const copy = new Uint8Array(length);
  for (let i = 0; i < length; i++) copy[i] = bytes[start + i]!;
  return copy;
}

/** Returns the length of the common prefix of two ranges, up to `lengthMax`. */
export function countCommonPrefix(
  left: Uint8Array,
  leftStart: number,
  right: Uint8Array,
  rightStart: number,
  lengthMax: number,
): number {
  let length = 0;
  while (length < lengthMax && left[leftStart + length] === right[rightStart + length]) length++;
  return length;
}

/**
 * Returns the first 30 bits of a range, padded with zeros. The result preserves order: if one range
 * sorts before another, its number is less or equal. V8 stores such a number, and the difference of
 * two, as a small integer.
 */
export function readSortPrefix(bytes: Uint8Array, from: number, end: number): number {
  if (from + 4 <= end) {
    const high = (bytes[from]! << 22) | (bytes[from + 1]! << 14);
    return high | (bytes[from + 2]! << 6) | (bytes[from + 3]! >> 2);
  }
  let word = 0;
  for (let i = from; i < from + 3; i++) word = (word << 8) | (i < end ? bytes[i]! : 0);
  return word << 6;
}
