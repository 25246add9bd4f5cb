// Tests histories of Jepsen's set workload in all formats. linearizability.test.ts compares the
// verdicts for sets with brute force.

import { expect, test } from "vitest";
import { checkRecordedHistory } from "../../../cluster/checking/linearizability.ts";
import { parseHistory } from "../../../cluster/checking/parse-history.ts";
import { catchHistoryError, formatJepsenLog, isTextLinearizable } from "./history-text.ts";

/** Adds three elements, the last with an unknown outcome, and invokes a final read. */
const ADDS = [
  ...["0 :invoke :add 0", "1 :invoke :add 1", "0 :ok :add 0", "1 :ok :add 1"],
  ...["2 :invoke :add 2", "2 :info :add 2 :timeout", "3 :invoke :read nil"],
];

const checkFinalRead = (read: string) =>
  isTextLinearizable(formatJepsenLog(...ADDS, `3 :ok :read ${read}`), "jepsen-log", "set");

test.each([
  ["#{0 1}", true],
  ["[1 0 2]", true],
  ["#{0}", false],
  ["#{0 1 5}", false],
  ["nil", false],
])("after a final read of %s, linearizable is %s", (read, isLinearizable) => {
  expect(checkFinalRead(read)).toBe(isLinearizable);
});

test("a violation names the lost element and the lines of its operations", () => {
  const history = parseHistory(formatJepsenLog(...ADDS, "3 :ok :read #{0}"), "jepsen-log");
  const { violations } = checkRecordedHistory(history, { model: "set" });
  expect(violations).toEqual([
    {
      key: "",
      message:
        "no valid order includes all of these operations: the first operation ended before " +
        "the second began, but the values read require the opposite order\n  line 2-4: " +
        "process 1 add 1\n  line 7-8: process 3 read [0]",
      events: [2, 4, 7, 8],
    },
  ]);
});

test("checks set histories in edn and JSON", () => {
  const formatEdn = (read: string) =>
    `{:process 0 :type :invoke :f :add :value 7}{:process 0 :type :ok :f :add :value 7}
     {:process 0 :type :invoke :f :read}{:process 0 :type :ok :f :read :value ${read}}`;
  expect(isTextLinearizable(formatEdn("#{7}"), "edn", "set")).toBe(true);
  expect(isTextLinearizable(formatEdn("#{}"), "edn", "set")).toBe(false);
  const formatJson = (read: readonly number[]) =>
    JSON.stringify([
      { process: 0, type: "invoke", f: "add", value: 7 },
      { process: 0, type: "ok", f: "add", value: 7 },
      { process: 0, type: "invoke", f: "read", value: null },
      { process: 0, type: "ok", f: "read", value: read },
    ]);
  expect(isTextLinearizable(formatJson([7]), "jsonl", "set")).toBe(true);
  expect(isTextLinearizable(formatJson([]), "jsonl", "set")).toBe(false);
});

test("rejects histories that are not valid for the set model", () => {
  const catchSetError = (...lines: string[]) =>
    catchHistoryError(formatJepsenLog(...lines), "jepsen-log", "set");
  const twice = catchSetError("0 :invoke :add 1", "0 :ok :add 1", "0 :invoke :add 1");
  expect(twice).toMatchObject({ code: "HISTORY_VALUE", line: 3 });
  expect(catchSetError("0 :invoke :read nil", "0 :ok :read 5")).toMatchObject({
    code: "HISTORY_VALUE",
    line: 2,
  });
  expect(catchSetError("0 :invoke :write 1")).toMatchObject({ code: "HISTORY_MODEL" });
  expect(catchSetError("0 :invoke :add [1 2]")).toMatchObject({ code: "HISTORY_VALUE" });
});
