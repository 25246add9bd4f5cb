// Builds the quorum advice that `run` prints: one line for each set of clusters that were measured
// under the same conditions.
//
//  1. A setting with an unusable or overloaded run is excluded, and listed with the reason.
//  2. The settings that guarantee fresh reads (advice.ts) are ranked by latency. If there are none,
//     all settings are ranked by their fraction of stale reads.
//  3. A setting is recommended only if it is better than every other one, and with what the loss
//     of a node does to it.

import {
  buildComparisonSets,
  computeSpread,
  type Group,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import {
  findMetric,
  formatMetric,
  type Metric,
  readSamples,
} from "../../../reports/analysis/metrics.ts";
import { describeNodeLoss, findNodeLossEffect } from "../../../reports/analysis/node-loss.ts";
import { isOverloaded } from "../../../reports/analysis/overload.ts";
import { computeWeightedLatencyNs } from "../../../reports/analysis/quorum-latency.ts";
import { rank } from "../../../reports/analysis/ranking.ts";
import { variesRepairSwitches } from "../../../reports/analysis/recovery.ts";
import { findProblem } from "../../../reports/analysis/validity.ts";
import { formatNames } from "../../../reports/format.ts";
import type { QuorumRow } from "../../../reports/model/quorum.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import {
  describeRatio,
  describeRunsNeeded,
  EQUIVALENT,
} from "../../../reports/text/comparison-text.ts";
import { explainWithheldVerdict } from "../../../reports/text/left-out-text.ts";
import { shortenStoreNames } from "../../../reports/text/store-names.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { recommendQuorum } from "./advice.ts";
import { summarizeRun } from "./summary.ts";

interface Setting {
  readonly name: string;
  /** All its runs, including those that failed. */
  readonly rows: readonly Row[];
  /** The summary of each run whose reads were checked; never empty. */
  readonly summaries: ReadonlyMap<Row, QuorumRow>;
}

const MEDIAN_LATENCY = findMetric("p50")!;
const STALE_READS = findMetric("staleReads")!;

/** Returns a line of advice for each comparison of several settings. */
export function listRunAdvice(
  result: Result,
  findRun: (row: Row) => PlannedRun | undefined,
): string[] {
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  return buildComparisonSets([result], subjects).flatMap(({ title, groups }) => {
    const settings = groups.flatMap((group) => summarize(group, findRun) ?? []);
    // A single setting needs no advice, and the verdict says if too much of a trace is left out.
    return settings.length < 2 || explainWithheldVerdict(groups)
      ? []
      : [`${title}: ${recommend(settings)}`];
  });
}

function summarize(
  { subject, rows, failed }: Group,
  findRun: (row: Row) => PlannedRun | undefined,
): Setting | undefined {
  const summaries = new Map<Row, QuorumRow>();
  for (const row of rows) {
    const run = findRun(row);
    // Only ringbench's own clusters are compared, not the consistency levels of other databases.
    if (run?.cluster !== undefined && row.staleness?.reads) {
      summaries.set(row, summarizeRun(row, run));
    }
  }
  if (summaries.size === 0) return undefined;
  return { name: subject.name, rows: [...failed, ...rows], summaries };
}

function recommend(settings: readonly Setting[]): string {
  if (variesRepairSwitches(settings.flatMap(({ rows }) => rows))) {
    return "no setting is recommended by latency, which hints and anti-entropy trade for recovery.";
  }
  const fresh = settings.filter(({ summaries }) => {
    const { checked } = recommendQuorum([...summaries.values()], { staleness: 0 });
    return checked.every(({ shortfalls }) => shortfalls.every(({ kind }) => kind !== "staleness"));
  });
  const [candidates, metric, describe] =
    fresh.length > 0
      ? [fresh, MEDIAN_LATENCY, describeFastest]
      : [settings, STALE_READS, describeFreshest];
  const findReason = ({ rows }: Setting) => {
    return rows.some(isOverloaded) ? "overloaded" : findProblem(rows, metric)?.reason;
  };
  const usable = candidates.filter((setting) => findReason(setting) === undefined);
  const excluded = candidates.flatMap((setting) => {
    const reason = findReason(setting);
    return reason === undefined ? [] : [`${setting.name} (${reason})`];
  });
  const advice = usable.length === 0 ? "no setting can be recommended." : describe(usable);
  return `${advice}${excluded.length === 0 ? "" : ` Not compared: ${formatNames(excluded)}.`}`;
}

