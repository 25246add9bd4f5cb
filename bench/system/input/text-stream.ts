// Reads a user-supplied text file of any size in chunks. It may be compressed, or be a pipe.

import fs from "node:fs";
import { LineSplitter } from "../../../workloads/lines.ts";
import { type ArchiveEnd, decompress, detectCompression } from "./decompress.ts";
import { createDecoder, createReadError, decodeText } from "./input-file.ts";

const CHUNK_BYTES = 256 * 1024;

export class TextStream {
  /** Known after the last chunk; a file that is not compressed is `complete`. */
  archiveEnd: ArchiveEnd = "complete";
  /** Whether the text is known to be incomplete; valid after the last chunk. */
  isCutOff = false;
  readonly #file: string;
  #fileBytes = 0;
  #readBytes = 0;

  constructor(file: string) {
    this.#file = file;
  }

  /** The share of the file that has been read; undefined for a pipe. */
  get readShare(): number | undefined {
    return this.#fileBytes === 0 ? undefined : this.#readBytes / this.#fileBytes;
  }

  /**
   * Yields UTF-8 without a byte-order mark. Throws UsageError if the file cannot be read, or is
   * not text.
   */
  *readChunks(): Generator<Buffer> {
    let descriptor: number | undefined;
    try {
      descriptor = fs.openSync(this.#file, "r");
      const stats = fs.fstatSync(descriptor);
      this.#fileBytes = stats.isFile() ? stats.size : 0;
      const lines = new LineSplitter(() => {});
      let decoder: TextDecoder | undefined;
      for (const chunk of this.#readContent(descriptor)) {
        decoder ??= createDecoder(chunk);
        const text = Buffer.from(decodeText(decoder, chunk, lines.lineCount));
        lines.push(text);
        yield text;
      }
      this.isCutOff = this.archiveEnd === "truncated" || isInsideCharacter(decoder);
    } catch (error) {
      throw createReadError(this.#file, error);
    } finally {
      if (descriptor !== undefined) fs.closeSync(descriptor);
    }
  }

  *#readContent(descriptor: number): Generator<Buffer> {
    const buffer = Buffer.alloc(CHUNK_BYTES);
    let first: Buffer | undefined = this.#fill(descriptor, buffer);
    const compression = detectCompression(first);
    const read = () => {
      const chunk = first ?? this.#fill(descriptor, buffer);
      first = undefined;
      return chunk;
    };
    if (compression !== undefined) this.archiveEnd = yield* decompress(compression, read);
    else for (let chunk = read(); chunk.length > 0; chunk = read()) yield chunk;
  }

  /** A pipe may return less than a magic number at a time, so this reads until it has enough. */
  #fill(descriptor: number, buffer: Buffer): Buffer {
    let length = 0;
    while (length < buffer.length) {
      const count = fs.readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) break;
      length += count;
    }
    this.#readBytes += length;
    return buffer.subarray(0, length);
  }
}

function isInsideCharacter(decoder: TextDecoder | undefined): boolean {
  try {
    decoder?.decode();
    return false;
  } catch {
    return true;
  }
}
