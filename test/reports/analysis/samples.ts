// Generates the runs of stores whose true speeds are known.

import type { Samples } from "../../../reports/analysis/statistics/noise.ts";
import type { Random } from "../../../workloads/random.ts";

/** A standard normal draw (Box and Muller). */
export function drawNormal(random: Random): number {
  const radius = Math.sqrt(-2 * Math.log(1 - random.nextDouble()));
  return radius * Math.cos(2 * Math.PI * random.nextDouble());
}

export interface KnownStore {
  readonly speed: number;
  /** The standard deviation of the logarithm of a run's speed. Default: 0.05. */
  readonly noise?: number;
}

/** @param drift the standard deviation of the logarithm of the machine's speed between repeats */
export function drawSamples(
  random: Random,
  stores: readonly KnownStore[],
  runs: number,
  drift = 0.2,
): Samples[] {
  const machine = Array.from({ length: runs }, () => Math.exp(drift * drawNormal(random)));
  return stores.map(({ speed, noise = 0.05 }) => {
    return toSamples(machine.map((pace) => speed * pace * Math.exp(noise * drawNormal(random))));
  });
}

export function toSamples(values: readonly number[]): Samples {
  return new Map(values.map((value, i) => [i + 1, value]));
}
