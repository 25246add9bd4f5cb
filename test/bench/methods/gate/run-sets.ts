// Generates run sets (the values of each metric over repeated runs of one version) from a seed,
// with two metrics and configurable noise.

import type { MetricRuns, RunSet } from "../../../../bench/methods/gate/run-set.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawBoxMullerNormal } from "./noise.ts";

export interface SetOptions {
  readonly seed: number;
  readonly runs: number;
  /** Standard deviation between runs, as a fraction. */
  readonly noise?: number;
  /** The factor by which these runs are slower than the default. */
  readonly slowdown?: number;
  /** Fields to override in the generated set. */
  readonly over?: Partial<RunSet>;
  readonly conditions?: readonly string[];
}

export function makeRunSet(options: SetOptions): RunSet {
  const { seed, runs, noise = 0.03, slowdown = 1, conditions = ["closed loop"] } = options;
  const random = new Random(seed);
  // `of` names the store and benchmark that a metric belongs to. `leftOut` lists unusable runs.
  const of = "lsm readrandom";
  const rates = Array.from(
    { length: runs },
    () => 1e5 / slowdown / Math.exp(noise * drawBoxMullerNormal(() => random.nextDouble())),
  );
  const common = { of, conditions };
  const metrics: MetricRuns[] = [
    { ...common, name: `${of} opsPerSec`, metricName: "opsPerSec", unit: "ops/s", values: rates },
    {
      ...common,
      name: `${of} p99`,
      metricName: "p99",
      unit: "ns",
      values: rates.map((r) => 3e9 / r),
    },
  ];
  return {
    title: "generated",
    startedAt: "2026-01-31T12:00:00.000Z",
    machine: { CPU: "one" },
    configuration: {},
    leftOut: [],
    metrics,
    ...options.over,
  };
}
