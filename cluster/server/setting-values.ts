// The schemas of numbers and switches in a node's settings. They also accept text, in the forms
// that flags have, because templates and environment variables deliver every value as text.

import { z } from "zod";
import { parseBoolean } from "../../engines/options.ts";
import {
  BYTE_UNITS,
  COUNT_UNITS,
  explainSeparators,
  isAmbiguous,
  parseCountText,
  parsePerSecond,
  parseQuantity,
  parseSize,
  parseTimeWithDefault,
} from "../../engines/quantity.ts";

/** @param parse returns NaN for an invalid text */
function acceptText(schema: z.ZodNumber, parse: (text: string) => number, expected: string) {
  const read = (input: unknown, context: z.RefinementCtx) => {
    if (typeof input !== "string") return input;
    const value = isAmbiguous(input) ? Number.NaN : parse(input);
    if (!Number.isNaN(value)) return value;
    const problem = explainSeparators(input, BYTE_UNITS, false);
    context.addIssue(problem ?? `${JSON.stringify(input)} is not ${expected}`);
    return z.NEVER;
  };
  // Editors check a file against the JSON Schema, so that must allow text too.
  return z.preprocess(read, schema).meta({ type: [schema.isInt ? "integer" : "number", "string"] });
}

const natural = z.int().min(0);
const positive = z.number().positive();

export const count = acceptText(natural, parseCountText, "a number, such as 5000 or 5k");
export const size = acceptText(natural, parseSize, "a size, such as 400 or 4KiB");
export const positiveSize = acceptText(positive, parseSize, "a size, such as 400 or 4KiB");
export const ratio = acceptText(positive, (text) => parseQuantity(text, COUNT_UNITS), "a number");
export const rate = acceptText(positive, parsePerSecond, "a rate, such as 5000 or 5k/s");
export const bandwidth = acceptText(
  natural,
  (text) => Math.round(parsePerSecond(text, BYTE_UNITS)),
  "a bandwidth, such as 8MiB/s",
);

export function timeIn(unit: "ms" | "s", range = positive) {
  return acceptText(range, (text) => parseTimeWithDefault(text, unit), "a time, such as 5 or 1h");
}

export const onOrOff = z
  .preprocess((input) => parseBoolean(input) ?? input, z.boolean("must be true or false"))
  .meta({ type: ["boolean", "string"] });
