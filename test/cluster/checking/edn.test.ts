// Fuzzes the edn reader: any text must either be parsed, or be rejected with a syntax error.

import { test } from "vitest";
import { EdnMap, type EdnValue, readEdn } from "../../../cluster/checking/edn.ts";
import { fuzz } from "../../support/fuzz.ts";
import { PARSE_ERROR_CODES, parseAndValidateHistory } from "./history-text.ts";

const HISTORY = `[{:process 0, :type :invoke, :f :write, :value [:x 3], :time 12N} ; the first
{:process 0 :type :ok :f :write :value [:x 3] :time 2.5e3}
#_{:left "out"} {:process :nemesis, :type :info, :f :start, :value {"n1" #{"n2" \\a}}}
{:process 1 :type :invoke :f :read :value [:x nil] :error "a \\"quote\\" \\u00e9\\n"}
#jepsen.Op{:process 1 :type :ok :f :read :value [:x 3] :rest (1/2 true ##NaN #<object>)}]`;

/** Returns true if the line number of every map is within the text. */
function hasValidLineNumbers(values: readonly EdnValue[], lines: number): boolean {
  return values.every((value) => {
    if (value instanceof EdnMap) {
      const isWithin = value.line >= 1 && value.line <= lines;
      return isWithin && hasValidLineNumbers([...value.entries.values()], lines);
    }
    return !Array.isArray(value) || hasValidLineNumbers(value, lines);
  });
}

test("arbitrary text is either parsed as edn or rejected", () => {
  fuzz({
    samples: [Buffer.from(HISTORY)],
    rejectionCodes: ["HISTORY_SYNTAX"],
    accepts(input) {
      const text = Buffer.from(input).toString();
      const lines = text.split("\n").length;
      if (!hasValidLineNumbers(readEdn(text), lines))
        throw new Error("the line number of a map is outside the text");
      return true;
    },
  });
});

test.each([true, false])(
  "arbitrary text is parsed as a history or rejected (independent keys: %s)",
  (isIndependent) => {
    fuzz({
      samples: [Buffer.from(HISTORY)],
      rejectionCodes: PARSE_ERROR_CODES,
      accepts: (input) => parseAndValidateHistory(input, "edn", isIndependent),
    });
  },
);
