import { beforeAll, expect, test } from "vitest";
import { BacklogDetector } from "../../../../bench/measure/loops/backlog.ts";
import { findRate } from "../../../../bench/plan/find-rate.ts";
import { OPS_PER_SEC, P99 } from "../../../../reports/analysis/metrics/metrics.ts";
import { isOverloaded } from "../../../../reports/analysis/overload.ts";
import { findRowProblems } from "../../../../reports/analysis/validity.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { makeCostProfile } from "../../../support/cost-profile.ts";
import { offerRate, type Simulation, simulate } from "../simulate.ts";

/** Messages cost more than frames, so that batching does not raise the capacity much. */
const profile = makeCostProfile({ frameUs: 5, messageUs: 100 });
const DISTANT = {
  ...{ nodes: { eu: 2, us: 2 }, replicas: { eu: 2, us: 2 }, wanMs: 40 },
  ...{ read: { count: 3 }, write: { count: 3 } },
};
let capacity = 0;

beforeAll(async () => {
  capacity = (await simulate({ profile, clients: 128 })).opsPerSec;
});

test.each([
  [0.85, "constant", 128, false],
  [0.85, "poisson", 1000, false],
  [1.15, "constant", 128, true],
  [1.15, "poisson", 1000, true],
  [4, "constant", 64, true],
] as const)("%s times the capacity, %s, %s clients: %s", async (load, arrivals, clients, is) => {
  const row = await simulate({ profile, clients, offer: offerRate(load * capacity, arrivals) });
  expect(isOverloaded(row)).toBe(is);
  expect(findRowProblems(row, P99).map(({ kind }) => kind)).toEqual(is ? ["overloaded"] : []);
  expect(findRowProblems(row, OPS_PER_SEC)).toEqual([]);
});

// Clients turn to other nodes while the slow one is late, so its queue levels off. An operation
// costs that node about 70 µs in the largest batches, so it cannot serve 15,000 a second.
test.each([1000, 6000])("one saturated node is found in %s operations", async (operations) => {
  const slow = { profile: makeCostProfile({ frameUs: 50 }), cluster: { slow: 4 }, clients: 500 };
  const offer = (rate: number) => ({ ...slow, offer: offerRate(rate), workload: { operations } });
  expect(isOverloaded(await simulate(offer(6000)))).toBe(false);
  expect((await simulate(offer(15_000))).loop).toMatchObject({ backlog: "saturated" });
});

test.each<[string, Simulation]>([
  ["a slow tail", { network: "ymmr", cluster: { write: { count: 3 } } }],
  ["a distant data centre", { cluster: DISTANT }],
  ["one stall", { faults: [{ kind: "pause", atMs: 330, forMs: 200, of: ["n1", "n2", "n3"] }] }],
])("a short run with %s is not overloaded", async (_, simulation) => {
  const load = { profile, clients: 400, offer: offerRate(1000), workload: { operations: 400 } };
  expect(isOverloaded(await simulate({ ...load, ...simulation }))).toBe(false);
});

test("a backlog that delays only every fifth operation is found in a long run", () => {
  const detector = new BacklogDetector(100_000);
  for (let i = 0; i < 30_000; i++) {
    detector.onSent(1e6 * i);
    detector.onResponse(1e6 * i, 1e6 * i, 1e6 * i + (i % 5 === 0 ? 1e5 * i : 100), true);
  }
  expect(detector.evaluate(1000)).toBe("growing");
});

test.each<[string, string, (i: number) => number]>([
  ["a queue that has levelled off", "failing", (i) => (i % 8 === 0 ? Math.min(i / 5, 400) : 2)],
  ["a slow tail from the start", "steady", (i) => (i % 8 === 0 ? 400 : 2)],
  ["a stall in every second", "steady", (i) => Math.max(2, i % 5000 < 3500 ? 0 : 300)],
])("with %s, the backlog is %s", (_, expected, getLatencyMs) => {
  const detector = new BacklogDetector(500);
  for (let i = 0; i < 20_000; i++) {
    detector.onSent(2e5 * i);
    detector.onResponse(2e5 * i, 2e5 * i, 2e5 * i + 1e6 * getLatencyMs(i), true);
  }
  expect(detector.evaluate(5000)).toBe(expected);
});

test.each([1000, 20_000])("too few clients for %s ops/s are no overload", async (rate) => {
  const load = { profile, clients: 16, offer: offerRate(rate), workload: { operations: 400 } };
  const row = await simulate({ ...load, cluster: DISTANT });
  expect(isOverloaded(row)).toBe(false);
  expect(findRowProblems(row, P99)).toMatchObject([{ kind: "too few clients" }]);
});

test.each([
  [100, "failing"],
  [0, "steady"],
])("failures from operation %s on make the backlog %s", (firstFailure, expected) => {
  const detector = new BacklogDetector(8);
  for (let i = 0; i < 200; i++) {
    detector.onSent(1e6 * i);
    if (i >= firstFailure && i % 4 === 0) detector.onFailure(1e6 * i, true);
    detector.onResponse(1e6 * i, 1e6 * i, 1e6 * i + 100, true);
  }
  expect(detector.evaluate(1000)).toBe(expected);
});

test("the search for the highest rate rejects an overloaded try within the limit", async () => {
  const search = { p99: 1000, from: Math.round(0.7 * capacity), tries: 2 };
  const row = await findRate(search, (rate) => {
    return simulate({ profile, offer: offerRate(rate), workload: { operations: 1000 } });
  });
  expect(row.loop).toMatchObject({ ratePerSec: search.from });
});

test.each([
  [500e6, true],
  [1e6, false],
])("a row with only totals, half its rate and a median of %s ns: %s", (p50, expected) => {
  const row = makeRow();
  const loop = { ...offerRate(1000), clients: 8, invalid: false };
  const latencyNs = { ...row.latencyNs!, p50, max: 1e9 };
  expect(isOverloaded({ ...row, loop, latencyNs, operations: 1000, opsPerSec: 500 })).toBe(
    expected,
  );
});
