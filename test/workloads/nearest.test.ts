import { expect, test } from "vitest";
import { describeUnknownName, quoteInput, suggestNames } from "../../workloads/nearest.ts";

test.each([
  ["lvldb", "leveldb"],
  ["LMBD", "lmdb"],
  ["hash", "hashlog"],
  ["le", "leveldb"],
])("%j is nearest to %s", (name, expected) => {
  expect(suggestNames(name, ["lmdb", "leveldb", "hashlog"])).toBe(`the nearest is "${expected}"`);
});

test("the message is one line, whatever the name", () => {
  expect(describeUnknownName("engine", "lvldb", ["lmdb", "leveldb"])).toBe(
    'unknown engine "lvldb"; the nearest is "leveldb"',
  );
  expect(describeUnknownName("engine", "a\nb", [])).toBe('unknown engine "a\\nb"; there is none');
  expect(describeUnknownName("engine", "x".repeat(500), ["lmdb"])).toContain(
    "; there is only lmdb",
  );
  expect(quoteInput("x".repeat(500)).length).toBeLessThan(70);
});

test("the nearest is told only where it can have been meant", () => {
  const properties = ["status", "table", "target", "label", "db", "exporter", "exportfile"];
  const more = [...properties, "operationcount", "recordcount", "workload"];
  const told = (name: string) => describeUnknownName("property", name, more).split("; ")[1];
  expect(told("recordcuont")).toBe('the nearest is "recordcount"');
  expect(told("record")).toBe('the nearest is "recordcount"');
  expect(told("tbale")).toBe('the nearest is "table"');
  expect(told("hosts")).toBe("no known name is like it");
  expect(told("a")).toBe("no known name is like it");
  expect(suggestNames("hosts", more, "ringbench --help")).toBe("`ringbench --help` lists them");
  expect(describeUnknownName("operation", "incr", ["get", "set"])).toBe(
    'unknown operation "incr"; there are get, set',
  );
});
