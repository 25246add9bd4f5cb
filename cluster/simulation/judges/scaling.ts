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

import type { Verdict, Violation } from "../../checking/history.ts";
import type { Autoscale } from "../../ownership/autoscale-settings.ts";
import type { OwnershipStep } from "../../ownership/ownership.ts";
import { idealShare, movedShare, movesBetween } from "../../ring/plan.ts";
import type { Ring } from "../../ring/ring.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import type { Counts } from "../outcome.ts";
import type { Figures } from "../scenario.ts";
import { share } from "./claims.ts";

export interface LoadSample {
  readonly atMs: number;
  /** The number of requests to nodes since the previous sample. */
  readonly requests: number;
  /** The size of the ring. */
  readonly nodes: number;
  /** Whether a process restarted since the previous sample. A restarted steward has no samples. */
  readonly isAnew: boolean;
}

/** An ownership plan, with the time at which the first node adopted it. */
export interface SeenPlan {
  readonly atMs: number;
  readonly epoch: number;
  readonly step: OwnershipStep;
  /** The ring for reads. */
  readonly ring: Ring;
}

/** The maximum time to start machines, move keys, and wait for faults that delay this. */
const CHANGE_MS = 12_000;

export interface SeenDay {
  readonly plans: readonly SeenPlan[];
  readonly samples: readonly LoadSample[];
  /** Epochs for which nodes had different rings. */
  readonly doubles: ReadonlySet<number>;
  readonly settings: Autoscale;
}

export function judgeScaling(day: SeenDay): Verdict[] {
  const { settings, plans, doubles, samples } = day;
  const { min, max, coolDownMs, smoothingMs } = settings;
  const sizes = samples.map(({ nodes }) => nodes);
  const wrong = sizes.filter((size) => size < min || size > max);
  const changes = changesOf(plans);
  const flaps = changes.filter(({ beginMs, by }, i) => {
    const before = changes[i - 1];
    if (before === undefined || by > 0 === before.by > 0) return false;
    return beginMs - before.endMs < (by < 0 ? coolDownMs : smoothingMs);
  });
  return [
    verdict(
      "plans",
      plans.length,
      [...doubles].map((epoch) => `nodes have different rings for epoch ${epoch}`),
    ),
    verdict(
      "bounds",
      sizes.length,
      wrong.slice(0, 1).map((size) => `the ring has ${size} nodes, expected ${min} to ${max}`),
    ),
    verdict(
      "flapping",
      changes.length,
      flaps.map(
        ({ beginMs }) => `${textOf(beginMs)}: the previous scaling decision was reversed too soon`,
      ),
    ),
    verdict("demand", samples.length, latenessOf(day)),
  ];
}

function verdict(checker: string, operations: number, messages: readonly string[]): Verdict {
  const violations = messages.map((message): Violation => ({ message, key: "", events: [] }));
  return { checker, operations, violations, undecided: [] };
}

/** Returns the number of nodes needed at each sample, smoothed as in the autoscaler. */
function needsOf({ samples, settings }: Pick<SeenDay, "samples" | "settings">): number[] {
  const { requestsPerSecond, smoothingMs } = settings;
  let first = 0;
  let sum = 0;
  return samples.map(({ atMs, requests }) => {
    sum += requests;
    while (samples[first]!.atMs <= atMs - smoothingMs) sum -= samples[first++]!.requests;
    return (sum * 1000) / (smoothingMs * requestsPerSecond);
  });
}

function latenessOf(day: SeenDay): string[] {
  const { samples, settings } = day;
  const { min, max, tolerance, smoothingMs, coolDownMs } = settings;
  const needs = needsOf(day);
  const lateness = (what: string, allowedMs: number, is: IsWrong) => {
    const { fromMs, forMs } = longest(samples, needs, is);
    if (forMs <= allowedMs) return [];
    const times = `for ${textOf(forMs)}, starting at ${textOf(fromMs)}`;
    return [`the ring was too ${what} ${times}; the limit is ${textOf(allowedMs)}`];
  };
  return [
    ...lateness("small", smoothingMs + CHANGE_MS, (nodes, need) => {
      return nodes < max && need > nodes * (1 + tolerance);
    }),
    ...lateness("large", smoothingMs + coolDownMs + CHANGE_MS, (nodes, need, before) => {
      if (before.nodes !== nodes || before.isAnew) return false;
      return nodes > min && need < (nodes - 1) * (1 - tolerance);
    }),
  ];
}

