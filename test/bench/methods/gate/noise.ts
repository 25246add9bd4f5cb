// Simulates the runs of two versions that are measured alternately, on a machine whose speed drifts
// and that is occasionally busy with other work.

import type { Side } from "../../../../bench/methods/gate/round.ts";
import type { RunSet } from "../../../../bench/methods/gate/run-set.ts";
import type { Random } from "../../../../workloads/random.ts";

export interface Noise {
  /** The standard deviation between runs, as a fraction. Half of the variance comes from drift. */
  readonly variation: number;
  /** The fraction of runs that are outliers, which take up to twice as long. */
  readonly outliers: number;
}

/** The fraction of the drift that carries over to the next run. */
const DRIFT_RETENTION = 0.95;

/** @param slowdown the factor by which head is slower: with 1.1 it takes 10 % longer */
export function createNoisyRuns(noise: Noise, slowdown: number, random: Random) {
  const componentDeviation = noise.variation * Math.SQRT1_2;
  const next = () => random.nextDouble();
  let drift = componentDeviation * drawBoxMullerNormal(next);
  return async (side: Side): Promise<RunSet> => {
    drift =
      DRIFT_RETENTION * drift +
      Math.sqrt(1 - DRIFT_RETENTION ** 2) * componentDeviation * drawBoxMullerNormal(next);
    const outlier = next() < noise.outliers ? 1 + next() : 1;
    const time =
      (side === "head" ? slowdown : 1) *
      outlier *
      Math.exp(componentDeviation * drawBoxMullerNormal(next) + drift);
    const tail = Math.exp(noise.variation * drawBoxMullerNormal(next));
    return createSingleRunSet({
      opsPerSec: 1e5 / time,
      p99: 30_000 * time * tail,
      p50: 8000 * time,
    });
  };
}

function createSingleRunSet(values: {
  readonly opsPerSec: number;
  readonly p99: number;
  readonly p50: number;
}): RunSet {
  // `of` names the store and benchmark that a metric belongs to. `leftOut` lists unusable runs.
  const of = "lsm readrandom";
  const metrics = Object.entries(values).map(([name, value]) => {
    const metricName = name as keyof typeof values;
    const unit = metricName === "opsPerSec" ? ("ops/s" as const) : ("ns" as const);
    return {
      name: `${of} ${metricName}`,
      of,
      metricName,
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
export function drawBoxMullerNormal(next: () => number): number {
  return Math.sqrt(-2 * Math.log(1 - next())) * Math.cos(2 * Math.PI * next());
}
