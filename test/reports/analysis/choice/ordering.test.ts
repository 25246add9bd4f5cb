import { expect, test } from "vitest";
import { orderEngines } from "../../../../reports/analysis/choice/ordering.ts";
import { evaluateRace } from "../../../../reports/analysis/statistics/race.ts";
import { Random } from "../../../../workloads/random.ts";

function orderRates(rates: ReadonlyMap<string, number[]>, errorRate: number) {
  const byTrial = [...rates].map(([name, values]) => [name, new Map(values.entries())] as const);
  const samples = new Map(byTrial);
  const looks = [{ round: Number.POSITIVE_INFINITY, errorRate }];
  return orderEngines(samples, evaluateRace(samples, { looks, better: "higher" }), "higher");
}

/** Draws an approximately normal value, as the sum of twelve uniform values. */
function drawNormal(random: Random): number {
  let sum = -6;
  for (let i = 0; i < 12; i++) sum += random.nextDouble();
  return sum;
}

/**
 * Simulates the rates of engines on a machine whose speed varies by a factor of two. Each trial
 * adds noise of 3 %.
 */
function simulateRates(factors: Record<string, number>, trials: number, seed: number) {
  const random = new Random(seed);
  const machine = Array.from({ length: trials }, () => 1 + random.nextDouble());
  return new Map(
    Object.entries(factors).map(([name, factor]) => [
      name,
      machine.map((speed) => speed * factor * Math.exp(0.03 * drawNormal(random))),
    ]),
  );
}

const SEEDS = Array.from({ length: 1000 }, (_, seed) => seed);

test("one of two identical engines is called faster in at most 1 % of simulations", () => {
  const wrong = SEEDS.filter((seed) => {
    return orderRates(simulateRates({ a: 1, "a#2": 1 }, 4, seed), 0.01).pairs.length > 0;
  });
  expect(wrong.length).toBeLessThanOrEqual(10);
});

test("seven equal engines yield a false winner in at most 1 % of simulations", () => {
  const names = Object.fromEntries([..."abcdefg"].map((name) => [name, 1]));
  const wrong = SEEDS.filter(
    (seed) => orderRates(simulateRates(names, 4, seed), 0.01).pairs.length > 0,
  );
  expect(wrong.length).toBeLessThanOrEqual(10);
});

test("an engine with five times the noise causes no additional false winners", () => {
  const wrong = SEEDS.filter((seed) => {
    const random = new Random(seed);
    const rates = [..."abcdefg"].map((name) => {
      const deviation = name === "a" ? 0.25 : 0.05;
      return [name, [1, 2, 3, 4].map(() => Math.exp(deviation * drawNormal(random)))] as const;
    });
    return orderRates(new Map(rates), 0.01).pairs.length > 0;
  });
  expect(wrong.length, `seeds ${wrong}`).toBeLessThanOrEqual(10);
});

test("ten trials detect a 10 % difference in at least 90 % of simulations", () => {
  const found = SEEDS.filter((seed) => {
    const { pairs } = orderRates(simulateRates({ a: 1.1, b: 1 }, 10, seed), 0.01);
    return pairs[0]?.faster === "a";
  });
  expect(found.length).toBeGreaterThanOrEqual(900);
});

test("engines are equal if their difference is provably small, undecided if unclear", () => {
  const near = new Map([
    ["a", [100, 101, 100, 101]],
    ["b", [101, 102, 101, 102]],
    ["c", [150, 151, 150, 152]],
  ]);
  const { pairs, equal, undecided } = orderRates(near, 0.01);
  expect(equal).toEqual([["a", "b"]]);
  expect(undecided).toEqual([]);
  expect(pairs.map(({ faster, slower }) => [faster, slower])).toEqual([
    ["c", "a"],
    ["c", "b"],
  ]);
  const [first] = pairs;
  expect(first!.ratio).toBeCloseTo(1.5, 1);
  expect(first!.ciPercent[0]).toBeGreaterThan(40);
  expect(first!.ciPercent[1]).toBeLessThan(60);
  const wide = new Map([
    ["a", [100, 140, 90, 120]],
    ["b", [110, 100, 130, 100]],
  ]);
  expect(orderRates(wide, 0.01)).toMatchObject({ pairs: [], equal: [], undecided: [["a", "b"]] });
});

test("a single engine has no pairs", () => {
  expect(orderRates(new Map([["a", [1, 2]]]), 0.01)).toMatchObject({
    pairs: [],
    equal: [],
    undecided: [],
  });
});

test("one noisy engine of seven does not hide a steady lead between two others", () => {
  // These are the rates of a run of `start`, in which LMDB alternated between two speeds.
  const rates = {
    memory: [107.3, 113.1, 108, 113.9],
    hashlog: [59.7, 54.1, 52.6, 58.8],
    lmdb: [53.2, 23.1, 54.6, 25.3],
    lsm: [30.5, 36.4, 50.3, 49.1],
    sqlite: [35.4, 35.3, 29.9, 28.1],
    leveldb: [21, 24.6],
    rocksdb: [15.8, 19.7],
  };
  const entries = Object.entries(rates).map(
    ([name, all]) => [name, new Map(all.entries())] as const,
  );
  const looks = [0.0009, 0.002, 0.0056].map((errorRate, i) => ({ round: i + 1, errorRate }));
  const { defeats } = evaluateRace(new Map(entries), { looks, better: "higher" });
  expect(defeats.get("hashlog")).toMatchObject({ by: "memory" });
});
