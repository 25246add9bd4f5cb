// Summarizes the measurements for each N, R and W, and recommends the cheapest choice that meets
// the user's requirements. A "loss" is a failure of replicas or of entire data centres.

import { DEFAULT_MARGIN } from "../../../reports/analysis/compare.ts";
import { hasSteps } from "../../../reports/analysis/steps.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import type { QuorumRow } from "../../../reports/model/quorum.ts";
import type { Row, Staleness } from "../../../reports/model/result.ts";
import { isFarFromPrediction } from "../../../reports/text/quorum-warnings.ts";
import { DEFAULT_CENTRE } from "../../measure/centres.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { computePercentileRange } from "../../staleness/confidence.ts";
import {
  countAwaitedReplicas,
  countDurableLosses,
  countTolerableLosses,
  type Losses,
  quorumsAlwaysOverlap,
} from "../../stores/measured-cluster.ts";

const MAJORITY_LEVELS = { read: { level: "QUORUM" }, write: { level: "QUORUM" } } as const;

const READ_OPERATIONS: ReadonlySet<string> = new Set(["READ", "SCAN"]);

const UNCHECKED_READS = { staleReadFraction: null, staleReadInterval: [0, 1] as [number, number] };

/** Summarizes a run on a cluster. It has no `staleness` if its workload is a file. */
export function summarizeRun(row: Row, run: PlannedRun): QuorumRow {
  const { cluster, staleness } = row;
  // `withLoss` is the staleness measured while the nodes in `withLoss.of` were partitioned away.
  // `pacedRun` describes a second, slower run (pacing.ts). A fault's `of` lists the nodes it hit.
  const { predicted, lostUpdates, withLoss, pacedRun } = staleness ?? {};
  const isSteps = hasSteps(row);
  return {
    n: cluster!.n,
    ...computeGuarantees(row, run),
    level: cluster!.level ?? null,
    sloppy: cluster!.sloppy ?? false,
    faults: (row.faults ?? []).map(({ kind, of }) => `${kind} ${of.join("+")}`),
    fanout: cluster!.fanOut ?? "all",
    opsPerSec: row.opsPerSec,
    ...(isSteps && { hasSteps: true }),
    readLatencyNs: summarizeLatencies(row, (name) => isSteps || READ_OPERATIONS.has(name)),
    writeLatencyNs: summarizeLatencies(row, (name) => isSteps || !READ_OPERATIONS.has(name)),
    ...(staleness?.reads ? summarizeStaleReads(staleness) : UNCHECKED_READS),
    ...summarizeCentres(row),
    ...(withLoss && { withLoss: { of: withLoss.of, ...summarizeStaleReads(withLoss) } }),
    ...(pacedRun && { pacedRun }),
    ...(staleness && isFarFromPrediction(staleness) && { farFromPrediction: true }),
    predictedStaleFraction: predicted?.staleFraction ?? null,
    lostUpdates: lostUpdates ?? null,
    availability: row.availability ?? 1,
    ...(row.costs === undefined ? {} : { costs: row.costs }),
  };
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

/**
 * Summarizes each run that produced a row.
 *
 * @param rows indexed by run; undefined for a run that produced no row
 */
export function summarizeQuorumRuns(
  rows: readonly (Row | undefined)[],
  runs: readonly PlannedRun[],
): QuorumRow[] {
  const byIndex = runs.toSorted((a, b) => a.index - b.index);
  return byIndex.flatMap((run) => {
    const row = rows[run.index];
    return row === undefined ? [] : [summarizeRun(row, run)];
  });
}

/**
 * Computes how many replicas reads and writes wait for, and the guarantees that follow. For
 * consistency levels, it also computes the losses that requests survive.
 */
function computeGuarantees(
  { cluster }: Row,
  { target, cluster: planned }: PlannedRun,
): Pick<QuorumRow, "r" | "w"> & Partial<QuorumRow> {
  const { n, conflicts, sloppy = false } = cluster!;
  // A running cluster reports its replicas; without data centres they are all in a single one.
  const usesPlannedReplicas = target !== "remote" && cluster!.replicas === undefined;
  const replicas =
    cluster!.replicas ?? (usesPlannedReplicas ? planned!.replicas : { [DEFAULT_CENTRE]: n });
  // A linearizable keyspace needs a majority for each key.
  const isLinearizable = conflicts === "linearizable";
  const { read, write } = isLinearizable ? MAJORITY_LEVELS : planned!;
  const guarantees = {
    r: countAwaitedReplicas(replicas, read, "read"),
    w: countAwaitedReplicas(replicas, write, "write"),
    // Whether every read is guaranteed to see all acknowledged writes.
    promisesFresh: quorumsAlwaysOverlap(replicas, { read, write, sloppy }),
    // The largest losses that acknowledged writes survive.
    durableAgainst: countDurableLosses(replicas, write, sloppy),
  };
  if (isLinearizable || read.level === undefined || write.level === undefined) return guarantees;
  const readsSurvive = countTolerableLosses(replicas, read, "read");
  const writesSurvive = countTolerableLosses(replicas, write, "write");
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

/** Merges the latencies of the selected operations. In an open loop, these are response times. */
function summarizeLatencies(
  row: Row,
  isSelected: (operation: string) => boolean,
): QuorumRow["readLatencyNs"] {
  const all = new Histogram();
  for (const { operation, responseHistogram, serviceHistogram } of row.perOperation) {
    const text = responseHistogram ?? serviceHistogram;
    if (text !== undefined && isSelected(operation)) all.add(decodeBase64(text));
  }
  const [p50, p99, p999] = all.valuesAtPercentiles([50, 99, 99.9]);
  const [low, high] = all.valuesAtPercentiles(computePercentileRange(99, all.totalCount));
  return { p50: p50!, p99: p99!, p999: p999!, p99Interval: [low!, high!] };
}

// Choosing the recommended quorum

/** Requirements for a quorum; absent ones are not checked. */
export interface QuorumRequirements {
  /** The limit for the p99 of both reads and writes. The next two fields limit only one of them. */
  readonly p99Ns?: number;
  readonly readP99Ns?: number;
  readonly writeP99Ns?: number;
  /**
   * The largest allowed fraction of stale reads, 0 to 1. It also applies during any loss that must
   * be survived.
   */
  readonly staleness?: number;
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
export function isDurable(row: QuorumRow, required: QuorumRequirements): boolean {
  return toleratesLosses(getDurableLosses(row), required);
}

export function getDurableLosses({ w, durableAgainst }: QuorumRow): Losses {
  return durableAgainst ?? { nodes: Math.max(0, w - 1), centres: 0 };
}

/** The operations that a shortfall applies to. `requests` means both reads and writes. */
type RequestKind = "reads" | "writes" | "requests";

/**
 * A requirement that a row is not certain to meet. `atMost` is the upper end of the confidence
 * interval, and is present only if the lower end meets the requirement.
 */
export type Shortfall =
  | {
      readonly kind: "p99";
      readonly of: "reads" | "writes" | "steps";
      readonly ns: number;
      readonly atMost?: number;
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
   * Undefined if `best` is set.
   */
  readonly nearest: CheckedQuorum | undefined;
}

/** Whether the row may meet all requirements, and a run with more operations could decide it. */
export function isUndecided(
  { shortfalls }: CheckedQuorum,
  { staleness }: QuorumRequirements,
): boolean {
  return shortfalls.every((shortfall) => {
    // No finite number of reads can prove that reads are never stale.
    const canDecide =
      shortfall.kind === "p99" || (shortfall.kind === "staleness" && staleness !== 0);
    return canDecide && shortfall.atMost !== undefined;
  });
}

/**
 * Recommends the row with the lowest latency: the sum of the medians of a read and a write. Each
 * row is one run, whose noise is unknown, so among near ties the smallest quorum (R + W) wins.
 */
export function recommendQuorum(
  rows: readonly QuorumRow[],
  requirements: QuorumRequirements,
): QuorumAdvice {
  const checked = rows.map((row) => ({ row, shortfalls: findShortfalls(row, requirements) }));
  const qualifying = checked.filter(({ shortfalls }) => shortfalls.length === 0);
  const lowestNs = Math.min(...qualifying.map(({ row }) => sumLatencies(row, "p50")));
  const [best, ...nearTies] = qualifying
    .map(({ row }) => row)
    .filter((row) => sumLatencies(row, "p50") <= lowestNs * (1 + DEFAULT_MARGIN))
    .sort((a, b) => a.r + a.w - (b.r + b.w) || compareByCost(a, b));
  if (best !== undefined) return { checked, best, nearTies, nearest: undefined };
  const sumShortfalls = ({ shortfalls }: CheckedQuorum) => {
    return shortfalls.reduce((sum, shortfall) => sum + scoreShortfall(shortfall, requirements), 0);
  };
  const countSpareNodes = ({ survives }: QuorumRow) => survives?.nodes ?? 0;
  const [closest] = checked.toSorted((a, b) => {
    return (
      Number(isUndecided(b, requirements)) - Number(isUndecided(a, requirements)) ||
      sumShortfalls(a) - sumShortfalls(b) ||
      countSpareNodes(b.row) - countSpareNodes(a.row) ||
      a.row.readLatencyNs.p50 - b.row.readLatencyNs.p50
    );
  });
  return { checked, best, nearTies, nearest: closest };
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

/** Returns the latency of a read plus that of a write, in nanoseconds. */
export function sumLatencies(row: QuorumRow, percentile: "p50" | "p99"): number {
  return row.readLatencyNs[percentile] + row.writeLatencyNs[percentile];
}

function compareByCost(a: QuorumRow, b: QuorumRow): number {
  return (
    sumLatencies(a, "p50") - sumLatencies(b, "p50") ||
    sumLatencies(a, "p99") - sumLatencies(b, "p99") ||
    (a.staleReadFraction ?? 0) - (b.staleReadFraction ?? 0)
  );
}

/**
 * Returns the p99 limit for reads or writes: the lower of the specific and the general limit, or
 * infinity if neither is set.
 */
export function getP99LimitNs(
  side: "reads" | "writes" | "steps",
  requirements: QuorumRequirements,
): number {
  const specificNs = side === "reads" ? requirements.readP99Ns : requirements.writeP99Ns;
  return Math.min(
    specificNs ?? Number.POSITIVE_INFINITY,
    requirements.p99Ns ?? Number.POSITIVE_INFINITY,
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
    case "durable":
      return 1;
    case "p99":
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

function findShortfalls(row: QuorumRow, requirements: QuorumRequirements): Shortfall[] {
  const sides = row.hasSteps ? (["steps"] as const) : (["reads", "writes"] as const);
  return [
    ...sides.flatMap((side) => {
      const latencyNs = side === "reads" ? row.readLatencyNs : row.writeLatencyNs;
      return findLatencyShortfalls(side, latencyNs, getP99LimitNs(side, requirements));
    }),
    ...findSurvivalShortfalls(row, requirements),
    ...(requirements.durable === true && !isDurable(row, requirements)
      ? [{ kind: "durable", ...getDurableLosses(row) } as const]
      : []),
    ...findStalenessShortfalls(row, requirements),
  ];
}

function findLatencyShortfalls(
  of: "reads" | "writes" | "steps",
  { p99: ns, p99Interval: [low, atMost] = [ns, ns] }: QuorumRow["readLatencyNs"],
  limit: number,
): Shortfall[] {
  if (atMost <= limit) return [];
  return [{ kind: "p99", of, ns, ...(low <= limit && { atMost }) }];
}

function findSurvivalShortfalls(row: QuorumRow, requirements: QuorumRequirements): Shortfall[] {
  const { n, r, w, survives, readsSurvive = survives, writesSurvive = survives } = row;
  const { surviveNodes = 0, surviveCentres = 0 } = requirements;
  if (survives === undefined) {
    // In a sloppy quorum, fallback nodes replace lost replicas.
    if (row.sloppy) return [];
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
  if (staleness === undefined) return [];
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
    const [low, atMost] = measurement.staleReadInterval;
    if ((isPromised && fraction === 0) || atMost <= staleness) return [];
    const without = "of" in measurement ? { without: measurement.of } : {};
    return [{ kind: "staleness", fraction, ...(low <= staleness && { atMost }), ...without }];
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
