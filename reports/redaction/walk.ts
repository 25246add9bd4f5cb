// Visits the texts of a document, and tells each visitor what kind of field a text stands in.

import { isRecord } from "../model/digest.ts";

export interface Field {
  /** The name of the field, or of the list that contains the value. Empty for a key itself. */
  readonly name: string;
  /** Whether the value is inside a group of settings, whose names and types the user chooses. */
  readonly isSetting: boolean;
  /** Whether the value is inside the settings of an engine. */
  readonly isOfEngine: boolean;
}

export interface Visitor {
  /** Maps a value or a key. */
  text(text: string, field: Field): string | number;
  /** Maps a number among settings. Other numbers are measurements, and are never visited. */
  number?(value: number, field: Field): string | number;
  /** Maps the arguments of a command, before `text` maps each of them. */
  command?(args: readonly string[]): readonly string[];
}

const ENGINE_GROUPS = new Set(["engineSettings", "settings", "engine", "engines", "setting"]);
const SETTING_GROUPS = new Set([
  ...ENGINE_GROUPS,
  ...["config", "experiment", "spec", "factors", "split", "conditions", "properties"],
]);
const COMMANDS = new Set(["command", "run", "undo", "argv"]);
const MESSAGES = new Set([
  ...["failure", "errorSamples", "discardedFailures", "reason", "skipped", "problem", "detail"],
  ...["notes", "text", "warnings", "message", "example", "leftOut", "wrongWork"],
]);
/** `importPaths` repeats what embedded code says, and a rerun needs it unchanged. */
const UNVISITED = new Set(["importPaths", "sha256"]);
/** These have only numbers and histograms, and make up most of a result. */
const SERIES = new Set(["intervals", "samples", "latencyBuckets"]);
const HISTOGRAM = /^HIST[A-Za-z\d+/=]{16,}$/;
const KEY: Field = { name: "", isSetting: false, isOfEngine: false };

/** Whether the field has sentences, which may quote anything that an engine or a server said. */
export function isMessage({ name }: Field): boolean {
  return MESSAGES.has(name);
}

export function isSourceCode({ name, isSetting }: Field): boolean {
  return name === "code" && !isSetting;
}

/**
 * Returns the document with its texts mapped. A part in which nothing changes keeps its identity,
 * so `===` tells whether anything has changed.
 */
export function mapTexts<T>(document: T, visitor: Visitor, field: Field = KEY): T {
  return mapValue(document, visitor, field) as T;
}

function mapValue(value: unknown, visitor: Visitor, field: Field): unknown {
  if (typeof value === "string") return mapString(value, visitor, field);
  if (typeof value === "number")
    return field.isSetting ? (visitor.number?.(value, field) ?? value) : value;
  if (Array.isArray(value)) {
    const isCommand = COMMANDS.has(field.name) && value.every((arg) => typeof arg === "string");
    const items = isCommand ? (visitor.command?.(value) ?? value) : value;
    const mapped = items.map((item) => mapValue(item, visitor, field));
    return mapped.every((item, i) => Object.is(item, value[i])) ? value : mapped;
  }
  return isRecord(value) ? mapRecord(value, visitor, field) : value;
}

function mapRecord(record: Record<string, unknown>, visitor: Visitor, parent: Field): object {
  let hasChanged = false;
  const entries = Object.entries(record).map(([name, value]) => {
    const isSetting = parent.isSetting || SETTING_GROUPS.has(name);
    const isSkipped =
      UNVISITED.has(name) || (!isSetting && (typeof value === "number" || SERIES.has(name)));
    const isOfEngine = parent.isOfEngine || ENGINE_GROUPS.has(name);
    const mapped = isSkipped ? value : mapValue(value, visitor, { name, isSetting, isOfEngine });
    // A key such as `./mine.ts.cache` has a path in it.
    const key = /[/=]/.test(name) ? String(visitor.text(name, KEY)) : name;
    hasChanged ||= key !== name || !Object.is(mapped, value);
    return [key, mapped];
  });
  return hasChanged ? Object.fromEntries(entries) : record;
}

function mapString(text: string, visitor: Visitor, field: Field): unknown {
  if (HISTOGRAM.test(text)) return text;
  // Baselines, histories and journals store settings as JSON inside a string.
  const nested = /^(?:\{"|\[")/.test(text) && !isSourceCode(field) ? parseNested(text) : undefined;
  if (nested === undefined) return visitor.text(text, field);
  const mapped = mapValue(nested, visitor, { ...field, isSetting: true });
  return mapped === nested ? text : JSON.stringify(mapped);
}

function parseNested(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns a pattern that matches any of the texts, the longest first. */
export function toAlternatives(texts: Iterable<string>): string {
  const sorted = [...texts].sort((a, b) => b.length - a.length);
  return sorted.length === 0 ? "(?!)" : sorted.map(RegExp.escape).join("|");
}
