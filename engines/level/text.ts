// Converts keys and values between strings and UTF-8.
//
// Strings are encoded into one reused buffer, and the engine gets a view of it, which is safe
// because engines copy their arguments (rule R2 in engines/engine.ts). For short strings the views
// are cached by length, so that a key needs no allocation. On Node 26, encoding 16 characters takes
// 30 ns this way, and 100 ns with `Buffer.from`.
//
// Invariants:
//  I1. A view of the shared buffer is valid until the next `encode` of the same encoder.

import assert from "node:assert";

const SHARED_BYTES = 16 * 1024;
const CACHED_VIEWS = 256;
/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
const BYTES_PER_UNIT_MAX = 3;
const EMPTY_BUFFER = Buffer.alloc(0);

export type Format = "utf8" | "buffer" | "view";

export class TextEncoding {
  readonly #shared = Buffer.from(new ArrayBuffer(SHARED_BYTES));
  readonly #views: (Uint8Array | undefined)[] = new Array(CACHED_VIEWS).fill(undefined);

  /** Returns the bytes of a key or value. Binary data is returned unchanged; for strings see I1. */
  encode(data: string | Uint8Array): Uint8Array {
    if (typeof data !== "string") return data;
    if (data.length * BYTES_PER_UNIT_MAX > SHARED_BYTES) return Buffer.from(data);
    const length = this.#shared.write(data);
    assert(length <= SHARED_BYTES, "I1: the encoded string does not fit in the shared buffer");
    if (length >= CACHED_VIEWS) return this.#shared.subarray(0, length);
    return (this.#views[length] ??= this.#shared.subarray(0, length));
  }
}

/** Converts bytes that the caller already owns to the requested format, without a copy. */
export function toLevelFormat(bytes: Uint8Array, format: Format): string | Uint8Array {
  if (format === "view") return bytes;
  const { buffer, byteOffset, length } = bytes;
  const wrapped = Buffer.from(buffer as ArrayBuffer, byteOffset, length);
  return format === "utf8" ? wrapped.toString() : wrapped;
}

/**
 * Copies or decodes keys and values from scan chunks, whose bytes are valid only until the next
 * call on the cursor.
 */
export class ChunkBytesCopier {
  /**
   * A Buffer over the memory of the last chunk, cached because the next record is probably in the
   * same memory.
   */
  #wrapped = EMPTY_BUFFER;
  copiedBytes = 0;

  /** Returns the bytes as a string or as a copy, depending on `format`. */
  copy(bytes: Uint8Array, format: Format): string | Uint8Array {
    this.copiedBytes += bytes.length;
    if (format === "utf8") {
      const { buffer, byteOffset, length } = bytes;
      if (this.#wrapped.buffer !== buffer) this.#wrapped = Buffer.from(buffer as ArrayBuffer);
      return this.#wrapped.toString("utf8", byteOffset, byteOffset + length);
    }
    const copy = Buffer.from(bytes);
    if (format === "buffer") return copy;
    return new Uint8Array(copy.buffer, copy.byteOffset, copy.length);
  }
}
