// The parts of a result's page that show a study: the first screen of its report, its rankings
// with short names, and the code that its author included.

import { markSubjects } from "../../analysis/bindings.ts";
import { buildComparisonSets, listReportSubjects, type Subject } from "../../analysis/groups.ts";
import { omitComputedRows } from "../../analysis/metrics/computed.ts";
import { findSweeps, type Sweep } from "../../analysis/sweeps.ts";
import { formatCountWithNoun } from "../../format.ts";
import type { Result } from "../../model/result.ts";
import { html, type Markup, renderPanel } from "../../page/html/markup.ts";
import { renderRecoverySection } from "../../page/sections/recovery-section.ts";
import { renderStepSection } from "../../page/sections/step-section.ts";
import { formatSettingValues } from "../../page/sections/study-charts.ts";
import { renderStudySection } from "../../page/sections/study-section.ts";
import { shortenStoreNames } from "../../text/names/store-names.ts";
import { stateSetVerdict } from "../../text/verdict-text.ts";
import { buildRanking, markExternal } from "./summary.ts";

/** Returns undefined unless the result is a study. It charts only what the site has kept. */
export function buildSiteStudy(result: Result) {
  const measured = omitComputedRows(result);
  const subjects = shortenStoreNames(listReportSubjects([measured], [""])).map((subject) => {
    return { ...subject, name: formatSettingValues(subject.name) };
  });
  const marked = markSubjects(subjects).map((subject) => {
    return { ...subject, name: markExternal(subject.name, [...subject.rows]) };
  });
  const verdicts = buildComparisonSets([measured], marked).map(stateSetVerdict);
  const swept = subjects.length > 0 ? subjects : listReportSubjects([result], [""]);
  const section = renderStudySection([result], verdicts, findSweeps(swept).map(markExternalLines));
  if (section === undefined) return undefined;
  const rankings = buildComparisonSets([measured], subjects).map((set) => {
    return { title: set.title, ranking: buildRanking(result, set) };
  });
  return {
    ...section,
    rankings: rankings.filter(({ ranking }) => ranking.stores.length > 0),
    fullNames: renderFullNames(subjects),
  };
}

/** Returns undefined unless the result ran a workload file. */
export function renderSiteSteps(result: Result): Markup | undefined {
  return renderStepSection(buildSiteSets(result));
}

/** Returns undefined unless a run had an outage. */
export function renderSiteRecovery(result: Result): Markup | undefined {
  return renderRecoverySection(buildSiteSets(result), false);
}

function buildSiteSets(result: Result) {
  const measured = [omitComputedRows(result)];
  const subjects = markSubjects(shortenStoreNames(listReportSubjects(measured, [""]))).map(
    (subject) => {
      return { ...subject, name: markExternal(subject.name, [...subject.rows]) };
    },
  );
  return buildComparisonSets(measured, subjects);
}

function markExternalLines(sweep: Sweep): Sweep {
  const lines = sweep.lines.map((line) => {
    const rows = line.points.flatMap((point) => [...point.rows, ...point.failed]);
    const suffix = markExternal("", rows);
    return { ...line, label: line.label + suffix, suffix };
  });
  return { ...sweep, lines };
}

/** Short names omit the settings that the stores share, which a reader of the page still needs. */
function renderFullNames(subjects: readonly Subject[]): Markup | undefined {
  const shortened = subjects.filter(({ name, store }) => name !== store);
  if (shortened.length === 0) return undefined;
  const items = shortened.map(({ name, store }) => html`<dt>${name}</dt><dd>${store}</dd>`);
  return renderPanel("full-names", "Settings", "of each store", html`<dl>${items}</dl>`);
}

/** The code is escaped like all text of a result, so a browser never runs it. */
export function renderCodeSection({ modules = [] }: Result): Markup | undefined {
  const panels = modules.flatMap(({ path, code }, i) => {
    if (code === undefined) return [];
    const lines = formatCountWithNoun(code.trimEnd().split("\n").length, "line");
    return [renderPanel(`code-${i + 1}`, path, lines, html`<pre><code>${code}</code></pre>`)];
  });
  if (panels.length === 0) return undefined;
  return html`<section id="code"><h2>Code</h2>
<p class="legend-text">The author included these files. A repeat runs them only with
<code>--allow-code</code>, so read them first.</p>${panels}</section>`;
}
