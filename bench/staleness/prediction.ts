// Computes Probabilistically Bounded Staleness (PBS) for every R and W: latencies by numerical
// integration, and the probability that a read sees a write by seeded Monte Carlo sampling.

import { Random } from "../../workloads/random.ts";
import type { LatencyModel } from "./latency-model.ts";
import { computeWaitQuantilesMs, findThresholdCrossing } from "./trip-latency.ts";
import { WarsSamples } from "./wars-samples.ts";

/**
 * The largest supported N. It is limited because all N * N combinations of R and W are computed.
 */
export const REPLICAS_MAX = 25;
/** The maximum of samples * replicas. Each draw takes 25 bytes of memory. */
export const DRAWS_MAX = 4e7;

const TAIL_PROBABILITY = 0.001;
/** Relative tolerance of the search for t999Ms, well below the sampling error. */
const TOLERANCE = 1e-5;

interface PredictionOptions {
  readonly model: LatencyModel;
  /** N, 1 to REPLICAS_MAX. */
  readonly replicas: number;
  /** Number of samples, at least 1. samples * replicas must not exceed DRAWS_MAX. */
  readonly samples: number;
  /** Integer from 0 to 2^53 - 1. */
  readonly seed: number;
  readonly onProgress?: (progress: PredictionProgress) => void;
}

export interface PredictionProgress {
  readonly samplesDrawn: number;
  readonly rowsDone: number;
}

export interface PredictionRow {
  readonly n: number;
  readonly r: number;
  readonly w: number;
  /** 99.9th percentile of the read latency in milliseconds. */
  readonly readP999Ms: number;
  readonly writeP999Ms: number;
  /** P(a read that starts at the moment when a write is acknowledged sees that write). */
  readonly pConsistentAtZero: number;
  /** Shortest time after the acknowledgement at which 99.9 % of reads see the write. */
  readonly t999Ms: number;
}

/** Returns enough samples to estimate t999Ms of the published models within 0.5 %, in 75 MB. */
export function getDefaultSampleCount(replicas: number): number {
  return Math.min(1_000_000, Math.floor(3_000_000 / replicas));
}

/** One row for each 1 <= R, W <= N, ordered by R and then W. */
export function predictStaleness(options: PredictionOptions): PredictionRow[] {
  const { model, replicas, samples, seed, onProgress } = options;
  const readsMs = computeWaitQuantilesMs(model.read, model, replicas, TAIL_PROBABILITY);
  const writesMs = computeWaitQuantilesMs(model.write, model, replicas, TAIL_PROBABILITY);
  const rows: PredictionRow[] = [];
  const wars = new WarsSamples({
    model,
    replicas,
    samples,
    random: new Random(seed),
    onDrawn: (samplesDrawn) => onProgress?.({ samplesDrawn, rowsDone: 0 }),
  });
  for (let r = 1; r <= replicas; r++) {
    for (let w = 1; w <= replicas; w++) {
      const misses = wars.selectMisses(r, w);
      const missAt = (tMs: number) => misses.computeProbability(tMs);
      rows.push({
        n: replicas,
        r,
        w,
        readP999Ms: readsMs[r - 1]!,
        writeP999Ms: writesMs[w - 1]!,
        pConsistentAtZero: 1 - missAt(0),
        t999Ms: findThresholdCrossing(missAt, TAIL_PROBABILITY, TOLERANCE),
      });
      onProgress?.({ samplesDrawn: samples, rowsDone: rows.length });
    }
  }
  return rows;
}

/**
 * P(a read returns none of the last k versions), k at least 1, if writes never spread beyond their
 * quorum.
 *
 * Source: Bailis et al., VLDB 2012, section 3.1. Quorums are fixed and drawn independently, so a
 * read misses each of the last k versions with the same probability. The result is exactly 0 only
 * if a miss is impossible; 1 minus a tiny result would be rounded to 1.
 */
export function computeKStalenessProbability(n: number, r: number, w: number, k: number): number {
  return computeMissProbability(n, r, w) ** k;
}

/** P(none of R replicas is among the W that have the write): C(N-W, R) / C(N, R). */
function computeMissProbability(n: number, r: number, w: number): number {
  let miss = 1;
  for (let i = 0; i < r; i++) miss *= Math.max(0, n - w - i) / (n - i);
  return miss;
}
