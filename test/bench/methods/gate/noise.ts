// Runs as a machine gives them: a version measured in turn with another, while the machine drifts
// and now and then does something else.

import type { RunSet } from "../../../../bench/methods/gate/run-set.ts";
import type { Side } from "../../../../bench/methods/gate/trial.ts";
import type { Random } from "../../../../workloads/random.ts";

export interface Noise {
  /** Standard deviation between runs, as a fraction; half of its square is drift. */
  readonly variation: number;
  /** How often a run takes longer by up to twice its time. */
  readonly outliers: number;
}

/** How much of the drift is still there at the next run. */
const MEMORY = 0.95;

/** @param slowdown of head: 1.1 takes a tenth longer */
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
 * Box and Muller.
 *
 * @param next uniform over 0 (inclusive) to 1 (exclusive)
 */
export function normal(next: () => number): number {
  return Math.sqrt(-2 * Math.log(1 - next())) * Math.cos(2 * Math.PI * next());
}
