// The length of the warm-up of nodes that are started for a run (targets/warm-nodes.ts).

import type { RunWorkload } from "./planned-run.ts";

const OPERATIONS_MAX = 200_000;
/** A short run gets a shorter warm-up. After 40,000 requests, a node is still a fifth slower. */
const OPERATIONS_PER_MEASURED_MAX = 10;
const DURATION_MS_MAX = 10_000;

export function planNodeWarmup({ operations, warmupSeconds }: RunWorkload) {
  const wanted = OPERATIONS_PER_MEASURED_MAX * operations || OPERATIONS_MAX;
  const durationMsMax = warmupSeconds === undefined ? DURATION_MS_MAX : 1000 * warmupSeconds;
  return { operationsMax: Math.min(OPERATIONS_MAX, wanted), durationMsMax };
}
