// Reads user-supplied text files: UTF-8, or the UTF-16 with a byte-order mark that Windows programs
// write. Other encodings are not guessed, because a wrong code page could make two keys equal.

import { gunzipSync } from "node:zlib";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { UsageError } from "../usage.ts";
import {
  checkHeapNeed,
  createSizeError,
  INPUT_BYTES_MAX,
  InputError,
  readLimitedFile,
} from "./input-limits.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file",
  ENOTDIR: "no such file",
  EISDIR: "it is a directory",
  EACCES: "permission denied",
  ERR_STRING_TOO_LONG: "it exceeds the maximum string size of 512 MiB; split it into smaller files",
};

/**
 * Reads a text file, and turns every line ending into a line feed. Throws UsageError if the file
 * cannot be read, is too large, or is not text.
 *
 * @param fatal false replaces invalid bytes, as in the Latin-1 comments of Java's property files
 */
export function readInput(file: string, { fatal } = { fatal: true }): string {
  try {
    return decodeFile(readLimitedFile(file), fatal);
  } catch (error) {
    throw createReadError(file, error);
  }
}

/** Like `readInput`, for a stored result, which may be compressed with gzip. */
export function readResultInput(file: string): string {
  try {
    const bytes = readLimitedFile(file);
    return decodeFile(bytes[0] === 0x1f && bytes[1] === 0x8b ? decompressGzip(bytes) : bytes, true);
  } catch (error) {
    throw createReadError(file, error);
  }
}

function decompressGzip(bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: INPUT_BYTES_MAX, chunkSize: 2 ** 20 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE")
      throw createSizeError("expands to");
    throw new InputError(`cannot be decompressed (${(error as Error).message}); copy it again`);
  }
}

/** Describes an error from reading or decoding a file. */
export function createReadError(file: string, error: unknown): UsageError {
  if (error instanceof InputError) return new UsageError(`${file} ${error.message}`);
  const { code } = error as NodeJS.ErrnoException;
  return new UsageError(`cannot read ${file}: ${REASONS[code ?? ""] ?? code ?? String(error)}`);
}

function decodeFile(bytes: Buffer, fatal: boolean): string {
  checkHeapNeed(bytes);
  const text = decodeText(createDecoder(bytes, fatal), bytes);
  return text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
}

/** @param start the first bytes of the file */
export function createDecoder(start: Buffer, fatal = true): TextDecoder {
  return new TextDecoder(getBOMEncoding(start) ?? "utf-8", { fatal });
}

/**
 * Throws InputError at an invalid or a zero byte.
 *
 * @param earlierLines for a chunk of a stream, the number of lines that have ended before it
 */
export function decodeText(decoder: TextDecoder, bytes: Buffer, earlierLines?: number): string {
  try {
    const text = decoder.decode(bytes, { stream: earlierLines !== undefined });
    if (!text.includes("\0")) return text;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_ENCODING_INVALID_ENCODED_DATA") throw error;
  }
  // A chunk may begin with the end of a valid character, which this decoder would replace too.
  const text = new TextDecoder(decoder.encoding).decode(bytes).replace(/^\ufffd{1,3}/, "");
  const valid = text.slice(0, Math.max(0, text.search(/[\0\ufffd]/)));
  const line = (earlierLines ?? 0) + valid.split(/\r\n?|\n/).length;
  throw new InputError(
    `is not ${decoder.encoding.toUpperCase()} text: line ${line} has an invalid byte; save it ` +
      "as UTF-8, or if it is an archive, a spreadsheet or another binary file, unpack or export it",
  );
}
