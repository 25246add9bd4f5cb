// Tests readCsv on the same table in the many dialects that spreadsheets and programs write. The
// table holds latencies of the legs of a quorum request (W: write, A: acknowledgement, R: read).

import { describe, expect, test } from "vitest";
import { readCsv } from "../../workloads/csv.ts";
import { fuzz } from "../support/fuzz.ts";

const TABLE = {
  columns: ["leg", "latencyMs"],
  createError: (line: number, message: string) => new Error(`line ${line}: ${message}`),
};
const ROWS = ["2: W 0.5", "3: A 1,5"];

function readRows(text: string, options: Partial<Parameters<typeof readCsv>[1]> = {}): string[] {
  const rows: string[] = [];
  readCsv(text, { ...TABLE, ...options }, (cells, line) =>
    rows.push(`${line}: ${cells.join(" ")}`),
  );
  return rows;
}

test.for<[string, string]>([
  ["commas, with quotes only where needed", 'leg,latencyMs\nW,0.5\nA,"1,5"'],
  ["quotes around every cell", '"leg","latencyMs"\r\n"W","0.5"\r\n"A","1,5"\r\n'],
  ["semicolons", "leg;latencyMs\nW;0.5\nA;1,5"],
  ["tabs", "leg\tlatencyMs\nW\t0.5\nA\t1,5\n"],
  ["a quoted header that contains another delimiter", 'leg,latencyMs,"a;b"\nW,0.5,\nA,"1,5",'],
  ["reordered and additional columns", 'latencyMs,note,leg\n0.5,"a\tb",W\n"1,5",,A\n'],
  ["column names with capitals, spaces and units", "Leg;Latency (ms)\nW;0.5\nA;1,5"],
  ["spaces around cells", 'leg , latencyMs\n W, 0.5\nA , "1,5" \n'],
  ["CR line endings", "leg;latencyMs\rW;0.5\rA;1,5\r"],
  ["trailing empty cells", 'leg,latencyMs,,\nW,0.5,,\nA,"1,5",,\n,,,\n'],
])("reads a table with %s", ([, text]) => {
  expect(readRows(text)).toEqual(ROWS);
});

describe("a table", () => {
  test("may have a preamble above its header, and empty lines", () => {
    const text = "sep=;\nLatencies of May;\n;\nleg;latencyMs\n\nW;0.5\n";
    expect(readRows(text)).toEqual(["6: W 0.5"]);
  });

  test.each(["\n", "\r", "\r\n"])(
    "counts %j line breaks inside quotes in its line numbers",
    (end) => {
      const lines = ["leg,note,latencyMs", 'W,"', "two", 'lines",0.5', "", 'A,,"1,5"'];
      expect(readRows(lines.join(end))).toEqual(["4: W 0.5", "6: A 1,5"]);
    },
  );

  test("treats # lines as comments only if comments are allowed", () => {
    const text = 'leg,latencyMs\n"# in ms, one way",\nW,1\n';
    expect(readRows(text, { allowsComments: true })).toEqual(["3: W 1"]);
    expect(readRows(text)).toEqual(["2: # in ms, one way ", "3: W 1"]);
  });

  test("may omit the header if its first row is recognisable as data", () => {
    const isFirstRow = ([leg]: readonly string[]) => leg === "W";
    expect(readRows("# ms\nW;1;\nA;2", { isFirstRow })).toEqual(["2: W 1", "3: A 2"]);
    expect(readRows("latencyMs,leg\n1,W", { isFirstRow })).toEqual(["2: W 1"]);
  });

  test("may use aliases for columns, but the canonical names take precedence", () => {
    const aliases = { latencyMs: ["time_ms", "ms"] };
    expect(readRows("ms,time_ms,leg\n5,1,W", { aliases })).toEqual(["2: W 1"]);
    expect(readRows("ms,latencyMs,leg\n5,1,W", { aliases })).toEqual(["2: W 1"]);
    expect(() => readRows("ms,ms,leg\n5,1,W", { aliases })).toThrow("two columns are named ms");
  });

  test("may have an optional column", () => {
    const optional = ["n"];
    expect(readRows("n,leg,latencyMs\n7,W,1", { optional })).toEqual(["2: W 1 7"]);
    expect(readRows("leg,latencyMs\nW,1", { optional })).toEqual(["2: W 1 "]);
  });

  test("may be empty", () => {
    expect(readRows("")).toEqual([]);
    expect(readRows("leg,latencyMs")).toEqual([]);
  });

  test.for<[string, string]>([
    ["W,1\nA,2", 'line 1: "W,1" is not a valid header; add the header "leg,latencyMs" above'],
    ["leg,latency\nW,1", "line 1: column latencyMs is missing from the header"],
    ["leg,leg,latencyMs\nW,A,1", "line 1: two columns are named leg"],
    ["leg,latencyMs\nW,1,5", "line 2: expected 2 columns, got 3 values; quote any value"],
    ["leg,latencyMs\n\nW", "line 3: expected 2 columns, got 1 value"],
    ['leg,latencyMs\nW,1\nA,"2\nR,3', "line 3: unterminated quoted value"],
    ['"leg,latencyMs\nW,1', "line 1: unterminated quoted value"],
    ['leg,latencyMs\nW,"1" ms', "line 2: unexpected text after a closing quote"],
  ])("%j is rejected with its line number", ([text, message]) => {
    expect(() => readRows(text)).toThrow(message);
  });
});

test("fuzzed input is either parsed or rejected with a valid line number", () => {
  class ExpectedError extends Error {
    readonly code = "REFUSED";
  }
  const samples = [
    'leg,latencyMs\nW,0.5\nA,"1,5"\n',
    '# a remark\n"leg";"n";"latencyMs"\r\nW;;"5"""',
  ];
  fuzz({
    samples: samples.map((text) => Buffer.from(text)),
    rejectionCodes: ["REFUSED"],
    accepts(input) {
      // The CSV parser counts a CRLF inside quotes as two lines, so this bound does too.
      const lines = Buffer.from(input)
        .toString("latin1")
        .split(/[\r\n]/).length;
      const makeError = (line: number, message: string) => {
        if (line < 1 || line > lines + 1) throw new Error(`line ${line} of ${lines}: ${message}`);
        return new ExpectedError(message);
      };
      let previousLine = 0;
      readCsv(input, { ...TABLE, allowsComments: true, createError: makeError }, (cells, line) => {
        if (line <= previousLine || line > lines) throw new Error(`line ${line} of ${lines}`);
        if (cells.length !== 2) throw new Error(`${cells.length} cells`);
        previousLine = line;
      });
      return true;
    },
  });
});
