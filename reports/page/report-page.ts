// The report: one self-contained HTML file, for the screen and for print. It has three parts:
//
//  1. The conclusion with one summary table, followed by caveats.
//  2. The measurements of engines, then of clusters. Details are collapsed; only the overall
//     comparisons are expanded. No table or chart mixes engines and clusters, because most clusters
//     run in virtual time.
//  3. The methodology.

import { measuredOf } from "../analysis/computed.ts";
import { coresLines } from "../analysis/cores.ts";
import {
  type ComparisonSet,
  comparisonSets,
  labelResults,
  subjectsOf,
} from "../analysis/groups.ts";
import type { Metric } from "../analysis/metrics.ts";
import { quorumLines } from "../analysis/quorums.ts";
import { mixedAnswer } from "../analysis/same-work.ts";
import { isVirtual, type SetVerdict, setVerdict } from "../analysis/verdict.ts";
import { resumeTimes } from "../model/published.ts";
import type { Result } from "../model/result.ts";
import { formatDuration, formatInstant } from "../text/format.ts";
import { type Judgement, judgements } from "../text/judgements.ts";
import { shortStoreNames } from "../text/store-names.ts";
import { reportWarnings } from "../text/warnings.ts";
import { renderAgreement } from "./agreement-section.ts";
import { answerSection, choiceOf } from "./answer-section.ts";
import type { ChartSpec } from "./chart-spec.ts";
import { metricBars } from "./charts.ts";
import { claimsSection } from "./claims-section.ts";
import { changesSection, compareChart, compareSection } from "./comparisons.ts";
import { computedSection } from "./computed-section.ts";
import { costTable } from "./cost-table.ts";
import { engineFigures } from "./engine-figures.ts";
import { html, type Markup, panel } from "./markup.ts";
import { memorySections } from "./memory-section.ts";
import { methodSection } from "./method-section.ts";
import { modelTable } from "./model-section.ts";
import { htmlPage, pageHeader } from "./page.ts";
import { quorumSection } from "./quorum-section.ts";
import { sameWorkSection } from "./same-work-section.ts";
import { setSection } from "./set-section.ts";
import { sweepSection } from "./sweep-section.ts";
import { type Detail, detailFor, detailNote } from "./thinning.ts";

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
  const { title, body, charts } = partsOf(results, options);
  return htmlPage(title, body, charts);
}

/** Returns the charts of the report in page order. @throws ReportError as `reportHtml` does */
export function reportCharts(results: readonly Result[]): readonly ChartSpec[] {
  return partsOf(results, {}).charts;
}

/**
 * Returns the charts of one metric: a line chart per swept setting or, if no setting was swept, a
 * bar chart per comparison set.
 */
export function metricCharts(result: Result, metric: Metric): readonly ChartSpec[] {
  const measured = measuredOf(result);
  const labels = labelResults([result]);
  const subjects = shortStoreNames(subjectsOf([measured], labels));
  const swept = measured.rows.length > 0 ? subjects : subjectsOf([result], labels);
  const { charts } = sweepSection(swept, [metric]);
  if (charts.length > 0) return charts;
  return comparisonSets([measured], subjects).flatMap((set) => metricBars(set, metric) ?? []);
}

function partsOf(all: readonly Result[], options: ReportOptions) {
  const labels = labelResults(all, options.labels);
  const results = all.map(measuredOf);
  const isMeasured = results.some(({ rows }) => rows.length > 0);
  const subjects = shortStoreNames(subjectsOf(results, labels));
  const sets = comparisonSets(results, subjects);
  const detail = detailFor(sets);
  const verdicts = sets.map(setVerdict);
  const ofClusters = verdicts.filter(({ set }) => isOfClusters(set));
  const ofEngines = verdicts.filter((verdict) => !ofClusters.includes(verdict));
  const facts = { results, labels, detail };
  const shown = results.length === 1 ? results[0]!.answer?.about : undefined;
  const quorums = quorumSection(quorumLines(results, sets, subjects), shown);
  const isOnlyClusters = ofEngines.length === 0;
  const isAnswered = results.some(({ choices, answer }) => (choices ?? answer) !== undefined);
  const mixed = isAnswered ? undefined : mixedAnswer(sets);
  const isQuorumsFirst = isOnlyClusters && mixed === undefined;
  const engines = partOf("engines", "Engines", ofEngines, facts);
  const sweeps = sweepSection(isMeasured ? subjects : subjectsOf(all, labels));
  const memory = memorySections(subjects, results[0]!.choices);
  const clusters = partOf("clusters", clustersTitle(ofClusters), ofClusters, facts, [
    ...(isQuorumsFirst ? [] : [answerLine(quorums?.answer), quorums?.table]),
    quorums?.more,
  ]);
  const title = options.title ?? reportTitle(results);
  const ofQuorums = quorums && answerOfClusters(quorums, ofClusters);
  const answer =
    mixed !== undefined
      ? { markup: sameWorkSection(mixed, results[0]!.environment.cores), charts: [] }
      : isOnlyClusters
        ? answerSection(results, ofClusters, subjects, ofQuorums)
        : answerSection(results, ofEngines, subjects);
  const computed = computedSection(all);
  const first = isMeasured || computed === undefined ? answer.markup : undefined;
  const body = html`<main>
${header(title, results)}
${isAnswered ? [first, sweeps.markup] : [sweeps.markup, first]}
${results.flatMap((result) => renderAgreement(result) ?? [])}${claimsSection(results)}
${computed}
${judgedList(results)}
${warningList(reportWarnings(results, labels))}
${memory.markup}
${engines.markup}
${clusters.markup}
${thinned(detailNote(detail))}
${methodSection(results, labels)}
</main>`;
  const charts = [answer, sweeps, quorums, memory, engines, clusters].flatMap(
    (part) => part?.charts ?? [],
  );
  return { title, body, charts };
}

