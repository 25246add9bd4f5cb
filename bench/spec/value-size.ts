// The size of values, which is a number of bytes, or a range such as 200..10kB.

import { z } from "zod";
import { quoteInput } from "../../workloads/nearest.ts";
import { UsageError } from "../system/usage.ts";
import { type Range, readQuantity, SIZE } from "./numbers.ts";

/** Both ends are in bytes, and inclusive. */
export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

export type ValueSize = number | SizeRange;

const ANY_SIZE = { min: 0, max: 2 ** 30 };

export const SIZE_RANGE_PROBLEM =
  "this workload has values of one size; give one size, or use a pattern such as mix, which " +
  "--reads selects";

/** Returns the message if the input is invalid. */
function readValueSize(input: string | number, limits: Range): ValueSize | string {
  const ends = typeof input === "number" ? [input] : input.split(/\s*\.\.\s*/);
  if (ends.length !== 2) return readQuantity(input, SIZE, limits);
  const [min, max] = ends.map((end) => readQuantity(end, SIZE, limits));
  if (typeof min === "string") return min;
  if (typeof max === "string") return max;
  if (min! > max!) return `${quoteInput(String(input))} is reversed; put the smaller size first`;
  return min === max ? min! : { min: min!, max: max! };
}

export function valueSize() {
  return z
    .union([z.number(), z.string()], `expected ${SIZE.text}`)
    .meta({ examples: ["1KiB"] })
    .transform((input, context) => {
      const size = readValueSize(input, ANY_SIZE);
      if (typeof size !== "string") return size;
      context.issues.push({ code: "custom", message: size, input });
      return z.NEVER;
    });
}

/** Throws UsageError. */
export function parseValueFlag(text: string, limits: Range = ANY_SIZE): ValueSize {
  const size = readValueSize(text, limits);
  if (typeof size === "string") throw new UsageError(`--value ${size}`);
  return size;
}

export function isSizeRange(size: ValueSize): size is SizeRange {
  return typeof size !== "number";
}

export function computeMeanBytes(size: ValueSize): number {
  return isSizeRange(size) ? Math.round((size.min + size.max) / 2) : size;
}

/** A range becomes the workload's property `valuesize`, and its mean the size of the run. */
export function applyValueSize(size: ValueSize, properties: Readonly<Record<string, string>>) {
  const range = isSizeRange(size) && { valuesize: `uniform:${size.min},${size.max}` };
  return { valueBytes: computeMeanBytes(size), properties: { ...properties, ...range } };
}
