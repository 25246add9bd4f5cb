import { expect, test } from "vitest";
import { orderEngines as orderSamples } from "../../../../bench/methods/choose/ordering.ts";
import { Random } from "../../../../workloads/random.ts";

function order(rates: ReadonlyMap<string, number[]>, errorRate: number) {
  const byStart = [...rates].map(([name, each]) => [name, new Map(each.entries())] as const);
  return orderSamples(new Map(byStart), errorRate);
}

/** A normal draw, as the sum of twelve uniform ones. */
function normal(random: Random): number {
  let sum = -6;
  for (let i = 0; i < 12; i++) sum += random.nextDouble();
  return sum;
}

/** Rates of engines on a machine whose speed changes by a factor of two; starts differ by 3 %. */
function samplesOf(factors: Record<string, number>, starts: number, seed: number) {
  const random = new Random(seed);
  const machine = Array.from({ length: starts }, () => 1 + random.nextDouble());
  return new Map(
    Object.entries(factors).map(([name, factor]) => [
      name,
      machine.map((speed) => speed * factor * Math.exp(0.03 * normal(random))),
    ]),
  );
}

const TRIALS = Array.from({ length: 1000 }, (_, seed) => seed);

test("the same engine twice is ordered in at most one of a hundred trials", () => {
  const wrong = TRIALS.filter((seed) => {
    return order(samplesOf({ a: 1, "a#2": 1 }, 4, seed), 0.01).pairs.length > 0;
  });
  expect(wrong.length).toBeLessThanOrEqual(10);
});

test("seven equal engines: at most one trial of a hundred orders any pair", () => {
  const names = Object.fromEntries([..."abcdefg"].map((name) => [name, 1]));
  const wrong = TRIALS.filter((seed) => order(samplesOf(names, 4, seed), 0.01).pairs.length > 0);
  expect(wrong.length).toBeLessThanOrEqual(10);
});

test("one engine that varies five times as much makes no more false winners", () => {
  const wrong = TRIALS.filter((seed) => {
    const random = new Random(seed);
    const rates = [..."abcdefg"].map((name) => {
      const deviation = name === "a" ? 0.25 : 0.05;
      return [name, [1, 2, 3, 4].map(() => Math.exp(deviation * normal(random)))] as const;
    });
    return order(new Map(rates), 0.01).pairs.length > 0;
  });
  expect(wrong.length, `seeds ${wrong}`).toBeLessThanOrEqual(10);
});

test("ten percent are found in nine trials of ten, with ten starts", () => {
  const found = TRIALS.filter((seed) => {
    const { pairs } = order(samplesOf({ a: 1.1, b: 1 }, 10, seed), 0.01);
    return pairs[0]?.faster === "a";
  });
  expect(found.length).toBeGreaterThanOrEqual(900);
});

test("a difference that is known and small is equal; one that is unknown is undecided", () => {
  const near = new Map([
    ["a", [100, 101, 100, 101]],
    ["b", [101, 102, 101, 102]],
    ["c", [150, 151, 150, 152]],
  ]);
  const { pairs, equal, undecided } = order(near, 0.01);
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
  expect(order(wide, 0.01)).toMatchObject({ pairs: [], equal: [], undecided: [["a", "b"]] });
});

test("one engine alone has no pairs", () => {
  expect(order(new Map([["a", [1, 2]]]), 0.01)).toMatchObject({
    pairs: [],
    equal: [],
    undecided: [],
  });
});
