// Compares predicted staleness and latencies with a naive simulation that counts outcomes. Both use
// the WARS model, whose four legs are the write (W), its acknowledgement (A), the read (R) and its
// response (S). WA and RS are round trips.

import { describe, expect, test } from "vitest";
import { readLatencies } from "../../../bench/staleness/latency-file.ts";
import { type LatencyModel, PUBLISHED_MODELS } from "../../../bench/staleness/latency-model.ts";
import { computeWaitQuantilesMs } from "../../../bench/staleness/trip-latency.ts";
import { WarsSamples } from "../../../bench/staleness/wars-samples.ts";
import { Random } from "../../../workloads/random.ts";
import { drawPlainSample, type PlainSample } from "./plain-wars.ts";

const getPublishedModel = (name: string) => PUBLISHED_MODELS.get(name)!;
const parseModel = (rows: string) => readLatencies(`leg,quantile,latencyMs\n${rows}`);

const ONE_WAY = parseModel(`W,0,0.3\nW,0.6,2\nW,0.95,9\nW,1,60\nA,0,0.1\nA,0.9,1\nA,1,12
R,0,0.1\nR,0.8,0.9\nR,1,7\nS,0,0.2\nS,0.5,0.4\nS,1,3`);
const HALVED = parseModel("WA,0,1\nWA,0.5,4\nWA,0.9,30\nWA,1,90\nRS,0,0.5\nRS,0.9,2\nRS,1,20");
/** A model in which most replicas have equal latencies. */
const TIES = parseModel("W,0,1\nW,0.7,1\nW,1,6\nA,0,2\nA,1,2\nR,0,0\nR,1,0\nS,0,1\nS,0.5,1\nS,1,2");
/** Remote replicas with round-trip latencies only; no existing model combines the two. */
const REMOTE: LatencyModel = { ...HALVED, remoteMs: 20 };

const CASES: readonly (readonly [string, LatencyModel, number, readonly number[]])[] = [
  ["lnkd-disk", getPublishedModel("lnkd-disk"), 3, [0, 2, 8]],
  ["lnkd-disk", getPublishedModel("lnkd-disk"), 5, [0, 5]],
  ["ymmr", getPublishedModel("ymmr"), 4, [0, 100]],
  ["wan", getPublishedModel("wan"), 3, [0, 30, 76]],
  ["wan", getPublishedModel("wan"), 5, [0, 80]],
  ["a file of one-way latencies", ONE_WAY, 3, [0, 4, 30]],
  ["a file of round trips", HALVED, 3, [0, 5]],
  ["a file of equal latencies", TIES, 4, [0, 1, 3]],
  ["remote replicas with round trips", REMOTE, 4, [0, 10]],
];
const SEED = 5;
const NAIVE_SAMPLES = 30_000;
const SAMPLES = 60_000;

function countMisses(samples: readonly PlainSample[], r: number, w: number, tMs: number): number {
  let count = 0;
  for (const sample of samples) if (!sample.sees(r, w, tMs)) count++;
  return count;
}

describe.each(CASES)("%s", (_name, model, n, timesMs) => {
  const random = new Random(SEED).split("plain");
  const plain = Array.from({ length: NAIVE_SAMPLES }, () => drawPlainSample(model, n, random));
  const wars = new WarsSamples({
    model,
    replicas: n,
    samples: SAMPLES,
    random: new Random(SEED),
    onDrawn: () => {},
  });

  test(`N=${n}: the miss rate matches a naive simulation for every R and W`, () => {
    for (let r = 1; r <= n; r++) {
      for (let w = 1; w <= n; w++) {
        const misses = wars.selectMisses(r, w);
        for (const tMs of timesMs) {
          const predicted = misses.computeProbability(tMs);
          const counted = countMisses(plain, r, w, tMs) / NAIVE_SAMPLES;
          const label = `seed ${SEED}, R=${r} W=${w} t=${tMs}: ${predicted}, plain ${counted}`;
          if (r + w > n) {
            expect(predicted, label).toBe(0);
            continue;
          }
          const p = Math.max(predicted, counted);
          const error = Math.sqrt(p / NAIVE_SAMPLES + p / SAMPLES);
          expect(Math.abs(predicted - counted), label).toBeLessThan(
            4.5 * error + 5 / NAIVE_SAMPLES,
          );
        }
      }
    }
  });

  test(`N=${n}: the predicted p99.9 and p98 latencies match a naive simulation`, () => {
    for (const tail of [0.001, 0.02]) {
      const writes = computeWaitQuantilesMs(model.write, model, n, tail);
      const reads = computeWaitQuantilesMs(model.read, model, n, tail);
      for (let k = 0; k < n; k++) {
        const label = `seed ${SEED}, tail ${tail}, wait for ${k + 1}`;
        // With many equal latencies, possibly none exceeds the quantile, so also count those that
        // are at most a microsecond below it.
        const countAbove = (getWaitMs: (sample: PlainSample) => number, ms: number) => [
          plain.filter((sample) => getWaitMs(sample) > ms + 1e-3).length,
          plain.filter((sample) => getWaitMs(sample) > ms - 1e-3).length,
        ];
        const expected = tail * NAIVE_SAMPLES;
        const slack = 4.5 * Math.sqrt(expected) + 1;
        for (const [above, notBelow] of [
          countAbove(({ ackedMs }) => ackedMs[k]!, writes[k]!),
          countAbove(({ respondedMs }) => respondedMs[k]!, reads[k]!),
        ]) {
          expect(above, label).toBeLessThan(expected + slack);
          expect(notBelow, label).toBeGreaterThan(expected - slack);
        }
      }
    }
  });
});

test("the miss probability never increases with time", () => {
  const wars = new WarsSamples({
    model: ONE_WAY,
    replicas: 5,
    samples: 2000,
    random: new Random(SEED),
    onDrawn: () => {},
  });
  const misses = wars.selectMisses(2, 1);
  let before = 1;
  for (let tMs = 0; tMs < 70; tMs += 0.5) {
    const miss = misses.computeProbability(tMs);
    expect(miss).toBeLessThanOrEqual(before);
    before = miss;
  }
  expect(before).toBe(0);
});
