// The section that gives the outcome of each outage, in a report and on a site.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { selectOutageRuns, variesRepairSwitches } from "../../analysis/quorum/recovery.ts";
import type { Row } from "../../model/result.ts";
import {
  describeSimulatedRecovery,
  type OutageSummary,
  summarizeOutages,
} from "../../text/quorum/outage-text.ts";
import { html, type Markup, renderNote } from "../html/markup.ts";

/**
 * Returns undefined if no run had an outage.
 *
 * @param hasCharts whether the page has a panel with charts for each set
 */
export function renderRecoverySection(
  sets: readonly ComparisonSet[],
  hasCharts: boolean,
): Markup | undefined {
  const affected = sets.filter((set) => listRows(set).some((row) => row.recovery?.outages.length));
  if (affected.length === 0) return undefined;
  const parts = affected.map(({ id, title, groups }) => {
    const others = groups.flatMap((group) => {
      const shown = selectOutageRuns(group);
      const rows = group.rows.filter((row) => !shown.includes(row));
      return summarizeOutages(group, rows);
    });
    const folded = html`<details class="figures"><summary>Other runs, with the same outcomes
</summary>${renderSummaries(others)}</details>`;
    const link = html` · <a href="#${id}-stack">charts of latency, hints and repairs over time</a>`;
    return html`<p><b>${title}</b>${hasCharts ? link : ""}</p>
${renderSummaries(groups.flatMap((group) => summarizeOutages(group)))}
${others.length > 0 ? folded : ""}`;
  });
  return html`<section id="recovery"><h2>Recovery from faults</h2>
${parts}${renderNote(describeSimulatedRecovery(affected.flatMap(listRows)))}</section>`;
}

/** Returns the section either first, if it answers the experiment's question, or second. */
export function placeRecoverySection(
  sets: readonly ComparisonSet[],
  hasCharts: boolean,
): (Markup | undefined)[] {
  const section = renderRecoverySection(sets, hasCharts);
  return variesRepairSwitches(sets.flatMap(listRows)) ? [section] : [undefined, section];
}

function listRows({ groups }: ComparisonSet): Row[] {
  return groups.flatMap(({ rows }) => rows);
}

function renderSummaries(summaries: readonly OutageSummary[]): Markup {
  const items = summaries.map(({ name, text }) => html`<li><b>${name}:</b> ${text}</li>`);
  return html`<ul class="reasons">${items}</ul>`;
}
