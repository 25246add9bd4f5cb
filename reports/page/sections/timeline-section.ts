// The first screen of a report with faults: what the faults did, in one sentence and over time. The
// set that suffered most is shown, and the other sets are folded.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { ERRORS, LOST_WRITES, STALE_READS } from "../../analysis/metrics/metrics.ts";
import { readShownValue } from "../../analysis/metrics/summary.ts";
import type { Result } from "../../model/result.ts";
import type { Note } from "../../model/row/row-notes.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import { describeFaultSurvival, nameFaultySet, summarizeFaultDamage } from "../../text/survival.ts";
import type { LineChart } from "../chart-spec.ts";
import { renderChart, renderRunControl } from "../charts/chart-markup.ts";
import { type Detail, thinSet } from "../charts/thinning.ts";
import { createTimelineCharts } from "../charts/timeline-charts.ts";
import { renderDetail, renderHeadline } from "../html/headline.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { summarizeClaimVerdicts } from "./claims-section.ts";
import { renderAlerts } from "./notes-section.ts";
import { hasOwnClaims, hasStoredAnswer } from "./study-section.ts";

interface Timeline {
  readonly markup: Markup;
  readonly charts: readonly LineChart[];
  /** False if it follows a stored answer. Otherwise it has the headline and the alerts. */
  readonly isFirst: boolean;
}

/** Returns undefined unless a set has faults and intervals. */
export function renderTimelineSection(
  results: readonly Result[],
  sets: readonly ComparisonSet[],
  notes: readonly Note[],
  detail: Detail,
): Timeline | undefined {
  const faulty = sets.filter(({ groups }) => groups[0]!.rows[0]!.faults?.length);
  const floorNs = Math.max(1, ...results.map(({ environment }) => environment.clockStepNs));
  const [first, ...others] = faulty
    .toSorted(compareDamage)
    .slice(0, detail.charts === "all" ? undefined : 1)
    .map((set) => ({ set, charts: createTimelineCharts(thinSet(set, detail), floorNs) }))
    .filter(({ charts }) => charts.length > 0);
  if (first === undefined) return undefined;
  const isFirst = !results.some(hasStoredAnswer);
  const claims = hasOwnClaims(results) ? `${summarizeClaimVerdicts(results)} ` : "";
  const damage = summarizeFaultDamage(faulty, faulty.length < sets.length);
  const beside = html`${renderDetail(describeSet(first.set, faulty))}${renderAlerts(notes)}`;
  const heading = isFirst
    ? html`${renderHeadline(claims + damage, [], beside)}
<h2 class="visually-hidden">Time line</h2>`
    : html`<h2>Time line</h2>`;
  const panels = others.map(({ set, charts }) => {
    const body = html`${renderDetail(describeSet(set, [set]))}${renderCharts(set, charts)}`;
    return renderPanel(`${set.id}-timeline`, nameFaultySet(set), "time line", body);
  });
  const markup = html`<div class="verdict" id="timeline">${heading}
${renderCharts(first.set, first.charts)}${panels}</div>`;
  return { markup, charts: [first, ...others].flatMap(({ charts }) => charts), isFirst };
}

/** Sorts by lost writes, then by stale reads, and then by errors, the most first. */
function compareDamage(a: ComparisonSet, b: ComparisonSet): number {
  const differences = [LOST_WRITES, STALE_READS, ERRORS].map((metric) => {
    const [left, right] = [a, b].map(({ groups }) => {
      return Math.max(...groups.map(({ rows }) => readShownValue(rows, metric) ?? 0));
    });
    return right! - left!;
  });
  return differences.find((difference) => difference !== 0) ?? 0;
}

/** Says to which of several sets the values belong. */
function describeSet(set: ComparisonSet, all: readonly ComparisonSet[]): string {
  const survival = describeFaultSurvival(set) ?? "";
  return all.length === 1 || survival === "" ? survival : `In ${nameFaultySet(set)}: ${survival}`;
}

function renderCharts(set: ComparisonSet, charts: readonly LineChart[]): Markup {
  const captionId = `${set.id}-timeline-text`;
  const hasWarmup = charts[0]!.series.some(({ warmupEnd }) => warmupEnd !== undefined);
  const rendered = charts.map((chart) => renderChart(chart, { sharedId: captionId }, false));
  return html`<div class="charts">${rendered}</div>${renderRunControl(charts)}
<p class="legend-text" id="${captionId}">${labelWorkload(set.title)}: ${set.conditions}.
Each point is at the end of its interval.${hasWarmup ? " Shaded: the warm-up." : ""}</p>`;
}
