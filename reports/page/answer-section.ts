// Renders the top of the page: the conclusion in a sentence or two, and one table that fits on a
// screen. A "choice" is the engine recommendation that the `choose` or `start` command stored in
// the result, and a "subject" is a compared store.
//
//  1. With several workloads, the table has a row per engine and a column per workload. With one
//     workload, a chart shows the ranking metric next to a table of the metrics that the user set
//     requirements for. The other metrics follow below.
//  2. A quorum result already contains its own recommendation, which is shown instead.
//  3. The marks (best, led, as fast, undecided) are text, so nothing depends on colour. They come
//     from the result's stored choice if it has one, and otherwise from the verdict over the runs.

import {
  type ChoiceColumn,
  hasRequirementOnColumn,
  listChoiceColumns,
} from "../analysis/choice-metrics.ts";
import { computeCostMetrics } from "../analysis/costs.ts";
import {
  type ComparisonSet,
  computeSpread,
  type Group,
  measuresHarness,
  type Subject,
} from "../analysis/groups.ts";
import { getRowRate } from "../analysis/latencies.ts";
import {
  METRICS,
  type Metric,
  mergeP99,
  OPS_PER_SEC,
  SETTLED_OPS_PER_SEC,
} from "../analysis/metrics.ts";
import { findGroupProblem, SPEED_METRICS } from "../analysis/problems.ts";
import {
  chooseRankingMetric,
  formatOverallVerdict,
  listContenders,
  type SetVerdict,
  summarizeRankingMetric,
} from "../analysis/verdict.ts";
import type { Choice, ChoiceRow } from "../model/choice.ts";
import type { Result, Row } from "../model/result.ts";
import {
  findRivalEngines,
  formatEngineLabel,
  listChoiceReasons,
  listRecommendationNotes,
  mayMeetRequirements,
  summariseChoices,
} from "../text/choice-sentences.ts";
import { ABSENT, formatNanoseconds, formatRate } from "../text/format.ts";
import { describeOperationMix } from "../text/workload-names.ts";
import { renderChart } from "./chart-markup.ts";
import type { Bar, BarChart, ChartProblem } from "./chart-spec.ts";
import { renderHeadline } from "./headline.ts";
import { html, type Markup, renderSubjectName } from "./markup.ts";
import { renderProblemNote } from "./problem-note.ts";

/** The label next to an engine, and its explanation in the legend. */
const MARKS = {
  best: "the fastest",
  led: "the fastest in these runs, but its lead is inconclusive",
  "as fast": "equivalent to the fastest (within 5 %)",
  undecided: "inconclusive: more runs are needed to decide whether it is the fastest",
  "ruled out": "does not meet a requirement",
} as const;

type Mark = keyof typeof MARKS;

/** The result of one engine in one workload. */
interface EngineEntry {
  readonly engine: string;
  readonly mark?: Mark | undefined;
  /** Whether this is the null engine, which measures the overhead of the harness. */
  readonly isHarness?: boolean;
  /** The value of the ranking metric; absent if it was not measured. */
  readonly value?: number | undefined;
  /** All metrics of the engine. */
  readonly metrics: ChoiceRow;
  /**
   * The engine's runs, and why they are not ranked. Absent for a stored choice, which has its own
   * marks.
   */
  readonly group?: Group;
  readonly problem?: ChartProblem | undefined;
}

interface Workload {
  readonly title: string;
  /** The measurements of the workload; absent if every engine failed. */
  readonly set: ComparisonSet | undefined;
  readonly entries: readonly EngineEntry[];
}

/** The content of the top section, whether or not the result has stored choices. */
interface Answer {
  readonly text: string;
  /** Paragraphs shown below `text`. */
  readonly notes: readonly string[];
  readonly reasons: readonly string[];
  readonly workloads: readonly Workload[];
}

/** Returns the stored engine recommendation for a set's workload, if there is one. */
export function findChoiceForSet(result: Result, { benchmark }: ComparisonSet): Choice | undefined {
  const choices = result.choices ?? {};
  return Object.hasOwn(choices, benchmark) ? choices[benchmark] : undefined;
}

/** The content that a page about clusters substitutes in the top section. */
interface ClusterAnswer {
  /** Replaces the verdict; undefined keeps it. */
  readonly text: string | undefined;
  /** Replaces the table and its legend. */
  readonly table: Markup;
}

