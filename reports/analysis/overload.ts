// Decides whether a store kept up with a fixed rate.

import type { Row } from "../model/result.ts";

const KEPT_FRACTION_MIN = 0.95;

/** Whether the rate was beyond capacity, so that latencies depend on the length of the run. */
export function isOverloaded({ loop, opsPerSec }: Row): boolean {
  if (loop.kind !== "open" || loop.change !== undefined || loop.speed !== undefined) return false;
  return opsPerSec < KEPT_FRACTION_MIN * loop.ratePerSec;
}
