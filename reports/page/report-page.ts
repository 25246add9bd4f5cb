// The report: one self-contained HTML file, for the screen and for print. It has three parts:
//
//  1. The conclusion with one summary table, followed by caveats. Faults begin with a time line.
//  2. The measurements of engines, then of clusters. Details are collapsed; only the overall
//     comparisons are expanded. No table or chart mixes engines and clusters, because most clusters
//     run in virtual time.
//  3. The methodology.

import { listAgeingStudies } from "../analysis/ageing.ts";
import { markSubjects } from "../analysis/bindings.ts";
import { withMedianChoices } from "../analysis/choice/stored-means.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  labelResults,
  listReportSubjects,
} from "../analysis/groups.ts";
import { omitComputedRows } from "../analysis/metrics/computed.ts";
import type { Metric } from "../analysis/metrics/metric.ts";
import { compareVariants } from "../analysis/variants.ts";
import { isVirtual } from "../analysis/verdict.ts";
import { formatCountWithNoun, formatDuration, formatInstant } from "../format.ts";
import { listResumeTimes } from "../model/published.ts";
import type { Result, Row } from "../model/result.ts";
import type { Note } from "../model/row/row-notes.ts";
import { describeCoreScaling } from "../text/core-scaling.ts";
import { shortenStoreNames } from "../text/names/store-names.ts";
import { isCritical, listNotes } from "../text/notes.ts";
import {
  type ConsistencySummary,
  summariseConsistency,
} from "../text/quorum/consistency-summary.ts";
import { isClusterSet } from "../text/quorum/level-grid.ts";
import { type StatedVerdict, stateSetVerdict } from "../text/verdict-text.ts";
import type { ChartSpec } from "./chart-spec.ts";
import { createMetricBarChart } from "./charts/charts.ts";
import { chooseDetailLevel, type Detail, describeOmittedDetail } from "./charts/thinning.ts";
import { renderExplanationSection } from "./explanation/explanation-section.ts";
import { html, type Markup, renderList, renderPanel } from "./html/markup.ts";
import { type ComparedResults, renderOpening } from "./opening.ts";
import { renderHtmlPage, renderPageHeader } from "./page.ts";
import { renderAgeingSection } from "./sections/ageing-section.ts";
import { areSimulations, deferToRaces, findChoiceForSet } from "./sections/answer-section.ts";
import {
  createCompareChart,
  renderChangesSection,
  renderCompareSection,
} from "./sections/comparisons.ts";
import { renderCostTable } from "./sections/cost-table.ts";
import { renderEngineStatistics } from "./sections/engine-statistics.ts";
import { renderLibraries } from "./sections/library-section.ts";
import { renderMemorySections } from "./sections/memory-section.ts";
import { renderMethodSection } from "./sections/method-section.ts";
import { renderModelTable } from "./sections/model-section.ts";
import { renderAlerts, renderOtherNotes } from "./sections/notes-section.ts";
import { placeRecoverySection } from "./sections/recovery-section.ts";
import { renderSetSection } from "./sections/set-section.ts";
import { renderStepSection } from "./sections/step-section.ts";
import { renderSweepSection } from "./sections/sweep-section.ts";
import { renderTimelineSection } from "./sections/timeline-section.ts";
import { deferToEffects } from "./sections/variant-section.ts";

export interface ReportOptions {
  /** Title of the page. Defaults to the result's title, or "Comparison of N results". */
  readonly title?: string;
  /** One label per result, in the same order. Defaults to each result's title and start time. */
  readonly labels?: readonly string[];
}

/**
 * Renders the report of one result, or the comparison of several, as an HTML document.
 *
 * @param results at least one.
 * @throws ReportError REPORT_HISTOGRAM when a histogram in a result cannot be decoded.
 */
export function reportHtml(results: readonly Result[], options: ReportOptions = {}): string {
  const { title, body, charts, studyCharts } = buildReportParts(results, options);
  return renderHtmlPage(title, body, [...studyCharts, ...charts], results.some(hasExplanations));
}

function hasExplanations({ explanations = [] }: Result): boolean {
  return explanations.length > 0;
}

/** Returns the charts of the report in page order. @throws ReportError as `reportHtml` does */
export function reportCharts(results: readonly Result[]): readonly ChartSpec[] {
  return buildReportParts(results, {}).charts;
}

/**
 * Returns the charts of one metric: a line chart per swept setting or, if no setting was swept, a
 * bar chart per comparison set.
 */
