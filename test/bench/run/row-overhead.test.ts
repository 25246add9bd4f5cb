import { expect, test } from "vitest";
import { computeRowOverhead } from "../../../bench/run/row-overhead.ts";
import { summarizePairs } from "../../../engines/drivers/loop-cost.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeRow } from "../../reports/fixture.ts";

const createCost = (ns: number) => ({ nativeNs: 1, ratio: 1, addedNs: ns, addedElapsedNs: ns });
const COSTS = {
  get: createCost(300),
  put: createCost(40_000),
  scan: createCost(7000),
  record: createCost(100),
};

/** Returns the overhead of each of 1,000 operations, which take 100 µs by default. */
function charge(operation: string, over: Partial<Row> = {}, costs = COSTS): number {
  const { latencyNs: _, ...row } = makeRow({ operations: [operation] });
  const perOperation = [{ ...row.perOperation[0]!, count: 1000 }];
  const sizes = { operations: 1000, elapsedNs: 1e8, valueBytes: 84, concurrency: 1 };
  const warmup = { operations: 1000, ms: 1 };
  const plain = { ...row, ...sizes, perOperation, warmup, durability: "os" as const };
  return computeRowOverhead(costs, { ...plain, ...over }).operationNs;
}

test("writes are charged once for each call of the driver", () => {
  const clients = { concurrency: 8, loop: { kind: "closed", clients: 8 } } as const;
  expect(charge("INSERT")).toBe(40_000);
  expect(charge("INSERT", { benchmark: "fillbatch" })).toBe(40);
  expect(charge("INSERT", { benchmark: "fillbatch#2" })).toBe(40);
  expect(charge("UPDATE", clients)).toBe(5000);
  expect(charge("UPDATE", { ...clients, cores: 2 })).toBe(10_000);
  expect(charge("UPDATE", { ...clients, durability: "sync" })).toBe(40_000);
});

test("the overhead is never more than an operation took", () => {
  expect(charge("INSERT", { elapsedNs: 9e6 })).toBe(9000);
});

test.each([
  [1, 2100],
  [50, 7000],
  [100, 12_000],
])("a scan of %s records is charged %s ns", (records, ns) => {
  // The statistics include the warm-up.
  const stats = { userBytesWritten: 0, userBytesRead: 2000 * 100 * records };
  expect(charge("SCAN", { stats })).toBe(ns);
});

test("other processes cannot make the overhead disappear", () => {
  const pairs = [9000, 1000, 7000, 1000, 8000].map((elapsedNs) => ({
    native: { cpuNs: 1000, elapsedNs },
    adapter: { cpuNs: 1500, elapsedNs: 1500 },
  }));
  expect(summarizePairs(pairs)).toMatchObject({ addedNs: 500, addedElapsedNs: 500 });
  const put = { ...COSTS.put, addedElapsedNs: -5 };
  expect(charge("INSERT", {}, { ...COSTS, put })).toBe(40_000);
});

test("a moment in which the processor is faster does not hide the overhead", () => {
  const pairs = [1500, 1500, 1010, 1500, 1500].map((elapsedNs) => ({
    native: { cpuNs: 1000, elapsedNs: 1000 },
    adapter: { cpuNs: elapsedNs, elapsedNs },
  }));
  expect(summarizePairs(pairs)).toMatchObject({ addedNs: 500, addedElapsedNs: 500 });
});

test("noise in the cost of a record makes a seek neither free nor a whole scan", () => {
  const stats = { userBytesWritten: 0, userBytesRead: 2000 * 100 };
  const chargeSeek = (record: typeof COSTS.record) =>
    charge("SCAN", { stats }, { ...COSTS, record });
  expect(chargeSeek({ ...COSTS.record, addedElapsedNs: 8 })).toBe(2100);
  expect(chargeSeek(createCost(150))).toBe(434);
});
