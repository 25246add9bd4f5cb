import { describe, expect, test } from "vitest";
import { describeArrivals } from "../../../../bench/addons/trace/description/arrivals.ts";
import { LogHistogram } from "../../../../bench/addons/trace/description/log-histogram.ts";
import { describeTrace } from "../../../../bench/addons/trace/description.ts";
import { Random } from "../../../../workloads/random.ts";
import { OperationTrace, UNKNOWN } from "../../../../workloads/traces/operation-trace.ts";
import { OperationKind } from "../../../../workloads/workload.ts";

const { read, update, scan, delete: remove } = OperationKind;
const KEY_BYTES = 4;

interface Row {
  readonly kind: OperationKind;
  readonly key: number;
  readonly size: number;
  readonly atUs?: number;
  readonly ttlUs?: number;
}

function createTrace(rows: readonly Row[]) {
  const trace = new OperationTrace();
  const addKey = (key: number) => trace.addKey(String(key), KEY_BYTES, 1);
  for (const { kind, key, size } of rows) trace.add(kind, addKey(key), size, 1);
  trace.finish();
  if (rows[0]!.atUs === undefined) return trace;
  trace.timeProblem = undefined;
  trace.timesUs = Float64Array.from(rows, ({ atUs }) => atUs!);
  trace.expiresUs = Float64Array.from(rows, ({ atUs, ttlUs }) => (ttlUs ? atUs! + ttlUs : 0));
  return trace;
}

describe("hit ratios", () => {
  const KEYS = 120;
  const LOADED_KEYS = 40;
  const LOADED_BYTES = 70;

  /** Begins with a get of each loaded key, and continues with every kind of operation. */
  function createRows(seed: number): Row[] {
    const random = new Random(seed);
    const draw = (count: number) => random.nextBelow(count);
    let atUs = 0;
    return Array.from({ length: 3000 }, (_, i): Row => {
      if (i < LOADED_KEYS) return { kind: read, key: i, size: UNKNOWN, atUs };
      atUs += draw(3);
      if (i < KEYS) return { kind: update, key: i, size: 1 + draw(300), atUs };
      const key = draw(1 + draw(KEYS));
      const dice = draw(100);
      if (dice < 6) return { kind: remove, key, size: UNKNOWN, atUs };
      if (dice < 9) return { kind: scan, key, size: 5, atUs };
      if (dice < 12) return { kind: read, key, size: 0, atUs };
      // Some loaded keys are never written, so that their size stays unknown.
      if (dice >= 45 || key % 7 === 3) return { kind: read, key, size: UNKNOWN, atUs };
      return { kind: update, key, size: 1 + draw(300), atUs, ttlUs: draw(2) * draw(200) };
    });
  }

  /** One cache of one size, in front of a store. A Map iterates from its oldest entry. */
  function simulate(rows: readonly Row[], capacity: number, isBytes: boolean): number {
    const store = new Map<number, { size: number; expiresUs: number | undefined }>();
    for (let key = 0; key < LOADED_KEYS; key++) {
      const first = rows.find((row) => row.key === key && row.kind === update);
      store.set(key, { size: first?.size ?? LOADED_BYTES, expiresUs: undefined });
    }
    const cache = new Map<number, number>();
    let hits = 0;
    let gets = 0;
    for (const { kind, key, size, atUs, ttlUs } of rows) {
      for (const [stored, { expiresUs = Number.POSITIVE_INFINITY }] of store) {
        if (expiresUs > atUs! && (kind !== remove || stored !== key)) continue;
        store.delete(stored);
        cache.delete(stored);
      }
      if (kind === update) store.set(key, { size, expiresUs: ttlUs ? atUs! + ttlUs : undefined });
      if (kind === read) gets++;
      if (kind === scan || size === 0 || !store.has(key)) continue;
      if (cache.delete(key) && kind === read) hits++;
      cache.set(key, isBytes ? KEY_BYTES + store.get(key)!.size : 1);
      let used = [...cache.values()].reduce((sum, weight) => sum + weight, 0);
      for (const [oldest, weight] of cache) {
        if (used <= capacity) break;
        cache.delete(oldest);
        used -= weight;
      }
    }
    return hits / gets;
  }

  test.each([1, 2, 3])("equal those of a simulated cache of each size (seed %i)", (seed) => {
    const rows = createRows(seed);
    const { cache, expiry, sizes } = describeTrace(createTrace(rows), {
      valueBytes: LOADED_BYTES,
    });
    expect(expiry!.expiredRecords).toBeGreaterThan(50);
    expect(sizes.unknownSizeKeys).toBeGreaterThan(0);
    for (const isBytes of [false, true]) {
      const { points, targets } = isBytes ? cache!.byBytes! : cache!.byKeys;
      const findRatio = (size: number) => simulate(rows, size, isBytes);
      expect(points.length).toBeGreaterThan(6);
      expect(points).toEqual(points.map(({ size }) => ({ size, hitRatio: findRatio(size) })));
      expect(findRatio(1e9)).toBe(cache!.hitRatioMax);
      expect(findRatio(points.at(-1)!.size - 1)).toBeLessThan(cache!.hitRatioMax);
      expect(targets[0]!.size).not.toBeNull();
      for (const { size, hitRatio } of targets) {
        expect(size === null).toBe(hitRatio > cache!.hitRatioMax);
        if (size === null) continue;
        expect(findRatio(size)).toBeGreaterThanOrEqual(hitRatio);
        expect(findRatio(Math.ceil(size * 0.998) - 1)).toBeLessThan(hitRatio);
      }
    }
  });

  test("a delete does not bring back a key that was evicted", () => {
    const { cache } = describeTrace(
      createTrace([
        { kind: update, key: 1, size: 6 },
        { kind: update, key: 2, size: 6 },
        { kind: remove, key: 2, size: UNKNOWN },
        { kind: read, key: 1, size: 6 },
      ]),
    );
    expect(cache!.byKeys.targets[0]!.size).toBe(2);
    expect(cache!.byBytes!.targets[0]!.size).toBe(20);
  });
});

