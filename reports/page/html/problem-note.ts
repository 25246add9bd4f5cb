// The note shown below a store's name in a table when some of the store's values are unusable.

import { METRICS } from "../../analysis/metrics/metrics.ts";
import { type describeProblems, listFixes, summarizeProblems } from "../../analysis/problems.ts";
import { listShownMetrics } from "../../text/quorum/simulated-values.ts";
import { labelProblems } from "../../text/wrong-work.ts";
import { html, type Markup } from "./markup.ts";

/** Takes the arguments of `describeProblems`. Returns undefined if there is no problem. */
export function renderProblemNote(
  ...[runs, metrics = METRICS]: Parameters<typeof describeProblems>
): Markup | undefined {
  const problems = summarizeProblems(runs, listShownMetrics(runs.rows, metrics));
  const note = labelProblems(problems, "Unusable: ");
  if (problems.length === 0) return undefined;
  const fixes = listFixes(problems).map((fix) => html` <small>${fix}</small>`);
  return html`<small class="failed">${note}</small>${fixes}`;
}
