// Compares predictions with the values in the PBS paper (Bailis et al., "Probabilistically Bounded
// Staleness for Practical Partial Quorums"). Latencies must match within 1 % (Yammer: 2 %), and
// probabilities within half a percentage point. The time to 99.9 % consistency is compared with the
// exact quantiles, and the paper's value for it with a simulation of the paper's procedure. The
// models are the paper's fits for LinkedIn (lnkd-ssd, lnkd-disk) and Yammer (ymmr).

import { describe, expect, test } from "vitest";
import { PUBLISHED_MODELS } from "../../../bench/staleness/latency-model.ts";
import {
  computeKStalenessProbability,
  getDefaultSampleCount,
  type PredictionRow,
  predictStaleness,
} from "../../../bench/staleness/prediction.ts";
import { WarsSamples } from "../../../bench/staleness/wars-samples.ts";
import { Random } from "../../../workloads/random.ts";
import { PUBLISHED_ROWS } from "./published.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
/** A wrong formula fails with every seed, so two seeds distinguish it from bad luck. */
const SEEDS = NIGHTLY ? [1, 2, 3, 17, 4711, 2 ** 40] : [1, 4711];
const QUICK_SAMPLES = 150_000;
/**
 * The "exact" quantiles were also simulated, with 4 million samples, and are accurate to about 1 %.
 */
const T_TOLERANCE = 0.02;

const getModel = (name: string) => PUBLISHED_MODELS.get(name)!;

function expectPublished(name: string, rows: readonly PredictionRow[], label: string): void {
  const tolerance = name === "ymmr" ? 0.02 : 0.01;
  const expectClose = (given: number, known: number, text: string) =>
    expect(Math.abs(given / known - 1), `${text}: ${given}, expected ${known}`).toBeLessThan(
      tolerance,
    );
  const known = PUBLISHED_ROWS.filter((row) => row.model === name);
  expect(known.length).toBe(6);
  for (const { r, w, readMs, writeMs, tMs } of known) {
    const text = `${name}, ${label}, R=${r} W=${w}`;
    const row = rows.find((each) => each.r === r && each.w === w)!;
    expectClose(row.readP999Ms, readMs, `${text} read`);
    expectClose(row.writeP999Ms, writeMs, `${text} write`);
    expect(row.t999Ms, text).toBeGreaterThanOrEqual(tMs[0] * (1 - T_TOLERANCE));
    expect(row.t999Ms, text).toBeLessThanOrEqual(tMs[1] * (1 + T_TOLERANCE));
    if (r + w > 3) expect(row.pConsistentAtZero, text).toBe(1);
  }
  const first = rows[0]!.pConsistentAtZero;
  const atZero = { "lnkd-ssd": 0.9735, "lnkd-disk": 0.4365, ymmr: 0.8927 }[name]!;
  expect(Math.abs(first - atZero), `${name}, ${label}, P(t=0) ${first}`).toBeLessThan(0.005);
}

describe.each(["lnkd-ssd", "lnkd-disk", "ymmr"])("%s", (name) => {
  test.each(SEEDS)("all rows match the published values, seed %i", (seed) => {
    const rows = predictStaleness({
      model: getModel(name),
      replicas: 3,
      samples: QUICK_SAMPLES,
      seed,
    });
    expectPublished(name, rows, `seed ${seed}`);
  });

  test.skipIf(!NIGHTLY).each(SEEDS)(
    "nightly: all rows match the published values at the default sample count, seed %i",
    (seed) => {
      const samples = getDefaultSampleCount(3);
      const rows = predictStaleness({ model: getModel(name), replicas: 3, samples, seed });
      expectPublished(name, rows, `seed ${seed}, ${samples} samples`);
    },
  );
});

test("lnkd-disk: 92.6 % of reads see a write after 10 ms", () => {
  const wars = new WarsSamples({
    model: getModel("lnkd-disk"),
    replicas: 3,
    samples: QUICK_SAMPLES,
    random: new Random(1),
    onDrawn: () => {},
  });
  const consistent = 1 - wars.selectMisses(1, 1).computeProbability(10);
  expect(Math.abs(consistent - 0.9263)).toBeLessThan(0.005);
});

