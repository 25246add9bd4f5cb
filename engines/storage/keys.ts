// Compares keys. Their order is bytewise and unsigned; a prefix sorts before a longer
// key.

/** Keys that are identified by numbers, wherever their bytes are. */
export interface KeySource {
  /** Returns bytes `from` to `from + 3` of the key as a big-endian number, padded with zeros. */
  keyWord(id: number, from: number): number;
  /** Returns a view of the key. */
  keyView(id: number): Uint8Array;
  /** Returns below 0, 0 or above 0 if the key sorts before, at or after `key`. */
  compareKey(id: number, key: Uint8Array): number;
  /** Compares two keys of the source, which may order equal keys further. */
  compareEntries(left: number, right: number): number;
}

/** Returns below 0, 0 or above 0 if the left range sorts before, at or after the right one. */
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

/** Compares two whole keys in the same way. */
export function compareKeys(left: Uint8Array, right: Uint8Array): number {
  return compareRanges(left, 0, left.length, right, 0, right.length);
}

/** Returns how many bytes two ranges begin with alike, up to `lengthMax`. */
export function commonLength(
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
 * Returns the first 30 bits of a range, padded with zeros: a range that sorts before another has no
 * larger number. V8 keeps such a number, and the difference of two, as an integer.
 */
export function orderedWord(bytes: Uint8Array, from: number, end: number): number {
  if (from + 4 <= end) {
    const high = (bytes[from]! << 22) | (bytes[from + 1]! << 14);
    return high | (bytes[from + 2]! << 6) | (bytes[from + 3]! >> 2);
  }
  let word = 0;
  for (let i = from; i < from + 3; i++) word = (word << 8) | (i < end ? bytes[i]! : 0);
  return word << 6;
}