/**
 * Whether a ring of `nodes` nodes would have been the wrong size at the earlier sample `before`.
 */
type IsWrong = (nodes: number, need: number, before: LoadSample) => boolean;

/** Finds the longest period for which the ring size at its end would have been wrong throughout. */
function longest(
  samples: readonly LoadSample[],
  needs: readonly number[],
  isSo: IsWrong,
): { readonly fromMs: number; readonly forMs: number } {
  let found = { fromMs: 0, forMs: 0 };
  samples.forEach(({ atMs, nodes }, i) => {
    let first = i;
    while (first >= 0 && isSo(nodes, needs[first]!, samples[first]!)) first--;
    if (first === i) return;
    const fromMs = samples[first + 1]!.atMs;
    if (atMs - fromMs > found.forMs) found = { fromMs, forMs: atMs - fromMs };
  });
  return found;
}

function textOf(ms: number): string {
  return `${Math.round(ms)} ms`;
}

/** A change in the number of nodes, from its first step to its last. */
interface SeenChange {
  readonly beginMs: number;
  readonly endMs: number;
  /** The number of added nodes; negative for removed ones. */
  readonly by: number;
  /** The fraction of the ring that moved, and the minimum fraction that had to move. */
  readonly movedShare: number;
  readonly idealShare: number;
}

/** Returns the size changes in order. `plans` must begin with the cluster's initial plan. */
function changesOf(plans: readonly SeenPlan[]): SeenChange[] {
  const changes: SeenChange[] = [];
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
      movedShare: movedShare(movesBetween(before, ring)),
      idealShare: idealShare(before.nodes, ring.nodes),
    });
    before = ring;
  }
  return changes;
}

const HOURS = ["h00", "h03", "h06", "h09", "h12", "h15", "h18", "h21"] as const;

type Flat = Readonly<Record<string, number>>;

/** Returns the counts for one simulated day. */
export function scalingCounts(day: SeenDay, dayMs: number, taken: ClusterRun["taken"]): Counts {
  const { settings, plans } = day;
  const { tolerance, coolDownMs } = settings;
  const needs = needsOf(day);
  const samples = day.samples.flatMap(({ atMs, nodes }, i) =>
    atMs <= dayMs ? [{ hour: Math.floor(((atMs - 1) / dayMs) * 8), nodes, need: needs[i]! }] : [],
  );
  const meanOf = (what: "nodes" | "need") => (hour: string, i: number) => {
    const some = samples.filter((sample) => sample.hour === i);
    return [hour, some.reduce((sum, sample) => sum + sample[what], 0) / some.length] as const;
  };
  const changes = changesOf(plans);
  const reversals = changes.filter(({ by, beginMs }, i) => {
    const before = changes[i - 1];
    return before !== undefined && before.by * by < 0 && beginMs - before.endMs < coolDownMs;
  });
  const sumOf = (what: "movedShare" | "idealShare"): number =>
    changes.reduce((sum, change) => sum + change[what], 0);
  return {
    days: 1,
    nodes: Object.fromEntries(HOURS.map(meanOf("nodes"))),
    needed: Object.fromEntries(HOURS.map(meanOf("need"))),
    additions: changes.filter(({ by }) => by > 0).length,
    removals: changes.filter(({ by }) => by < 0).length,
    flaps: reversals.length,
    overShare: share(
      samples.filter((it) => it.need > it.nodes * (1 + tolerance)).length,
      samples.length,
    ),
    movedShare: sumOf("movedShare"),
    idealShare: sumOf("idealShare"),
    keysTaken: taken.keys,
    bytesTaken: taken.bytes,
  };
}

/** Returns means per day, except for flaps and transferred keys and bytes, which are totals. */
export function scalingFigures(counts: Counts): Figures {
  const { nodes, needed, ...rest } = counts;
  const { days = 1, flaps = 0, keysTaken = 0, bytesTaken = 0, ...sums } = rest as Flat;
  const ofDay = (of: Flat): Flat =>
    Object.fromEntries(Object.entries(of).map(([name, sum]) => [name, rounded(sum / days)]));
  const { movedShare = 0, idealShare = 0 } = sums;
  return {
    days,
    nodes: ofDay(nodes as Flat),
    needed: ofDay(needed as Flat),
    ...ofDay(sums),
    movedAgainstIdeal: rounded(share(movedShare, idealShare)),
    flaps,
    keysTaken,
    bytesTaken,
  };
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}
