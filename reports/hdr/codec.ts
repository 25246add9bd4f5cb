// Encodes histograms as V2, and decodes V0, V1 and V2, plain and compressed, in bytes or base64.
//
// All numbers are big-endian. The low nibble of a cookie's lowest byte gives the payload type. The
// high nibble is 1 in V2, and the word size of the counts in V0 and V1. Field sizes below are in
// bytes.
//
//   compressed  cookie 4 · length of what follows 4 · zlib stream of a plain payload
//   V1 and V2   cookie 4 · length of the counts 4 · normalizing offset 4 · significant digits 4
//               · lowest discernible value 8 · highest trackable value 8 · ratio 8 · counts
//   V0          cookie 4 · significant digits 4 · lowest 8 · highest 8 · total count 8 · counts
//
// The Java library uses normalizing offset and ratio only for floating-point histograms in memory;
// the order of the stored counts does not depend on them, so both are ignored, as is V0's total. A
// highest trackable value beyond 2^53 - 1 is reduced to 2^53 - 1; larger counts are rejected.

import { deflateSync, inflateSync } from "node:zlib";
import { createHdrFormatError, HistogramError } from "./errors.ts";
import { Histogram } from "./histogram.ts";
import { MAX_VALUE } from "./layout.ts";

const V0_COOKIE = 0x1c849308;
const V1_COOKIE = 0x1c849301;
const V2_COOKIE = 0x1c849303;
/**
 * Maps the cookie of each compressed form (an "envelope") to the cookie of the plain payload that
 * it must contain.
 */
const ENVELOPES: ReadonlyMap<number, number> = new Map([
  [0x1c849309, V0_COOKIE],
  [0x1c849302, V1_COOKIE],
  [0x1c849304, V2_COOKIE],
]);
const V2_ENVELOPE_COOKIE = 0x1c849304;
/** Cookies of DoubleHistogram, plain and compressed. */
const DOUBLE_COOKIES: readonly number[] = [0x0c72124e, 0x0c72124f];
const V2_WORD_BITS = 0x10;
const HEADER_BYTES = 40;
const V0_HEADER_BYTES = 32;
const ENVELOPE_BYTES = 8;

/** An upper bound: the finest layout has fewer than 5 million cells, of at most 9 bytes each. */
const MAX_PLAIN_BYTES = HEADER_BYTES + 9 * 5_000_000;
const COMPRESSION_LEVEL = 9;
const TWO_POW_32 = 4294967296;

/** The compressed V2 payload in base64, as in interval logs and results: "HISTFAAA...". */
export function encodeBase64(histogram: Histogram): string {
  return Buffer.from(encodeCompressed(histogram)).toString("base64");
}

/**
 * Decodes a histogram of version 0, 1 or 2, plain or compressed, from base64 with or without
 * padding.
 *
 * @throws HistogramError HDR_FORMAT if the text is not exactly one complete histogram. The error's
 *         position counts characters, bytes or inflated bytes, depending on where the damage is.
 *         Throws HDR_UNSUPPORTED for a DoubleHistogram.
 */
export function decodeBase64(text: string): Histogram {
  const { histogram, cells } = parseBase64(text);
  // Start at the highest cell, so that the counts array is allocated only once.
  for (let i = cells.length - 1; i >= 0; i--) {
    histogram.addToCell(cells.indexes[i]!, cells.counts[i]!);
  }
  return histogram;
}

/** Decodes a histogram and adds it to `sum`. Throws the same errors as `decodeBase64`. */
export function addBase64(sum: Histogram, text: string): void {
  const { histogram, cells } = parseBase64(text);
  const { layout } = histogram;
  const hasSameLayout = sum.layout.hasSameCells(layout);
  for (let i = cells.length - 1; i >= 0; i--) {
    const index = cells.indexes[i]!;
    sum.addToCell(
      hasSameLayout ? index : sum.layout.indexOf(layout.valueAt(index)),
      cells.counts[i]!,
    );
  }
}

/**
 * Returns the `max` of an encoded histogram. This is faster than `decodeBase64`, which spends most
 * of its time allocating the counts array. Throws the same errors as `decodeBase64`.
 */
