// Parses histories in edn, as Jepsen and Knossos print them: a vector, a list or a bare sequence of
// maps `{:process 0, :type :invoke, :f :read, :key "x", :value nil}`; other keys are ignored.
// `:fail` means that the operation did not happen; operations without a completion stay open.
// Nemesis events are ignored.

import { EdnKeyword, EdnMap, EdnOther, type EdnValue, readEdn } from "./edn.ts";
import { createEmptyHistoryError, HistoryError } from "./history.ts";
import {
  hasCheckedValue,
  type OperationName,
  parseEventType,
  parseOperationName,
  quoteInput,
  type RecordedEvent,
  type RecordedHistory,
  type RecordedValue,
  type Scalar,
} from "./operation.ts";

/** @param isIndependent whether values are `[key value]`, as in jepsen.independent */
export function parseEdnHistory(text: string, isIndependent: boolean): RecordedHistory {
  const events: RecordedEvent[] = [];
  const keys = isIndependent ? new IndependentKeys() : undefined;
  const forms = readEdn(text);
  for (const form of forms) {
    if (!Array.isArray(form)) addEvent(events, form, keys);
    else for (const inner of form) addEvent(events, inner, keys);
  }
  if (forms.length === 0) throw createEmptyHistoryError();
  // `failedCasRan` is false because here a failed cas never ran, so it proves no mismatch.
  return { events, failedCasRan: false, reusesProcesses: true, completionsRepeatValue: false };
}

function addEvent(events: RecordedEvent[], form: EdnValue, keys?: IndependentKeys): void {
  if (!(form instanceof EdnMap)) {
    const line = events.at(-1)?.line ?? 1;
    throw new HistoryError(
      "HISTORY_SYNTAX",
      line,
      "expected an event (a map) at or after this line, found another value; remove that value",
    );
  }
  const process = form.entries.get("process");
  if (process instanceof EdnKeyword && process.name === "nemesis") return;
  if (typeof process !== "number" || !Number.isSafeInteger(process)) {
    throw createMissingFieldError(form, "process", "an integer below 2^53, or :nemesis");
  }
  const { line } = form;
  const f = parseOperationName(getKeywordName(form, "f"), line);
  const type = parseEventType(getKeywordName(form, "type"), line);
  const explicitKey = form.entries.has("key")
    ? String(ednToScalar(form.entries.get("key"), line))
    : "";
  const header = { line, process, type, f };
  const rawValue = form.entries.get("value");
  const { key, value } = keys?.split(header, rawValue) ?? { key: explicitKey, value: rawValue };
  const isChecked = hasCheckedValue(type, f);
  events.push({
    ...header,
    key,
    value: isChecked ? ednToRecordedValue(value, f, line) : undefined,
  });
}

function getKeywordName(map: EdnMap, key: string): string {
  const value = map.entries.get(key);
  if (value instanceof EdnKeyword) return value.name;
  if (typeof value === "string") return value;
  throw createMissingFieldError(map, key, "a keyword");
}

function createMissingFieldError(map: EdnMap, key: string, expected: string): HistoryError {
  return new HistoryError(
    "HISTORY_VALUE",
    map.line,
    `the event requires :${key} (${expected}); add it, or remove the event`,
  );
}

// Converts edn values to the values of a history.

/**
 * Converts the value of an event: a scalar, a pair of scalars, any list for a read, or undefined.
 */
export function ednToRecordedValue(
  value: EdnValue | undefined,
  f: OperationName,
  line: number,
): RecordedValue {
  if (!Array.isArray(value))
    return ednToScalar(value as Exclude<EdnValue, readonly EdnValue[]>, line);
  if (value.length === 2 || f === "read")
    return value.map((element) => toListElement(element, line));
  throw new HistoryError(
    "HISTORY_VALUE",
    line,
    `the value has ${value.length} elements, but a cas requires [expected written]; correct ` +
      "it, or use --independent if it is [key expected written]",
  );
}

function toListElement(value: EdnValue | undefined, line: number): Scalar {
  const scalar = ednToScalar(value, line);
  return scalar === undefined ? null : scalar;
}

/** Converts an edn value to a scalar. Throws HISTORY_VALUE for values that cannot be compared. */
export function ednToScalar(value: EdnValue | undefined, line: number): Scalar | undefined {
  if (value instanceof EdnKeyword) return `:${value.name}`;
  if (value instanceof EdnMap || value instanceof EdnOther || Array.isArray(value)) {
    const form = value instanceof EdnMap ? "{...}" : "[...]";
    const text = value instanceof EdnOther ? value.text : form;
    throw new HistoryError(
      "HISTORY_VALUE",
      line,
      `${quoteInput(text)} is not supported as the value of a register; correct it, use ` +
        "--independent if values are [key value], or use another checker",
    );
  }
  return value as Scalar | undefined;
}

// Splits a history of many objects, in which every value is a pair `[key value]`, as
// jepsen.independent prints its tuples. A cas has `[key [expected written]]` or `[key expected
// written]`.
//
// The completion of a failed operation may omit the pair; its key then is that of the invocation.

export class IndependentKeys {
  /** The key in the last invocation of each process. */
  readonly #invokedKeys = new Map<number, string>();

  /** Splits an event's value into key and value. Throws HISTORY_VALUE if it is not a pair. */
  split(
    { line, process, type, f }: Pick<RecordedEvent, "line" | "process" | "type" | "f">,
    pair: EdnValue | undefined,
  ): { readonly key: string; readonly value: EdnValue | undefined } {
    if (type !== "invoke" && !hasCheckedValue(type, f)) {
      return { key: this.#invokedKeys.get(process) ?? "", value: undefined };
    }
    const isFlat = f === "cas" && Array.isArray(pair) && pair.length === 3;
    if (!Array.isArray(pair) || (pair.length !== 2 && !isFlat)) {
      throw new HistoryError(
        "HISTORY_VALUE",
        line,
        `with --independent, the value of this ${f} must be [key value]; correct it, or ` +
          "remove --independent",
      );
    }
    const key = formatKey(pair[0], line);
    if (type === "invoke") this.#invokedKeys.set(process, key);
    return { key, value: isFlat ? pair.slice(1) : pair[1] };
  }
}

/** Formats a key. Strings are quoted, so that "3" and 3 are different keys. */
function formatKey(key: EdnValue | undefined, line: number): string {
  return typeof key === "string" ? JSON.stringify(key) : String(ednToScalar(key, line));
}
