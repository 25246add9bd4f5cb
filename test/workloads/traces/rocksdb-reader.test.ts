import { describe, expect, test } from "vitest";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import { parseTrace } from "../../../workloads/traces/parse-trace.ts";
import { fuzz } from "../../support/fuzz.ts";
import { listOperations } from "./list-operations.ts";

/** Appends the times, a second apart. */
const format = (...rows: string[]) => rows.map((row, i) => `${row} ${17e14 + i * 1e6}\n`).join("");
const parse = (text: string) => parseTrace(Buffer.from(text));
const TWO = format("0x61 1 0 60", "0x61 0 0 0");

describe("the text of trace_analyzer", () => {
  test("has every type replayed or counted as left out", () => {
    const types = Array.from({ length: 11 }, (_, type) => `0x6B ${type} 0 ${type}`);
    const trace = parse(format(...types, "0x 6 0 0"));
    expect(listOperations(trace).map((text) => text.replace(/(?<=scan k) \d+/, ""))).toEqual([
      ...["get k @0", "set k 1 @1", "delete k @2", "delete k @3"],
      ...["scan k @6", "scan k @7", "get k @8", "set k 9 @9"],
    ]);
    expect([...trace.amounts.subarray(4, 6)]).toEqual([1, 1]);
    expect(trace.notes).toEqual([
      expect.stringContaining("(4 of 12): DeleteRange 1, Merge 1, type 10 1, Seek (empty key) 1"),
      expect.stringContaining("assumed to exist"),
      expect.stringContaining("scans of one record (2 of them)"),
    ]);
  });

  const BEFORE_11_2 = ["0x61 4 0 0", "0x62 4 0 0", "0x62 4 0 0", "0x63 4 0 0"];
  test.each([
    ["two lines", BEFORE_11_2],
    ["one line", ["0x61 0x62 4 0 0", "0x62 0x63 4 0 0"]],
    ["one line with empty keys", ["0x 0x 4 0 0", "0x 0x63 4 0 0"]],
    ["lines of several column families", ["0x61 4 0 0", "0x61 4 1 0"]],
  ])("counts each range delete of a batch once, if it has %s", (_, rows) => {
    const trace = parse(`${rows.map((row) => `${row} ${17e14}\n`).join("")}${TWO}`);
    expect(listOperations(trace)).toEqual(["set a 60 @0", "get a @1"]);
    expect(trace.notes[0]).toContain("(2 of 4): DeleteRange 2");
  });

  test("is recognised if it begins with many range deletes of one line", () => {
    const trace = parse(`0x61 0x62 4 0 0 ${17e14}\n`.repeat(5000) + TWO);
    expect([trace.length, trace.recordedCount]).toEqual([2, 5002]);
  });

  test("has binary keys, which column families keep apart", () => {
    const trace = parse(format("0x00fF 0 0 0", "0x00FF 0 12 0"));
    expect(listOperations(trace)).toEqual(["get \0\xff @0", "get cf12:\0\xff @1"]);
    expect([trace.loaded.length, trace.missCount]).toEqual([2, 0]);
  });

  test("may have reads that find nothing", () => {
    const options = { trace: parse(TWO), operations: 0, valueBytes: 1, seed: 1 };
    expect(new TraceWorkload(options, new Map()).expectsMisses).toBe(true);
  });

  test.each([
    ["CRLF", TWO.replaceAll("\n", "\r\n")],
    ["a comment and empty lines", `# node 1\n\n${TWO}\n`],
    ["no last line ending", TWO.trim()],
    ["no 0x", TWO.replaceAll("0x", "")],
    ["the byte-order mark of a joined file", TWO.replace("\n", "\n\ufeff")],
  ])("may have %s", (_, text) => {
    expect(listOperations(parse(text))).toEqual(["set a 60 @0", "get a @1"]);
  });

  test("loses only its last line if it is cut off, and says so", () => {
    const trace = parse(TWO.slice(0, -3));
    expect([trace.length, trace.notes]).toEqual([1, [expect.stringContaining("line 2 is left")]]);
  });

  test.each([
    ...["0x6 0 0 0", "0xZZ 0 0 0", "0x61 0 0", "0x61 0 0 0 0", "0x61 get 0 0"],
    ...["0x61 0x62 1 0 0", "0x61 0x62 4 0", "0x61 0x62 0x63 4 0 0"],
  ])("is refused at the line %s", (row) => {
    expect(() => parse(format("0x61 0 0 0", row))).toThrow("line 2: expected a line of trace_");
  });

  test("gives a trace or a refusal when fuzzed", () => {
    fuzz({
      samples: [Buffer.from(TWO + format("0x6162 6 1 0", "0x61 5 0 8", "0x61 0x62 4 0 0"))],
      rejectionCodes: ["WORKLOAD_VALUE"],
      accepts: (input) => parseTrace(input).length > 0,
    });
  });
});
