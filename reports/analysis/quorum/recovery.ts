// Decides which parts of a row's recovery are measurements, and which outages a summary shows.

import type { Row } from "../../model/result.ts";
import type { Outage, RecoverySample } from "../../model/row/recovery.ts";
import { findMedianRun, type Group } from "../groups.ts";

export type RecoveryCount = Exclude<keyof RecoverySample, "atMs">;

/** A simulated node has no failure detector: it is told the true state after a random delay. */
export function measuresDetection({ target }: Row): boolean {
  return target !== "sim";
}

/** Consensus brings the replicas of a linearizable keyspace up to date, and is not observed. */
export function isLinearizableRow({ cluster }: Row): boolean {
  return cluster?.conflicts === "linearizable";
}

/**
 * Whether only some of the rows have hints, or anti-entropy. These cost latency and shorten the
 * recovery, so the fastest setting is not the best one.
 */
export function variesRepairSwitches(rows: readonly Row[]): boolean {
  const clusters = rows.flatMap(({ cluster }) => cluster ?? []);
  return new Set(clusters.map(({ hints, antiEntropy }) => `${hints} ${antiEntropy}`)).size > 1;
}

/** Returns false if the row lacks the mechanism, so that a count of 0 would be no measurement. */
export function measuresCount(row: Row, name: RecoveryCount): boolean {
  if (row.recovery === undefined || isLinearizableRow(row)) return false;
  return name !== "antiEntropyRepairs" || row.target !== "sim" || hasCounted(row, name);
}

export function hasCounted({ recovery }: Row, name: RecoveryCount): boolean {
  return recovery?.samples.some((sample) => sample[name] > 0) ?? false;
}

/** Only a comparison of the replicas decides: that no hint is left proves nothing. */
export function classifyOutage({ caughtUpMs, keysBehind = 0 }: Outage) {
  if (caughtUpMs !== undefined) return "caught-up";
  return keysBehind > 0 ? "behind" : "unknown";
}

/**
 * Returns the median run, which the charts show first, and one run for each other outcome, so that
 * a good median run hides no bad one.
 */
export function selectOutageRuns(group: Group): Row[] {
  const byOutcome = Map.groupBy([findMedianRun(group), ...group.rows], ({ recovery }) => {
    return recovery?.outages.map(classifyOutage).join();
  });
  return [...byOutcome.values()].map(([first]) => first!);
}

/** Returns the faults that were never injected, because the run had ended. */
export function listLateFaults({ intervals, faults = [] }: Row): NonNullable<Row["faults"]> {
  const last = intervals.at(-1);
  return faults.filter(({ atMs }) => last && atMs > last.startMs + last.durationMs);
}
