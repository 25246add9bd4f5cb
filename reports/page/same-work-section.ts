// The top of a report that runs the same workload on a mix of engines, clusters and external
// databases: the conclusion, and one table with each store's performance and the failures in which
// it may lose data. The table has few columns so that it fits on a phone.

import { lossOf } from "../analysis/acknowledgements.ts";
import { type Group, type Spread, spread } from "../analysis/groups.ts";
import { rateOf, rowClock, settledRateOf, totalLatency } from "../analysis/latencies.ts";
import { SPEED_METRICS } from "../analysis/problems.ts";
import type { MixedAnswer } from "../analysis/same-work.ts";
import { rankingFigure, type SetVerdict } from "../analysis/verdict.ts";
import type { Row } from "../model/result.ts";
import { ABSENT, formatCount, formatNanoseconds, formatRate } from "../text/format.ts";
import { mixText } from "./answer-section.ts";
import { html, type Markup, subjectName } from "./markup.ts";
import { problemNote } from "./problem-note.ts";

export function sameWorkSection({ text, notes, works }: MixedAnswer, cores: number): Markup {
  const isTitled = works.length > 1;
  const bodies = works.map((work) => workBody(work, isTitled));
  const clock = works.some(({ set }) => set.open) ? "Response time, p99" : "p99";
  return html`<div class="verdict" id="verdict"><p class="answer">${text}</p>
<div class="scroll" tabindex="0"><table class="overview works" id="overview">
<thead><tr><th>Store</th><th class="n">Operations/s</th><th class="n">${clock}</th>
<th>Loses acknowledged writes if</th></tr></thead>${bodies}</table></div>
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}
<p class="legend-text">${legend(works, cores)}</p></div>`;
}

function workBody({ set, places }: SetVerdict, isTitled: boolean): Markup {
  const figure = (group: Group) => rankingFigure(set, group)?.median ?? 0;
  const groups = set.groups.toSorted((a, b) => {
    return set.open ? figure(a) - figure(b) : figure(b) - figure(a);
  });
  const [first = []] = places;
  const highest = Math.max(...groups.map((group) => spread(group.rows.map(rateOf))?.median ?? 0));
  const rows = groups.map((group) => {
    const isFirst = first.some((ranked) => ranked.group === group);
    return storeRow(group, isFirst && first.length === 1, highest);
  });
  const title = isTitled
    ? html`<tr><th colspan="4" scope="rowgroup">${set.title}
<small>${mixText(set)}</small></th></tr>`
    : undefined;
  return html`<tbody>${title}${rows}</tbody>`;
}

/** @param highest the highest throughput of all stores, which gets the full-width bar */
function storeRow(group: Group, isFastest: boolean, highest: number): Markup {
  const { subject, rows } = group;
  const first = rows[0]!;
  const mark = isFastest ? html` <span class="mark best">fastest</span>` : undefined;
  const p99 = spread(rows.map((row) => totalLatency(row)[rowClock(row)]?.p99));
  const rate = spread(rows.map(rateOf));
  const percent = Math.max(1, Math.round((100 * (rate?.median ?? 0)) / highest) || 1);
  const bar = html`<span class="share c${subject.slot}" style="width:${percent}%"></span>`;
  const settled = spread(rows.map(settledRateOf))?.median;
  const later =
    settled === undefined
      ? undefined
      : html`<small class="range">${formatRate(settled)} with compaction</small>`;
  return html`<tr><th scope="row">${subjectName(subject)}${mark}
<small>${copiesOf(first)}</small>${problemNote(group, SPEED_METRICS)}</th>
${rangeCell(rate, formatRate, html`${later}${bar}`)}${rangeCell(p99, formatNanoseconds)}
<td class="t">${lossOf(first) ?? ABSENT}${seenLost(rows)}</td></tr>`;
}

function copiesOf({ cluster }: Row): string {
  const copies = cluster?.n ?? 1;
  return copies === 1 ? "1 copy" : `${copies} copies`;
}

function rangeCell(
  figure: Spread | undefined,
  format: (value: number) => string,
  bar?: Markup,
): Markup {
  if (figure === undefined) return html`<td>${ABSENT}</td>`;
  const range =
    figure.count > 1
      ? html`<small class="range">${format(figure.min)}–${format(figure.max)}</small>`
      : undefined;
  return html`<td>${format(figure.median)}${range}${bar}</td>`;
}

/**
 * Renders the lost writes and stale reads observed in these runs. Renders nothing for a store whose
 * reads were not checked.
 */
function seenLost(rows: readonly Row[]): Markup | undefined {
  const sum = (of: (row: Row) => number | undefined) => {
    return rows.reduce((total, row) => total + (of(row) ?? 0), 0);
  };
  const gone = sum(({ staleness }) => staleness?.gone);
  const stale = sum(({ staleness }) => staleness?.staleReads);
  const seen = [
    ...(gone > 0 ? [`${formatCount(gone)} lost in these runs`] : []),
    ...(stale > 0 ? [`${formatCount(stale)} stale reads`] : []),
  ];
  return seen.length === 0 ? undefined : html`<small class="range">${seen.join(", ")}</small>`;
}

function legend(works: readonly SetVerdict[], cores: number): string {
  const rows = works.flatMap(({ set }) => set.groups.flatMap((group) => group.rows));
  const [first] = works as [SetVerdict];
  const isHere = rows.some(({ target }) => target === "processes");
  const here = `The cluster nodes shared this machine's ${cores} cores with the load generator.`;
  return [
    "Each cell shows the median over the runs, with the min–max range below it.",
    ...(works.length === 1
      ? [`All stores ran with ${first.set.conditions.replaceAll(" · ", ", ")}.`]
      : []),
    "The data loss column assumes that each server runs on its own machine.",
    ...(isHere ? [here] : []),
  ].join(" ");
}