test("unknown sizes are null, and a recorded miss has no size", () => {
  const trace = createTrace([
    ...[1, 1, 1, 2].map((key) => ({ kind: read, key, size: UNKNOWN })),
    { kind: read, key: 3, size: 0 },
    { kind: update, key: 2, size: 10 },
    { kind: update, key: 2, size: 30 },
  ]);
  expect(describeTrace(trace)).toMatchObject({
    mix: { get: 5, set: 2 },
    sizes: { readBytes: null, writtenBytes: { mean: 20 }, unknownSizeGets: 4, unknownSizeKeys: 1 },
    workingSet: { keys: 3, bytes: null, usedOnceKeys: 1, popularKeys: 1, popularOperations: 3 },
    cache: { gets: 5, firstAccesses: 2, absentGets: 1, hitRatioMax: 0.4, byBytes: null },
    time: null,
    expiry: null,
  });
  const { workingSet, sizes } = describeTrace(trace, { valueBytes: 100 });
  expect(sizes.assumedValueBytes).toBe(100);
  expect(workingSet.growth.map(({ bytes }) => bytes)).toEqual([104, 104, 104, 118, 118, 118, 138]);
});

describe("arrivals", () => {
  test("a burst across the end of a second is one peak, and a pause is found", () => {
    const times = [0, 999_801, 999_900, 1_000_000, 1_000_100, 5_000_100, 5_999_999];
    const arrivals = describeArrivals(Float64Array.from(times))!;
    expect(arrivals.peaks.map(({ perSec }) => perSec)).toEqual([4, 40, 400, 4000]);
    expect(arrivals.longestPause).toEqual({ startUs: 1_000_100, durationUs: 4e6 });
    expect(arrivals.meanPerSec).toBe(7 / 6);
    expect(arrivals.intervalUs).toBe(50_000);
    expect(arrivals.intervalsPerSec.slice(19, 22)).toEqual([40, 40, 0]);
  });

  test("timestamps in seconds give no shorter window, and each counts as a second", () => {
    expect(describeArrivals(Float64Array.of(0, 0, 1e6, 1e6, 1e6, 2e6))).toMatchObject({
      meanPerSec: 2,
      peaks: [{ windowUs: 1e6, perSec: 3 }],
      intervalsPerSec: [2, 3, 1],
    });
  });

  test("equal timestamps give no rate", () => {
    const trace = createTrace([1, 2].map((key) => ({ kind: read, key, size: 1, atUs: 0 })));
    expect(describeTrace(trace)).toMatchObject({ time: null, timeProblem: expect.any(String) });
  });
});

test("the histogram separates every power of two from its successor, also beyond 32 bits", () => {
  const histogram = new LogHistogram();
  const powers = Array.from({ length: 50 }, (_, i) => 2 ** (i + 1));
  for (const value of powers.flatMap((power) => [power, power + 1])) histogram.record(value);
  expect(powers.map((power) => histogram.countUpTo(power))).toEqual(
    powers.map((_, i) => 2 * i + 1),
  );
  expect(histogram.findValueAtRank(80)).toBe(2 ** 40 + 1);
  expect(histogram.findValueAtRank(101)).toBeNull();
});
