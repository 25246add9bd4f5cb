// Derives settings of a phase from those of a run.

import { Random } from "../../../workloads/random.ts";
import type { Workload } from "../../../workloads/workload.ts";
import type { RunOptions } from "../../measure/phase.ts";
import type { InsertRetry } from "../../measure/store.ts";
import type { PlannedRun, RunWorkload } from "../../plan/planned-run.ts";

export type PhaseSettings = Partial<
  Pick<
    RunOptions,
    | ("maxSeconds" | "heartbeatNs" | "onHeartbeat" | "onStart")
    | ("runClients" | "notFoundFails" | "toleratesPauses")
    | ("operations" | "warmupOperations" | "take" | "onProgress")
  >
>;

/** Each pause lasts 0.8 to 1.2 times the mean, as in YCSB. */
export function createInsertRetry({ insertRetry, seed }: PlannedRun): {
  readonly insertRetry?: InsertRetry;
} {
  if (insertRetry === undefined) return {};
  const { limit, keepGoing, pauseSec } = insertRetry;
  const random = new Random(seed).split("retries");
  const delayNs = () => pauseSec * 1e9 * (0.8 + 0.4 * random.nextDouble());
  return { insertRetry: { limit, keepGoing, delayNs } };
}

/**
 * Splits the operations between warm-up and measurement. A workload may have fewer operations than
 * requested, which shortens both in proportion.
 */
export function splitOperations(
  { operations, warmupOperations, dbBench, core }: RunWorkload,
  { operationCount }: Workload,
) {
  const all = operations + warmupOperations;
  if (operations === 0 || operationCount >= all || dbBench || core)
    return { operations, warmupOperations };
  const part = Math.round((operationCount * warmupOperations) / all);
  const warmup = Math.min(operationCount - 1, part);
  return { operations: operationCount - warmup, warmupOperations: warmup };
}
