import { expect, test } from "vitest";
import { computeRowOverhead } from "../../../../bench/run/checks/row-overhead.ts";
import { summarizePairs } from "../../../../engines/drivers/loop-cost.ts";
import type { Row, StoreCalls } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";

const createCost = (ns: number) => ({ nativeNs: 1, ratio: 1, addedNs: ns, addedElapsedNs: ns });
const COSTS = {
  get: createCost(300),
  put: createCost(40_000),
  scan: createCost(7000),
  record: createCost(100),
};

const NO_CALLS = { get: 0, getMany: 0, put: 0, delete: 0, batch: 0, scan: 0 };

/** Returns the overhead of each of 1,000 steps, which take 100 µs by default. */
function charge(calls: Partial<StoreCalls>, over: Partial<Row> = {}, costs = COSTS): number {
  const { latencyNs: _, ...row } = makeRow({ over: { operations: 1000, elapsedNs: 1e8 } });
  const storeCalls = { ...NO_CALLS, keysRead: 0, keysFound: 0, keysScanned: 0, ...calls };
  return computeRowOverhead(costs, { ...row, ...over, storeCalls }).operationNs;
}

test("each call of the driver is charged, however many clients there are", () => {
  expect(charge({ put: 500, delete: 300, batch: 200 }, { concurrency: 8 })).toBe(40_000);
  expect(charge({ getMany: 1000, keysRead: 3000 })).toBe(900);
});

test("the overhead is never more than an operation took", () => {
  expect(charge({ put: 1000 }, { elapsedNs: 9e6 })).toBe(9000);
});

test.each([
  [1, 2100],
  [50, 7000],
  [100, 12_000],
])("a scan of %s records is charged %s ns", (records, ns) => {
  expect(charge({ scan: 1000, keysScanned: 1000 * records })).toBe(ns);
});

test("other processes cannot make the overhead disappear", () => {
  const pairs = [9000, 1000, 7000, 1000, 8000].map((elapsedNs) => ({
    native: { cpuNs: 1000, elapsedNs },
    adapter: { cpuNs: 1500, elapsedNs: 1500 },
  }));
  expect(summarizePairs(pairs)).toMatchObject({ addedNs: 500, addedElapsedNs: 500 });
  const put = { ...COSTS.put, addedElapsedNs: -5 };
  expect(charge({ put: 1000 }, {}, { ...COSTS, put })).toBe(40_000);
});

test("a moment in which the processor is faster does not hide the overhead", () => {
  const pairs = [1500, 1500, 1010, 1500, 1500].map((elapsedNs) => ({
    native: { cpuNs: 1000, elapsedNs: 1000 },
    adapter: { cpuNs: elapsedNs, elapsedNs },
  }));
  expect(summarizePairs(pairs)).toMatchObject({ addedNs: 500, addedElapsedNs: 500 });
});

test("noise in the cost of a record makes a seek neither free nor a whole scan", () => {
  const chargeSeek = (record: typeof COSTS.record) =>
    charge({ scan: 1000, keysScanned: 1000 }, {}, { ...COSTS, record });
  expect(chargeSeek({ ...COSTS.record, addedElapsedNs: 8 })).toBe(2100);
  expect(chargeSeek(createCost(150))).toBe(434);
});