export function decodeMaxValue(text: string): number {
  const { histogram, cells } = parseBase64(text);
  return cells.length === 0 ? 0 : histogram.layout.highestAt(cells.indexes[cells.length - 1]!);
}

function parseBase64(text: string): Payload {
  const bytes = Buffer.from(text, "base64");
  // A round trip is far faster than checking each character, which is only needed to locate an
  // error.
  if (bytes.toString("base64") !== text) checkBase64(text);
  return parsePayload(bytes);
}

/** Throws HistogramError HDR_FORMAT unless the text is valid base64, with or without padding. */
function checkBase64(text: string): void {
  const stray = text.search(/[^A-Za-z0-9+/]/);
  const digits = stray < 0 ? text : text.slice(0, stray);
  const padding = text.slice(digits.length);
  if (!/^={0,2}$/.test(padding) || (padding !== "" && text.length % 4 !== 0)) {
    throw createHdrFormatError(digits.length, "invalid base64");
  }
  if (digits.length % 4 === 1) throw createHdrFormatError(digits.length, "truncated base64");
}

/** Returns the V2 payload. */
function encode(histogram: Histogram): Uint8Array {
  const counts = encodeCounts(histogram);
  const bytes = new Uint8Array(HEADER_BYTES + counts.length);
  const view = createDataView(bytes);
  view.setUint32(0, V2_COOKIE | V2_WORD_BITS);
  view.setUint32(4, counts.length);
  view.setUint32(8, 0);
  view.setUint32(12, histogram.significantDigits);
  writeInt64(view, 16, histogram.lowestDiscernibleValue);
  writeInt64(view, 24, histogram.highestTrackableValue);
  view.setFloat64(32, 1);
  bytes.set(counts, HEADER_BYTES);
  return bytes;
}

/** Returns the V2 payload in its compressed envelope. */
function encodeCompressed(histogram: Histogram): Uint8Array {
  const contents = deflateSync(encode(histogram), { level: COMPRESSION_LEVEL });
  const bytes = new Uint8Array(ENVELOPE_BYTES + contents.length);
  const view = createDataView(bytes);
  view.setUint32(0, V2_ENVELOPE_COOKIE | V2_WORD_BITS);
  view.setUint32(4, contents.length);
  bytes.set(contents, ENVELOPE_BYTES);
  return bytes;
}

interface Payload {
  /** An empty histogram with the layout and range of the payload. */
  readonly histogram: Histogram;
  /** Valid until the next payload is read. */
  readonly cells: Cells;
}

/** The non-empty cells of a payload, in ascending order. */
class Cells {
  length = 0;
  readonly indexes: number[] = [];
  readonly counts: number[] = [];
  #total = 0;

  clear(): void {
    this.length = 0;
    this.#total = 0;
  }

  /**
   * @param cellCount the number of cells in the histogram's range.
   * @param position the offset at which the count was read, for error messages.
   * @throws HistogramError HDR_FORMAT if the index or the count is out of range.
   */
  add(index: number, count: number, cellCount: number, position: number): void {
    if (count === 0) return;
    if (index >= cellCount) {
      throw createHdrFormatError(
        position,
        `a count lies outside the ${cellCount} cells of the histogram's range`,
      );
    }
    this.#total += count;
    if (count < 0 || this.#total > MAX_VALUE) {
      throw createHdrFormatError(
        position,
        `count ${count} is negative or raises the total above ${MAX_VALUE}`,
      );
    }
    this.indexes[this.length] = index;
    this.counts[this.length++] = count;
  }
}

/** Reused for all payloads, because a report decodes tens of thousands and most are small. */
const cells = new Cells();

