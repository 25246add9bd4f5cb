// Parses a history in any of the supported formats.

import assert from "node:assert";
import { parseEdnHistory } from "./edn-history.ts";
import { createEmptyHistoryError, HistoryError, type HistoryEvent } from "./history.ts";
import { parseJepsenLog } from "./jepsen-log.ts";
import {
  parseEventType,
  parseOperationName,
  quoteInput,
  type RecordedEvent,
  type RecordedHistory,
  toRecordedEvent,
} from "./operation.ts";

export const HISTORY_FORMATS = ["jepsen-log", "edn", "jsonl"] as const;
export type HistoryFormat = (typeof HISTORY_FORMATS)[number];

interface ParseOptions {
  /**
   * Whether values are `[key value]`, as in jepsen.independent, so that each key is a separate
   * object. Default: false. Not supported for jsonl, whose events have their own key field.
   */
  readonly independent?: boolean;
}

/** Throws HistoryError with the line of the first error. */
export function parseHistory(
  text: string,
  format: HistoryFormat,
  { independent = false }: ParseOptions = {},
): RecordedHistory {
  const body = text.startsWith("\ufeff") ? text.slice(1) : text;
  switch (format) {
    case "jepsen-log":
      return parseJepsenLog(body, independent);
    case "edn":
      return parseEdnHistory(body, independent);
    case "jsonl":
      assert(
        !independent,
        "the independent option is not supported for jsonl, whose events have their own key",
      );
      return parseJsonlHistory(body);
  }
}

// Parses ringbench's own format (history.ts), with one JSON document per line or all in one array.
// Operations without a completion stay open. Events of Jepsen's nemesis are ignored.

/** Throws HistoryError. */
function parseJsonlHistory(text: string): RecordedHistory {
  const events: RecordedEvent[] = [];
  const keys = new KeyNormalizer();
  let time = Number.NEGATIVE_INFINITY;
  for (const { line, text: eventText } of /^\s*\[/.test(text)
    ? splitArrayElements(text)
    : splitLines(text)) {
    if (eventText.trim() === "") continue;
    const json = readJson(eventText, line);
    if (json.process === "nemesis" || json.process === ":nemesis") continue;
    const event = validateEvent({ ...json, key: keys.normalize(json.key, line) }, line);
    if (event.time !== undefined && event.time < time) {
      throw new HistoryError(
        "HISTORY_ORDER",
        line,
        `time ${event.time} is earlier than the previous event's ` +
          `time, ${time}; sort the lines by time`,
      );
    }
    time = event.time ?? time;
    events.push(toRecordedEvent(event, line));
  }
  if (events.length === 0) throw createEmptyHistoryError();
  // `failedCasRan` is false because here a failed cas never ran, so it proves no mismatch.
  return { events, failedCasRan: false, reusesProcesses: false, completionsRepeatValue: true };
}

interface EventText {
  /** The 1-based line number. */
  readonly line: number;
  readonly text: string;
}

function splitLines(text: string): EventText[] {
  return text.split("\n").map((line, i) => ({ line: i + 1, text: line }));
}

/** Splits a JSON array into the text of each element, followed by any text after the array. */
function splitArrayElements(text: string): EventText[] {
  const elements: EventText[] = [];
  let line = 1;
  let depth = 0;
  let start = 0;
  let startLine = 1;
  // An alternative for each character of a string would overflow the stack of the matcher.
  const tokens = text.matchAll(/"[^"\\\n]*(?:\\.[^"\\\n]*)*"|[[\]{},\n]/g);
  for (const { 0: token, index } of tokens) {
    if (token === "\n") line++;
    if (token === "[" || token === "{") depth++;
    if (depth === 1 && ["[", ",", "]"].includes(token)) {
      const element = text.slice(start, index);
      const blank = /^\s*/.exec(element)![0];
      const firstLine = startLine + blank.split("\n").length - 1;
      if (token !== "[") elements.push({ line: firstLine, text: element });
      [start, startLine] = [index + 1, line];
    }
    if (token === "]" || token === "}") depth--;
    if (depth === 0 && token === "]") return [...elements, { line, text: text.slice(index + 1) }];
  }
  const message = "the array of events is not closed; check that the file is complete";
  throw new HistoryError("HISTORY_SYNTAX", line, message);
}

/**
 * Converts keys to strings. Rejects a mix such as 3 and "3", which could be two different objects.
 */
class KeyNormalizer {
  readonly #types = new Map<string, string>();

  normalize(key: unknown, line: number): unknown {
    if (key === undefined || key === null) return "";
    if (typeof key !== "string" && !Number.isSafeInteger(key)) return key;
    const text = String(key);
    const type = this.#types.getOrInsert(text, typeof key);
    if (type === typeof key) return text;
    const problem = "is a number in some events and a string in others";
    const message = `the key ${text} ${problem}; use one type`;
    throw new HistoryError("HISTORY_VALUE", line, message);
  }
}

function readJson(text: string, line: number): Record<string, unknown> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new HistoryError(
      "HISTORY_SYNTAX",
      line,
      `${quoteInput(text.trim())} is invalid or incomplete JSON; check that the file is complete ` +
        "and has one event per line",
    );
  }
  if (typeof value === "object" && value !== null && !Array.isArray(value)) {
    return value as Record<string, unknown>;
  }
  throw new HistoryError(
    "HISTORY_SYNTAX",
    line,
    `an event must be a JSON object, got ${quoteInput(text.trim())}; write one object per line`,
  );
}