export function renderAnswerSection(
  results: readonly Result[],
  verdicts: readonly SetVerdict[],
  subjects: readonly Subject[],
  clusters?: ClusterAnswer,
): { readonly markup: Markup; readonly charts: readonly BarChart[] } {
  const { text, notes, reasons, workloads } = buildAnswer(results, verdicts, clusters?.text);
  const onlyWorkload = workloads.length === 1 && clusters === undefined ? workloads[0] : undefined;
  const bars = onlyWorkload && createRankingChart(onlyWorkload, subjects);
  const table = onlyWorkload
    ? renderKeyMetrics(onlyWorkload, subjects, bars)
    : renderWorkloadTable(workloads, subjects);
  const lines = reasons.map((line) => html`<li>${line}</li>`);
  const markup = html`<div class="verdict" id="verdict">${renderHeadline(text)}
${notes.map((note) => html`<p>${note}</p>`)}
${clusters?.table ?? html`${table}${renderLegend(workloads)}`}
${lines.length === 0 ? undefined : html`<ul class="reasons">${lines}</ul>`}
${onlyWorkload && renderOtherMetrics(onlyWorkload, subjects)}</div>`;
  return { markup, charts: bars === undefined ? [] : [bars] };
}

function buildAnswer(
  results: readonly Result[],
  verdicts: readonly SetVerdict[],
  clusterText: string | undefined,
): Answer {
  const storedAnswer = results.length === 1 ? results[0]!.answer : undefined;
  // Choices of different results were not measured side by side.
  const choices = new Map(results.length === 1 ? Object.entries(results[0]!.choices ?? {}) : []);
  const chosen = [...choices].map(([title, choice]) => {
    const found = verdicts.find(({ set }) => set.benchmark === title);
    return { title, set: found?.set, entries: listChoiceEntries(choice) };
  });
  if (storedAnswer !== undefined) {
    // Drop the marks: when engine settings are compared, the best candidate is determined by
    // separate confirmation runs, not by these rows.
    const workloads = chosen.map(({ entries, ...others }) => {
      return { ...others, entries: entries.map(({ mark: _, ...entry }) => entry) };
    });
    return {
      text: storedAnswer.text,
      notes: storedAnswer.about,
      reasons: storedAnswer.others,
      workloads,
    };
  }
  if (choices.size === 0) {
    const workloads = selectComparableSets(verdicts).map(verdictToWorkload);
    return {
      text: clusterText ?? formatOverallVerdict(verdicts),
      notes: [],
      reasons: [],
      workloads,
    };
  }
  return {
    text: summariseChoices(choices),
    notes: listRecommendationNotes([...choices.values()]),
    reasons: choices.size === 1 ? [...choices.values()].flatMap(listChoiceReasons) : [],
    workloads: chosen,
  };
}

function listChoiceEntries(choice: Choice): EngineEntry[] {
  const { answer, rows, undecided, harness } = choice;
  const [best = ""] = answer.engines;
  const winnerMark = findRivalEngines(choice, best).length === 0 ? "best" : "led";
  const chooseMark = (row: ChoiceRow): Mark | undefined => {
    const { engine, misses, failure } = row;
    if (failure !== undefined) return undefined;
    if (misses !== undefined) return "ruled out";
    if (mayMeetRequirements(row)) return "undecided";
    if (answer.engines.includes(engine)) return engine === best ? winnerMark : "as fast";
    const isUndecidedAgainstBest = undecided.some(
      (pair) => pair.includes(engine) && pair.includes(best),
    );
    return isUndecidedAgainstBest ? "undecided" : undefined;
  };
  const entries = rows.map((row) => {
    return { engine: row.engine, mark: chooseMark(row), value: row.opsPerSec, metrics: row };
  });
  if (harness === undefined) return entries;
  const { engine, opsPerSec: value } = harness;
  return [...entries, { engine, isHarness: true, value, metrics: harness }];
}

/** Returns the sets that share a store with another set, or the first set if none do. */
function selectComparableSets(verdicts: readonly SetVerdict[]): readonly SetVerdict[] {
  const stores = ({ set }: SetVerdict) => set.groups.map(({ subject }) => subject);
  const shared = verdicts.filter((verdict) =>
    verdicts.some(
      (other) =>
        other !== verdict && stores(other).some((subject) => stores(verdict).includes(subject)),
    ),
  );
  return shared.length > 0 ? shared : verdicts.slice(0, 1);
}

