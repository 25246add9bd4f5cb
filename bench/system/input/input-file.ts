// Reads user-supplied text files in the common encodings.

import { isUtf8 } from "node:buffer";
import path from "node:path";
import { TextDecoder } from "node:util";
import { gunzipSync } from "node:zlib";
import { quoteShellArg } from "../../../reports/format.ts";
import { LineSplitter } from "../../../workloads/lines.ts";
import { UsageError } from "../usage.ts";
import {
  checkHeapNeed,
  createSizeError,
  INPUT_BYTES_MAX,
  readLimitedFile,
  TooLargeError,
} from "./input-limits.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file",
  ENOTDIR: "no such file",
  EISDIR: "it is a directory",
  EACCES: "permission denied",
  ERR_STRING_TOO_LONG: "it exceeds the maximum string size of 512 MiB; split it into smaller files",
};

/**
 * Reads a user-supplied text file and normalises its line endings to line feeds. Throws UsageError
 * if the file cannot be read, is too large, or is neither UTF-8 nor UTF-16.
 *
 * @param fallbackEncoding the encoding to assume instead of throwing, if the file format defines
 *        one
 */
export function readInput(file: string, fallbackEncoding?: "latin1"): string {
  try {
    return decodeText(readLimitedFile(file), fallbackEncoding);
  } catch (error) {
    throw createReadError(file, error);
  }
}

/** Like `readInput`, for a stored result, which may be compressed with gzip. */
export function readResultInput(file: string): string {
  try {
    const bytes = readLimitedFile(file);
    return decodeText(bytes[0] === 0x1f && bytes[1] === 0x8b ? decompressGzip(bytes) : bytes);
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
    const message = `cannot be decompressed (${(error as Error).message}); copy it again`;
    throw new NotTextError(message, false);
  }
}

/** Describes an error from reading or decoding a file. */
export function createReadError(file: string, error: unknown): UsageError {
  if (error instanceof TooLargeError) return new UsageError(`${file} ${error.message}`);
  if (error instanceof NotTextError)
    return new UsageError(`${file} ${error.message}${formatConversionAdvice(error, file)}`);
  const { code } = error as NodeJS.ErrnoException;
  return new UsageError(`cannot read ${file}: ${REASONS[code ?? ""] ?? code ?? String(error)}`);
}

/**
 * Like `readInput`, for text that arrives in chunks: converts it to UTF-8 without a byte-order
 * mark, and keeps its line endings. Pass its errors to `createReadError`.
 */
export class ChunkDecoder {
  /** Bytes that wait for more: the start of the file, or of a character. */
  #pending: Buffer = Buffer.alloc(0);
  #isStarted = false;
  #utf16: TextDecoder | undefined;
  /** Counts lines, for the position of an invalid byte. */
  readonly #lines = new LineSplitter(() => {});

  /** The result may share memory with `chunk`. */
  decode(chunk: Buffer): Buffer {
    const bytes = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    const isTooShort = !this.#isStarted && bytes.length < SIGNATURE_BYTES;
    if (!isTooShort) return this.#convert(bytes);
    this.#pending = Buffer.from(bytes);
    return Buffer.alloc(0);
  }