function validateEvent(json: Record<string, unknown>, line: number): HistoryEvent {
  const { process, type, f, key = "", time } = json;
  const check = (holds: boolean, name: string, expected: string): void => {
    if (holds) return;
    const problem = name in json ? `"${name}" must be ${expected}` : `the event has no "${name}"`;
    const advice = name in json ? "correct the event" : `add ${expected}`;
    throw new HistoryError("HISTORY_VALUE", line, `${problem}; ${advice}`);
  };
  check(Number.isSafeInteger(process), "process", "an integer below 2^53");
  check(typeof type === "string", "type", "invoke, ok, fail or info");
  check(typeof f === "string", "f", "the name of an operation");
  check(typeof key === "string", "key", "a string, or an integer below 2^53");
  check(time === undefined || Number.isFinite(time), "time", "a number of nanoseconds");
  const isSet = (f === "read" || f === "get") && isListOfScalars(json.value);
  const values = "a string, a number, null, [expected, written], or a list for a read";
  check(isSet || isValue(json.value), "value", values);
  const siblings = json.siblings;
  rejectUnsafeIntegers(json.value, line);
  rejectUnsafeIntegers(siblings, line);
  check(siblings === undefined || isListOfScalars(siblings), "siblings", "a list of strings");
  parseEventType(type as string, line);
  parseOperationName(f as string, line);
  return { ...json, key } as unknown as HistoryEvent;
}

/** Rejects large integers, which may lose precision and become equal, invalidating the verdict. */
function rejectUnsafeIntegers(value: unknown, line: number): void {
  for (const item of Array.isArray(value) ? value : [value]) {
    if (typeof item !== "number" || Math.abs(item) <= Number.MAX_SAFE_INTEGER) continue;
    throw new HistoryError(
      "HISTORY_VALUE",
      line,
      `the number ${item} exceeds 2^53 - 1 and cannot be represented ` +
        "exactly; write such values as strings",
    );
  }
}

function isScalar(value: unknown): boolean {
  return value === null || ["string", "number", "boolean"].includes(typeof value);
}

function isListOfScalars(value: unknown): boolean {
  return Array.isArray(value) && value.every(isScalar);
}

function isValue(value: unknown): boolean {
  if (value === undefined || isScalar(value)) return true;
  return isListOfScalars(value) && (value as readonly unknown[]).length === 2;
}
