// Summarizes the run of one quorum setting as a row of `quorum --json`. A "loss" is a failure of
// replicas or of entire data centres.

import { type ConflictMode, keepsSiblings } from "../../../cluster/keyspace.ts";
import { SIBLINGS } from "../../../reports/analysis/metrics/metrics.ts";
import { hasSteps } from "../../../reports/analysis/metrics/steps.ts";
import { isOverloaded } from "../../../reports/analysis/overload.ts";
import { isFarFromPrediction } from "../../../reports/analysis/quorum/candidates.ts";
import { listUnmodelledWork } from "../../../reports/analysis/quorum/model-limits.ts";
import { findWrongWork, isSimulatedWithoutCosts } from "../../../reports/analysis/validity.ts";
import type { QuorumRow } from "../../../reports/model/commands/quorum.ts";
import type { QuorumSpeed } from "../../../reports/model/commands/quorum-row.ts";
import type { Row, Staleness } from "../../../reports/model/result.ts";
import { SAMPLES_MIN } from "../../measure/loops/backlog.ts";
import { DEFAULT_CENTRE } from "../../measure/loops/centres.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import {
  countAwaitedReplicas,
  countDurableLosses,
  countTolerableLosses,
  type MeasuredCluster,
  type Placement,
  quorumsAlwaysOverlap,
} from "../../stores/cluster/measured-cluster.ts";
import { isAttached } from "../../targets.ts";
import { summarizeRequests } from "./latencies.ts";
import { DEFAULT_OPERATIONS, HORIZON_MS_MIN } from "./rate.ts";

/** A linearizable keyspace has no levels, but needs a majority of all replicas as this one does. */
export const CONSENSUS_LEVEL = "QUORUM";

const UNCHECKED_READS = { staleReadFraction: null, staleReadInterval: [0, 1] as [number, number] };

/** Summarizes a run on a cluster. It has no `staleness` if its workload is a file. */
export function summarizeRun(row: Row, run: PlannedRun): QuorumRow {
  const { cluster, staleness } = row;
  // `withLoss` is the staleness measured while the nodes in `withLoss.of` were partitioned away.
  // `pacedRun` describes a second, slower run (pacing.ts). A fault's `of` lists the nodes it hit.
  const { predicted, lostUpdates, mergedWrites, withLoss, pacedRun } = staleness ?? {};
  const { costProfile } = cluster!;
  // An external store has its levels under these names.
  const { reads, writes } = run.store ?? {};
  const level = cluster!.level ?? (reads === writes ? reads : undefined);
  const conflicts = cluster!.conflicts as ConflictMode;
  const speed = summarizeSpeed(row);
  const readCount = speed.readLatencyNs.count!;
  const writeCount = speed.writeLatencyNs.count!;
  const hasShare = !hasSteps(row) && readCount + writeCount > 0;
  const siblingReadFraction = keepsSiblings({ conflicts }) ? SIBLINGS.read(row) : undefined;
  const failedCheck = findWrongWork(row);
  const unmodelledWork = listUnmodelledWork(row);
  return {
    n: cluster!.n,
    ...computeRunGuarantees(row, run),
    level: conflicts === "linearizable" ? CONSENSUS_LEVEL : (level ?? null),
    conflicts,
    sloppy: cluster!.sloppy ?? false,
    faults: (row.faults ?? []).map(({ kind, of }) => `${kind} ${of.join("+")}`),
    fanout: cluster!.fanOut ?? (run.store && run.cluster?.fanOut) ?? "all",
    ...(failedCheck !== undefined && { failedCheck }),
    ...speed,
    ...(hasSteps(row) && { hasSteps: true }),
    ...(hasShare && { readShare: readCount / (readCount + writeCount) }),
    ...(costProfile && { costProfile }),
    ...(unmodelledWork.length > 0 && { unmodelledWork }),
    ...(isSimulatedWithoutCosts(row) && { hasNoCapacity: true }),
    ...(staleness?.reads ? summarizeStaleReads(staleness) : UNCHECKED_READS),
    ...summarizeCentres(row),
    ...(withLoss && { withLoss: { of: withLoss.of, ...summarizeStaleReads(withLoss) } }),
    ...(pacedRun && { pacedRun }),
    ...(staleness && isFarFromPrediction(staleness) && { farFromPrediction: true }),
    predictedStaleFraction: predicted?.staleFraction ?? null,
    lostUpdates: lostUpdates ?? null,
    ...(mergedWrites !== undefined && { mergedWrites }),
    ...(siblingReadFraction !== undefined && { siblingReadFraction }),
    availability: row.availability ?? 1,
    ...(cluster!.repair !== "off" &&
      row.readRepairs !== undefined && { readRepairs: row.readRepairs }),
    ...(row.costs === undefined ? {} : { costs: row.costs }),
  };
}

