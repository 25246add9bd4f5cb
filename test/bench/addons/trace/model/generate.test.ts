import { deflateRawSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { Action, listActions } from "../../../../../bench/addons/trace/model/actions.ts";
import { simulateBlockMisses } from "../../../../../bench/addons/trace/model/block-cache.ts";
import { fitModel } from "../../../../../bench/addons/trace/model/fit.ts";
import { generateTrace } from "../../../../../bench/addons/trace/model/generate.ts";
import { sortKeys } from "../../../../../bench/addons/trace/model/key-order.ts";
import { RecencyStack } from "../../../../../bench/addons/trace/model/recency-stack.ts";
import { Random } from "../../../../../workloads/random.ts";
import type { OperationTrace } from "../../../../../workloads/traces/operation-trace.ts";
import { forEachReuseDistance } from "../../../../../workloads/traces/reuse-distances.ts";
import { OperationKind } from "../../../../../workloads/workload.ts";
import { buildSkewedTrace, buildTrace, drawSkewed, readKey } from "./synthetic-traces.ts";

const { read, update, scan } = OperationKind;

function imitate(trace: OperationTrace, operations = trace.length, records?: number) {
  return generateTrace(fitModel(trace), { operations, records, seed: 7 });
}

function measureHitRatio(trace: OperationTrace, cacheKeys: number): number {
  let hits = 0;
  forEachReuseDistance(trace.keys, trace.table.count, (distance) => {
    if (distance >= 0 && distance < cacheKeys) hits++;
  });
  return hits / trace.length;
}

function expectHitRatios(actual: OperationTrace, expected: OperationTrace, sizes: number[]): void {
  for (const size of sizes) {
    const error = measureHitRatio(actual, size) - measureHitRatio(expected, size);
    expect(Math.abs(error), `a cache of ${size} keys`).toBeLessThan(0.02);
  }
}

/** Returns the sum of the sizes, or of the scan lengths, of one kind of operation. */
function sumAmounts(trace: OperationTrace, kind: OperationKind): number {
  return [...trace.amounts].reduce((sum, amount, i) => {
    if (trace.kinds[i] !== kind) return sum;
    return sum + (kind === scan ? amount : Math.max(0, trace.sizes[amount]!));
  }, 0);
}

function expectWithin(actual: number, expected: number, tolerance: number): void {
  expect(Math.abs(actual / expected - 1), `${actual} for ${expected}`).toBeLessThan(tolerance);
}

const listKeys = (trace: OperationTrace) => [...trace.keys].map((key) => readKey(trace, key));

describe("reuse", () => {
  const skewed = buildSkewedTrace();

  test("the hit ratio is kept at every size of cache", () => {
    expectHitRatios(imitate(skewed), skewed, [2, 6, 20, 60, 200, 600]);
  });

  test("a loop misses a cache that is one key too small, and hits one that fits", () => {
    const loop = buildTrace(20_000, (i) => [
      i % 10 === 0 ? 1000 + i : (i - Math.ceil(i / 10)) % 270,
    ]);
    expectHitRatios(imitate(loop), loop, [280, 298, 299, 300, 320]);
  });

  test("runs over neighbouring keys keep their low block misses, and scattered ones do not", () => {
    const measure = (toKey: (position: number) => number) => {
      let start = 0;
      const trace = buildTrace(30_000, (i, random) => {
        if (i % 20 === 0) start = random.nextBelow(5000);
        return [toKey(start + (i % 20))];
      });
      return [trace, imitate(trace)].map((each) => {
        return simulateBlockMisses(each, listActions(each, each.length)).lru;
      });
    };
    const [runs, modelledRuns] = measure((position) => position);
    const [scattered, modelledScattered] = measure((position) => (position * 1237) % 5021);
    expect(scattered).toBeGreaterThan(5 * runs!);
    expectWithin(modelledRuns!, runs!, 0.5);
    expectWithin(modelledScattered!, scattered!, 0.1);
  });

  test("a seed determines the trace", () => {
    const model = fitModel(skewed);
    const draw = (seed: number) => listKeys(generateTrace(model, { operations: 500, seed }));
    expect(draw(1)).toEqual(draw(1));
    expect(draw(1)).not.toEqual(draw(2));
  });

  test("a longer run keeps the trace's keys by default, and grows up to `records`", () => {
    const longer = imitate(skewed, 60_000);
    expect(longer.table.count).toBe(skewed.table.count);
    expectHitRatios(longer, skewed, [20, 200, 600]);
    expect(imitate(skewed, 60_000, 3000).table.count).toBe(3000);
    expectWithin(imitate(skewed, 60_000, 1e12).table.count, 3 * skewed.table.count, 0.01);
  });

  test("fewer records keep the hit ratio of smaller caches", () => {
    const bounded = imitate(skewed, skewed.length, 300);
    expect(bounded.table.count).toBe(300);
    expectHitRatios(bounded, skewed, [2, 20, 200]);
    expect(imitate(skewed, 100, 1).table.count).toBe(1);
  });

  test("a length or a number of records out of range is refused", () => {
    expect(() => imitate(skewed, 20_000_001)).toThrow("from 1 to 20000000, got 20000001");
    expect(() => imitate(skewed, 10, 0)).toThrow("records must be an integer from 1");
    const hugeKeys = { ...fitModel(skewed), keySizes: Array(6).fill([[65_534, 1]]) };
    expect(() => generateTrace(hugeKeys, { operations: 200_000, records: 1e6, seed: 1 })).toThrow(
      "lower --records",
    );
  });
});

describe("mix and sizes", () => {
  test("each action keeps its share, and a deleted key has no hit", () => {
    const stored = new Set<number>();
    const trace = buildTrace(20_000, (_, random) => {
      const key = drawSkewed(random, 1000);
      const draw = random.nextDouble();
      if (draw < 0.6) return [key, read, stored.has(key) ? 50 : 0];
      if (draw < 0.65) return [key, scan, 1 + random.nextBelow(100)];
      stored.delete(key);
      if (draw < 0.75) return [key, OperationKind.delete];
      stored.add(key);
      if (draw > 0.9) return [key, OperationKind.readModifyWrite, 50];
      return [key, draw < 0.8 ? OperationKind.insert : update, 50];
    });
    const generated = imitate(trace);
    const count = (each: OperationTrace, action: number) =>
      listActions(each, each.length).filter((other) => other === action).length;
    for (const action of Object.values(Action))
      expectWithin(count(generated, action), count(trace, action), 0.03);
    expectWithin(sumAmounts(generated, scan), sumAmounts(trace, scan), 0.05);
    expect(generated.notes.join()).not.toContain("deleted");
  });

  test("keys that are written stay apart from keys that are read, and are not loaded", () => {
    const trace = buildTrace(20_000, (i, random) => {
      const key = 2 * drawSkewed(random, 1000);
      return i % 2 === 0 ? [key, read, 10] : [key + 1, update, 1000];
    });
    const generated = imitate(trace);
    expectWithin(generated.loaded.length, trace.loaded.length, 0.15);
    expectWithin(sumAmounts(generated, update), sumAmounts(trace, update), 0.01);
    // Keeping the mix exact costs a few reads of written keys; without the chain, most would be.
    const largeReads = generated.amounts.filter((amount, i) => {
      return generated.kinds[i] === read && generated.sizes[amount] === 1000;
    });
    expect(largeReads.length).toBeLessThan(500);
  });

  test("popular keys keep their own sizes, and each key keeps its size", () => {
    const trace = buildTrace(20_000, (i, random) => {
      const rank = drawSkewed(random, 2000);
      return [
        `${rank}:`.padEnd(rank < 50 ? 10 : 40, "x"),
        i % 5 ? read : update,
        rank < 50 ? 20 : 900,
      ];
    });
    const generated = imitate(trace);
    for (const kind of [read, update])
      expectWithin(sumAmounts(generated, kind), sumAmounts(trace, kind), 0.1);
    expectWithin(generated.countValueBytes(0), trace.countValueBytes(0), 0.2);
    expectWithin(listKeys(generated).join("").length, listKeys(trace).join("").length, 0.02);
    const sizeOf = (i: number) => generated.firstSizes[generated.keys[i]!];
    expect(generated.amounts.every((amount, i) => amount === sizeOf(i))).toBe(true);
  });

  test("a few huge values are neither lost nor multiplied", () => {
    const trace = buildTrace(20_000, (i, random) => {
      return [random.nextBelow(3000), update, i % 4000 === 9 ? 1e7 : 50 + random.nextBelow(50)];
    });
    expectWithin(sumAmounts(imitate(trace), update), sumAmounts(trace, update), 0.45);
  });

  test("keys compress about as the trace's do", () => {
    const measure = (trace: OperationTrace) => {
      const keys = [...sortKeys(trace, trace.length).sorted].map((key) => readKey(trace, key));
      return deflateRawSync(keys.join("")).length;
    };
    const drawHex = (random: Random) => (random.nextInt32() >>> 0).toString(16).padStart(8, "0");
    const hashed = buildTrace(2000, (_, random) => [
      `session:${drawHex(random)}${drawHex(random)}`,
    ]);
    const numbered = buildTrace(2000, (i) => [`customer:${10_000 + i}:profile`]);
    for (const trace of [hashed, numbered])
      expectWithin(measure(imitate(trace)), measure(trace), 0.3);
  });
});

test("keys are sorted by their bytes", () => {
  const trace = buildTrace(3000, (_, random) => {
    const length = 1 + random.nextBelow(12);
    return [`shared/${Array.from({ length }, () => "aZé"[random.nextBelow(3)]).join("")}`];
  });
  const keys = [...sortKeys(trace, trace.length).sorted].map((key) => readKey(trace, key));
  expect(keys).toEqual([...new Set(listKeys(trace))].sort());
});

test("the recency stack agrees with a list, also after it has renumbered its stamps", () => {
  const random = new Random(3);
  const stack = new RecencyStack(700);
  const list: number[] = [];
  for (let i = 0; i < 12_000; i++) {
    const item = drawSkewed(random, 700);
    const depth = list.indexOf(item);
    expect(stack.findDepth(item)).toBe(depth);
    if (depth >= 0) expect(stack.findItem(depth)).toBe(list.splice(depth, 1)[0]);
    list.unshift(item);
    stack.touch(item);
  }
});
