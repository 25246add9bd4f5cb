// The note shown below a store's name in a table when some of the store's values are unusable.

import type { Group } from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { METRICS } from "../../analysis/metrics/metrics.ts";
import { summarizeProblems } from "../../analysis/problems.ts";
import { listFixes } from "../../text/advice.ts";
import { listShownMetrics } from "../../text/quorum/simulated-values.ts";
import { labelProblems } from "../../text/wrong-work.ts";
import { html, type Markup } from "./markup.ts";

/** Returns undefined if there is no problem. */
export function renderProblemNote(
  runs: Pick<Group, "subject" | "rows" | "failed">,
  metrics: readonly Metric[] = METRICS,
): Markup | undefined {
  const problems = summarizeProblems(runs, listShownMetrics(runs.rows, metrics));
  const note = labelProblems(problems, "Unusable: ");
  if (problems.length === 0) return undefined;
  const fixes = listFixes(problems, runs.subject.measuredBy).map(
    (fix) => html` <small>${fix}</small>`,
  );
  return html`<small class="failed">${note}</small>${fixes}`;
}
