// The first screen of a study, which is a result with claims or with a swept setting. It says
// whether the claims hold, or else which store wins, and has the charts that show it. Reports and
// the pages of a site both use it.

import type { Sweep } from "../../analysis/sweeps.ts";
import { isDerivedClaim } from "../../model/claims.ts";
import type { Result } from "../../model/result.ts";
import { nameWorkload } from "../../text/names/workload-names.ts";
import { describeFaultSurvival } from "../../text/survival.ts";
import type { StatedVerdict } from "../../text/verdict-text.ts";
import type { ChartSpec } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { renderClaimsHeadline } from "./claims-section.ts";
import { createStudyCharts } from "./study-charts.ts";
import { renderSweepHeadline } from "./sweep-headline.ts";

interface StudySection {
  readonly markup: Markup;
  readonly charts: readonly ChartSpec[];
}

/** Whether `choose`, `start` or `quorum` stored a recommendation in the result. */
export function hasStoredAnswer({ choices, answer }: Result): boolean {
  return (choices ?? answer) !== undefined;
}

/** Whether an experiment made claims. Every repeat also has claims about its original. */
export function hasOwnClaims(results: readonly Result[]): boolean {
  return results.some(({ claims = [] }) => !claims.every(isDerivedClaim));
}

/**
 * Returns undefined unless the results are a study. A stored recommendation, or what survived a
 * fault, answers the reader's question better than a sweep does.
 *
 * @param allMetrics the charts of the sweeps with a selectable metric, which are folded
 */
export function renderStudySection(
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
  sweeps: readonly Sweep[],
  allMetrics?: Markup,
  alerts?: Markup,
): StudySection | undefined {
  if (results.some(hasStoredAnswer)) return undefined;
  const sets = verdicts.map(({ set }) => set);
  const claims = hasOwnClaims(results) ? results.flatMap((result) => result.claims ?? []) : [];
  const isSweep =
    sweeps.length > 0 &&
    sets.length > 0 &&
    sets.every((set) => describeFaultSurvival(set) === undefined);
  if (claims.length === 0 && !isSweep) return undefined;
  const headline =
    claims.length > 0
      ? renderClaimsHeadline(results, alerts)
      : renderSweepHeadline(verdicts, sweeps, alerts);
  const { charts, captions } = createStudyCharts(sweeps, sets, claims);
  const rendered = charts.map((chart, i) => renderChart(chart, captions[i]!, false));
  const panel =
    allMetrics && renderPanel("all-metrics", "Other metrics", "in the same charts", allMetrics);
  const markup = html`<div class="verdict study" id="verdict">${headline}
<h2 class="visually-hidden">Charts of the study</h2>
${rendered.length === 0 ? undefined : html`<div class="charts">${rendered}</div>`}
${renderWorkloadNote(verdicts)}${panel}</div>`;
  return { markup, charts };
}

/** With several workloads, the titles and labels of the charts name them. */
function renderWorkloadNote(verdicts: readonly StatedVerdict[]): Markup | undefined {
  const sets = verdicts.map(({ set }) => set);
  if (new Set(sets.map(({ benchmark }) => benchmark)).size !== 1) return undefined;
  // The measured mix varies a little between sets, so it is taken over all of them.
  const { description } = nameWorkload({ ...sets[0]!, groups: sets.flatMap((set) => set.groups) });
  const lists = sets.map(({ conditionList }) => [description, ...conditionList]);
  const shared = lists[0]!.filter((text) => text && lists.every((list) => list.includes(text)));
  return html`<p class="legend-text">Measured with ${shared.join(", ")}.</p>`;
}