/**
 * Returns whether the set compares clusters. Rows with a target are only ever compared with rows
 * that have the same target.
 */
function isOfClusters({ groups }: ComparisonSet): boolean {
  return groups.every(
    ({ rows }) => rows[0]!.cluster !== undefined && rows[0]!.target !== undefined,
  );
}

function clustersTitle(verdicts: readonly SetVerdict[]): string {
  return areVirtual(verdicts) ? "Simulated clusters" : "Clusters";
}

function areVirtual(verdicts: readonly SetVerdict[]): boolean {
  return verdicts.every(({ set }) => isVirtual(set.groups));
}

/** For simulated clusters, the report's conclusion is the fastest setting without stale reads. */
function answerOfClusters(
  { answer, table }: NonNullable<ReturnType<typeof quorumSection>>,
  verdicts: readonly SetVerdict[],
): Parameters<typeof answerSection>[3] {
  if (answer !== undefined && areVirtual(verdicts)) return { text: answer, table };
  return { text: undefined, table: html`${answerLine(answer)}${table}` };
}

function answerLine(text: string | undefined): Markup | undefined {
  return text === undefined ? undefined : html`<p class="answer">${text}</p>`;
}

interface Facts {
  readonly results: readonly Result[];
  readonly labels: readonly string[];
  readonly detail: Detail;
}

/** Renders the whole section on engines, or the whole section on clusters. */
function partOf(
  id: "engines" | "clusters",
  title: string,
  verdicts: readonly SetVerdict[],
  { results, labels, detail }: Facts,
  first: readonly (Markup | undefined)[] = [],
): { readonly markup: Markup; readonly charts: readonly ChartSpec[] } {
  if (verdicts.length === 0 && first.every((each) => each === undefined))
    return { markup: html``, charts: [] };
  const sets = verdicts.map(({ set }) => set);
  // Latencies below the clock resolution are meaningless, and a log axis cannot show 0.
  const floorNs = Math.max(1, ...results.map((result) => result.environment.clockStepNs));
  const findChoice = (set: ComparisonSet) => {
    return results.length === 1 ? choiceOf(results[0]!, set) : undefined;
  };
  const sections = verdicts.map((verdict) => {
    return setSection(verdict, findChoice(verdict.set), floorNs, detail);
  });
  const cores = coresLines(sets).map((line) => html`<li>${line}</li>`);
  const compare = compareChart(verdicts, floorNs, detail.everyRun, id, (set) => {
    return findChoice(set) !== undefined;
  });
  const markup = html`${changesSection(sets, labels, id)}
<section id="${id}">
<h2>${title}</h2>
${cores.length === 0 ? undefined : html`<ul id="${id}-cores">${cores}</ul>`}
${first}
${sections.map((section) => section.markup)}
${compareSection(compare)}${modelTable(sets, id)}${engineFigures(sets, id)}${costTable(sets, id)}
</section>`;
  const charts: ChartSpec[] = [
    ...sections.flatMap((section) => section.charts),
    ...(compare === undefined ? [] : [compare]),
  ];
  return { markup, charts };
}

function reportTitle(results: readonly Result[]): string {
  return results.length === 1 ? results[0]!.title : `Comparison of ${results.length} results`;
}

function header(title: string, results: readonly Result[]): Markup {
  const first = results[0]!;
  const tookMs = Date.parse(first.finishedAt) - Date.parse(first.startedAt);
  const { cpuModel, cores, node, platform } = first.environment;
  const end =
    resumeTimes(first).length > 0
      ? `resumed, finished ${formatInstant(first.finishedAt)}`
      : formatDuration(tookMs);
  const when = `${formatInstant(first.startedAt)}, ${end}`;
  const machine = `${cpuModel}, ${cores} cores, ${platform}, Node ${node.replace(/^v/, "")}`;
  const meta = results.length === 1 ? [when, machine].join(" · ") : undefined;
  return pageHeader(title, meta);
}

/**
 * Renders the consistency checks. Runs without anomalies are collapsed, because there may be many
 * and their text is the same.
 */
function judgedList(results: readonly Result[]): Markup | undefined {
  const judged = results.flatMap(judgements);
  if (judged.length === 0) return undefined;
  const list = (of: readonly Judgement[]) => {
    const items = of.map(({ name, text, example }) => {
      const lines = example.length > 0 ? html`<pre>${example.join("\n")}</pre>` : undefined;
      return html`<li><b>${name}.</b> ${text}${lines}</li>`;
    });
    return items.length === 0 ? undefined : html`<ul>${items}</ul>`;
  };
  const sound = judged.filter(({ isSound }) => isSound);
  const runs = sound.length === 1 ? "1 run" : `${sound.length} runs`;
  const inside = "no acknowledged write was lost, and no read was stale";
  return html`<section id="judged"><h2>Promised and observed consistency</h2>
${list(judged.filter(({ isSound }) => !isSound))}
${sound.length === 0 ? undefined : panel("judged-sound", runs, inside, list(sound))}</section>`;
}

function warningList(warnings: readonly string[]): Markup | undefined {
  if (warnings.length === 0) return undefined;
  const items = warnings.map((text) => html`<li>${text}</li>`);
  return html`<div class="warnings" role="note" id="warnings">
<h2>Caveats</h2><ul>${items}</ul></div>`;
}

function thinned(note: string | undefined): Markup | undefined {
  return note === undefined ? undefined : html`<p class="legend-text" id="thinned">${note}</p>`;
}
