// Reads a user-supplied text file of any size in chunks. It may be compressed, or be a pipe.

import { LineSplitter } from "../../../workloads/lines.ts";
import { readFileChunks } from "../files.ts";
import { type ArchiveEnd, decompress, detectCompression } from "./decompress.ts";
import { createDecoder, createReadError, decodeText } from "./input-file.ts";

export class TextStream {
  /** Known after the last chunk; a file that is not compressed is `complete`. */
  archiveEnd: ArchiveEnd = "complete";
  /** Whether the text is known to be incomplete; valid after the last chunk. */
  isCutOff = false;
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Yields UTF-8 without a byte-order mark. Throws UsageError if the file cannot be read, or is
   * not text.
   */
  *readChunks(): Generator<Buffer> {
    try {
      const lines = new LineSplitter(() => {});
      let decoder: TextDecoder | undefined;
      for (const chunk of this.#readContent()) {
        decoder ??= createDecoder(chunk);
        const text = Buffer.from(decodeText(decoder, chunk, lines.lineCount));
        lines.push(text);
        yield text;
      }
      this.isCutOff = this.archiveEnd === "truncated" || isInsideCharacter(decoder);
    } catch (error) {
      throw createReadError(this.#file, error);
    }
  }

  *#readContent(): Generator<Buffer> {
    using rest = readFileChunks(this.#file);
    const first = rest.next().value;
    if (first === undefined) return;
    const compression = detectCompression(first);
    const chunks = Iterator.concat([first], rest);
    if (compression === undefined) yield* chunks;
    else this.archiveEnd = yield* decompress(compression, chunks);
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