/** Returns the mark of a group that is in first place and unbeaten, otherwise undefined. */
function getGroupMark(verdict: SetVerdict, group: Group): Mark | undefined {
  const contenders = listContenders(verdict);
  if (!contenders.includes(group)) return undefined;
  const rivals = contenders.filter((other) => other !== group);
  const verdicts = rivals.map((other) => verdict.compare(group, other)!.verdict);
  if (verdicts.includes("inconclusive")) return "undecided";
  return verdicts.includes("equivalent") ? "as fast" : "best";
}

function verdictToWorkload(verdict: SetVerdict): Workload {
  const { set } = verdict;
  const entries = set.groups.map((group) => {
    const mark = getGroupMark(verdict, group);
    const value = summarizeRankingMetric(set, group)?.median;
    const isHarness = measuresHarness(group.subject);
    // As in a stored choice, use the rate that ranks the stores, which may include compaction time.
    const rates = set.open ? {} : { opsPerSec: value };
    const metrics = { ...buildChoiceRow(group), ...rates };
    const problem = findGroupProblem(group, verdict.metric);
    return { engine: group.subject.name, mark, isHarness, value, metrics, group, problem };
  });
  return { title: set.title, set, entries };
}

/** Builds a choice row from the medians of a group's rows, omitting unavailable metrics. */
function buildChoiceRow({ subject, rows }: Group): ChoiceRow {
  const median = (read: (row: Row) => number | undefined) => computeSpread(rows.map(read))?.median;
  const metrics = {
    opsPerSec: median(getRowRate),
    opsPerSecBusy: median(getRowRate),
    readP99Ns: median((row) => mergeP99([row], "reads")),
    writeP99Ns: median((row) => mergeP99([row], "writes")),
    peakMemoryBytes: median((row) => computeCostMetrics(row).peakAnonymousBytes),
    cpuNsPerOperation: median((row) => computeCostMetrics(row).cpuNsPerOperation),
    writeAmplification: median((row) => computeCostMetrics(row).deviceWriteAmplification),
    diskBytes: median(({ stats: { diskBytes } }) => {
      return typeof diskBytes === "number" ? diskBytes : undefined;
    }),
  };
  const known = Object.entries(metrics).filter(([, value]) => value !== undefined);
  return { engine: subject.name, ...Object.fromEntries(known) };
}

// Several workloads

/** With more workloads than this, the table is transposed so that it fits. */
const COLUMNS_MAX = 8;

function renderWorkloadTable(workloads: readonly Workload[], subjects: readonly Subject[]): Markup {
  const engines = listEngines(workloads, subjects);
  const metrics = workloads.flatMap(({ entries }) => entries.map((entry) => entry.metrics));
  const names = engines.map((engine) => renderEngineName(engine, subjects, metrics));
  const titles = workloads.map(({ title, set }) => {
    if (set === undefined) return html`${title}`;
    return html`<a href="#${set.id}">${title}</a><small>${describeOperationMix(set)}</small>`;
  });
  const cell = (workload: Workload, engine: string) => renderRateCell(workload, engine, subjects);
  const isWide = workloads.length > COLUMNS_MAX;
  const head = (isWide ? names : titles).map((title) => html`<th class="n">${title}</th>`);
  const rows = isWide
    ? workloads.map((workload, i) => {
        const cells = engines.map((engine) => cell(workload, engine));
        return html`<tr><th scope="row">${titles[i]}</th>${cells}</tr>`;
      })
    : engines.map((engine, i) => {
        const cells = workloads.map((workload) => cell(workload, engine));
        return html`<tr><th scope="row">${names[i]}</th>${cells}</tr>`;
      });
  return html`<div class="scroll" tabindex="0"><table class="overview" id="overview">
<thead><tr><th>${isWide ? "Workload" : "Engine"}</th>${head}</tr></thead>
<tbody>${rows}</tbody></table></div>`;
}