export function summarizeSpeed(row: Row): QuorumSpeed {
  // Killed nodes were detected before the run, so they do not explain a backlog at its limit.
  const overloaded = isOverloaded(
    row.loop.kind === "open" && row.loop.backlog ? { ...row, faults: [] } : row,
  );
  const backlog = row.loop.kind === "open" ? row.loop.backlog : undefined;
  const isExplained = backlog === "saturated" || backlog === "too few clients";
  return {
    opsPerSec: row.opsPerSec,
    ...summarizeRequests(row),
    ...(overloaded && { overloaded }),
    ...((overloaded ? mayBeSettling(row) : isRateUntested(row)) && { isOverloadUncertain: true }),
    ...(isExplained && { backlog }),
    ...(row.errors > 0 && { failedRequests: row.errors }),
  };
}

/** While the queue rises to its steady length, a short run completes up to this share too few. */
const SETTLING_SHARE_MAX = 0.05;

function mayBeSettling({ loop, operations, opsPerSec }: Row): boolean {
  if (loop.kind !== "open") return false;
  // A run that lasts only as long as a few requests measures how the load sets in.
  if ((1000 * operations) / loop.ratePerSec < HORIZON_MS_MIN) return true;
  if (loop.backlog === "saturated" || operations >= DEFAULT_OPERATIONS) return false;
  return opsPerSec > (1 - SETTLING_SHARE_MAX) * loop.ratePerSec;
}

/** Whether nodes that have a capacity never got the rate, or too briefly to fall behind. */
function isRateUntested(row: Row): boolean {
  const { loop, operations } = row;
  if (loop.kind !== "open" || isSimulatedWithoutCosts(row)) return false;
  return loop.backlog === "too few clients" || operations < SAMPLES_MIN;
}

function summarizeStaleReads({
  reads,
  staleReads,
  interval,
  behindMs,
}: Pick<Staleness, "reads" | "staleReads" | "interval" | "behindMs">) {
  return {
    staleReadFraction: reads === 0 ? 0 : staleReads / reads,
    staleReadInterval: interval,
    // `behindMs` is how far out of date the stale reads were.
    ...(behindMs === undefined ? {} : { staleForMs: behindMs }),
  };
}

/** These fields are computed from the setting, without a measurement. */
export type Guarantees = Pick<QuorumRow, "r" | "w"> & Partial<QuorumRow>;

function computeRunGuarantees(
  { cluster }: Row,
  { target, cluster: planned }: PlannedRun,
): Guarantees {
  const { n } = cluster!;
  // A running cluster reports its replicas; without data centres they are all in a single one.
  const usesPlannedReplicas = !isAttached(target) && cluster!.replicas === undefined;
  const replicas =
    cluster!.replicas ?? (usesPlannedReplicas ? planned!.replicas : { [DEFAULT_CENTRE]: n });
  return computeGuarantees({ ...planned!, replicas }, planned!);
}

/**
 * Computes how many replicas reads and writes wait for, and the guarantees that follow. For
 * consistency levels, it also computes the losses that requests survive.
 */
export function computeGuarantees(
  placement: Placement,
  { read, write }: Pick<MeasuredCluster, "read" | "write">,
): Guarantees {
  const guarantees = {
    r: countAwaitedReplicas(placement, read, "read"),
    w: countAwaitedReplicas(placement, write, "write"),
    // Whether every read is guaranteed to see all acknowledged writes.
    promisesFresh: quorumsAlwaysOverlap(placement, { read, write }),
    // The largest losses that acknowledged writes survive.
    durableAgainst: countDurableLosses(placement, write),
  };
  if (read.level === undefined || write.level === undefined) return guarantees;
  const readsSurvive = countTolerableLosses(placement, read, "read");
  const writesSurvive = countTolerableLosses(placement, write, "write");
  const survives = {
    nodes: Math.min(readsSurvive.nodes, writesSurvive.nodes),
    centres: Math.min(readsSurvive.centres, writesSurvive.centres),
  };
  const levels = { readLevel: read.level, writeLevel: write.level };
  return { ...guarantees, ...levels, survives, readsSurvive, writesSurvive };
}

function summarizeCentres({ cluster, staleness }: Row): Pick<QuorumRow, "centres"> {
  const counts = Object.entries(staleness?.centres ?? {});
  if (counts.length === 0) return {};
  const centres = counts.map(([dc, { reads, staleReads }]) => {
    const staleReadFraction = reads === 0 ? 0 : staleReads / reads;
    return [dc, { clients: cluster!.clients![dc]!, reads, staleReads, staleReadFraction }];
  });
  return { centres: Object.fromEntries(centres) };
}