function parsePayload(bytes: Uint8Array): Payload {
  const cookie = readCookie(bytes);
  const innerCookie = ENVELOPES.get(cookie & ~0xf0);
  if (innerCookie === undefined) return parsePlainPayload(bytes);
  if (bytes.length < ENVELOPE_BYTES)
    throw createHdrFormatError(bytes.length, "truncated compression header");
  const length = createDataView(bytes).getInt32(4);
  if (length !== bytes.length - ENVELOPE_BYTES) {
    const present = bytes.length - ENVELOPE_BYTES;
    throw createHdrFormatError(4, `expected ${length} compressed bytes, found ${present}`);
  }
  const plain = inflate(bytes.subarray(ENVELOPE_BYTES));
  if ((readCookie(plain) & ~0xf0) !== innerCookie) {
    throw createHdrFormatError(
      0,
      "the version of the payload does not match its compression header",
    );
  }
  return parsePlainPayload(plain);
}

function readCookie(bytes: Uint8Array): number {
  if (bytes.length < 4) throw createHdrFormatError(bytes.length, "truncated cookie");
  return createDataView(bytes).getInt32(0);
}

function inflate(contents: Uint8Array): Uint8Array {
  try {
    return inflateSync(contents, { maxOutputLength: MAX_PLAIN_BYTES });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw createHdrFormatError(ENVELOPE_BYTES, `cannot decompress the payload: ${reason}`, error);
  }
}

function parsePlainPayload(bytes: Uint8Array): Payload {
  const cookie = readCookie(bytes);
  const base = cookie & ~0xf0;
  if (DOUBLE_COOKIES.includes(cookie)) {
    throw new HistogramError("HDR_UNSUPPORTED", "floating-point histograms are not supported", {
      position: 0,
    });
  }
  if (base !== V0_COOKIE && base !== V1_COOKIE && base !== V2_COOKIE) {
    throw createHdrFormatError(0, `unknown cookie 0x${(cookie >>> 0).toString(16)}`);
  }
  const isV0 = base === V0_COOKIE;
  const headerBytes = isV0 ? V0_HEADER_BYTES : HEADER_BYTES;
  if (bytes.length < headerBytes) throw createHdrFormatError(bytes.length, "truncated header");
  const view = createDataView(bytes);
  if (!isV0) {
    const length = view.getInt32(4);
    const present = bytes.length - headerBytes;
    if (length !== present) {
      throw createHdrFormatError(4, `expected ${length} bytes of counts, found ${present}`);
    }
  }
  const histogram = readHeader(view, isV0 ? 4 : 12);
  cells.clear();
  if (base === V2_COOKIE) {
    readCounts(histogram.cellCount, bytes, headerBytes);
    return { histogram, cells };
  }
  const wordBytes = (cookie >> 4) & 0xe;
  if (wordBytes !== 2 && wordBytes !== 4 && wordBytes !== 8) {
    throw createHdrFormatError(0, `the word size must be 2, 4 or 8 bytes, got ${wordBytes}`);
  }
  readFixedWidthCounts(histogram.cellCount, bytes, headerBytes, wordBytes);
  return { histogram, cells };
}

/** Reads the significant digits and the lowest and highest values, adjacent in every version. */
function readHeader(view: DataView, offset: number): Histogram {
  try {
    return new Histogram({
      significantDigits: view.getInt32(offset),
      lowestDiscernibleValue: readInt64(view, offset + 4),
      highestTrackableValue: Math.min(readInt64(view, offset + 12), MAX_VALUE),
    });
  } catch (error) {
    if (error instanceof HistogramError) throw createHdrFormatError(offset, error.message, error);
    throw error;
  }
}

function createDataView(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function writeInt64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, Math.floor(value / TWO_POW_32));
  view.setUint32(offset + 4, value % TWO_POW_32);
}

/** The result is exact up to 2^53 - 1 and rounded beyond. */
function readInt64(view: DataView, offset: number): number {
  return view.getInt32(offset) * TWO_POW_32 + view.getUint32(offset + 4);
}

// The encoding of counts in HdrHistogram's three payload versions.
//
// V2: each count as ZigZag LEB128-64b9B: the sign in the lowest bit, then groups of 7 bits from the
// lowest, the top bit of a byte set when more follow; a ninth byte holds 8 bits and ends the
// number. A negative number -n stands for n empty cells. V1 and V0: big-endian words of 2, 4 or 8
// bytes.

const MAX_WORD_BYTES = 9;