/** Lists the engines in the order of the page, with the harness last. */
function listEngines(workloads: readonly Workload[], subjects: readonly Subject[]): string[] {
  const all = workloads.flatMap(({ entries }) => entries.map(({ engine }) => engine));
  const getSortIndex = (engine: string) => {
    const subject = findSubject(engine, subjects);
    const isLast = subject === undefined || measuresHarness(subject);
    return isLast ? subjects.length : subjects.indexOf(subject);
  };
  return [...new Set(all)].sort((a, b) => getSortIndex(a) - getSortIndex(b));
}

function renderRateCell(
  { set, entries }: Workload,
  engine: string,
  subjects: readonly Subject[],
): Markup {
  const found = entries.find((entry) => entry.engine === engine);
  if (found?.metrics.failure !== undefined) return html`<td>failed</td>`;
  if (found?.value === undefined) return html`<td>${ABSENT}</td>`;
  const text = set?.open ? formatNanoseconds(found.value) : formatRate(found.value);
  const subject = findSubject(engine, subjects);
  // The bars compare stores, so the harness has no bar and does not affect their scale.
  const stores = entries.filter(({ isHarness, problem }) => !isHarness && problem === undefined);
  const fraction = found.value / Math.max(...stores.map(({ value = 0 }) => value));
  const percent = Number.isFinite(fraction) ? Math.max(1, Math.round(100 * fraction)) : 1;
  const bar =
    subject === undefined || found.isHarness === true
      ? undefined
      : html`<span class="share c${subject.slot}" style="width:${percent}%"></span>`;
  const { problem } = found;
  const note = problem && html`<small class="failed">Unusable: ${problem.reason}</small>`;
  return html`<td>${renderMark(found)}${text}${note ?? bar}</td>`;
}

// One workload

/** Charts the ranking metric with its range over the runs; undefined if no store has a value. */
function createRankingChart(
  { set, entries }: Workload,
  subjects: readonly Subject[],
): BarChart | undefined {
  const stores = entries.filter(({ isHarness }) => isHarness !== true);
  const metrics = stores.map(({ metrics }) => metrics);
  const bars = stores.flatMap(({ engine, value, problem }): Bar[] => {
    if (value === undefined) return [];
    const subject = findSubject(engine, subjects);
    const group = set?.groups.find((candidate) => candidate.subject === subject);
    const {
      min = value,
      max = value,
      count = 1,
    } = (group && summarizeRankingMetric(set!, group)) ?? {};
    const slot = subject?.slot ?? -1;
    const range = { low: Math.min(min, value), high: Math.max(max, value) };
    const label = formatShortLabel(engine, subject, metrics);
    return [{ label, slot, value, ...range, runs: count, ...(problem && { problem }) }];
  });
  if (bars.length === 0) return undefined;
  const isOpen = set?.open === true;
  const rate = isRankedWithCompactions(set) ? SETTLED_OPS_PER_SEC : OPS_PER_SEC;
  return {
    kind: "bars",
    id: "answer-bars",
    bars,
    title: isOpen ? "Response time, p99" : rate.title,
    y: isOpen ? "nanoseconds" : "rate",
    // An exported image of the chart has no title, so the axis carries this caveat.
    axis: isRankedWithCompactions(set) ? "compactions included" : "",
  };
}

function isRankedWithCompactions(set: ComparisonSet | undefined): boolean {
  return set !== undefined && chooseRankingMetric(set) === SETTLED_OPS_PER_SEC;
}

function renderKeyMetrics(
  workload: Workload,
  subjects: readonly Subject[],
  bars: BarChart | undefined,
): Markup {
  const rows = workload.entries.map(({ metrics }) => metrics);
  const [first, ...others] = listChoiceColumns(rows);
  const required = others.filter((metric) => hasRequirementOnColumn(metric, rows));
  const columns = [...(first ? [first] : []), ...required];
  const metricTable = renderMetricTable(workload, subjects, columns, SPEED_METRICS);
  const table = html`<div id="overview">
${metricTable}</div>`;
  if (bars === undefined) return table;
  const isRepeated = bars.bars.some(({ runs }) => runs > 1);
  const caption = isRepeated ? "Whiskers show the lowest and the highest run." : "One run each.";
  return html`<div class="decides">${table}${renderChart(bars, caption)}</div>`;
}