test("wan: predictions reflect the 75 ms WAN delay, and agree across seeds", () => {
  const rows = SEEDS.map((seed) =>
    predictStaleness({ model: getModel("wan"), replicas: 3, samples: QUICK_SAMPLES, seed }),
  );
  const [nearest, , , second] = rows[0]!;
  // The reader's local replica responds first; the next response takes a round trip of 2 x 75 ms.
  expect(nearest!.readP999Ms).toBeLessThan(5);
  expect(second!.readP999Ms).toBeGreaterThan(150);
  expect(second!.readP999Ms).toBeLessThan(153);
  // The reader and writer share a local replica a third of the time; otherwise the write is still
  // in flight.
  expect(nearest!.pConsistentAtZero).toBeGreaterThan(1 / 3 - 0.005);
  expect(nearest!.pConsistentAtZero).toBeLessThan(1 / 3 + 0.005);
  expect(nearest!.t999Ms).toBeGreaterThan(75);
  for (const [i, seedRows] of rows.entries()) {
    for (const [at, row] of seedRows.entries()) {
      const label = `seed ${SEEDS[i]}, R=${row.r} W=${row.w}`;
      const reference = rows[0]![at]!;
      expect(Math.abs(row.pConsistentAtZero - reference.pConsistentAtZero), label).toBeLessThan(
        0.01,
      );
      expect(Math.abs(row.t999Ms - reference.t999Ms), label).toBeLessThanOrEqual(
        0.01 * reference.t999Ms,
      );
    }
  }
});

test("the same seed gives the same rows, and a different seed different rows", () => {
  const run = (seed: number) =>
    predictStaleness({ model: getModel("lnkd-disk"), replicas: 3, samples: 2000, seed });
  expect(run(9)).toEqual(run(9));
  expect(run(9)).not.toEqual(run(10));
});

test("predicts a valid row for every R and W, with N = 15 and N = 1", () => {
  const rows = predictStaleness({
    model: getModel("lnkd-disk"),
    replicas: 15,
    samples: 2000,
    seed: 1,
  });
  expect(rows.map(({ r, w }) => `${r} ${w}`)).toEqual(
    Array.from({ length: 225 }, (_, i) => `${Math.floor(i / 15) + 1} ${(i % 15) + 1}`),
  );
  for (const row of rows) {
    const text = JSON.stringify(row);
    expect(row.pConsistentAtZero, text).toBeLessThanOrEqual(1);
    expect(row.t999Ms > 0, text).toBe(row.pConsistentAtZero < 0.999);
  }
  const single = predictStaleness({ model: getModel("ymmr"), replicas: 1, samples: 1000, seed: 1 });
  expect(single).toMatchObject([{ n: 1, r: 1, w: 1, pConsistentAtZero: 1, t999Ms: 0 }]);
});

/**
 * The paper finds t by a sweep: it increases t in steps until the simulated consistency exceeds
 * 99.9 %. Columns: model, R, W, the step, the range in which 95 % of sweeps end, and the paper's
 * value.
 */
const SWEEPS = [
  ["lnkd-ssd", 1, 1, 0.01, [1.81, 1.99], 1.85],
  ["lnkd-ssd", 1, 2, 0.01, [1.68, 1.86], 1.79],
  ["lnkd-disk", 1, 1, 0.1, [43.3, 48.5], 45.5],
  ["lnkd-disk", 1, 2, 0.1, [39.4, 44.8], 43.3],
  ["lnkd-disk", 2, 1, 0.1, [13.5, 14.3], 13.6],
  ["ymmr", 1, 1, 1, [1329, 1413], 1364],
  ["ymmr", 2, 1, 1, [159, 201], 202],
] as const;

