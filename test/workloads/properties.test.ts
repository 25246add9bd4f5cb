import { describe, expect, test } from "vitest";
import { WorkloadError } from "../../workloads/errors.ts";
import {
  integerProperty,
  mergeProperties,
  numberProperty,
  PropertyReader,
} from "../../workloads/properties.ts";
import { fuzz } from "../support/fuzz.ts";

function parse(text: string): Record<string, string> {
  return Object.fromEntries(mergeProperties([text]));
}

describe("Java's properties grammar", () => {
  test.each<[string, Record<string, string>]>([
    ["a=1\nb = 2\n c:3\nd : 4\ne 5\nf\t=\t6\n", { a: "1", b: "2", c: "3", d: "4", e: "5", f: "6" }],
    ["# no=1\n! no=2\n   # no=3\n\n \t\nyes=1", { yes: "1" }],
    ["a=1\r\nb=2\rc=3", { a: "1", b: "2", c: "3" }],
    ["a=one \\\n    two\\\n three", { a: "one twothree" }],
    ["a=x\\\\\nb=y", { a: "x\\", b: "y" }],
    ["a=x\\\\\\\ny", { a: "x\\y" }],
    ["# comment \\\na=1", { a: "1" }],
    ["a=1\\\n# no comment", { a: "1# no comment" }],
    ["a\\ b\\=c\\:d=1", { "a b=c:d": "1" }],
    ["a=\\t\\n\\u0041\\q", { a: "\t\nAq" }],
    ["a==1\nb=:2\nc:=3", { a: "=1", b: ":2", c: "=3" }],
    ["a\nb=\nc:", { a: "", b: "", c: "" }],
    ["a=1 \t", { a: "1 \t" }],
    ["a=1#2", { a: "1#2" }],
    ["a=1\na=2", { a: "2" }],
    ["a=1\\", { a: "1" }],
    ["\ufeffa=1", { a: "1" }],
    ["constructor=1\n__proto__=2", { constructor: "1", ["__proto__"]: "2" }],
    ["", {}],
  ])("%j", (text, expected) => {
    expect(parse(text)).toEqual(expected);
  });

  test.each(["a=\\u12", "a=\\u12g4", "a=\\u"])("rejects the malformed escape in %j", (text) => {
    expect(() => mergeProperties([text])).toThrow(WorkloadError);
    expect(() => mergeProperties([text])).toThrow("malformed escaped unicode");
  });
});

describe("merging", () => {
  test("later files take precedence, and overrides take precedence over all files", () => {
    const merged = mergeProperties(["a=1\nb=1\nc=1", "b=2\nc=2"], ["c=3", "d=4", "d=5", "e=x=y"]);
    expect(Object.fromEntries(merged)).toEqual({ a: "1", b: "2", c: "3", d: "5", e: "x=y" });
  });

  test.each(["recordcount", "=5", ""])("the override %j is rejected", (override) => {
    try {
      mergeProperties([], [override]);
      expect.fail("the override was accepted");
    } catch (error) {
      expect((error as WorkloadError).code).toBe("WORKLOAD_PROPERTY_SYNTAX");
    }
  });
});

test.each([
  ["count", "10.000", '"10.000" is not an integer; write 10000, without'],
  ["count", "100k", '"100k" is not an integer; write 100000'],
  ["count", "1.5M", '"1.5M" is not an integer; write 1500000'],
  ["count", "1e6", '"1e6" is not an integer; write 1000000'],
  ["share", "0,5", '"0,5" is not a number; write 0.5, with a decimal point'],
  ["share", "1,000", /"1,000" is not a number$/],
])("%s=%s is rejected, with the correct spelling if it is unambiguous", (name, value, message) => {
  const table = { count: integerProperty("1", 0), share: numberProperty("1", 0, 1) };
  expect(() => new PropertyReader(mergeProperties([], [`${name}=${value}`]), table)).toThrow(
    message,
  );
});

test("fuzzed input is either parsed or rejected with a syntax error", () => {
  const text = "# a comment\na=1\n  b : two \\\n  lines\r\nc\\ d\t\\u0041\\t\\\\\n";
  fuzz({
    samples: [Buffer.from(text)],
    rejectionCodes: ["WORKLOAD_PROPERTY_SYNTAX"],
    accepts: (input) => mergeProperties([Buffer.from(input).toString()]) instanceof Map,
  });
});
