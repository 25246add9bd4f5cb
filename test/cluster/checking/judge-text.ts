// Texts of histories, and what comes of judging them.

import assert from "node:assert";
import { HistoryError } from "../../../cluster/checking/history.ts";
import { checkRecordedHistory } from "../../../cluster/checking/linearizability.ts";
import type { ModelName } from "../../../cluster/checking/models.ts";
import { type HistoryFormat, parseHistory } from "../../../cluster/checking/parse-history.ts";

export function judge(text: string, format: HistoryFormat, model: ModelName = "cas-register") {
  return checkRecordedHistory(parseHistory(text, format), { model }).linearizable;
}

export function judgeTuples(text: string, format: HistoryFormat) {
  const history = parseHistory(text, format, { independent: true });
  return checkRecordedHistory(history, { model: "cas-register" });
}

export function errorOf(text: string, format: HistoryFormat, model: ModelName = "cas-register") {
  try {
    judge(text, format, model);
  } catch (error) {
    if (error instanceof HistoryError) return error;
    throw error;
  }
  throw new Error("no error");
}

/** Reads any bytes as a history. Throws if an event of it cannot be judged. */
export function takeHistory(input: Uint8Array, format: HistoryFormat, independent = false): true {
  const text = Buffer.from(input).toString();
  const lines = text.split("\n").length;
  let before = 1;
  for (const event of parseHistory(text, format, { independent }).events) {
    const { line, process, key, value } = event;
    assert(line >= before && line <= lines, `line ${line} of ${lines} after ${before}`);
    assert(Number.isSafeInteger(process), `process ${process}`);
    assert.strictEqual(typeof key, "string");
    for (const scalar of Array.isArray(value) ? value : [value]) {
      assert(Object(scalar) !== scalar && !Number.isNaN(scalar), `value ${scalar}`);
    }
    before = line;
  }
  return true;
}

/** The errors by which a text may be refused before it is judged. */
export const REFUSALS = ["SYNTAX", "EMPTY", "OPERATION", "VALUE", "ORDER", "MODEL"].map(
  (name) => `HISTORY_${name}`,
);

/** Lines of Jepsen's own logger. */
export const log = (...lines: string[]) =>
  lines.map((line) => `INFO  jepsen.util - ${line}\n`).join("");
