// Checks the autoscaler's decisions during a simulated day, and computes their metrics.
//
//   plans      All nodes have the same ring for a given epoch.
//   bounds     The ring never has fewer nodes than the minimum, or more than the maximum.
//   flapping   No node is removed during the cool-down after an addition, and none is added after a
//              removal until a full smoothing window of load has been measured.
//   demand     The ring is too small or too large only for as long as it takes to detect this and
//              to change the ring despite faults. Nodes are removed one at a time, each after a
//              cool-down. The cool-down restarts if the steward (the node that makes the scaling
//              decisions) may have crashed.
//
// The simulation counts the requests itself, so that the checker does not depend on the autoscaler.

import type { Verdict } from "../../checking/history.ts";
import type { Autoscale } from "../../ownership/autoscale-settings.ts";
import type { OwnershipStep } from "../../ownership/ownership.ts";
import { computeRingMoves, idealShare, movedShare } from "../../ring/plan.ts";
import type { Ring } from "../../ring/ring.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import type { Counts } from "../outcome.ts";
import type { ScenarioMetrics } from "../scenario.ts";
import { createVerdict, divideOrZero } from "./claims.ts";

export interface LoadSample {
  readonly atMs: number;
  /** The number of requests to nodes since the previous sample. */
  readonly requests: number;
  /** The size of the ring. */
  readonly nodes: number;
  /** Whether a process restarted since the previous sample. A restarted steward has no samples. */
  readonly hasRestart: boolean;
}

/**
 * An ownership plan (a versioned assignment of keys to nodes), with the time at which the first
 * node adopted it.
 */
export interface ObservedPlan {
  readonly atMs: number;
  /** The version number of the plan. */
  readonly epoch: number;
  /** The phase of a ring change: "transfer" begins a change, and "stable" ends it. */
  readonly step: OwnershipStep;
  /** The ring that serves reads. */
  readonly ring: Ring;
}

/** The maximum time to start machines, move keys, and wait for faults that delay this. */
const CHANGE_MS = 12_000;

export interface ObservedDay {
  readonly plans: readonly ObservedPlan[];
  readonly samples: readonly LoadSample[];
  /** Epochs for which nodes had different rings. */
  readonly conflictingEpochs: ReadonlySet<number>;
  readonly settings: Autoscale;
}

export function checkAutoscaling(day: ObservedDay): Verdict[] {
  const { settings, plans, conflictingEpochs, samples } = day;
  const { min, max, coolDownMs, smoothingMs } = settings;
  const sizes = samples.map(({ nodes }) => nodes);
  const outOfBounds = sizes.filter((size) => size < min || size > max);
  const changes = listSizeChanges(plans);
  const flaps = changes.filter(({ beginMs, by: delta }, i) => {
    const before = changes[i - 1];
    if (before === undefined || delta > 0 === before.by > 0) return false;
    return beginMs - before.endMs < (delta < 0 ? coolDownMs : smoothingMs);
  });
  return [
    createVerdict(
      "plans",
      plans.length,
      [...conflictingEpochs].map((epoch) => `nodes have different rings for epoch ${epoch}`),
    ),
    createVerdict(
      "bounds",
      sizes.length,
      outOfBounds
        .slice(0, 1)
        .map((size) => `the ring has ${size} nodes, expected ${min} to ${max}`),
    ),
    createVerdict(
      "flapping",
      changes.length,
      flaps.map(
        ({ beginMs }) =>
          `${formatMs(beginMs)}: the previous scaling decision was reversed too soon`,
      ),
    ),
    createVerdict("demand", samples.length, findLateResizes(day)),
  ];
}

/** Returns the number of nodes needed at each sample, smoothed as in the autoscaler. */
function computeNodesNeeded({
  samples,
  settings,
}: Pick<ObservedDay, "samples" | "settings">): number[] {
  const { requestsPerSecond, smoothingMs } = settings;
  let first = 0;
  let sum = 0;
  return samples.map(({ atMs, requests }) => {
    sum += requests;
    while (samples[first]!.atMs <= atMs - smoothingMs) sum -= samples[first++]!.requests;
    return (sum * 1000) / (smoothingMs * requestsPerSecond);
  });
}

function findLateResizes(day: ObservedDay): string[] {
  const { samples, settings } = day;
  const { min, max, tolerance, smoothingMs, coolDownMs } = settings;
  const needs = computeNodesNeeded(day);
  const checkDuration = (direction: string, allowedMs: number, isWrong: SizePredicate) => {
    const { fromMs, forMs } = findLongestPeriod(samples, needs, isWrong);
    if (forMs <= allowedMs) return [];
    const times = `for ${formatMs(forMs)}, starting at ${formatMs(fromMs)}`;
    return [`the ring was too ${direction} ${times}; the limit is ${formatMs(allowedMs)}`];
  };
  return [
    ...checkDuration("small", smoothingMs + CHANGE_MS, (nodes, need) => {
      return nodes < max && need > nodes * (1 + tolerance);
    }),
    ...checkDuration("large", smoothingMs + coolDownMs + CHANGE_MS, (nodes, need, before) => {
      if (before.nodes !== nodes || before.hasRestart) return false;
      return nodes > min && need < (nodes - 1) * (1 - tolerance);
    }),
  ];
}

