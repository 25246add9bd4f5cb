import { expect, test } from "vitest";
import { describeUnknownName, quoteInput, suggestNames } from "../../workloads/nearest.ts";

test.each([
  ["lvldb", "leveldb"],
  ["LMBD", "lmdb"],
  ["hash", "hashlog"],
  ["le", "leveldb"],
])("for %j, suggests %s", (name, expected) => {
  expect(suggestNames(name, ["lmdb", "leveldb", "hashlog"])).toBe(`did you mean "${expected}"?`);
});

test("the unknown-name message is a single line for any name", () => {
  expect(describeUnknownName("engine", "lvldb", ["lmdb", "leveldb"])).toBe(
    'unknown engine "lvldb"; did you mean "leveldb"?',
  );
  expect(describeUnknownName("engine", "a\nb", [])).toBe(
    'unknown engine "a\\nb"; there are no valid values',
  );
  expect(describeUnknownName("engine", "x".repeat(500), ["lmdb"])).toContain("; expected lmdb");
  expect(quoteInput("x".repeat(500)).length).toBeLessThan(70);
});

test("a name is suggested only if it is similar enough to the input", () => {
  const properties = ["status", "table", "target", "label", "db", "exporter", "exportfile"];
  const candidates = [...properties, "operationcount", "recordcount", "workload"];
  const getAdvice = (name: string) =>
    describeUnknownName("property", name, candidates).split("; ")[1];
  expect(getAdvice("recordcuont")).toBe('did you mean "recordcount"?');
  expect(getAdvice("record")).toBe('did you mean "recordcount"?');
  expect(getAdvice("tbale")).toBe('did you mean "table"?');
  expect(getAdvice("hosts")).toBe("no similar name exists");
  expect(getAdvice("a")).toBe("no similar name exists");
  expect(suggestNames("hosts", candidates, "ringbench --help")).toBe(
    "run `ringbench --help` to list the valid names",
  );
  expect(describeUnknownName("operation", "incr", ["get", "set"])).toBe(
    'unknown operation "incr"; expected one of get, set',
  );
});
