// Reads and validates properties of workloads, written as `name=value` on the command line or in
// YCSB's files. A table defines the valid properties and their values.

import { getProperties } from "properties-file";
import { WorkloadError } from "./errors.ts";
import { describeUnknownName, quoteInput, suggestNames } from "./nearest.ts";

/** Every unknown property is compared with all known ones, to suggest a spelling. */
const TEXT_LENGTH_MAX = 2 ** 20;

/**
 * Reads Java properties text as YCSB's client does, and merges files and overrides.
 *
 * The properties of `texts` come first, then `overrides` ("name=value", as after -p); later ones
 * win. Throws WORKLOAD_PROPERTY_SYNTAX for a malformed \u escape, or an override without "=".
 */
export function mergeProperties(
  texts: readonly string[],
  overrides: readonly string[] = [],
): Map<string, string> {
  const merged = new Map<string, string>();
  for (const text of texts) {
    for (const [name, value] of parseProperties(text)) merged.set(name, value);
  }
  for (const override of overrides) {
    const equals = override.indexOf("=");
    if (equals < 1) {
      const message = `property ${quoteInput(override)} is not of the form name=value`;
      throw new WorkloadError("WORKLOAD_PROPERTY_SYNTAX", message);
    }
    merged.set(override.slice(0, equals), override.slice(equals + 1));
  }
  return merged;
}

export type Properties = ReadonlyMap<string, string>;

/** Parses one text; a name given twice keeps its last value. */
function parseProperties(text: string): [string, string][] {
  if (text.length > TEXT_LENGTH_MAX) {
    const problem = "the file exceeds the limit of 1 MiB for properties";
    throw new WorkloadError("WORKLOAD_VALUE", `${problem}; check that it is the right file`);
  }
  try {
    return Object.entries(getProperties(text));
  } catch (error) {
    const message = `the properties file has ${(error as Error).message}; write a backslash as \\`;
    throw new WorkloadError("WORKLOAD_PROPERTY_SYNTAX", message);
  }
}

/** Type and valid range of a property; bounds are inclusive. */
type PropertyKind =
  | { readonly kind: "text" }
  | { readonly kind: "boolean" }
  | { readonly kind: "integer"; readonly min: number; readonly max: number }
  | { readonly kind: "number"; readonly min: number; readonly max: number }
  | { readonly kind: "choice"; readonly choices: readonly string[] };

export type PropertySpec = PropertyKind & {
  /** Default value; undefined if there is none, or if it depends on other properties. */
  readonly default: string | undefined;
  /** If set, every value except the default is rejected, for this reason. */
  readonly refused?: string;
  /** Other values that are treated as the default, with a warning. */
  readonly takenAsDefault?: readonly string[];
};

export const INT_MAX = 2 ** 31 - 1;
export const textProperty = (value?: string): PropertySpec => ({ kind: "text", default: value });
export const booleanProperty = (value: string): PropertySpec => ({
  kind: "boolean",
  default: value,
});
export const integerProperty = (
  value: string | undefined,
  min = 0,
  max = Number.MAX_SAFE_INTEGER,
): PropertySpec => ({ kind: "integer", default: value, min, max });
export const numberProperty = (
  value: string | undefined,
  min = 0,
  max = Number.MAX_VALUE,
): PropertySpec => ({
  kind: "number",
  default: value,
  min,
  max,
});
export const choiceProperty = (value: string, ...choices: string[]): PropertySpec => ({
  kind: "choice",
  default: value,
  choices,
});
export const refusedProperty = (
  value: string | undefined,
  reason: string,
  ...takenAsDefault: string[]
): PropertySpec => ({ kind: "text", default: value, refused: reason, takenAsDefault });

/** Specification of the valid properties, by name. */
export type PropertyTable<Name extends string> = Readonly<Record<Name, PropertySpec>>;

/**
 * Validates properties against the table and returns their values by type.
 *
 *  I1. After construction every given name is in the table, none is unsupported, and every value is
 *  valid by itself. Callers check combinations of properties.
 */
export class PropertyReader<Name extends string> {
  private readonly given: Properties;
  private readonly table: PropertyTable<Name>;

  /**
   * Throws WORKLOAD_PROPERTY_UNKNOWN, _REFUSED or _VALUE; the error's `all` field lists every
   * violation of I1.
   */
  constructor(given: Properties, table: PropertyTable<Name>) {
    this.given = given;
    this.table = table;
    const errors = [...given].flatMap(([name, value]) => findError(name, value, table) ?? []);
    if (errors.length > 0) throw WorkloadError.of(errors);
  }