function renderOtherMetrics(workload: Workload, subjects: readonly Subject[]): Markup | undefined {
  const rows = workload.entries.map(({ metrics }) => metrics);
  const others = listChoiceColumns(rows)
    .slice(1)
    .filter((metric) => !hasRequirementOnColumn(metric, rows));
  return others.length === 0 ? undefined : renderMetricTable(workload, subjects, others, METRICS);
}

function renderMetricTable(
  { entries }: Workload,
  subjects: readonly Subject[],
  shown: readonly ChoiceColumn[],
  metricsToCheckForProblems: readonly Metric[],
): Markup {
  const all = entries.map(({ metrics }) => metrics);
  const head = shown.map(({ title: [first, ...more] }) => {
    return html`<th class="n">${first}${more.map((line) => html`<br>${line}`)}</th>`;
  });
  const rows = entries.map((entry) => {
    const cells = shown.map(({ read, format }) => {
      const value = read(entry.metrics);
      return html`<td>${value === undefined ? ABSENT : format(value)}</td>`;
    });
    const engineName = renderEngineName(entry.engine, subjects, all);
    const name = html`<th scope="row">${engineName} ${renderMark(entry)}
${entry.group && renderProblemNote(entry.group, metricsToCheckForProblems)}</th>`;
    return html`<tr>${name}${cells}</tr>`;
  });
  return html`<div class="scroll" tabindex="0"><table class="overview figures">
<thead><tr><th>Engine</th>${head}</tr></thead><tbody>${rows}</tbody></table></div>`;
}

// Shared helpers

/**
 * Finds a subject by its display name, or else by the name that a choice uses: engine and settings.
 */
function findSubject(engine: string, subjects: readonly Subject[]): Subject | undefined {
  const named = subjects.find(({ name }) => name === engine);
  return named ?? subjects.find((subject) => subject.engine === engine);
}

function formatShortLabel(
  engine: string,
  subject: Subject | undefined,
  metrics: readonly ChoiceRow[],
): string {
  return (subject?.name ?? engine) + formatEngineLabel(engine, metrics).slice(engine.length);
}

function renderEngineName(
  engine: string,
  subjects: readonly Subject[],
  metrics: readonly ChoiceRow[],
): Markup {
  const subject = findSubject(engine, subjects);
  const label = formatShortLabel(engine, subject, metrics);
  return subject === undefined
    ? html`<span class="subject">${label}</span>`
    : renderSubjectName({ ...subject, name: label });
}

function renderMark({ mark }: EngineEntry): Markup | undefined {
  if (mark === undefined) return undefined;
  return html`<span class="mark${mark === "best" ? " best" : ""}">${mark}</span>`;
}

/** Renders a legend that explains the marks in use and the conditions common to all workloads. */
function renderLegend(workloads: readonly Workload[]): Markup | undefined {
  const [first] = workloads;
  if (first === undefined) return undefined;
  const entries = workloads.flatMap((workload) => workload.entries);
  const used = (Object.keys(MARKS) as Mark[]).filter((name) => {
    return entries.some(({ mark }) => mark === name);
  });
  const marks = used.map((name) => html`<b>${name}</b>: ${MARKS[name]}. `);
  const titlesWithCompactions = workloads
    .filter(({ set }) => isRankedWithCompactions(set))
    .map(({ title }) => title);
  const where =
    titlesWithCompactions.length === workloads.length
      ? ""
      : ` in ${titlesWithCompactions.join(", ")}`;
  const qualifier = titlesWithCompactions.length === 0 ? "" : `, compactions included${where}`;
  const rate = `Operations/s${qualifier}`;
  const metricNote = workloads.some(({ set }) => set?.open)
    ? `${rate}; p99 response time for open-loop workloads. `
    : `${rate}. `;
  const harness = entries.some(({ isHarness }) => isHarness === true)
    ? "The null engine stores nothing, so it shows the overhead of the harness. "
    : "";
  const conditions = first.set?.conditions;
  const isSame = workloads.every(({ set }) => set?.conditions === conditions);
  const measured =
    conditions === undefined || !isSame
      ? undefined
      : `Measured with ${conditions.replaceAll(" · ", ", ")}.`;
  const shownMetricNote = workloads.length > 1 ? metricNote : undefined;
  return html`<p class="legend-text">${shownMetricNote}${marks}${harness}
${measured}</p>`;
}