describe("the paper's t is the first noisy point of its sweep that exceeds 99.9 %", () => {
  const DRAWS = 50_000;
  const SWEEP_COUNT = 600;

  test.each(SWEEPS)("%s R=%i W=%i", (name, r, w, stepMs, [fromMs, toMs], paperMs) => {
    const wars = new WarsSamples({
      model: getModel(name),
      replicas: 3,
      samples: 60_000,
      random: new Random(1),
      onDrawn: () => {},
    });
    const misses = wars.selectMisses(r, w);
    // Start far enough below the range that no sweep would have ended earlier.
    const firstStep = Math.floor((fromMs * 0.8) / stepMs);
    const probabilities: number[] = [];
    const random = new Random(7);
    const ends = Float64Array.from({ length: SWEEP_COUNT }, () => {
      for (let step = 0; ; step++) {
        const tMs = (firstStep + step) * stepMs;
        const probability = (probabilities[step] ??= misses.computeProbability(tMs));
        if (drawCount(DRAWS * probability, random) <= DRAWS / 1000) return tMs;
      }
    }).sort();
    const low = ends[Math.floor(SWEEP_COUNT * 0.025)]!;
    const high = ends[Math.floor(SWEEP_COUNT * 0.975)]!;
    const label = `sweeps end from ${low} to ${high}`;
    // Both ranges come from simulations in discrete steps, so their ends are accurate only to a
    // fraction of their width.
    const slackMs = 0.25 * (toMs - fromMs) + stepMs;
    expect(Math.abs(low - fromMs), label).toBeLessThan(slackMs);
    expect(Math.abs(high - toMs), label).toBeLessThan(slackMs);
    expect(paperMs, label).toBeGreaterThan(low);
    // For Yammer with R=2 and W=1, the paper's value is just outside the range, in the reference
    // simulation too.
    expect(paperMs, label).toBeLessThan(high * 1.015);
  });

  /**
   * Draws from a Poisson distribution with the given mean (at most 700) by summing exponential gaps
   * between events. The sum is the logarithm of a product, which is faster to compute.
   */
  function drawCount(mean: number, random: Random): number {
    const end = Math.exp(-mean);
    let count = 0;
    for (let at = 1 - random.nextDouble(); at > end; count++) at *= 1 - random.nextDouble();
    return count;
  }
});

// Staleness in versions (k-staleness), compared with independently computed values of the closed
// form.

const computeMissProbability = (n: number, r: number, w: number) =>
  computeKStalenessProbability(n, r, w, 1);

/** N, R, W, P(miss), then P(within k versions) for k of 1, 2, 3, 5 and 10. */
const KNOWN = [
  [2, 1, 1, 0.5, [0.5, 0.75, 0.875, 0.9688, 0.999]],
  [3, 1, 1, 0.666667, [0.3333, 0.5556, 0.7037, 0.8683, 0.9827]],
  [3, 1, 2, 0.333333, [0.6667, 0.8889, 0.963, 0.9959, 1]],
  [3, 2, 1, 0.333333, [0.6667, 0.8889, 0.963, 0.9959, 1]],
  [5, 1, 1, 0.8, [0.2, 0.36, 0.488, 0.6723, 0.8926]],
  [5, 2, 2, 0.3, [0.7, 0.91, 0.973, 0.9976, 1]],
  [5, 2, 3, 0.1, [0.9, 0.99, 0.999, 1, 1]],
  [5, 3, 2, 0.1, [0.9, 0.99, 0.999, 1, 1]],
] as const;

test.each(KNOWN)("N=%i R=%i W=%i misses a write with probability %f", (n, r, w, miss, within) => {
  expect(computeMissProbability(n, r, w)).toBeCloseTo(miss, 6);
  for (const [i, k] of [1, 2, 3, 5, 10].entries()) {
    expect(1 - computeKStalenessProbability(n, r, w, k), `k=${k}`).toBeCloseTo(within[i]!, 4);
  }
});

test("with N=5 and R=1 or W=1, the miss probability is linear in the other quorum", () => {
  for (const [w, miss] of [0.8, 0.6, 0.4, 0.2].entries()) {
    expect(computeMissProbability(5, 1, w + 1)).toBeCloseTo(miss, 12);
    expect(computeMissProbability(5, w + 1, 1)).toBeCloseTo(miss, 12);
  }
});

test("overlapping quorums never miss a write", () => {
  for (let n = 1; n <= 15; n++) {
    for (let r = 1; r <= n; r++) {
      for (let w = 1; w <= n; w++) {
        const miss = computeMissProbability(n, r, w);
        if (r + w > n) expect(miss, `${n} ${r} ${w}`).toBe(0);
        else expect(miss, `${n} ${r} ${w}`).toBeGreaterThan(0);
        expect(miss).toBeCloseTo(computeMissProbability(n, w, r), 12);
      }
    }
  }
});

test("a tiny probability of staleness is distinguished from zero", () => {
  expect(1 - computeKStalenessProbability(11, 5, 6, 10)).toBe(1);
  expect(computeKStalenessProbability(11, 5, 6, 10)).toBeGreaterThan(0);
  expect(computeKStalenessProbability(25, 12, 13, 10)).toBeGreaterThan(0);
  expect(computeKStalenessProbability(11, 6, 6, 10)).toBe(0);
});
