// Recommends the cheapest quorum setting that meets the user's requirements. A "loss" is a failure
// of replicas or of entire data centres.

import { getModelError } from "../../../reports/analysis/metrics/model-error.ts";
import { computeWeightedLatencyNs, isNearTie } from "../../../reports/analysis/quorum/latency.ts";
import type { AdvisedQuorum, QuorumRow } from "../../../reports/model/commands/quorum.ts";
import type { QuorumSpeed } from "../../../reports/model/commands/quorum-row.ts";
import type { Losses } from "../../stores/cluster/measured-cluster.ts";
import {
  decideUpperLimit,
  findLatencyShortfalls,
  getP99LimitNs,
  type LatencyLimits,
  type LatencyShortfall,
} from "./latency-limits.ts";
import { findUpdateShortfalls, type UpdateLimit, type UpdateShortfall } from "./lost-updates.ts";
import type { Guarantees } from "./summary.ts";

/** Requirements for a quorum; absent ones are not checked. */
export interface QuorumRequirements extends LatencyLimits, UpdateLimit {
  /**
   * The largest allowed fraction of stale reads, 0 to 1. It also applies during any loss that must
   * be survived.
   */
  readonly staleness?: number;
  /** Whether the user has not asked for `staleness`, and so also wants to see what it costs. */
  readonly isStalenessImplied?: boolean;
  /** The number of replicas that can be lost while requests must still succeed. */
  readonly surviveNodes?: number;
  /**
   * The number of data centres that can be lost while requests in the remaining ones must still
   * succeed.
   */
  readonly surviveCentres?: number;
  /** Whether acknowledged writes must survive each of these losses too. */
  readonly durable?: boolean;
}

/** Returns whether the requirements include surviving a loss of replicas or data centres. */
export function requiresLossTolerance({
  surviveNodes = 0,
  surviveCentres = 0,
}: QuorumRequirements): boolean {
  return surviveNodes + surviveCentres > 0;
}

/** Returns whether the tolerated losses cover every loss in the requirements. */
export function toleratesLosses({ nodes, centres }: Losses, required: QuorumRequirements): boolean {
  const { surviveNodes = 0, surviveCentres = 0 } = required;
  return nodes >= surviveNodes && centres >= surviveCentres;
}

/** Returns whether acknowledged writes survive every loss in the requirements. */
export function isDurable(row: Guarantees, required: QuorumRequirements): boolean {
  return toleratesLosses(getDurableLosses(row), required);
}

export function getDurableLosses({ w, durableAgainst }: Guarantees): Losses {
  return durableAgainst ?? { nodes: Math.max(0, w - 1), centres: 0 };
}

/** The operations that a shortfall applies to. `requests` means both reads and writes. */
type RequestKind = "reads" | "writes" | "requests";

/**
 * A requirement that a row is not certain to meet. `atMost` is the upper end of the confidence
 * interval, and is present only if the lower end meets the requirement.
 */
export type Shortfall =
  /** The engine failed a check. Only a setting with which it did so has the `reason`. */
  | { readonly kind: "check"; readonly reason?: string | undefined }
  | LatencyShortfall
  | UpdateShortfall
  /** Without `failedRequests`, the cluster did not keep up with a fixed rate. */
  | {
      readonly kind: "overloaded";
      readonly opsPerSec: number;
      readonly failedRequests?: number;
      /** Present if a longer run may keep up. */
      readonly isUncertain?: true;
      readonly backlog?: QuorumSpeed["backlog"];
      readonly without?: readonly string[];
    }
  | {
      readonly kind: "staleness";
      readonly fraction: number;
      readonly atMost?: number;
      /** The nodes or data centres that were partitioned away during the measurement. */
      readonly without?: readonly string[];
      /** Present if `fraction` is the prediction, which is worse than the measurement. */
      readonly isPredicted?: true;
      /** Present if the reads were not checked, so that `fraction` means nothing. */
      readonly isUnchecked?: true;
    }
  /** `Losses` holds the largest losses that acknowledged writes do survive. */
  | ({ readonly kind: "durable" } & Losses)
  /** `of` is `requests` where reads and writes have the same level. */
  | { readonly kind: "survive"; readonly of: RequestKind; readonly nodes: number }
  | { readonly kind: "surviveCentres"; readonly of: RequestKind; readonly centres: number };

export interface CheckedQuorum {
  readonly row: QuorumRow;
  readonly shortfalls: readonly Shortfall[];
}

export interface QuorumAdvice {
  /** In the order of the rows. */
  readonly checked: readonly CheckedQuorum[];
  /** Undefined if no row is certain to meet all requirements. */
  readonly best: QuorumRow | undefined;
  /** The other rows that meet all requirements with nearly the lowest latency. */
  readonly nearTies: readonly QuorumRow[];
  /**
   * The row that comes closest to the requirements. Rows that may still meet them take precedence.
   * Undefined if `best` is set, or if the engine failed a check.
   */
  readonly nearest: CheckedQuorum | undefined;
}

