// Schemas for the types of setting values. Each schema parses a value as users write it, in a file
// or after a flag, and reports the same error message in both cases.

import { z } from "zod";
import { parseBoolean } from "../../engines/options.ts";
import { COUNT_UNITS, parseAmount, parseQuantity, type Units } from "../../engines/quantity.ts";
import { joinClauses } from "../../workloads/errors.ts";
import { describeUnknownName, quoteInput } from "../../workloads/nearest.ts";
import { COUNT, DURATION, type Quantity, RATE, type Range, readQuantity, SIZE } from "./numbers.ts";

/** A user-chosen name, such as that of a node, a data centre or a part. */
export const name = z
  .string()
  .regex(
    /^[\w.-]{1,64}$/,
    'a name must be 1 to 64 characters long and contain only letters, digits and "._-"',
  );

/** A group of settings that rejects unknown keys. */
export function settings<Shape extends z.ZodRawShape>(shape: Shape) {
  const names = Object.keys(shape);
  return z.strictObject(shape, {
    error: (issue) => {
      if (issue.code !== "unrecognized_keys") return undefined;
      const keys = issue.keys as readonly string[];
      return joinClauses(keys.map((key) => describeUnknownName("setting", key, names)));
    },
  });
}

/** Accepts a bare string as shorthand for `{ [key]: string }`. */
export function withShorthand<Schema extends z.ZodType>(
  schema: Schema,
  key: string,
  errorMessage: string,
) {
  const named = z.string().transform((text): unknown => ({ [key]: text }));
  return z.union([named.pipe(schema), schema], errorMessage);
}

/** Accepts one value, or a list of values to run in turn. The output is always a list. */
export function oneOrMore<Schema extends z.ZodType>(schema: Schema) {
  return z
    .union([schema, z.array(schema).min(1, "the list is empty; specify at least one value")])
    .transform(
      // TypeScript cannot distinguish the two cases; the cast is safe because no value is a list.
      (given) => (Array.isArray(given) ? given : [given]) as z.output<Schema>[],
    );
}

/** Replaces each list-valued property with a single element of that list. */
export type OneOfEach<T extends Readonly<Record<string, unknown>>> = {
  readonly [Name in keyof T]: T[Name] extends readonly (infer Value)[] | undefined ? Value : never;
};

/** One of the given names. */
export function choice<const Names extends readonly string[]>(label: string, names: Names) {
  const error = ({ input }: { readonly input?: unknown }) =>
    typeof input === "string"
      ? describeUnknownName(label, input, names)
      : `${label} must be one of ${names.join(", ")}`;
  return z.enum(names, { error });
}

/** An integer: 1000000, 1e6 or 1M. */
export function count(range: Range) {
  return quantity(COUNT, "1M", range);
}

/** Bytes: 1000 or 1KiB. */
export function size(range: Range) {
  return quantity(SIZE, "1KiB", range);
}

/** Operations per second, above 0. */
export function rate() {
  return quantity(RATE, "5k", { min: 0.001 });
}

/** How many times as fast as it was recorded a trace is replayed. */
export function speed() {
  const text = "a factor, such as 1 for the recorded speed or 10 for ten times as fast";
  return quantity(defineFactor(text), "10", { min: 0.001, max: 1_000_000 });
}

/** How many times as much CPU time a node takes. */
export function slowness() {
  const text = "a factor, such as 4 for four times the CPU time";
  return quantity(defineFactor(text), "4", { min: 1, max: 100 });
}

/** A boolean. YAML 1.2 reads `on` and `off` as text, and a flag has only text. */
export function onOrOff(message = "expected true or false (or on or off)") {
  const given = z.union([z.enum(["off", "on", "false", "true"]), z.boolean()], message);
  return given.transform((value) => parseBoolean(value) === true);
}

export function factor() {
  const text = "a factor greater than 1, such as 10";
  const given = quantity(defineFactor(text, COUNT_UNITS), "10", { min: 0 });
  return given.refine((value) => value > 1, "the factor must be greater than 1");
}

/** Compressed size / original size, 0 to 1: 0.25 or 25%. */
export function compressionRatio() {
  const text = "a ratio of compressed to original size, from 0 to 1; write 0.25 or 25% for 4:1";
  return z
    .union([z.number(), z.string()], `expected ${text}`)
    .meta({ examples: [0.25] })
    .transform((input, context) => {
      const [, digits = "", percent] = /^(.*?)\s*(%)?$/s.exec(String(input).trim())!;
      const ratio = parseQuantity(digits, { "": 1 }) / (percent === undefined ? 1 : 100);
      if (ratio >= 0 && ratio <= 1) return ratio;
      const message = `${quoteInput(String(input))} is not ${text}`;
      context.issues.push({ code: "custom", message, input });
      return z.NEVER;
    });
}

/** Milliseconds, written with a unit: 200ms, 5s, 2min, 1h. */
export function duration(range: Range) {
  return quantity(DURATION, "5s", range);
}

function defineFactor(text: string, units: Units = { "": 1 }): Quantity {
  return { units, parse: (input) => parseAmount(input, units), text };
}

function quantity(kind: Quantity, example: string, range: Range) {
  const expected = `expected ${kind.text}`;
  const given: z.ZodType<number | string, number | string> =
    "" in kind.units ? z.union([z.number(), z.string()], expected) : z.string(expected);
  return given.meta({ examples: [example] }).transform((input, context) => {
    const value = readQuantity(input, kind, range);
    if (typeof value === "number") return value;
    context.issues.push({ code: "custom", message: value, input });
    return z.NEVER;
  });
}

/** The optional alias that an entry of any group can have. */
export const as = name.exactOptional().describe("Name of the entry in results, claims and charts.");
