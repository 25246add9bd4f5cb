import { expect, test } from "vitest";
import { describeEngineCalls } from "../../../bench/run/engine-calls.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeRow } from "../../reports/fixture.ts";

const GENERATORS = [1, 2].map(() => ({ opsPerSec: 1, busy: 1, isBottleneck: false }));

/** The row has eight clients, which read and write. */
function describeCalls(engine: string, over: Partial<Row>, threads = "all"): Row {
  const row = makeRow({ engine, over: { notes: [], ...over } });
  return describeEngineCalls(row, { engine }, { supports: { threads } as Capabilities });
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

test("a driver that JavaScript threads write to at sync is marked as group", () => {
  const shared = { durability: "sync", generators: GENERATORS } as const;
  expect(describeCalls("pebble", shared)).toMatchObject({
    stats: { durability: "group" },
    durabilityNote: expect.stringContaining("share their syncs"),
  });
  const others = [
    describeCalls("pebble", { ...shared, threads: 8, nativeClients: "goroutines" }),
    describeCalls("pebble", { durability: "sync" }),
    describeCalls("redb", shared, "readers"),
    describeCalls("rocksdb", shared),
  ];
  for (const row of others) expect(row.stats.durability ?? row.durabilityNote).toBeUndefined();
});
