// The note shown below a store's name in a table when some of the store's values are unusable.

import { METRICS } from "../analysis/metrics.ts";
import { describeProblems } from "../analysis/problems.ts";
import { listShownMetrics } from "../text/simulated-values.ts";
import { labelProblems } from "../text/wrong-work.ts";
import { html, type Markup } from "./markup.ts";

/** Takes the arguments of `describeProblems`. Returns undefined if there is no problem. */
export function renderProblemNote(
  ...[runs, metrics = METRICS]: Parameters<typeof describeProblems>
): Markup | undefined {
  const text = describeProblems(runs, listShownMetrics(runs.rows, metrics));
  const note = labelProblems(text, "Unusable: ");
  return text === "" ? undefined : html`<small class="failed">${note}</small>`;
}