export function createMetricCharts(result: Result, metric: Metric): readonly ChartSpec[] {
  const measured = omitComputedRows(result);
  const labels = labelResults([result]);
  const subjects = markSubjects(shortenStoreNames(listReportSubjects([measured], labels)));
  const swept = measured.rows.length > 0 ? subjects : listReportSubjects([result], labels);
  const { charts } = renderSweepSection(swept, [metric]);
  if (charts.length > 0) return charts;
  return buildComparisonSets([measured], subjects).flatMap(
    (set) => createMetricBarChart(set, metric) ?? [],
  );
}

/** Rows that were calculated from a model, rather than measured, get a separate section. */
function buildReportParts(all: readonly Result[], options: ReportOptions) {
  const labels = labelResults(all, options.labels);
  const compared = compareResults(all, labels);
  const { results, subjects, sets, clusterVerdicts, engineVerdicts } = compared;
  const detail = chooseDetailLevel(sets);
  const notes = listNotes(results, labels);
  const explained = renderExplanationSection(all, labels);
  const context = { results, labels, detail, panelIds: explained?.panelIds };
  const timeline = renderTimelineSection(results, sets, notes, detail);
  const studies = listAgeingStudies(results, sets);
  const ageing = renderAgeingSection(studies, renderAlerts(notes));
  const hasAlerts = timeline?.isFirst || studies.length > 0;
  const unshown = hasAlerts ? notes.filter((note) => !isCritical(note)) : notes;
  const opening = renderOpening(all, labels, compared, unshown, timeline?.isFirst === true);
  const engines = renderTargetSection("engines", "Engines", engineVerdicts, context);
  const memory = renderMemorySections(subjects, results[0]!.choices);
  const heading = getClustersTitle(clusterVerdicts);
  const leading = opening.quorumParts.map((part) => part?.markup);
  const clusters = renderTargetSection("clusters", heading, clusterVerdicts, context, leading);
  const { title = getReportTitle(results) } = options;
  const [recoveryAnswer, recovery] = placeRecoverySection(sets, detail.charts !== "none");
  const answers = timeline?.isFirst
    ? [timeline.markup, recoveryAnswer, opening.markup]
    : [recoveryAnswer, opening.markup, timeline?.markup];
  const body = html`<main>
${renderHeader(title, results, notes)}${ageing.markup}${answers}
${renderStepSection(sets)}${recovery}
${renderConsistencyChecks(results)}${renderOtherNotes(notes)}
${memory.markup}
${engines.markup}
${clusters.markup}${explained?.markup}
${renderThinningNote(describeOmittedDetail(detail))}
${renderMethodSection(results, labels)}
</main>`;
  const parts = [ageing, timeline, opening, ...opening.quorumParts, memory, engines, clusters];
  const charts = parts.flatMap((part) => part?.charts ?? []);
  return { title, body, charts, studyCharts: opening.studyCharts };
}

function compareResults(all: readonly Result[], labels: readonly string[]): ComparedResults {
  const results = all.map(omitComputedRows).map(withMedianChoices);
  const subjects = markSubjects(shortenStoreNames(listReportSubjects(results, labels)));
  const sets = buildComparisonSets(results, subjects);
  const effects = results.length === 1 ? compareVariants(results[0]!, subjects, sets) : undefined;
  const verdicts = sets.map(stateSetVerdict).map((verdict) => {
    return effects?.isWholeResult
      ? deferToEffects(verdict)
      : deferToRaces(verdict, results, labels);
  });
  const clusterVerdicts = verdicts.filter(({ set }) => isClusterSet(set));
  const engineVerdicts = verdicts.filter((verdict) => !clusterVerdicts.includes(verdict));
  return { results, subjects, sets, clusterVerdicts, engineVerdicts, effects };
}

function getClustersTitle(verdicts: readonly StatedVerdict[]): string {
  return areSimulated(verdicts) ? "Simulated clusters" : "Clusters";
}

function areSimulated(verdicts: readonly StatedVerdict[]): boolean {
  return verdicts.every(({ set }) => isVirtual(set.groups));
}

interface ReportContext {
  readonly results: readonly Result[];
  readonly labels: readonly string[];
  readonly detail: Detail;
  readonly panelIds: ReadonlyMap<Row, string> | undefined;
}

const SIMULATED_SET_TEXT =
  "Faults make operations fail or wait on purpose, so these values do not measure speed.";