  /** Returns the remaining text, and whether the input ends in the middle of a character. */
  end(): { text: Buffer; isCutOff: boolean } {
    const text = this.#isStarted ? Buffer.alloc(0) : this.#convert(this.#pending);
    try {
      this.#utf16?.decode();
    } catch {
      return { text, isCutOff: true };
    }
    return { text, isCutOff: this.#pending.length > 0 };
  }

  #convert(bytes: Buffer): Buffer {
    const isFirst = !this.#isStarted;
    this.#isStarted = true;
    this.#pending = Buffer.alloc(0);
    if (isFirst) {
      rejectArchive(bytes);
      const encoding = detectUtf16(bytes);
      if (encoding !== undefined) this.#utf16 = new TextDecoder(encoding, { fatal: true });
    }
    if (this.#utf16 !== undefined) return Buffer.from(decodeUtf16(bytes, this.#utf16, true));
    const text = bytes.subarray(0, bytes.length - countIncompleteBytes(bytes));
    this.#pending = Buffer.from(bytes.subarray(text.length));
    this.#check(text);
    this.#lines.push(text);
    return isFirst ? removeByteOrderMark(text) : text;
  }

  #check(text: Buffer): void {
    const zero = text.indexOf(0);
    if (zero >= 0) throw createNotUtf8Error(text, zero, this.#lines);
    if (!isUtf8(text)) throw createNotUtf8Error(text, findFirstInvalidByte(text), this.#lines);
  }
}

/** Returns the length of the unfinished UTF-8 sequence at the end of `bytes`. */
function countIncompleteBytes(bytes: Buffer): number {
  for (let count = 1; count <= Math.min(3, bytes.length); count++) {
    const byte = bytes[bytes.length - count]!;
    if (byte < 0x80) return 0;
    // The number of leading ones of a sequence's first byte is its length.
    if (byte >= 0xc0) return Math.clz32(~(byte << 24)) > count ? count : 0;
  }
  return 0;
}

function formatConversionAdvice({ isOtherEncoding }: NotTextError, file: string): string {
  if (!isOtherEncoding) return "";
  const args = [quoteShellArg(file), ">", `utf8-${quoteShellArg(path.basename(file))}`].join(" ");
  const command = `iconv -f WINDOWS-1252 -t UTF-8 ${args}`;
  return `; save it as UTF-8, or convert it from its current encoding, for example: ${command}`;
}

/** The bytes cannot be decoded as text. The message is phrased to follow the file name. */
class NotTextError extends Error {
  /** Whether saving the text in another encoding would help. */
  readonly isOtherEncoding: boolean;

  constructor(message: string, isOtherEncoding: boolean) {
    super(message);
    this.name = "NotTextError";
    this.isOtherEncoding = isOtherEncoding;
  }
}

const LINE_FEED = 10;
const SIGNATURE_BYTES = 32;

const RECORD_ADVICE = "for a trace, record the commands with redis-cli monitor > FILE";

/** The magic numbers, in hex, of file types that must be unpacked or exported first. */
const SIGNATURES: readonly (readonly [magic: RegExp, message: string])[] = [
  [/^1f8b/, "is compressed; decompress it with gunzip first"],
  [/^28b52ffd/, "is compressed; decompress it with unzstd first"],
  [/^fd377a58/, "is compressed; decompress it with unxz first"],
  [/^425a683.314159265359/, "is compressed; decompress it with bunzip2 first"],
  [/^04224d18/, "is compressed; decompress it with unlz4 first"],
  [/^377abcaf271c/, "is a 7z archive; unpack it with 7z x first"],
  [/^504b0304/, "is a zip archive or a spreadsheet; unpack it, or save the sheet as CSV UTF-8"],
  [/^5041523115/, "is a Parquet file; export it as CSV"],
  // pcap in both byte orders, with microseconds or nanoseconds, and pcapng (pcap-savefile(5)).
  [
    /^(?:a1b2c3d4|d4c3b2a1|a1b23c4d|4d3cb2a1|0a0d0d0a.{8}(?:1a2b3c4d|4d3c2b1a))/,
    `is a packet capture (pcap), which ringbench does not decode; ${RECORD_ADVICE}, or write ` +
      "CSV with the columns operation,key,size",
  ],
  // "REDIS" and a version of four digits.
  [/^524544495330303.3.f/, `is a snapshot of Redis (RDB), without operations; ${RECORD_ADVICE}`],
  // A time, a type and a length precede kTraceMagic, "feedcafedeadbeef" (trace_replay.cc).
  [
    /^.{26}66656564636166656465616462656566/,
    "is a binary trace of RocksDB; convert it with trace_analyzer -trace_path=FILE -output_dir=. " +
      "-convert_to_human_readable_trace -analyze_get -analyze_multiget -analyze_put " +
      "-analyze_delete -analyze_single_delete -analyze_range_delete -analyze_merge " +
      "-analyze_iterator, and pass the text to ringbench trace",
  ],
];

/**
 * Decodes UTF-8, with or without a byte-order mark, or the UTF-16 that Windows programs write.
 * Accepts any line endings.
 *
 *  1. A byte-order mark determines the encoding. Without one, a zero byte in the first character
 *     means UTF-16, since all supported files begin with an ASCII character (RFC 4627, section 3).
 *  2. Every line ending becomes a line feed, so that parsers handle only one kind.
 *  3. Other encodings are rejected, with the position of the invalid byte. They are not guessed,
 *     because a wrong code page could make two different keys equal.
 *
 * @throws NotTextError, TooLargeError, or Node's ERR_STRING_TOO_LONG
 */
function decodeText(bytes: Buffer, fallbackEncoding?: "latin1"): string {
  const utf8 = toUtf8(bytes, fallbackEncoding);
  checkHeapNeed(utf8);
  const text = utf8.toString();
  return text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
}

/** Converts to UTF-8 without a byte-order mark; line endings are unchanged. @throws NotTextError */
function toUtf8(bytes: Buffer, fallbackEncoding?: "latin1"): Buffer {
  rejectArchive(bytes);
  const utf16 = detectUtf16(bytes);
  if (utf16 !== undefined)
    return Buffer.from(decodeUtf16(bytes, new TextDecoder(utf16, { fatal: true }), false));
  const zero = bytes.indexOf(0);
  if (zero >= 0) throw createNotUtf8Error(bytes, zero);
  if (!isUtf8(bytes)) {
    if (fallbackEncoding !== undefined) return Buffer.from(bytes.toString(fallbackEncoding));
    throw createNotUtf8Error(bytes, findFirstInvalidByte(bytes));
  }
  return removeByteOrderMark(bytes);
}

function removeByteOrderMark(bytes: Buffer): Buffer {
  return bytes.toString("hex", 0, 3) === "efbbbf" ? bytes.subarray(3) : bytes;
}

function rejectArchive(bytes: Buffer): void {
  const start = bytes.toString("hex", 0, SIGNATURE_BYTES);
  const signature = SIGNATURES.find(([magic]) => magic.test(start));
  if (signature !== undefined) throw new NotTextError(signature[1], false);
}

function detectUtf16([first, second]: Uint8Array): "utf-16le" | "utf-16be" | undefined {
  if (first === undefined || second === undefined) return undefined;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return undefined;
}

function decodeUtf16(bytes: Buffer, decoder: TextDecoder, stream: boolean): string {
  let text: string | undefined;
  try {
    text = decoder.decode(bytes, { stream });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_ENCODING_INVALID_ENCODED_DATA") throw error;
  }
  if (text !== undefined && !text.includes("\0")) return text;
  throw new NotTextError(
    `starts as ${decoder.encoding.toUpperCase()} but contains invalid data; save it again as UTF-8`,
    false,
  );
}

/** @param lines has received the text before `bytes` */
function createNotUtf8Error(
  bytes: Buffer,
  at: number,
  lines = new LineSplitter(() => {}),
): NotTextError {
  lines.push(bytes.subarray(0, at + 1));
  const byte = `0x${bytes.toString("hex", at, at + 1)}`;
  const { lineCount, pendingBytes } = lines;
  const where = `line ${lineCount + 1} has the byte ${byte} at position ${pendingBytes}`;
  return new NotTextError(`is not UTF-8: ${where}`, true);
}

/** Returns the offset of the first invalid byte. The input must be invalid UTF-8. */
function findFirstInvalidByte(bytes: Buffer): number {
  // A line feed byte never occurs inside a multi-byte character, so the search can proceed line by
  // line.
  const findLineEnd = (start: number) => {
    const found = bytes.indexOf(LINE_FEED, start);
    return found < 0 ? bytes.length : found;
  };
  let start = 0;
  while (isUtf8(bytes.subarray(start, findLineEnd(start)))) start = findLineEnd(start) + 1;
  const line = bytes.toString("utf8", start, findLineEnd(start));
  for (let at = line.indexOf("\ufffd"); ; at = line.indexOf("\ufffd", at + 1)) {
    const offset = start + Buffer.byteLength(line.slice(0, at));
    // The text may contain the replacement character itself.
    if (bytes.toString("hex", offset, offset + 3) !== "efbfbd") return offset;
  }
}
