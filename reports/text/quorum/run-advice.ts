// Builds the quorum advice that `run` prints: one line for each set of clusters that were measured
// under the same conditions.
//
//  1. A setting with an unusable or overloaded run is excluded, and listed with the reason.
//  2. The settings that guarantee fresh reads are ranked by latency, as in the report
//     (quorum/leader.ts). If there are none, all settings are ranked by their stale reads.
//  3. A setting is recommended only if it is better than every other one, and with what the loss
//     of a node does to it.

import { buildComparisonSets, labelResults, listReportSubjects } from "../../analysis/groups.ts";
import { findMetric, formatMetric, readSamples } from "../../analysis/metrics/metrics.ts";
import { isOverloaded } from "../../analysis/overload.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { computeLineLatencyNs } from "../../analysis/quorum/candidates.ts";
import { MEDIAN_LATENCY } from "../../analysis/quorum/latency.ts";
import { type FreshLeader, findFreshLeader, isClean } from "../../analysis/quorum/leader.ts";
import { describeNodeLoss, findNodeLossEffect } from "../../analysis/quorum/node-loss.ts";
import {
  buildQuorumLines,
  guaranteesFreshReads,
  type QuorumLine,
} from "../../analysis/quorum/quorums.ts";
import { variesRepairSwitches } from "../../analysis/quorum/recovery.ts";
import { rank } from "../../analysis/statistics/ranking.ts";
import { formatNames, formatNanoseconds } from "../../format.ts";
import type { Result, Row } from "../../model/result.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "../comparison-text.ts";
import { explainWithheldVerdict } from "../left-out-text.ts";
import { isExternalDatabase, shortenStoreNames } from "../names/store-names.ts";

const STALE_READS = findMetric("staleReads")!;

/** Returns a line of advice for each comparison of several settings. */
export function listRunAdvice(result: Result): string[] {
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  const all = buildQuorumLines([result], buildComparisonSets([result], subjects), subjects);
  // Only ringbench's own clusters are compared, not the consistency levels of other databases.
  const own = all.filter(({ stale, rows }) => stale && !isExternalDatabase(rows[0]!));
  return [...Map.groupBy(own, ({ set }) => set!)].flatMap(([{ title, groups }, lines]) => {
    // A single setting needs no advice, and the verdict says if too much of a trace is left out.
    return lines.length < 2 || explainWithheldVerdict(groups)
      ? []
      : `${title}: ${recommend(lines)}`;
  });
}

function recommend(lines: readonly QuorumLine[]): string {
  if (variesRepairSwitches(lines.flatMap(({ rows }) => rows))) {
    return "no setting is recommended by latency, which hints and anti-entropy trade for recovery.";
  }
  const fresh = lines.filter(({ rows }) => guaranteesFreshReads(rows));
  const candidates = fresh.length > 0 ? fresh : lines;
  const findReason = (line: QuorumLine) => {
    if (line.rows.some(isOverloaded)) return "overloaded";
    const problem = findGroupProblem(line, fresh.length > 0 ? MEDIAN_LATENCY : STALE_READS);
    return problem?.reason ?? (fresh.length > 0 && !isClean(line) ? "lost writes" : undefined);
  };
  const usable = candidates.filter((line) => findReason(line) === undefined);
  const excluded = candidates.flatMap((line) => {
    const reason = findReason(line);
    return reason === undefined ? [] : [`${line.subject.name} (${reason})`];
  });
  const leader = findFreshLeader(lines);
  const freshest = fresh.length === 0 && usable.length > 0 ? describeFreshest(usable) : undefined;
  const advice = leader ? describeFastest(leader) : (freshest ?? "no setting can be recommended.");
  return `${advice}${excluded.length === 0 ? "" : ` Not compared: ${formatNames(excluded)}.`}`;
}

function describeFastest({ line, runnerUp, margin, lead, ties, criterion }: FreshLeader): string {
  const updates = criterion === "keeps updates" ? " or lost updates" : "";
  const among = `among the settings without stale reads${updates}`;
  const { name } = line.subject;
  if (runnerUp === undefined)
    return `Recommended: ${name}, the only candidate ${among}.${describeLoss(line)}`;
  if (lead === "clear") {
    const ratio = describeRatio(margin!, `that of ${runnerUp.subject.name}`);
    const why = `${among}, it has the lowest latency, ${ratio}`;
    return `Recommended: ${name}; ${why}.${describeLoss(line)}`;
  }
  const tie = describeTie(line, ties, (each) => formatNanoseconds(computeLineLatencyNs(each)));
  return `${among}, the lowest latency (weighted medians) ${tie}.`;
}

/** Returns sentences to append. */
function describeLoss({ rows }: QuorumLine): string {
  const effect = findNodeLossEffect(rows[0]!);
  return effect === undefined ? "" : ` ${describeNodeLoss(effect)}`;
}

function describeFreshest(lines: readonly QuorumLine[]): string {
  const intro = "every setting allows stale reads";
  if (lines.length === 1) return `${intro}.`;
  const metric = { ...STALE_READS, read: estimateStaleFraction };
  const samples = new Map(lines.map((line) => [line, readSamples(line.rows, metric)]));
  const { places, compare } = rank(samples, { better: "lower" });
  const [best, ...others] = places.flat() as [QuorumLine, ...QuorumLine[]];
  const isMeasured = ({ rows }: QuorumLine) => {
    return rows.every((row) => estimateStaleFraction(row) === STALE_READS.read(row));
  };
  const format = (line: QuorumLine) => {
    return formatMetric("share", (isMeasured(line) ? line.stale!.median : line.predicted!) / 100);
  };
  const unbeaten = others
    .map((line) => ({ line, ...compare(best, line) }))
    .filter(({ verdict }) => verdict !== "better");
  if (unbeaten.length > 0)
    return `${intro}, and the lowest stale fraction ${describeTie(best, unbeaten, format)}.`;
  const source = isMeasured(best) ? "measured" : "predicted";
  return `${intro}; ${best.subject.name} has the fewest, at ${format(best)} (${source}).`;
}

/** Returns the end of a sentence that begins with "the lowest latency" or similar. */
function describeTie(
  best: QuorumLine,
  ties: FreshLeader["ties"],
  formatValue: (line: QuorumLine) => string,
): string {
  const lines = [best, ...ties.map(({ line }) => line)];
  const names = formatNames(lines.map((line) => `${line.subject.name} (${formatValue(line)})`));
  const open = ties
    .filter(({ verdict }) => verdict !== "equivalent")
    .map((tie) => ({ ...tie, name: tie.line.subject.name }));
  if (open.length === 0) return `is shared by ${names}, which are ${EQUIVALENT}`;
  return `is inconclusive between ${names}: ${describeRunsNeeded(open, best.set!.repeatSeconds)}`;
}

/**
 * Returns the measured stale fraction, or the predicted one if that is above the measured interval.
 */
function estimateStaleFraction(row: Row): number | undefined {
  const { predicted, interval } = row.staleness ?? {};
  const isHigher = predicted !== undefined && predicted.staleFraction > interval![1];
  return isHigher ? predicted.staleFraction : STALE_READS.read(row);
}
