// Decides which runs can share a cluster, and in how many rounds they alternate on it.

import { RANKING_RUNS_MIN } from "../../reports/analysis/verdict.ts";
import { toRedactedJson } from "../../reports/redaction/commands.ts";
import { createWorkloadByName, isSteadyWorkload } from "../../workloads/catalogue.ts";
import { OperationKind } from "../../workloads/workload.ts";
import { hasWorkloadFile } from "../system/input/workload-file.ts";
import { startsRealNodes } from "../targets.ts";
import type { PlannedRun, PlannedTrial } from "./planned-run.ts";
import { planSingleRun } from "./protocol.ts";

/** Two, three, four or six settings then come first equally often. */
const ROUNDS_MAX = 24;
/**
 * The discarded rounds, in each of which a setting does one `parts`th of its work. After a shorter
 * warm-up, the first third of the rounds is a fifth slower than the rest.
 */
export const WARMUP = { rounds: 2, parts: 6 } as const;
/** In a shorter slice, the start and the end of the clients would distort the rate. */
const CLIENT_OPERATIONS_MIN = 25;
const SLICE_SECONDS_MIN = 0.05;

/** Returns one trial for the runs that differ only in R and W, and one for each other run. */
export function planSharedTrials(runs: readonly PlannedRun[]): PlannedTrial[] {
  const groups = Map.groupBy(runs, (run) =>
    canShareCluster(run) ? identifyWithoutQuorum(run) : run,
  );
  return [...groups.values()].map((group) => {
    const first = group[0]!;
    return canShareCluster(first)
      ? { runs: group, rounds: countRounds(first) }
      : planSingleRun(first);
  });
}

/**
 * A fault changes the cluster for later runs, and a cold store is cold only once. A trace, or a
 * pattern that changes over time, cannot be dealt out in parts. The reads of a workload file are
 * checked by the guarantees of one setting.
 */
export function canShareCluster(run: PlannedRun): boolean {
  const isDivisible = isSteadyWorkload(run.workload.name) && !hasWorkloadFile(run);
  if (!startsRealNodes(run) || !isDivisible || run.faults.length > 0 || run.cold) return false;
  // In few rounds, the later settings would find more records than the earlier ones.
  return countRounds(run) >= RANKING_RUNS_MIN || !insertsRecords(run);
}

function insertsRecords({ workload, clients, seed }: PlannedRun): boolean {
  const { name, records, valueBytes, properties } = workload;
  const sizes = { records, valueBytes, operations: 1, clients };
  const { kinds } = createWorkloadByName(name, { ...sizes, properties, seed });
  return kinds.includes(OperationKind.insert);
}

function identifyWithoutQuorum({ index: _, cluster, ...settings }: PlannedRun): string {
  return toRedactedJson({
    ...settings,
    cluster: { ...cluster, read: undefined, write: undefined },
  });
}

function countRounds({ offer, clients, workload }: PlannedRun): number {
  // A rate just beyond capacity shows only in the queue that a long run builds.
  if (offer.kind === "open") return 1;
  const { operations, seconds = 0 } = workload;
  const fitting = operations / (CLIENT_OPERATIONS_MIN * clients) || seconds / SLICE_SECONDS_MIN;
  return Math.max(1, Math.min(ROUNDS_MAX, Math.floor(fitting)));
}

/** Returns a run with all the work of a trial in rounds, including its warm-up. */
export function sumRounds({ runs }: Pick<PlannedTrial, "runs">): PlannedRun {
  const first = runs[0]!;
  const factor = runs.length * (1 + WARMUP.rounds / WARMUP.parts);
  const { operations, seconds } = first.workload;
  const time = seconds !== undefined && { seconds: factor * seconds };
  return {
    ...first,
    workload: { ...first.workload, operations: Math.ceil(factor * operations), ...time },
  };
}
