import { describe, expect, test } from "vitest";
import { parseTrace, TraceParser } from "../../../workloads/traces/parse-trace.ts";
import { listOperations } from "./list-operations.ts";

const parse = (...lines: string[]) => parseTrace(Buffer.from(lines.join("\n")));

test("Twitter's rows are spread over their second, and in-place updates are left out", () => {
  const rows = ["7.0,n,1,2,1,incr,0,", "7,a,1,5,1,get,0", "7,b,1,5,1,set,60", "9,b,1,5,1,get,0"];
  const trace = parse(...rows);
  expect(listOperations(trace)).toEqual(["get a 5 @0", "set b 5 @0.5 until 60.5", "get b 5 @2"]);
  expect(trace.format).toBe("Twitter cache trace");
  expect(trace.notes).toEqual([
    "trace: 25 % of the data commands are left out (1 of 4): incr 1",
    expect.stringContaining("spread evenly"),
    "trace: ignored columns: client_id",
  ]);
});

test("Twitter's keys may contain commas, also in the first row", () => {
  const trace = parse("7,a,b,3,5,1,set,0", "8,,1,,2,5,6,1,get,0,", "9,a,b,3,5,1,get,0");
  expect(listOperations(trace)).toEqual(["set a,b 5 @0", "get ,1,,2 6 @1", "get a,b 5 @2"]);
});

test.each(["8,a,1,5,1,get,0,more", "8,a,1,5,1,get,09,b,1,5,1,get,0"])(
  "Twitter's row %s is not taken for a key with commas",
  (row) => {
    expect(() => parse("7,a,1,5,1,get,0", row)).toThrow("line 2: expected 7 columns");
  },
);

describe("the time and the TTL", () => {
  test.each([
    ["time,ttl", "1700000000.25,-1", "1700000000.5,2", true],
    ["timestamp_ms,TTL (s)", "1700000000250,", "1700000000500,2", false],
    ["ts_us,ttl_ms", "0,0", "250000,2000.0", false],
    ["time_ns,ttl_seconds", "1e-05,0", "250000000,2", false],
  ])("may be named %s; an assumed unit has a note", (names, first, second, isAssumed) => {
    const trace = parse(`${names},op,key,size`, `${first},set,a,1`, `${second},set,b,1`);
    expect(listOperations(trace)).toEqual(["set a 1 @0", "set b 1 @0.25 until 2.25"]);
    expect(trace.notes).toEqual(isAssumed ? [expect.stringContaining("read as seconds")] : []);
  });

  test.each([
    ["time", "noon", 'column "time" on line 3 is not a number; write one'],
    ["time", "", 'column "time" on line 3 is not a number'],
    ["time", "4", "time runs backwards by 1 s on line 3"],
    ["time", "1700000000000", "too large for its unit; end the name of the column in _ms"],
    ["time,time", "6", 'the columns "time" and "time" have the same meaning'],
    ["times", "6", "the file has no timestamps"],
  ])("do not make a file invalid: %s with %j", (names, time, problem) => {
    const trace = parse(`op,key,size,${names}`, "get,a,1,5", `get,b,1,${time}`, "");
    expect(listOperations(trace)).toEqual(["get a 1", "get b 1"]);
    expect(trace.timeProblem).toContain(problem);
    expect(trace.ignoredColumns).toEqual(names.split(","));
  });

  test("are independent: an invalid TTL leaves the times usable", () => {
    const trace = parse("time_s,op,key,size,ttl", "1,set,a,1,5", "2,set,b,1,1h");
    expect(listOperations(trace)).toEqual(["set a 1 @0", "set b 1 @1"]);
    expect(trace.notes[0]).toContain('TTLs are ignored: the cell of column "ttl" on line 3');
    // The cell might hold a key, and notes reach reports.
    expect(trace.notes.join()).not.toContain("1h");
  });

  test("tolerate a rare step back of one whole second", () => {
    const times = [...Array(100).fill(1), 2, 1, 2];
    const trace = parse(...times.map((time) => `${time},a,1,5,1,get,0`));
    expect([...trace.timesUs!.slice(-3)]).toEqual([1_000_000, 1_333_333, 1_666_666]);
    expect(trace.notes[0]).toContain("first on line 102");
  });
});

describe("a last row without a line ending", () => {
  test.each([
    ["op,key,size", "set,a,1", "se"],
    ["op,key,size", "set,a,1", "set,b,"],
    ["op,key,size", "set,a,1", 'set,"b'],
    ["op,size,key", "set,1,a", "set,1,"],
    ["key,size,op", "a,1,set", "b,1,se"],
  ])("is left out with a note if it is incomplete: %s %s %s", (...lines) => {
    expect(listOperations(parse(...lines))).toEqual(["set a 1"]);
    expect(parse(...lines).notes).toEqual([expect.stringMatching(/line 3 is left out.*cut off/)]);
    expect(() => parse(...lines, "")).toThrow("line 3: ");
  });

  test("is rejected if more text could not repair it", () => {
    expect(() => parse("set,a,1", "gte,a,1")).toThrow("line 2: unknown operation");
  });

  test("keeps the times usable if only its time is cut off", () => {
    const trace = parse("op,key,size,time_ms", "get,a,1,1500", "get,b,1,15");
    expect(listOperations(trace)).toEqual(["get a 1 @0", "get b 1 @0"]);
  });
});

test("the result does not depend on where the chunks of a text end", () => {
  const rows = 'get,"a\r\nb",1\r\nset, "c""d" ,2\r\rget,\u00a0e,3\n';
  const text = Buffer.from(`${rows.repeat(300)}gte,a,1\r`);
  for (const size of [1, 2, 7, text.length]) {
    const parser = new TraceParser();
    for (let at = 0; at < text.length; at += size) parser.push(text.subarray(at, at + size));
    expect(() => parser.end()).toThrow("line 1501: unknown operation");
    const last = listOperations(parser.trace.finish()).slice(897);
    expect(last).toEqual(["get a\r\nb 1", 'set c"d 2', "get e 3"]);
  }
});

test("amounts above 16 bits are kept, and so are those before them", () => {
  expect([...parse("scan,a,7", "scan,a,70000", "scan,a,8").amounts]).toEqual([7, 70_000, 8]);
});
