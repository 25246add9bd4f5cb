// Byte ranges are copied between arrays without creating a view for each range.

/** For shorter ranges, a loop is faster than a call into the runtime. */
const CALL_BYTES_MIN = 40;

/** `Buffer.prototype.copy` accepts any Uint8Array (`copyImpl` in Node's lib/buffer.js). */
const bufferCopy: (
  this: Uint8Array,
  to: Uint8Array,
  at: number,
  start: number,
  end: number,
) => number = Buffer.prototype.copy;

/** Copies `length` bytes from `from[start]` to `to[at]`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  length: number,
  to: Uint8Array,
  at: number,
): void {
  if (length >= CALL_BYTES_MIN) bufferCopy.call(from, to, at, start, start + length);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i]!;
}
