// The top of a report that runs the same workload on a mix of engines, clusters and external
// databases: the conclusion, and one table with each store's performance and the failures in which
// it may lose data. The table has few columns so that it fits on a phone.

import { describeWriteLossCondition } from "../analysis/acknowledgements.ts";
import { computeSpread, type Group, type Spread } from "../analysis/groups.ts";
import {
  getRowClock,
  getRowRate,
  getSettledRate,
  getTotalLatencies,
} from "../analysis/latencies.ts";
import { SPEED_METRICS } from "../analysis/problems.ts";
import { type SetVerdict, summarizeRankingMetric } from "../analysis/verdict.ts";
import { ABSENT, formatCount, formatNanoseconds, formatRate } from "../format.ts";
import type { Row } from "../model/result.ts";
import type { MixedStoreSummary } from "../text/mixed-stores.ts";
import { describeOperationMix } from "../text/workload-names.ts";
import { html, type Markup, renderSubjectName } from "./markup.ts";
import { renderProblemNote } from "./problem-note.ts";

export function renderSameWorkloadSection(
  { text, notes, workloads }: MixedStoreSummary,
  cores: number,
): Markup {
  const isTitled = workloads.length > 1;
  const bodies = workloads.map((workload) => renderWorkloadBody(workload, isTitled));
  const latencyTitle = workloads.some(({ set }) => set.open) ? "Response time, p99" : "p99";
  return html`<div class="verdict" id="verdict"><p class="answer">${text}</p>
<div class="scroll" tabindex="0"><table class="overview works" id="overview">
<thead><tr><th>Store</th><th class="n">Operations/s</th><th class="n">${latencyTitle}</th>
<th>Loses acknowledged writes if</th></tr></thead>${bodies}</table></div>
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}
<p class="legend-text">${formatLegend(workloads, cores)}</p></div>`;
}

function renderWorkloadBody({ set, places }: SetVerdict, isTitled: boolean): Markup {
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
    return renderStoreRow(group, isFirst && first.length === 1, highest);
  });
  const title = isTitled
    ? html`<tr><th colspan="4" scope="rowgroup">${set.title}
<small>${describeOperationMix(set)}</small></th></tr>`
    : undefined;
  return html`<tbody>${title}${rows}</tbody>`;
}

/** @param highest the highest throughput of all stores, which gets the full-width bar */
function renderStoreRow(group: Group, isFastest: boolean, highest: number): Markup {
  const { subject, rows } = group;
  const first = rows[0]!;
  const mark = isFastest ? html` <span class="mark best">fastest</span>` : undefined;
  const p99 = computeSpread(rows.map((row) => getTotalLatencies(row)[getRowClock(row)]?.p99));
  const rate = computeSpread(rows.map(getRowRate));
  const percent = Math.max(1, Math.round((100 * (rate?.median ?? 0)) / highest) || 1);
  const bar = html`<span class="share c${subject.slot}" style="width:${percent}%"></span>`;
  const rateWithCompaction = computeSpread(rows.map(getSettledRate))?.median;
  const compactionNote =
    rateWithCompaction === undefined
      ? undefined
      : html`<small class="range">${formatRate(rateWithCompaction)} with compaction</small>`;
  const rateCell = renderRangeCell(rate, formatRate, html`${compactionNote}${bar}`);
  const lossCondition = describeWriteLossCondition(first) ?? ABSENT;
  return html`<tr><th scope="row">${renderSubjectName(subject)}${mark}
<small>${describeCopies(first)}</small>${renderProblemNote(group, SPEED_METRICS)}</th>
${rateCell}${renderRangeCell(p99, formatNanoseconds)}
<td class="t">${lossCondition}${renderObservedAnomalies(rows)}</td></tr>`;
}

function describeCopies({ cluster }: Row): string {
  const copies = cluster?.n ?? 1;
  return copies === 1 ? "1 copy" : `${copies} copies`;
}

function renderRangeCell(
  values: Spread | undefined,
  format: (value: number) => string,
  bar?: Markup,
): Markup {
  if (values === undefined) return html`<td>${ABSENT}</td>`;
  const range =
    values.count > 1
      ? html`<small class="range">${format(values.min)}–${format(values.max)}</small>`
      : undefined;
  return html`<td>${format(values.median)}${range}${bar}</td>`;
}

/**
 * Renders the lost writes and stale reads observed in these runs. Renders nothing for a store whose
 * reads were not checked.
 */
function renderObservedAnomalies(rows: readonly Row[]): Markup | undefined {
  const sum = (read: (row: Row) => number | undefined) => {
    return rows.reduce((total, row) => total + (read(row) ?? 0), 0);
  };
  // `gone` counts the acknowledged writes that the store lost.
  const lostWrites = sum(({ staleness }) => staleness?.gone);
  const stale = sum(({ staleness }) => staleness?.staleReads);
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
      ? [`All stores ran with ${first.set.conditions.replaceAll(" · ", ", ")}.`]
      : []),
    "The data loss column assumes that each server runs on its own machine.",
    ...(hasLocalNodes ? [sharedCoresNote] : []),
  ].join(" ");
}