/** Whether the row may meet all requirements, and a run with more operations could decide it. */
export function isUndecided(
  { shortfalls }: CheckedQuorum,
  { staleness }: QuorumRequirements,
): boolean {
  return shortfalls.every((shortfall) => {
    if (shortfall.kind === "overloaded") return shortfall.isUncertain === true;
    // No finite number of reads can prove that reads are never stale.
    if (shortfall.kind === "staleness" && staleness === 0) return false;
    return "atMost" in shortfall && shortfall.atMost !== undefined;
  });
}

/** A requirement that the user could give up as a whole, which a check is not. */
export type RequirementKind =
  "p99" | "rate" | "staleness" | "lost updates" | "survival" | "durability";

const KIND_BY_SHORTFALL: Readonly<Record<Shortfall["kind"], RequirementKind | undefined>> = {
  check: undefined,
  p99: "p99",
  overloaded: "rate",
  staleness: "staleness",
  lostUpdates: "lost updates",
  survive: "survival",
  surviveCentres: "survival",
  durable: "durability",
};

export function listMissed({ shortfalls }: Pick<CheckedQuorum, "shortfalls">): RequirementKind[] {
  return [...new Set(shortfalls.flatMap(({ kind }) => KIND_BY_SHORTFALL[kind] ?? []))];
}

/**
 * Recommends the row with the lowest weighted latency, or the cheapest of its near ties. If one row
 * failed a check, none is recommended: a weaker setting passes only because it promises less.
 */
export function recommendQuorum(
  rows: readonly QuorumRow[],
  requirements: QuorumRequirements,
): QuorumAdvice {
  if (rows.some(({ failedCheck }) => failedCheck !== undefined))
    return rejectAllQuorums(rows, requirements);
  const checked = rows.map((row) => ({ row, shortfalls: findShortfalls(row, requirements) }));
  const qualifying = checked.filter(({ shortfalls }) => shortfalls.length === 0);
  const [best, ...nearTies] = listNearTies(qualifying.map(({ row }) => row));
  if (best !== undefined) return { checked, best, nearTies, nearest: undefined };
  const sumShortfalls = ({ shortfalls }: CheckedQuorum) => {
    return shortfalls.reduce((sum, shortfall) => sum + scoreShortfall(shortfall, requirements), 0);
  };
  // Where only the policy fails, the fastest setting shows what that policy costs.
  const countSpareNodes = ({ row, shortfalls }: CheckedQuorum) => {
    return shortfalls.every(({ kind }) => kind === "lostUpdates") ? 0 : (row.survives?.nodes ?? 0);
  };
  const [closest] = checked.toSorted((a, b) => {
    return (
      Number(isUndecided(b, requirements)) - Number(isUndecided(a, requirements)) ||
      listMissed(a).length - listMissed(b).length ||
      sumShortfalls(a) - sumShortfalls(b) ||
      (a.row.staleReadFraction ?? 0) - (b.row.staleReadFraction ?? 0) ||
      countSpareNodes(b) - countSpareNodes(a) ||
      compareByCost(a.row, b.row)
    );
  });
  return { checked, best, nearTies, nearest: closest };
}

/** Returns the requirements that one row is not certain to meet. */
export function listShortfalls(row: QuorumRow, required: QuorumRequirements): readonly Shortfall[] {
  return recommendQuorum([row], required).checked[0]!.shortfalls;
}

/** Whether the row may meet all requirements that do not concern its speed. */
export function mayQualifyIfFaster(checked: CheckedQuorum, required: QuorumRequirements): boolean {
  const shortfalls = checked.shortfalls.filter((each) => !concernsSpeed(each));
  return isUndecided({ ...checked, shortfalls }, required);
}

/** Returns the advice for the rows of an engine that failed a check. */
export function rejectAllQuorums(
  rows: readonly QuorumRow[],
  requirements: QuorumRequirements,
): QuorumAdvice {
  const checked = rows.map((row): CheckedQuorum => {
    const failure = { kind: "check", reason: row.failedCheck } as const;
    return { row, shortfalls: [failure, ...findShortfalls(row, requirements)] };
  });
  return { checked, best: undefined, nearTies: [], nearest: undefined };
}

/**
 * Like `recommendQuorum`, but considers only rows whose acknowledged writes survive the required
 * losses.
 */
export function recommendDurableQuorum(
  rows: readonly QuorumRow[],
  required: QuorumRequirements,
): QuorumAdvice {
  return recommendQuorum(
    rows.filter((row) => isDurable(row, required)),
    required,
  );
}

/** Shares are rounded to this step, so that 49.8 % reads do not decide a tie. */
const READ_SHARE_STEP = 0.05;