  /** Whether the user set the property. */
  has(name: Name): boolean {
    return this.given.has(name);
  }

  /** Whether the effective value is the default, given or not. */
  isDefault(name: Name): boolean {
    return this.text(name) === this.table[name].default;
  }

  /** The effective value as text; undefined when it is not given and there is no default. */
  text(name: Name): string | undefined {
    return this.given.get(name)?.trim() ?? this.table[name].default;
  }

  /** The effective value; NaN when it is not given and there is no default. */
  number(name: Name): number {
    const value = this.text(name);
    return value === undefined ? Number.NaN : Number(value);
  }

  boolean(name: Name): boolean {
    return this.text(name)!.toLowerCase() === "true";
  }

  /**
   * Returns all effective values by name, except for unsupported properties and those without a
   * value.
   */
  getEffectiveValues(): Record<string, string> {
    const values: Record<string, string> = {};
    for (const name of Object.keys(this.table) as Name[]) {
      const value = this.text(name);
      if (value !== undefined && this.table[name].refused === undefined) values[name] = value;
    }
    return values;
  }
}

/** Creates the error for a value that is invalid, by itself or combined with another property. */
export function createPropertyValueError(
  name: string,
  value: string,
  problem: string,
): WorkloadError {
  const message = `property ${name}: ${quoteInput(value)} ${problem}`;
  return new WorkloadError("WORKLOAD_PROPERTY_VALUE", message, name);
}

/** Returns advice for integers written as 10.000, 10,000, 10k or 1e4, which YCSB also rejects. */
function formatIntegerAdvice(value: string): string {
  if (/^[1-9]\d{0,2}(?:[.,' ]\d{3})+$/.test(value)) {
    return `; write ${value.replaceAll(/\D/g, "")}, without thousands separators`;
  }
  const short = /^(\d+(?:\.\d+)?)(?:e\+?(\d)|([km]))$/i.exec(value);
  if (short === null) return "";
  const [, digits, exponent, unit] = short;
  const intended = Number(`${digits}e${exponent ?? (unit!.toLowerCase() === "k" ? 3 : 6)}`);
  return Number.isSafeInteger(intended) ? `; write ${intended}` : "";
}

/**
 * Returns advice for a decimal comma, as in 0,5, which YCSB also rejects. There is no advice for
 * 1,000, which is ambiguous.
 */
function formatDecimalAdvice(value: string): string {
  const isDecimal = /^[+-]?(?:0?,\d+|\d+,(?!\d{3}$)\d+)$/.test(value);
  return isDecimal ? `; write ${value.replace(",", ".")}, with a decimal point` : "";
}

function findError(name: string, given: string, table: PropertyTable<string>) {
  if (!Object.hasOwn(table, name)) {
    const message = describeUnknownName("property", name, Object.keys(table));
    return new WorkloadError("WORKLOAD_PROPERTY_UNKNOWN", message, name);
  }
  const spec = table[name]!;
  const value = given.trim();
  if (spec.refused !== undefined) {
    if (value === spec.default || spec.takenAsDefault?.includes(value)) return undefined;
    const message = `property ${name}=${quoteInput(value)} is not supported: ${spec.refused}`;
    return new WorkloadError("WORKLOAD_PROPERTY_REFUSED", message, name);
  }
  const problem = findProblem(value, spec);
  return problem === undefined ? undefined : createPropertyValueError(name, value, problem);
}

function findProblem(value: string, spec: PropertyKind): string | undefined {
  switch (spec.kind) {
    case "text":
      return undefined;
    case "boolean":
      return /^(true|false)$/i.test(value) ? undefined : "must be true or false";
    case "choice":
      if (spec.choices.includes(value)) return undefined;
      return `is not a valid value; ${suggestNames(value, spec.choices)}`;
    case "integer":
      if (/^[+-]?\d+$/.test(value)) break;
      return `is not an integer${formatIntegerAdvice(value)}`;
    case "number":
      if (/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(value)) break;
      return `is not a number${formatDecimalAdvice(value)}`;
  }
  const parsed = Number(value);
  if (parsed >= spec.min && parsed <= spec.max) return undefined;
  const from = spec.min === Number.MIN_VALUE ? "greater than 0" : `at least ${spec.min}`;
  const to = spec.max >= Number.MAX_SAFE_INTEGER ? "" : ` and at most ${spec.max}`;
  return `must be ${from}${to}`;
}
