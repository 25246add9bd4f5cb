import { expect, test } from "vitest";
import { describeEngineCalls } from "../../../../bench/run/measurement/engine-calls.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";

const GENERATORS = [1, 2].map(() => ({ opsPerSec: 1, busy: 1, isBottleneck: false }));

/** The row has eight clients, which read and write. */
function describeCalls(engine: string, over: Partial<Row>): Row {
  const row = makeRow({ engine, over: { notes: [], ...over } });
  return describeEngineCalls(row, { engine });
}

test("the threads are those of the native clients, or else the generators", () => {
  expect(describeCalls("lsm", {}).threads).toBe(1);
  expect(describeCalls("lsm", { generators: GENERATORS }).threads).toBe(2);
  const driver = describeCalls("pebble", { generators: GENERATORS, threads: 8 });
  expect(driver).toMatchObject({ threads: 8, via: "driver" });
});

test.each<[string, Partial<Row>, boolean]>([
  ["lmdb", { binding: "lmdb" }, true],
  ["lmdb", { binding: "lmdb", durability: "group" }, true],
  ["lmdb", { binding: "lmdb", durability: "sync" }, false],
  ["lmdb", { binding: "lmdb", concurrency: 2, generators: GENERATORS }, false],
  ["lmdb", { binding: "lmdb", perOperation: [] }, false],
  ["lsm", {}, false],
  ["pebble", {}, false],
])("whether the row of %s with %o notes gathered writes is %s", (engine, over, isGathered) => {
  expect(describeCalls(engine, over).notes.join().includes("one commit")).toBe(isGathered);
});
