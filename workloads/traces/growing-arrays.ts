// Typed arrays that grow while a trace is read.
//
// The operating system backs a large zeroed array with memory only where it is written, so spare
// capacity is free, whereas every copy holds the data twice until the next garbage collection.
// Arrays therefore grow in large steps, and large ones are never copied to shrink them.

type NumberArray = Uint8Array | Uint16Array | Uint32Array | Int32Array | Float64Array;

/** From 512 elements, the last copy below the limit of operations is one of 2 million. */
const GROWTH_FACTOR = 16;
/** Beyond this length, an array only doubles, to bound the address space that it reserves. */
const LARGE_LENGTH = 2 ** 25;
const COPIED_LENGTH_MAX = 2 ** 21;

/** Returns `array` if it has an element at `index`, otherwise a longer copy that has. */
export function ensureIndex<T extends NumberArray>(array: T, index: number): T {
  if (index < array.length) return array;
  let length = Math.max(1, array.length);
  while (length <= index) length *= length < LARGE_LENGTH ? GROWTH_FACTOR : 2;
  const copy = new (array.constructor as new (length: number) => T)(length);
  copy.set(array);
  return copy;
}

/** Returns the first `length` elements, with zeros for missing ones. */
export function trimArray<T extends NumberArray>(array: T, length: number): T {
  const full = ensureIndex(array, length - 1);
  return (length <= COPIED_LENGTH_MAX ? full.slice(0, length) : full.subarray(0, length)) as T;
}