/**
 * Returns the rows whose latency cannot be told from the lowest. Waiting for more replicas is never
 * faster, so the smallest quorums come first. Of these, a default client is preferred, and then the
 * fewest replicas in an average request.
 */
function listNearTies(rows: readonly QuorumRow[]): QuorumRow[] {
  const estimate = (row: QuorumRow) => {
    const error = row.costProfile && getModelError(row.costProfile).p50;
    return { value: estimateLatencyNs(row, rows), error };
  };
  const sorted = rows.toSorted((a, b) => {
    return estimate(a).value - estimate(b).value || compareByCost(a, b);
  });
  const [fastest] = sorted;
  if (fastest === undefined) return [];
  const ties = sorted.filter((row) => isNearTie(estimate(row), estimate(fastest)));
  const isLarger = (row: QuorumRow) => Number(ties.some((other) => waitsForFewer(other, row)));
  const isChanged = ({ client }: QuorumRow) => Number(client?.rejected !== undefined);
  // A side without requests keeps a small weight, so that its smaller quorum wins.
  const weigh = (share: number) => Math.max(1, Math.round(share / READ_SHARE_STEP));
  const { readShare = 0.5 } = fastest;
  const countReplicas = ({ r, w }: QuorumRow) => weigh(readShare) * r + weigh(1 - readShare) * w;
  return ties.toSorted((a, b) => {
    return (
      isLarger(a) - isLarger(b) ||
      isChanged(a) - isChanged(b) ||
      countReplicas(a) - countReplicas(b)
    );
  });
}

/**
 * Returns the weighted latency of a setting with its client. A setting that has not run with one is
 * taken to be no faster than a smaller quorum that has.
 */
export function estimateLatencyNs(row: QuorumRow, all: readonly QuorumRow[]): number {
  const smaller = row.client ? [] : all.filter((each) => each.client && waitsForFewer(each, row));
  return Math.max(...[row, ...smaller].map(getRecommendedValues).map(computeWeightedLatencyNs));
}

/** Whether `a` waits for fewer replicas than `b` on one side, and for no more on the other. */
export function waitsForFewer(a: QuorumRow, b: QuorumRow): boolean {
  return a.r <= b.r && a.w <= b.w && a.r + a.w < b.r + b.w;
}

export function concernsSpeed({ kind }: Shortfall): boolean {
  return kind === "p99" || kind === "overloaded";
}

function compareByCost(a: QuorumRow, b: QuorumRow): number {
  const sumP99s = (row: QuorumRow) => row.readLatencyNs.p99 + row.writeLatencyNs.p99;
  return (
    computeWeightedLatencyNs(a) - computeWeightedLatencyNs(b) ||
    sumP99s(a) - sumP99s(b) ||
    (a.staleReadFraction ?? 0) - (b.staleReadFraction ?? 0)
  );
}

/**
 * Scores how far a requirement is missed, so that different shortfalls can be added up. The score
 * is based on the ratio to the requirement, and is from 0 to 1 for each of reads and writes. If
 * stale reads were seen only during a loss, or are only possible, the score is the amount by which
 * their fraction exceeds the limit.
 */
function scoreShortfall(shortfall: Shortfall, requirements: QuorumRequirements): number {
  const { staleness = 0, surviveNodes = 0, surviveCentres = 0 } = requirements;
  const sides = "of" in shortfall && shortfall.of === "requests" ? 2 : 1;
  switch (shortfall.kind) {
    case "check":
    case "overloaded":
      return 2;
    case "durable":
    case "lostUpdates":
      return 1;
    case "p99":
      if (shortfall.obstacle !== undefined) return 0;
      return 1 - getP99LimitNs(shortfall.of, requirements) / (shortfall.atMost ?? shortfall.ns);
    case "staleness": {
      const isRare = shortfall.atMost !== undefined || shortfall.without !== undefined;
      return isRare
        ? (shortfall.atMost ?? shortfall.fraction) - staleness
        : 1 - staleness / shortfall.fraction;
    }
    case "survive":
      return sides * (1 - (shortfall.nodes + 1) / (surviveNodes + 1));
    case "surviveCentres":
      return sides * (1 - (shortfall.centres + 1) / (surviveCentres + 1));
  }
}

/** Returns the measurements by which a setting is judged: those with its client, if it has one. */
export function getRecommendedValues(row: QuorumRow): QuorumRow {
  const { client, atHigherRate } = row;
  return client === undefined ? row : { ...client.row, ...(atHigherRate && { atHigherRate }) };
}

