// Checks a setting against the limit on lost updates, and words what a conflict policy loses.

import { keepsSiblings } from "../../../cluster/keyspace.ts";
import { formatCount, formatPercent, formatSharePercent } from "../../../reports/format.ts";
import type { QuorumRow } from "../../../reports/model/commands/quorum.ts";
import { computeWilsonInterval } from "../../staleness/confidence.ts";
import { decideUpperLimit } from "./latency-limits.ts";

export interface UpdateLimit {
  /** The largest allowed fraction of lost updates, 0 to 1. Only a guarantee meets a limit of 0. */
  readonly lostUpdates?: number;
  /** Whether the user has not asked for it, so that a workload which cannot lose any meets it. */
  readonly areUpdatesImplied?: boolean;
}

export interface UpdateShortfall {
  readonly kind: "lostUpdates";
  readonly lost: number;
  /** The number of writes that depended on a read; undefined if they were not counted. */
  readonly updates: number | undefined;
  /** The upper end of the interval; present only if a longer run may meet the limit. */
  readonly atMost?: number;
}

export function findUpdateShortfalls(row: QuorumRow, required: UpdateLimit): UpdateShortfall[] {
  const { lostUpdates: limit, areUpdatesImplied } = required;
  if (limit === undefined || limit === 1) return [];
  const { mergedWrites: updates } = row;
  const lost = row.lostUpdates ?? 0;
  if (lost === 0 && (preventsLostUpdates(row) || (areUpdatesImplied && updates === 0))) return [];
  const shortfall = { kind: "lostUpdates", lost, updates } as const;
  if (limit === 0 || !updates) return [shortfall];
  const interval = computeWilsonInterval(Math.min(lost, updates), updates);
  const outcome = decideUpperLimit(limit, interval);
  if (outcome === "met") return [];
  return [{ ...shortfall, ...(outcome === "undecided" && { atMost: interval[1] }) }];
}

/** The steps of a workload file write without compare-and-set. */
function preventsLostUpdates({ conflicts, hasSteps }: QuorumRow): boolean {
  if (conflicts === "linearizable") return !hasSteps;
  return conflicts !== undefined && keepsSiblings({ conflicts });
}

export function describeUpdateShortfall({ lost, updates, atMost }: UpdateShortfall): string {
  if (atMost !== undefined) {
    const advice = "increase --operations for a conclusive result";
    return `up to ${formatPercent(atMost)} of the updates may be lost (${advice})`;
  }
  if (lost > 0) return `it lost ${formatLoss(lost, updates)}`;
  return "it can lose an update when two clients read and change one record";
}

/** Returns a sentence on what the application must expect of the setting's policy, if anything. */
export function describeConflicts(row: QuorumRow): string | undefined {
  const { lostUpdates, mergedWrites, siblingReadFraction } = row;
  if (lostUpdates) return `It lost ${formatLoss(lostUpdates, mergedWrites)}.`;
  if (!siblingReadFraction) return undefined;
  const share = formatSharePercent(siblingReadFraction);
  return `${share} of the reads return siblings, which your application must merge.`;
}

function formatLoss(lost: number, updates = 0): string {
  return `${formatCount(lost)} of ${formatCount(Math.max(lost, updates))} updates`;
}

/** A 0 would be reassuring where no write depends on a read, and so none could be lost. */
export function formatLostUpdates({ lostUpdates, mergedWrites }: QuorumRow): string {
  if (lostUpdates === null || (lostUpdates === 0 && mergedWrites === 0)) return "–";
  return formatCount(lostUpdates);
}
