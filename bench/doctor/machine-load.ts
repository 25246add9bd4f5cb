// Decides whether other programs keep the machine busy.

import type { Environment } from "../../reports/model/result.ts";

/** The load average of one minute takes this long to fall to a twentieth. */
const LOAD_DECAY_MS = 180_000;

/**
 * Whether a high load average only remains from our own `npm ci`, which `npm start` runs first:
 * the installation has just ended, and the machine is idle now.
 *
 * @param measure returns the number of busy cores; it takes time, so it is called only if needed
 */
export function isLoadFromInstall(
  { loadAverage, cores }: Pick<Environment, "loadAverage" | "cores">,
  installAgeMs: number,
  measure: () => number,
): boolean {
  if (!isBusy(loadAverage, cores) || installAgeMs > LOAD_DECAY_MS) return false;
  // A short sample can miss some of a real load, so it must be below half of the limit.
  return !isBusy(2 * measure(), cores);
}

export function isBusy(load: number, cores: number): boolean {
  return load > cores / 2;
}