function findShortfalls(setting: QuorumRow, requirements: QuorumRequirements): Shortfall[] {
  const row = getRecommendedValues(setting);
  return [
    ...findSpeedShortfalls(row, row, requirements),
    ...(row.duringLoss ?? []).flatMap((loss) => {
      const shortfalls = findSpeedShortfalls(row, loss, requirements);
      return shortfalls.map((shortfall) => ({ ...shortfall, without: loss.of }));
    }),
    ...findComputedShortfalls(row, requirements),
    ...findStalenessShortfalls(row, requirements),
    ...findUpdateShortfalls(row, requirements),
  ];
}

/** Finds the shortfalls that follow from the setting, without a measurement. */
export function findComputedShortfalls(
  setting: Guarantees & Pick<QuorumRow, "n" | "level">,
  requirements: QuorumRequirements,
): Shortfall[] {
  return [
    ...findSurvivalShortfalls(setting, requirements),
    ...(requirements.durable === true && !isDurable(setting, requirements)
      ? [{ kind: "durable", ...getDurableLosses(setting) } as const]
      : []),
  ];
}

/** The latencies of an overloaded run are not checked, since they describe no steady state. */
function findSpeedShortfalls(
  row: QuorumRow,
  speed: QuorumSpeed,
  requirements: QuorumRequirements,
): Shortfall[] {
  const { overloaded, failedRequests, opsPerSec, backlog } = speed;
  if (failedRequests !== undefined) return [{ kind: "overloaded", opsPerSec, failedRequests }];
  const overload = { kind: "overloaded", opsPerSec, ...(backlog && { backlog }) } as const;
  if (speed.isOverloadUncertain) return [{ ...overload, isUncertain: true }];
  if (overloaded) return [overload];
  return findLatencyShortfalls(row, speed, requirements);
}

function findSurvivalShortfalls(
  row: Guarantees & Pick<QuorumRow, "n" | "level">,
  requirements: QuorumRequirements,
): Shortfall[] {
  const { n, r, w, survives, readsSurvive = survives, writesSurvive = survives } = row;
  const { surviveNodes = 0, surviveCentres = 0 } = requirements;
  if (survives === undefined) {
    const tolerated = [
      { kind: "survive", of: "reads", nodes: n - r },
      { kind: "survive", of: "writes", nodes: n - w },
    ] as const;
    return tolerated.filter(({ nodes }) => nodes < surviveNodes);
  }
  const sides: [RequestKind, typeof survives][] =
    row.level === null
      ? [
          ["reads", readsSurvive!],
          ["writes", writesSurvive!],
        ]
      : [["requests", survives]];
  return sides.flatMap(([of, { nodes, centres }]): Shortfall[] => [
    ...(nodes < surviveNodes ? [{ kind: "survive", of, nodes } as const] : []),
    ...(centres < surviveCentres ? [{ kind: "surviveCentres", of, centres } as const] : []),
  ]);
}

function findStalenessShortfalls(row: QuorumRow, { staleness }: QuorumRequirements): Shortfall[] {
  if (staleness === undefined || staleness === 1) return [];
  const isPromised = row.promisesFresh ?? (row.r + row.w > row.n && !row.sloppy);
  const { staleReadFraction } = row;
  if (staleReadFraction === null) {
    return isPromised ? [] : [{ kind: "staleness", fraction: 0, atMost: 1, isUnchecked: true }];
  }
  const measurements = [{ ...row, staleReadFraction }, ...(row.withLoss ? [row.withLoss] : [])];
  const found = measurements.flatMap((measurement): (Shortfall & { kind: "staleness" })[] => {
    const fraction = measurement.staleReadFraction;
    // The measured fraction may be low by chance, so the upper end of the interval must meet the
    // limit.
    const [, atMost] = measurement.staleReadInterval;
    const outcome = decideUpperLimit(staleness, measurement.staleReadInterval);
    if ((isPromised && fraction === 0) || outcome === "met") return [];
    const without = "of" in measurement ? { without: measurement.of } : {};
    return [
      { kind: "staleness", fraction, ...(outcome === "undecided" && { atMost }), ...without },
    ];
  });
  const predicted = row.predictedStaleFraction ?? 0;
  if (predicted > Math.max(staleness, row.staleReadInterval[1])) {
    // If prediction and measurement roughly agree, a longer run can still decide.
    found.push(
      row.farFromPrediction
        ? { kind: "staleness", fraction: predicted, isPredicted: true }
        : { kind: "staleness", fraction: staleReadFraction, atMost: predicted },
    );
  }
  return found.toSorted((a, b) => b.fraction - a.fraction).slice(0, 1);
}

export function identifyQuorum({ r, w, level, readLevel, writeLevel }: QuorumRow): AdvisedQuorum {
  if (level !== null) return { r, w, level };
  return readLevel === undefined ? { r, w } : { r, w, readLevel, writeLevel };
}

export function identifyRecommendation(row: QuorumRow) {
  return { advice: identifyQuorum(row), ...(row.client && { readMode: row.client.mode }) };
}
