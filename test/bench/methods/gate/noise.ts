// Simulates the runs of two versions that are measured alternately, on a machine whose speed drifts
// and that is occasionally busy with other work.

import type { RunSet } from "../../../../bench/methods/gate/run-set.ts";
import type { Side } from "../../../../bench/methods/gate/trial.ts";
import type { Random } from "../../../../workloads/random.ts";

export interface Noise {
  /** The standard deviation between runs, as a fraction. Half of the variance comes from drift. */
  readonly variation: number;
  /** The fraction of runs that are outliers, which take up to twice as long. */
  readonly outliers: number;
}

/** The fraction of the drift that carries over to the next run. */
const MEMORY = 0.95;

/** @param slowdown the factor by which head is slower: with 1.1 it takes 10 % longer */
export function noisyRuns(noise: Noise, slowdown: number, random: Random) {
  const part = noise.variation * Math.SQRT1_2;
  const next = () => random.nextDouble();
  let drift = part * normal(next);
  return async (side: Side): Promise<RunSet> => {
    drift = MEMORY * drift + Math.sqrt(1 - MEMORY ** 2) * part * normal(next);
    const outlier = next() < noise.outliers ? 1 + next() : 1;
    const time = (side === "head" ? slowdown : 1) * outlier * Math.exp(part * normal(next) + drift);
    const tail = Math.exp(noise.variation * normal(next));
    return runOf({ opsPerSec: 1e5 / time, p99: 30_000 * time * tail, p50: 8000 * time });
  };
}

function runOf(figures: {
  readonly opsPerSec: number;
  readonly p99: number;
  readonly p50: number;
}): RunSet {
  const of = "lsm readrandom";
  const metrics = Object.entries(figures).map(([name, value]) => {
    const figure = name as keyof typeof figures;
    const unit = figure === "opsPerSec" ? ("ops/s" as const) : ("ns" as const);
    return {
      name: `${of} ${figure}`,
      of,
      metricName: figure,
      unit,
      conditions: [],
      values: [value],
    };
  });
  return { title: "", startedAt: "", machine: {}, configuration: {}, leftOut: [], metrics };
}

/**
 * Draws a standard normal value with the Box-Muller transform.
 *
 * @param next draws a uniform value from 0 (inclusive) to 1 (exclusive)
 */
export function normal(next: () => number): number {
  return Math.sqrt(-2 * Math.log(1 - next())) * Math.cos(2 * Math.PI * next());
}