/** Renders the whole section on engines, or the whole section on clusters. */
function renderTargetSection(
  id: "engines" | "clusters",
  title: string,
  verdicts: readonly StatedVerdict[],
  { results, labels, detail, panelIds }: ReportContext,
  leadingMarkup: readonly (Markup | undefined)[] = [],
): { readonly markup: Markup; readonly charts: readonly ChartSpec[] } {
  if (verdicts.length === 0 && leadingMarkup.every((each) => each === undefined))
    return { markup: html``, charts: [] };
  const sets = verdicts.map(({ set }) => set);
  // Latencies below the clock resolution are meaningless, and a log axis cannot show 0.
  const floorNs = Math.max(1, ...results.map((result) => result.environment.clockStepNs));
  const findChoice = (set: ComparisonSet) => {
    return results.length === 1 ? findChoiceForSet(results[0]!, set) : undefined;
  };
  const sections = verdicts.map((verdict) => {
    const shown = areSimulations(results)
      ? { ...verdict, text: SIMULATED_SET_TEXT, expectsErrors: true }
      : verdict;
    return renderSetSection(shown, findChoice(verdict.set), floorNs, detail, panelIds);
  });
  const cores = describeCoreScaling(sets).map((line) => html`<li>${line}</li>`);
  const compare = createCompareChart(verdicts, floorNs, detail.everyRun, id, (set) => {
    return findChoice(set) !== undefined;
  });
  const modelTable = renderModelTable(sets, id);
  const statistics = renderEngineStatistics(sets, id);
  const libraries = renderLibraries(sets, id);
  const markup = html`${renderChangesSection(sets, labels, id)}
<section id="${id}">
<h2>${title}</h2>
${cores.length === 0 ? undefined : html`<ul id="${id}-cores">${cores}</ul>`}
${leadingMarkup}
${sections.map((section) => section.markup)}
${renderCompareSection(compare)}${modelTable}${statistics}${renderCostTable(sets, id)}${libraries}
</section>`;
  const charts: ChartSpec[] = [
    ...sections.flatMap((section) => section.charts),
    ...(compare === undefined ? [] : [compare]),
  ];
  return { markup, charts };
}

function getReportTitle(results: readonly Result[]): string {
  const title =
    results.length === 1 ? results[0]!.title : `Comparison of ${results.length} results`;
  const isProvisional = results.some(({ merge }) => merge?.missingBlockCount);
  return isProvisional ? `${title} (provisional: shards are missing)` : title;
}

/** The explanations and most notes are below the first screen, so the header links to them. */
function renderHeader(title: string, results: readonly Result[], notes: readonly Note[]): Markup {
  const caveats = notes.filter((note) => !isCritical(note)).length;
  const first = results[0]!;
  const elapsedMs = Date.parse(first.finishedAt) - Date.parse(first.startedAt);
  const { cpuModel, cores, node, platform } = first.environment;
  const end =
    listResumeTimes(first).length > 0
      ? `${first.merge ? "in shards" : "resumed"}, finished ${formatInstant(first.finishedAt)}`
      : formatDuration(elapsedMs);
  const when = `${formatInstant(first.startedAt)}, ${end}`;
  const machine = `${cpuModel}, ${cores} cores, ${platform}, Node ${node.replace(/^v/, "")}`;
  const facts = results.length === 1 ? [when, machine].join(" · ") : undefined;
  const meta = results.some(hasExplanations)
    ? html`${facts && `${facts} · `}<a href="#explanations">Where the time goes</a>`
    : facts;
  if (caveats === 0) return renderPageHeader(title, meta);
  const count = formatCountWithNoun(caveats, "note");
  const link = html`<a class="caveats" href="#warnings">${count}</a>`;
  return renderPageHeader(title, html`${meta} ${link}`);
}

/**
 * Renders the consistency checks. Runs without anomalies are collapsed, because there may be many
 * and their text is the same.
 */
function renderConsistencyChecks(results: readonly Result[]): Markup | undefined {
  const checks = results.flatMap(summariseConsistency);
  if (checks.length === 0) return undefined;
  const renderCheck = ({ name, text, example }: ConsistencySummary) => {
    const lines = example.length > 0 ? html`<pre>${example.join("\n")}</pre>` : undefined;
    return html`<b>${name}.</b> ${text}${lines}`;
  };
  const clean = checks.filter(({ isSound }) => isSound);
  const runs = formatCountWithNoun(clean.length, "run");
  const summary = "no acknowledged write was lost, and no read was stale";
  const cleanList = renderList(clean.map(renderCheck));
  const cleanPanel = cleanList && renderPanel("judged-sound", runs, summary, cleanList);
  return html`<section id="judged"><h2>Promised and observed consistency</h2>
${renderList(checks.filter(({ isSound }) => !isSound).map(renderCheck))}
${cleanPanel}</section>`;
}

function renderThinningNote(note: string | undefined): Markup | undefined {
  return note === undefined ? undefined : html`<p class="legend-text" id="thinned">${note}</p>`;
}
