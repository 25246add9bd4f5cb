// Helpers for the histogram tests: hex conversion, and histograms built from given values.

import { isDeepStrictEqual } from "node:util";
import { inflateSync } from "node:zlib";
import { decodeBase64, encodeBase64 } from "../../../reports/hdr/codec.ts";
import { HistogramError } from "../../../reports/hdr/errors.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";

export const SEED = 20150909;

export type HistogramOptions = NonNullable<ConstructorParameters<typeof Histogram>[0]>;

export function recordAll(values: readonly number[], options: HistogramOptions = {}): Histogram {
  const histogram = new Histogram(options);
  for (const value of values) histogram.record(value);
  return histogram;
}

/** Returns the HistogramError that the action throws. Other errors are rethrown. */
export function catchHistogramError(action: () => unknown): HistogramError {
  try {
    action();
  } catch (error) {
    if (error instanceof HistogramError) return error;
    throw error;
  }
  throw new Error("expected a HistogramError, but nothing was thrown");
}

/** Parses hexadecimal digits, ignoring white space. */
export function fromHex(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text.replaceAll(/\s/g, ""), "hex"));
}

export function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/**
 * Strips the 8-byte envelope (the cookie and the length) of a compressed histogram and inflates its
 * contents.
 */
export function inflateEnvelope(base64: string): Uint8Array {
  return inflateSync(Buffer.from(base64, "base64").subarray(8));
}

/** Returns the uncompressed V2 payload. */
export function encode(histogram: Histogram): Uint8Array {
  return inflateEnvelope(encodeBase64(histogram));
}

export function encodeCompressed(histogram: Histogram): Uint8Array {
  return Uint8Array.from(Buffer.from(encodeBase64(histogram), "base64"));
}

export function decode(bytes: Uint8Array): Histogram {
  return decodeBase64(Buffer.from(bytes).toString("base64"));
}

/** Builds a compressed histogram: the cookie, the length and the given zlib bytes. */
export function wrapInEnvelope(cookie: string, contents: Uint8Array): Uint8Array {
  const length = contents.length.toString(16).padStart(8, "0");
  return Uint8Array.from([...fromHex(cookie), ...fromHex(length), ...contents]);
}

/**
 * The header fields that follow the cookie in encoding V0, in hexadecimal: 3 significant digits,
 * lowest value 1, highest value one hour in microseconds.
 */
export const V0_RANGE = "00000003 0000000000000001 00000000d693a400";
/**
 * The header after the cookie and the length: index offset, V0_RANGE and a conversion ratio of 1.
 */
export const V2_HEADER_REST = `00000000 ${V0_RANGE} 3ff0000000000000`;

/** Returns the cell of `value`: the range of values that share its counter. */
export function findCell({ layout }: Histogram, value: number) {
  const index = layout.indexOf(value);
  const low = layout.valueAt(index);
  const high = layout.highestAt(index);
  return { low, high, size: layout.sizeAt(index), middle: layout.medianAt(index) };
}

/**
 * Records `value` with correction for coordinated omission: also records the samples that a sampler
 * with the given interval missed while it waited.
 */
export function recordCorrected(histogram: Histogram, value: number, interval: number): void {
  histogram.record(value);
  for (let missed = value - interval; missed >= interval; missed -= interval) {
    histogram.record(missed);
  }
}

/** Whether precision and counts are equal; the ranges may differ. */
export function areEqual(a: Histogram, b: Histogram): boolean {
  const describe = (histogram: Histogram) => {
    const { lowestDiscernibleValue, significantDigits, totalCount, minIndex, maxIndex } = histogram;
    const cells = [...histogram.recordedCells()];
    return { lowestDiscernibleValue, significantDigits, totalCount, minIndex, maxIndex, cells };
  };
  return isDeepStrictEqual(describe(a), describe(b));
}

/** Counts the values from `low` to `high` inclusive, within the histogram's resolution. */
export function countBetween(histogram: Histogram, low: number, high: number): number {
  return histogram
    .recordedCells()
    .filter(({ lowestValue, highestValue }) => highestValue >= low && lowestValue <= high)
    .reduce((total, { count }) => total + count, 0);
}
