// Builds the chart of latency against stale reads, which has a labelled point for each quorum
// setting and shows the required limits. client/tradeoff.ts draws it.

import { isAcrossSplit } from "../../analysis/blocks.ts";
import type { QuorumCandidate } from "../../analysis/quorum/candidates.ts";
import type { CheckedSetting, StoredQuorumAdvice } from "../../model/quorum-advice.ts";
import type { TradeoffChart, TradeoffPoint } from "../chart-spec.ts";

type Limits = StoredQuorumAdvice["limits"];
type MissKind = CheckedSetting["misses"][number]["kind"];

const MISS_LABELS: Readonly<Record<MissKind, string>> = {
  "read-p99": "slow reads",
  "write-p99": "slow writes",
  staleness: "stale reads",
  survival: "fails in an outage",
  durability: "can lose writes",
  "lost-updates": "can lose updates",
  overload: "overloaded",
  check: "the engine failed a check",
};

/** Names what a rejected setting misses. Without a guarantee, 0 % of stale reads do not suffice. */
export function listMissLabels({ checked, stale }: QuorumCandidate): string[] {
  const labels = (checked?.status === "rejected" ? checked.misses : []).map(({ kind }) => {
    const isUnseen = kind === "staleness" && !stale?.percent;
    return isUnseen ? "fresh reads not guaranteed" : MISS_LABELS[kind];
  });
  return [...new Set(labels)];
}

const SUM_P99 = "Read + write p99";
const HIGHER_P99 = "Higher p99";

/** The latency on the y axis. `covers` has the requirements that a point's height shows. */
interface LatencyAxis {
  readonly title: string;
  readonly limitNs: number | undefined;
  readonly covers: readonly MissKind[];
  readonly read: (candidate: QuorumCandidate) => number | undefined;
}

/** Returns undefined if fewer than two settings have values, or if a split separates them. */
export function createTradeoffChart(
  candidates: readonly QuorumCandidate[],
  limits: Limits,
): TradeoffChart | undefined {
  const rows = candidates.flatMap(({ line }) => line.rows[0] ?? []);
  if (rows.some((a) => rows.some((b) => isAcrossSplit(a, b)))) return undefined;
  const axis = chooseLatencyAxis(candidates, limits);
  const points = candidates.flatMap((candidate): TradeoffPoint[] => {
    const { name, checked, stale } = candidate;
    const p99Ns = axis.read(candidate);
    if (stale === undefined || !p99Ns) return [];
    const hidden = (checked?.status === "rejected" ? checked.misses : [])
      .filter(({ kind }) => kind !== "staleness" && !axis.covers.includes(kind))
      .map(({ kind }) => MISS_LABELS[kind]);
    const status = checked?.status === "near-tie" ? "qualifies" : (checked?.status ?? "measured");
    const label = name.replace(/(\S+) reads \+ (\S+) writes/, "$1 / $2");
    const note = [...new Set(hidden)].join(", ");
    const isGuaranteed = stale.source === "guaranteed";
    return [{ label, note, status, p99Ns, stalePercent: stale.percent, isGuaranteed }];
  });
  if (points.length < 2) return undefined;
  return {
    kind: "tradeoff",
    id: "quorum-latency-staleness",
    title: "Latency against stale reads",
    axis: axis.title,
    points,
    ...(axis.limitNs !== undefined && { p99LimitNs: axis.limitNs }),
    ...(limits.staleFraction !== undefined && { staleLimitPercent: 100 * limits.staleFraction }),
  };
}

export function formatTradeoffCaption(
  { axis, points, p99LimitNs, staleLimitPercent }: TradeoffChart,
  candidates: readonly QuorumCandidate[],
): string {
  const hasSource = (source: string) => candidates.some(({ stale }) => stale?.source === source);
  const hasLimits = (p99LimitNs ?? staleLimitPercent) !== undefined;
  return [
    "Lower and further left is better.",
    axis === HIGHER_P99 && "The latency is that of reads or of writes, whichever is higher.",
    axis === SUM_P99 && "The latency is the sum of the p99 of reads and that of writes.",
    hasLimits && "The shaded area is within the limits on latency and staleness.",
    hasLimits && "A setting there can still fail another requirement, which the table names.",
    points.some(({ label }) => label.includes(" / ")) && "A / B: reads at level A, writes at B.",
    hasSource("partition") && "Stale reads are those during a partition, where that is worse.",
    hasSource("predicted") && "A prediction far above the measurement is shown in its place.",
  ]
    .filter((sentence) => sentence !== false)
    .join(" ");
}

/**
 * Chooses the latency that a requirement limits. A limit for both reads and writes applies to the
 * slower of the two. Of two different limits, the chart shows the one that more settings miss.
 * Without a limit it shows the sum, since settings trade the one latency for the other.
 */
function chooseLatencyAxis(
  candidates: readonly QuorumCandidate[],
  { readP99Ns, writeP99Ns }: Limits,
): LatencyAxis {
  if (readP99Ns === undefined && writeP99Ns === undefined) {
    const read = (each: QuorumCandidate) => (each.readP99Ns ?? 0) + (each.writeP99Ns ?? 0);
    return { title: SUM_P99, limitNs: undefined, covers: [], read };
  }
  if (readP99Ns === writeP99Ns) {
    return {
      title: HIGHER_P99,
      limitNs: readP99Ns,
      covers: ["read-p99", "write-p99"],
      read: (candidate) => Math.max(candidate.readP99Ns ?? 0, candidate.writeP99Ns ?? 0),
    };
  }
  const misses = candidates.flatMap(({ checked }) => checked?.misses ?? []);
  const count = (missed: MissKind) => misses.filter(({ kind }) => kind === missed).length;
  if (readP99Ns !== undefined && count("read-p99") >= count("write-p99")) {
    const read = (candidate: QuorumCandidate) => candidate.readP99Ns;
    return { title: "Read p99", limitNs: readP99Ns, covers: ["read-p99"], read };
  }
  const read = (candidate: QuorumCandidate) => candidate.writeP99Ns;
  return { title: "Write p99", limitNs: writeP99Ns, covers: ["write-p99"], read };
}
