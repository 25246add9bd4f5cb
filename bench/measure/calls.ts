// Users and rows count keys, but the load loops count calls, which may have several.

import type { Workload } from "../../workloads/workload.ts";
import { scaleLoadModel } from "./loops/load-model.ts";
import type { RunOptions, RunOutcome } from "./phase.ts";

type Amounts = Pick<RunOptions, "workload" | "operations" | "warmupOperations" | "offer">;

/** Returns the number of calls that is expected to have so many keys. */
function countCalls({ access }: Workload, keys: number): number {
  // The tolerance keeps a rounding error in the mean from adding a call.
  return Math.max(0, Math.ceil(keys / (access?.keysPerCall ?? 1) - 1e-9));
}

/** Runs a phase whose numbers of operations and whose rate are given in keys. */
export async function measureInCalls<Options extends Amounts, Outcome extends RunOutcome>(
  options: Options,
  measure: (inCalls: Options) => Promise<Outcome>,
): Promise<Outcome> {
  const { workload, operations, warmupOperations, offer } = options;
  const { keysPerCall = 1 } = workload.access ?? {};
  if (keysPerCall === 1) return measure(options);
  const outcome = await measure({
    ...options,
    operations: countCalls(workload, operations),
    warmupOperations: countCalls(workload, warmupOperations),
    offer: scaleLoadModel(offer, 1 / keysPerCall),
  });
  const { loop, cutShortOf } = outcome;
  const isOpen = loop.kind === "open" && offer.kind === "open";
  const rates = isOpen && {
    ratePerSec: offer.ratePerSec,
    ...(offer.change && { change: offer.change }),
  };
  return {
    ...outcome,
    loop: { ...loop, ...rates },
    ...(cutShortOf !== undefined && { cutShortOf: operations }),
  };
}