function describeFastest(settings: readonly Setting[]): string {
  const among = "among the settings without stale reads";
  if (settings.length === 1) {
    const only = settings[0]!;
    return `Recommended: ${only.name}, the only candidate ${among}.${describeLoss(only)}`;
  }
  const lead = findLead(settings, MEDIAN_LATENCY, computeWeightedLatencyNs);
  if ("tie" in lead) return `${among}, the lowest latency (weighted medians) ${lead.tie}.`;
  const why = `${among}, it has the lowest latency, ${lead.ratio}`;
  return `Recommended: ${lead.best.name}; ${why}.${describeLoss(lead.best)}`;
}

/** Returns sentences to append. */
function describeLoss({ summaries }: Setting): string {
  const effect = findNodeLossEffect([...summaries.keys()][0]!);
  return effect === undefined ? "" : ` ${describeNodeLoss(effect)}`;
}

function describeFreshest(settings: readonly Setting[]): string {
  const intro = "every setting allows stale reads";
  if (settings.length === 1) return `${intro}.`;
  const lead = findLead(settings, STALE_READS, estimateStaleFraction);
  if ("tie" in lead) return `${intro}, and the lowest stale fraction ${lead.tie}.`;
  const isMeasured = [...lead.best.summaries.values()].every((summary) => {
    return estimateStaleFraction(summary) === summary.staleReadFraction;
  });
  const source = isMeasured ? "measured" : "predicted";
  return `${intro}; ${lead.best.name} has the fewest, at ${lead.median} (${source}).`;
}

type Lead =
  | { readonly best: Setting; readonly median: string; readonly ratio: string }
  /** Describes a tie, as the end of a sentence that begins with "the lowest latency" or similar. */
  | { readonly tie: string };

/** @param settings at least two */
function findLead(
  settings: readonly Setting[],
  metric: Metric,
  read: (summary: QuorumRow) => number,
): Lead {
  const samples = new Map(
    settings.map((setting) => {
      const { summaries } = setting;
      const summaryMetric = { ...metric, read: (row: Row) => read(summaries.get(row)!) };
      return [setting, readSamples([...summaries.keys()], summaryMetric)];
    }),
  );
  const formatMedian = (setting: Setting) => {
    return formatMetric(metric.unit, computeSpread([...samples.get(setting)!.values()])!.median);
  };
  // `places` groups the settings by rank, best first.
  const { places, compare } = rank(samples, { better: "lower" });
  const [best, ...others] = places.flat() as [Setting, ...Setting[]];
  const unbeaten = others.filter((other) => compare(best, other).verdict !== "better");
  if (unbeaten.length === 0) {
    const ratio = describeRatio(compare(best, others[0]!), `that of ${others[0]!.name}`);
    return { best, median: formatMedian(best), ratio };
  }
  const names = formatNames(
    [best, ...unbeaten].map((item) => `${item.name} (${formatMedian(item)})`),
  );
  const inconclusive = unbeaten
    .map((item) => ({ ...compare(best, item), name: item.name }))
    .filter((item) => item.verdict !== "equivalent");
  if (inconclusive.length > 0) {
    return { tie: `is inconclusive between ${names}: ${describeRunsNeeded(inconclusive)}` };
  }
  return { tie: `is shared by ${names}, which are ${EQUIVALENT}` };
}

/**
 * Returns the measured stale fraction, or the predicted one if that is above the measured interval.
 */
function estimateStaleFraction(row: QuorumRow): number {
  const predicted = row.predictedStaleFraction ?? 0;
  return predicted > row.staleReadInterval[1] ? predicted : row.staleReadFraction!;
}