/**
 * Whether a ring of `nodes` nodes would have been the wrong size at the earlier sample `before`.
 */
type SizePredicate = (nodes: number, need: number, before: LoadSample) => boolean;

/** Finds the longest period for which the ring size at its end would have been wrong throughout. */
function findLongestPeriod(
  samples: readonly LoadSample[],
  needs: readonly number[],
  isWrong: SizePredicate,
): { readonly fromMs: number; readonly forMs: number } {
  let found = { fromMs: 0, forMs: 0 };
  samples.forEach(({ atMs, nodes }, i) => {
    let first = i;
    while (first >= 0 && isWrong(nodes, needs[first]!, samples[first]!)) first--;
    if (first === i) return;
    const fromMs = samples[first + 1]!.atMs;
    if (atMs - fromMs > found.forMs) found = { fromMs, forMs: atMs - fromMs };
  });
  return found;
}

function formatMs(ms: number): string {
  return `${Math.round(ms)} ms`;
}

/** A change in the number of nodes, from its first step to its last. */
interface SizeChange {
  readonly beginMs: number;
  readonly endMs: number;
  /** The number of added nodes; negative for removed ones. */
  readonly by: number;
  /** The fraction of the ring that moved, and the minimum fraction that had to move. */
  readonly movedShare: number;
  readonly idealShare: number;
}

/** Returns the size changes in order. `plans` must begin with the cluster's initial plan. */
function listSizeChanges(plans: readonly ObservedPlan[]): SizeChange[] {
  const changes: SizeChange[] = [];
  let before = plans[0]!.ring;
  let beginMs = 0;
  for (const { step, atMs, ring } of plans) {
    if (step === "transfer") beginMs = atMs;
    // An aborted change ends with the same number of nodes.
    if (step !== "stable" || ring.nodes.length === before.nodes.length) continue;
    changes.push({
      beginMs,
      endMs: atMs,
      by: ring.nodes.length - before.nodes.length,
      movedShare: movedShare(computeRingMoves(before, ring)),
      idealShare: idealShare(before.nodes, ring.nodes),
    });
    before = ring;
  }
  return changes;
}

const HOURS = ["h00", "h03", "h06", "h09", "h12", "h15", "h18", "h21"] as const;

type FlatCounts = Readonly<Record<string, number>>;

/** Returns the counts for one simulated day. */
export function countScalingEvents(
  day: ObservedDay,
  dayMs: number,
  transferred: ClusterRun["transferred"],
): Counts {
  const { settings, plans } = day;
  const { tolerance, coolDownMs } = settings;
  const needs = computeNodesNeeded(day);
  const samples = day.samples.flatMap(({ atMs, nodes }, i) =>
    atMs <= dayMs ? [{ hour: Math.floor(((atMs - 1) / dayMs) * 8), nodes, need: needs[i]! }] : [],
  );
  const computeHourlyMean = (field: "nodes" | "need") => (hour: string, i: number) => {
    const inHour = samples.filter((sample) => sample.hour === i);
    return [hour, inHour.reduce((sum, sample) => sum + sample[field], 0) / inHour.length] as const;
  };
  const changes = listSizeChanges(plans);
  const reversals = changes.filter(({ by: delta, beginMs }, i) => {
    const before = changes[i - 1];
    return before !== undefined && before.by * delta < 0 && beginMs - before.endMs < coolDownMs;
  });
  const sumChanges = (field: "movedShare" | "idealShare"): number =>
    changes.reduce((sum, change) => sum + change[field], 0);
  return {
    days: 1,
    nodes: Object.fromEntries(HOURS.map(computeHourlyMean("nodes"))),
    needed: Object.fromEntries(HOURS.map(computeHourlyMean("need"))),
    additions: changes.filter(({ by: delta }) => delta > 0).length,
    removals: changes.filter(({ by: delta }) => delta < 0).length,
    flaps: reversals.length,
    // The fraction of samples in which the ring was too small for the load.
    overShare: divideOrZero(
      samples.filter((it) => it.need > it.nodes * (1 + tolerance)).length,
      samples.length,
    ),
    movedShare: sumChanges("movedShare"),
    idealShare: sumChanges("idealShare"),
    // The data that nodes copied when they took over partitions.
    keysTaken: transferred.keys,
    bytesTaken: transferred.bytes,
  };
}

/** Returns means per day, except for flaps and transferred keys and bytes, which are totals. */
export function computeScalingMetrics(counts: Counts): ScenarioMetrics {
  const { nodes, needed, ...rest } = counts;
  const { days = 1, flaps = 0, keysTaken = 0, bytesTaken = 0, ...sums } = rest as FlatCounts;
  const averagePerDay = (totals: FlatCounts): FlatCounts =>
    Object.fromEntries(
      Object.entries(totals).map(([name, sum]) => [name, roundToThousandths(sum / days)]),
    );
  const { movedShare = 0, idealShare = 0 } = sums;
  return {
    days,
    nodes: averagePerDay(nodes as FlatCounts),
    needed: averagePerDay(needed as FlatCounts),
    ...averagePerDay(sums),
    movedAgainstIdeal: roundToThousandths(divideOrZero(movedShare, idealShare)),
    flaps,
    keysTaken,
    bytesTaken,
  };
}

function roundToThousandths(value: number): number {
  return Math.round(value * 1000) / 1000;
}
