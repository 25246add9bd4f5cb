// Helpers that parse the text of a history and check it for linearizability.

import assert from "node:assert";
import { HistoryError } from "../../../cluster/checking/history.ts";
import { checkRecordedHistory } from "../../../cluster/checking/linearizability.ts";
import type { ModelName } from "../../../cluster/checking/models.ts";
import { type HistoryFormat, parseHistory } from "../../../cluster/checking/parse-history.ts";

export function isTextLinearizable(
  text: string,
  format: HistoryFormat,
  model: ModelName = "cas-register",
) {
  return checkRecordedHistory(parseHistory(text, format), { model }).linearizable;
}

export function checkIndependentKeys(text: string, format: HistoryFormat) {
  const history = parseHistory(text, format, { independent: true });
  return checkRecordedHistory(history, { model: "cas-register" });
}

export function catchHistoryError(
  text: string,
  format: HistoryFormat,
  model: ModelName = "cas-register",
) {
  try {
    isTextLinearizable(text, format, model);
  } catch (error) {
    if (error instanceof HistoryError) return error;
    throw error;
  }
  throw new Error("expected a HistoryError, but the history was accepted");
}

/** Parses arbitrary bytes as a history, and asserts that all its events are well formed. */
export function parseAndValidateHistory(
  input: Uint8Array,
  format: HistoryFormat,
  independent = false,
): true {
  const text = Buffer.from(input).toString();
  const lines = text.split("\n").length;
  let previousLine = 1;
  for (const event of parseHistory(text, format, { independent }).events) {
    const { line, process, key, value } = event;
    assert(
      line >= previousLine && line <= lines,
      `event on line ${line} is out of order (previous: ` +
        `${previousLine}) or out of range (last: ${lines})`,
    );
    assert(Number.isSafeInteger(process), `process must be a safe integer, got ${process}`);
    assert.strictEqual(typeof key, "string");
    for (const scalar of Array.isArray(value) ? value : [value]) {
      assert(
        Object(scalar) !== scalar && !Number.isNaN(scalar),
        `value must be a scalar other than NaN, got ${scalar}`,
      );
    }
    previousLine = line;
  }
  return true;
}

/** The error codes with which the parser may reject a text. */
export const PARSE_ERROR_CODES = ["SYNTAX", "EMPTY", "OPERATION", "VALUE", "ORDER", "MODEL"].map(
  (name) => `HISTORY_${name}`,
);

/** Formats events as lines of Jepsen's logger. */
export const formatJepsenLog = (...lines: string[]) =>
  lines.map((line) => `INFO  jepsen.util - ${line}\n`).join("");