/** Writes `2 * magnitude + sign` as LEB128, and returns the next offset. */
function writeZigZag(target: Uint8Array, offset: number, magnitude: number, sign: 0 | 1): number {
  // The magnitude is below 2^53, so doubling it is exact, and the result fits in eight bytes.
  let rest = magnitude * 2 + sign;
  while (rest >= 128) {
    target[offset++] = (rest % 128) | 128;
    rest = Math.floor(rest / 128);
  }
  target[offset++] = rest;
  return offset;
}

/**
 * Encodes the counts up to the last non-empty cell as V2. An empty histogram has one empty cell.
 */
function encodeCounts(histogram: Histogram): Uint8Array {
  const start = Math.min(histogram.minIndex, histogram.maxIndex + 1);
  const end = histogram.maxIndex + 1;
  const { counts } = histogram;
  let nonEmpty = 0;
  for (let i = start; i < end; i++) if (counts[i] !== 0) nonEmpty++;
  // At most one run of empty cells lies before each count.
  const target = new Uint8Array((nonEmpty + 1) * 2 * MAX_WORD_BYTES);
  let offset = 0;
  let emptyCells = end === 0 ? 1 : start;
  for (let i = start; i < end; i++) {
    const count = counts[i]!;
    if (count === 0) {
      emptyCells++;
      continue;
    }
    offset = writeEmptyCells(target, offset, emptyCells);
    emptyCells = 0;
    offset = writeZigZag(target, offset, count, 0);
  }
  offset = writeEmptyCells(target, offset, emptyCells);
  return target.subarray(0, offset);
}

/**
 * Writes a run of n empty cells as -n, which is 2n - 1 in ZigZag. As in Java, a single empty cell
 * is written as the count 0.
 */
function writeEmptyCells(target: Uint8Array, offset: number, cells: number): number {
  if (cells === 0) return offset;
  return cells === 1
    ? writeZigZag(target, offset, 0, 0)
    : writeZigZag(target, offset, cells - 1, 1);
}

/**
 * Reads the counts of a V2 payload, from `start` to the end of the bytes.
 *
 * @throws HistogramError HDR_FORMAT, with the position, for a truncated number, or more cells than
 *   the histogram's range has.
 */
function readCounts(cellCount: number, bytes: Uint8Array, start: number): void {
  let index = 0;
  let position = start;
  while (position < bytes.length) {
    const first = position;
    let byte = bytes[position++]!;
    const negative = (byte & 1) === 1;
    let magnitude = (byte & 0x7f) >> 1;
    // Doubles of 2^53 and more are rounded, never to below 2^53, so the range check still works.
    for (let scale = 64; byte >= 128; scale *= 128) {
      if (position === bytes.length) throw createHdrFormatError(first, "truncated count");
      byte = bytes[position++]!;
      const isNinth = position - first === MAX_WORD_BYTES;
      magnitude += (isNinth ? byte : byte & 0x7f) * scale;
      if (isNinth) break;
    }
    if (negative) {
      index += magnitude + 1;
    } else {
      cells.add(index, magnitude, cellCount, first);
      index++;
    }
    if (index > cellCount) {
      throw createHdrFormatError(
        first,
        `the payload has more than the ${cellCount} cells of its range`,
      );
    }
  }
}

/**
 * Reads the counts of a V0 or V1 payload, from `start` to the end of the bytes.
 *
 * @param wordBytes 2, 4 or 8.
 * @throws HistogramError HDR_FORMAT, with the position, for a truncated word.
 */
function readFixedWidthCounts(
  cellCount: number,
  bytes: Uint8Array,
  start: number,
  wordBytes: number,
): void {
  const rest = bytes.length - start;
  if (rest % wordBytes !== 0) {
    throw createHdrFormatError(
      bytes.length,
      `${rest} bytes of counts is not a multiple of the word size ${wordBytes}`,
    );
  }
  const view = createDataView(bytes);
  for (let position = start, index = 0; position < bytes.length; position += wordBytes, index++) {
    let count: number;
    if (wordBytes === 2) count = view.getInt16(position);
    else if (wordBytes === 4) count = view.getInt32(position);
    else count = readInt64(view, position);
    cells.add(index, count, cellCount, position);
  }
}
