// The top of a report that runs the same workload on a mix of engines, clusters and external
// databases: the conclusion, and one table with each store's performance and the failures in which
// it may lose data. The table has few columns so that it fits on a phone.

import { computeSpread, type Group } from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import {
  getRowClock,
  getRowRate,
  getSettledRate,
  getTotalLatencies,
} from "../../analysis/metrics/latencies.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { LOST_WRITES, OPS_PER_SEC, P99 } from "../../analysis/metrics/metrics.ts";
import { sumMetric } from "../../analysis/metrics/summary.ts";
import { SPEED_METRICS } from "../../analysis/problems.ts";
import { describeWriteLossCondition } from "../../analysis/quorum/acknowledgements.ts";
import { type SetVerdict, summarizeRankingMetric } from "../../analysis/verdict.ts";
import { ABSENT, formatCount, formatNanoseconds, formatRate } from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { describeOperationMix } from "../../text/names/workload-names.ts";
import type { MixedStoreSummary } from "../../text/quorum/mixed-stores.ts";
import { labelSettledRate } from "../../text/unreclaimed-text.ts";
import { renderDriverShare } from "../html/driver-share-markup.ts";
import { html, type Markup, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderRange } from "../html/range.ts";
import { type PageRow, type RowGroup, renderTable } from "../html/table.ts";

export function renderSameWorkloadSection(
  { text, notes, workloads }: MixedStoreSummary,
  cores: number,
  alerts?: Markup,
): Markup {
  const isTitled = workloads.length > 1;
  const rows = workloads.map((workload) => buildWorkloadRows(workload, isTitled));
  const latencyTitle = workloads.some(({ set }) => set.open) ? "Response time, p99" : "p99";
  const head = ["Store", "Operations/s", latencyTitle, "Loses acknowledged writes if"];
  return html`<div class="verdict" id="verdict"><p class="answer">${text}</p>${alerts}
${renderTable({ class: "overview works", id: "overview", head, rows, textColumns: [0, 3] })}
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}
<p class="legend-text">${formatLegend(workloads, cores)}</p></div>`;
}

function buildWorkloadRows({ set, places }: SetVerdict, isTitled: boolean): RowGroup {
  const getMedian = (group: Group) => summarizeRankingMetric(set, group)?.median ?? 0;
  const groups = set.groups.toSorted((a, b) => {
    return set.open ? getMedian(a) - getMedian(b) : getMedian(b) - getMedian(a);
  });
  const [first = []] = places;
  const highest = Math.max(
    ...groups.map((group) => computeSpread(group.rows.map(getRowRate))?.median ?? 0),
  );
  const rows = groups.map((group) => {
    const isFirst = first.some((ranked) => ranked.group === group);
    return buildStoreRow(group, isFirst && first.length === 1, highest);
  });
  const heading = html`${set.title} <small>${describeOperationMix(set)}</small>`;
  return isTitled ? { heading, rows } : { rows };
}

/** @param highest the highest throughput of all stores, which gets the full-width bar */
function buildStoreRow(group: Group, isFastest: boolean, highest: number): PageRow {
  const { subject, rows } = group;
  const first = rows[0]!;
  const mark = isFastest ? html` <span class="mark best">fastest</span>` : undefined;
  const p99 = computeSpread(rows.map((row) => getTotalLatencies(row)[getRowClock(row)]?.p99));
  const rate = computeSpread(rows.map(getRowRate));
  const percent = Math.max(1, Math.round((100 * (rate?.median ?? 0)) / highest) || 1);
  const bar = html`<span class="share c${subject.slot}" style="width:${percent}%"></span>`;
  const rateWithCompaction = computeSpread(rows.map(getSettledRate))?.median;
  const settled = rateWithCompaction && labelSettledRate(formatRate(rateWithCompaction), rows);
  const compactionNote = settled ? html`<small class="range">${settled}</small>` : undefined;
  const driver = (metric: Metric) => renderDriverShare(findDriverShare(rows, metric));
  const rateCell = renderRange(
    rate,
    formatRate,
    html`${driver(OPS_PER_SEC)}${compactionNote}${bar}`,
  );
  const lossCondition = describeWriteLossCondition(first) ?? ABSENT;
  const name = html`${renderSubjectName(subject)}${mark}
<small>${describeCopies(first)}</small>${renderProblemNote(group, SPEED_METRICS)}`;
  const losses = html`${lossCondition}${renderObservedAnomalies(rows)}`;
  return [name, rateCell, renderRange(p99, formatNanoseconds, driver(P99)), losses];
}

function describeCopies({ cluster }: Row): string {
  const copies = cluster?.n ?? 1;
  return copies === 1 ? "1 copy" : `${copies} copies`;
}

/**
 * Renders the lost writes and stale reads observed in these runs. Renders nothing for a store whose
 * reads were not checked.
 */
function renderObservedAnomalies(rows: readonly Row[]): Markup | undefined {
  const lostWrites = sumMetric(rows, LOST_WRITES);
  const stale = sum(rows, ({ staleness }) => staleness?.staleReads ?? 0);
  const seen = [
    ...(lostWrites > 0
      ? [`${formatCount(lostWrites)} acknowledged writes lost in these runs`]
      : []),
    ...(stale > 0 ? [`${formatCount(stale)} stale reads`] : []),
  ];
  return seen.length === 0 ? undefined : html`<small class="range">${seen.join(", ")}</small>`;
}

function formatLegend(workloads: readonly SetVerdict[], cores: number): string {
  const rows = workloads.flatMap(({ set }) => set.groups.flatMap((group) => group.rows));
  const [first] = workloads as [SetVerdict];
  const hasLocalNodes = rows.some(({ target }) => target === "processes");
  const sharedCores = `this machine's ${cores} cores`;
  const sharedCoresNote = `The cluster nodes shared ${sharedCores} with the load generator.`;
  return [
    "Each cell shows the median over the runs, with the min–max range below it.",
    ...(workloads.length === 1
      ? [`All stores ran with ${first.set.conditionList.join(", ")}.`]
      : []),
    "The data loss column assumes that each server runs on its own machine.",
    ...(hasLocalNodes ? [sharedCoresNote] : []),
  ].join(" ");
}
