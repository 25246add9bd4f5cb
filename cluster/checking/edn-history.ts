// Parses histories in edn, as Jepsen and Knossos print them: a vector, a list or a bare sequence of
// maps `{:process 0, :type :invoke, :f :read, :key "x", :value nil}`; other keys are ignored.
// `:fail` means that the operation did not happen; operations without a completion stay open.
// Nemesis events are ignored.

import { EdnKeyword, EdnMap, EdnOther, type EdnValue, readEdn } from "./edn.ts";
import { HistoryError } from "./history.ts";
import {
  eventType,
  hasJudgedValue,
  type OperationName,
  operationName,
  type RecordedEvent,
  type RecordedHistory,
  type RecordedValue,
  type Scalar,
  shown,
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
  if (forms.length === 0) {
    throw new HistoryError(
      "HISTORY_EMPTY",
      1,
      "the history is empty; check that the file is complete",
    );
  }
  return { events, failedCasRan: false, processesReturn: true, answersRepeat: false };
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
    throw missing(form, "process", "an integer below 2^53, or :nemesis");
  }
  const { line } = form;
  const f = operationName(nameOf(form, "f"), line);
  const type = eventType(nameOf(form, "type"), line);
  const named = form.entries.has("key") ? String(scalarOf(form.entries.get("key"), line)) : "";
  const given = { line, process, type, f };
  const told = form.entries.get("value");
  const { key, value } = keys?.split(given, told) ?? { key: named, value: told };
  const isJudged = hasJudgedValue(type, f);
  events.push({ ...given, key, value: isJudged ? ednValue(value, f, line) : undefined });
}

function nameOf(map: EdnMap, key: string): string {
  const value = map.entries.get(key);
  if (value instanceof EdnKeyword) return value.name;
  if (typeof value === "string") return value;
  throw missing(map, key, "a keyword");
}

function missing(map: EdnMap, key: string, what: string): HistoryError {
  return new HistoryError(
    "HISTORY_VALUE",
    map.line,
    `the event requires :${key} (${what}); add it, or remove the event`,
  );
}

// Converts edn values to the values of a history.

/**
 * Converts the value of an event: a scalar, a pair of scalars, any list for a read, or undefined.
 */
export function ednValue(
  value: EdnValue | undefined,
  f: OperationName,
  line: number,
): RecordedValue {
  if (!Array.isArray(value)) return scalarOf(value as Exclude<EdnValue, readonly EdnValue[]>, line);
  if (value.length === 2 || f === "read") return value.map((part) => pairPart(part, line));
  throw new HistoryError(
    "HISTORY_VALUE",
    line,
    `the value has ${value.length} elements, but a cas requires [expected written]; correct ` +
      "it, or use --independent if it is [key expected written]",
  );
}

function pairPart(value: EdnValue | undefined, line: number): Scalar {
  const scalar = scalarOf(value, line);
  return scalar === undefined ? null : scalar;
}

/** Converts an edn value to a scalar. Throws HISTORY_VALUE for values that cannot be compared. */
export function scalarOf(value: EdnValue | undefined, line: number): Scalar | undefined {
  if (value instanceof EdnKeyword) return `:${value.name}`;
  if (value instanceof EdnMap || value instanceof EdnOther || Array.isArray(value)) {
    const form = value instanceof EdnMap ? "{...}" : "[...]";
    const text = value instanceof EdnOther ? value.text : form;
    throw new HistoryError(
      "HISTORY_VALUE",
      line,
      `${shown(text)} is not supported as the value of a register; correct it, use ` +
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
  readonly #asked = new Map<number, string>();

  /** Splits an event's value into key and value. Throws HISTORY_VALUE if it is not a pair. */
  split(
    { line, process, type, f }: Pick<RecordedEvent, "line" | "process" | "type" | "f">,
    pair: EdnValue | undefined,
  ): { readonly key: string; readonly value: EdnValue | undefined } {
    if (type !== "invoke" && !hasJudgedValue(type, f)) {
      return { key: this.#asked.get(process) ?? "", value: undefined };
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
    const key = keyText(pair[0], line);
    if (type === "invoke") this.#asked.set(process, key);
    return { key, value: isFlat ? pair.slice(1) : pair[1] };
  }
}

/** Formats a key. Strings are quoted, so that "3" and 3 are different keys. */
function keyText(key: EdnValue | undefined, line: number): string {
  return typeof key === "string" ? JSON.stringify(key) : String(scalarOf(key, line));
}
