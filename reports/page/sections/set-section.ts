// The section of one comparison set (the stores that ran one benchmark under equal conditions):
// verdict, charts, table and notes.

import {
  type ComparisonSet,
  computeSpread,
  type Group,
  measuresHarness,
  type Spread,
} from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import {
  computeOperationRate,
  countMeasuredOperations,
  getSettledRate,
  getTotalLatencies,
  type LatencyClock,
  NOT_FOUND,
  SUCCESS_OUTCOMES,
} from "../../analysis/metrics/latencies.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { OPS_PER_SEC, P99 } from "../../analysis/metrics/metrics.ts";
import { computeFoundKeyFraction, hasSteps } from "../../analysis/metrics/steps.ts";
import { formatNameWithProblem, SPEED_METRICS } from "../../analysis/problems.ts";
import { summarizeRankingMetric } from "../../analysis/verdict.ts";
import {
  formatBytes,
  formatCount,
  formatDigits,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../format.ts";
import type { Choice } from "../../model/choice.ts";
import type { Latency, OperationResult, Row } from "../../model/result.ts";
import { getKnownCacheBytes } from "../../stored/conditions.ts";
import { listNotesOfKind } from "../../stored/rows.ts";
import { sum } from "../../sum.ts";
import { formatStoredChoice } from "../../text/choice/answer.ts";
import { listChoiceReasons } from "../../text/choice/sentences.ts";
import { isTooShort } from "../../text/core-scaling.ts";
import { nameWorkload } from "../../text/names/workload-names.ts";
import {
  getShownRate,
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../../text/quorum/simulated-values.ts";
import { labelSettledRate } from "../../text/unreclaimed-text.ts";
import type { StatedVerdict } from "../../text/verdict-text.ts";
import type { ChartSpec } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { createPercentileChart, createRankingBarChart } from "../charts/charts.ts";
import { stackRecoveryCharts } from "../charts/recovery-charts.ts";
import { createSizeChart } from "../charts/size-chart.ts";
import { type Detail, thinSet } from "../charts/thinning.ts";
import {
  createHeatChart,
  createLatencyChart,
  createSuccessRateChart,
  createThroughputChart,
  listFailedRuns,
} from "../charts/time-charts.ts";
import { renderDriverShare } from "../html/driver-share-markup.ts";
import { html, type Markup, renderList, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderRange } from "../html/range.ts";
import { renderTable } from "../html/table.ts";

interface SetSection {
  readonly markup: Markup;
  readonly charts: readonly ChartSpec[];
}

/**
 * @param verdict has `expectsErrors` if operations fail on purpose, and nothing is ranked.
 * @param choice the recommendation for this workload, which replaces the verdict.
 * @param floorNs the clock resolution; shorter latencies are drawn at this value.
 * @param detail the level of detail of the charts.
 * @param panelIds the ids of the panels that explain rows.
 */
export function renderSetSection(
  { set, text, expectsErrors = false }: StatedVerdict & { readonly expectsErrors?: boolean },
  choice: Choice | undefined,
  floorNs: number,
  detail: Detail,
  panelIds: ReadonlyMap<Row, string> = new Map(),
): SetSection {
  const rows = set.groups.flatMap((group) => group.rows);
  const downsampled = thinSet(set, detail);
  // A store is marked for problems in any of its runs, even if the chart shows only the median run.
  const markProblems = (shown: ComparisonSet, metric: Metric): ComparisonSet => {
    const groups = shown.groups.map((group, i) => {
      return {
        ...group,
        subject: { ...group.subject, name: formatNameWithProblem(set.groups[i]!, metric) },
      };
    });
    return { ...shown, groups };
  };
  const markedForThroughput = markProblems(downsampled, showsThroughput(rows) ? OPS_PER_SEC : P99);
  const charts: ChartSpec[] = [];
  const addChart = (spec: ChartSpec | undefined, caption: string | Markup): Markup | undefined => {
    if (spec === undefined) return undefined;
    charts.push(spec);
    return renderChart(spec, caption);
  };
  const addOptionalChart = (make: () => ChartSpec | undefined, caption: string) =>
    detail.charts === "all" ? addChart(make(), caption) : undefined;
  const latency = [
    createLatencyChart(markProblems(downsampled, P99), floorNs),
    html`${formatLatencyCaption(set)}${renderExplanationLinks(set, panelIds)}`,
  ] as const;
  const stack = detail.charts === "none" ? [] : stackRecoveryCharts(downsampled, latency);
  const chartMarkup = detail.charts !== "none" && [
    stack.length > 0
      ? html`<div class="stack" id="${set.id}-stack">
${stack.map((chart) => addChart(...chart))}</div>`
      : undefined,
    addChart(createRankingBarChart(set, choice !== undefined), formatBarsCaption(set)),
    addChart(createPercentileChart(markProblems(set, P99), floorNs), formatPercentilesCaption(set)),
    addOptionalChart(
      () => createThroughputChart(markedForThroughput),
      formatThroughputCaption(set),
    ),
    stack.length > 0 ? undefined : addChart(...latency),
    addOptionalChart(
      () => createHeatChart(markProblems(set, P99), floorNs),
      formatHeatMapCaption(set),
    ),
    addOptionalChart(() => createSuccessRateChart(downsampled), formatSuccessRateCaption(set)),
    addOptionalChart(() => createSizeChart(markedForThroughput), SAMPLED_CAPTION),
  ];
  const body = html`<p class="conditions">${set.conditions}</p>
<p class="set-verdict">${choice ? formatStoredChoice(choice) : text}</p>
${choice && renderList(listChoiceReasons(choice), "reasons")}
${renderOperationsTable(set, expectsErrors)}
${renderNotes(set)}
<div class="charts">${chartMarkup || undefined}</div>`;
  return { markup: renderSetPanel(set, body), charts };
}

function renderExplanationLinks(
  { groups }: ComparisonSet,
  panelIds: ReadonlyMap<Row, string>,
): Markup | undefined {
  const links = groups
    .flatMap(({ subject: { name }, rows }) => {
      const id = rows.map((row) => panelIds.get(row)).find((each) => each !== undefined);
      return id === undefined ? [] : html`<a href="#${id}">${name}</a>`;
    })
    .map((link, i) => (i === 0 ? link : html`, ${link}`));
  if (links.length === 0) return undefined;
  return html`<p>For the causes of spikes in an extra, profiled run, see ${links}.</p>`;
}

function renderSetPanel(set: ComparisonSet, body: Markup): Markup {
  const { description, label } = nameWorkload(set);
  const contents = "per-operation results, latencies, charts over time";
  if (description === "") return renderPanel(set.id, label, contents, body);
  return renderPanel(set.id, description, `${label}: ${contents}`, body);
}

function countRuns(set: ComparisonSet): number {
  return Math.max(...set.groups.map((group) => group.rows.length));
}

function formatBarsCaption(set: ComparisonSet): string {
  const better = set.open ? "Shorter is better." : "Longer is better.";
  const range = "the line through the end of a bar spans the min–max range of the runs";
  return countRuns(set) > 1
    ? `Median over the runs; ${range}. ${better}${describeHarnessBaseline(set)}`
    : `One run each, so run-to-run variation is unknown. ${better}${describeHarnessBaseline(set)}`;
}

/** Gives the result of the harness-only baseline as text, because it has no bar. */
function describeHarnessBaseline(set: ComparisonSet): string {
  const group = set.groups.find((each) => measuresHarness(each.subject));
  if (group === undefined || set.groups.length === 1) return "";
  const median = summarizeRankingMetric(set, group)?.median;
  const text = set.open ? formatNanoseconds(median) : `${formatRate(median)} ops/s`;
  return ` Not shown as a bar: ${group.subject.name} (the harness alone), ${text}.`;
}

function formatPercentilesCaption(set: ComparisonSet): string {
  const runs = countRuns(set) > 1 ? " All runs merged." : "";
  const clocks = set.open
    ? "Solid: response time (from the intended start). Dashed: service time (from sending)."
    : "Service time, from sending the request to receiving the response.";
  return `${clocks}${runs} Each curve ends at its slowest operation.`;
}

function formatThroughputCaption(set: ComparisonSet): string {
  const isReplay = set.groups.some(({ rows }) => rows.some(({ loop }) => "speed" in loop));
  const load = isReplay ? "the mean rate of the trace" : "the offered load";
  const offered = set.open ? ` The dashed grey line is ${load}.` : "";
  const shown =
    "Operations finished in each interval. Shaded: the warm-up, " +
    "which is excluded from all metrics.";
  return `${shown}${offered}${describeEventLanes(set)}${describeFailedRuns(set)}`;
}

function formatLatencyCaption(set: ComparisonSet): string {
  const clock = set.open ? "Response" : "Service";
  const shown = "time of the operations that finished in each interval. Shaded: the warm-up.";
  return `${clock} ${shown}${describeEventLanes(set)}${describeFailedRuns(set)}`;
}

function formatHeatMapCaption(set: ComparisonSet): string {
  const runs = countRuns(set) > 1 ? " Shows the median run of each store." : "";
  return (
    "A stronger colour means more operations with that latency " +
    `at that time (log scale).${runs}`
  );
}

function formatSuccessRateCaption(set: ComparisonSet): string {
  const shown = "Percentage of the operations that finished in each interval without an error.";
  return `${shown}${describeEventLanes(set)}`;
}

const SAMPLED_CAPTION =
  "Statistics reported by each engine at the start, at the end and about once a second in between.";

function describeEventLanes(set: ComparisonSet): string {
  const rows = set.groups.flatMap((group) => group.rows);
  const faults = rows.some((row) => (row.faults?.length ?? 0) > 0)
    ? " Grey shading: faults injected into the cluster."
    : "";
  if (rows.every((row) => row.events === undefined)) return faults;
  const stalls = rows.some((row) => row.events?.some((event) => event.kind === "stall"));
  const shaded = stalls ? " Red shading: operations are waiting in a stall." : "";
  const legend = "Below the lines: the engines' background events, each from its start to its end.";
  const dropped = sum(rows, (row) => row.eventsDropped ?? 0);
  const missing = dropped === 0 ? "" : ` ${formatCount(dropped)} more events were dropped.`;
  return ` ${legend}${missing}${shaded}${faults}`;
}

/** Names the failed runs, which have no line in the charts. */
function describeFailedRuns(set: ComparisonSet): string {
  const failed = listFailedRuns(set);
  return failed.length === 0
    ? ""
    : ` Not plotted because all operations failed: ${failed.join(", ")}.`;
}

const STORE_METHODS = ["get", "getMany", "put", "delete", "batch", "scan"] as const;

/** Returns a note on what the steps of a workload file did, or none for other workloads. */
function describeStoreCalls({ rows }: Group): string[] {
  if (!rows.some(hasSteps)) return [];
  const calls = STORE_METHODS.flatMap((method) => {
    const count = computeSpread(rows.map(({ storeCalls }) => storeCalls?.[method]))?.median;
    return count ? `${formatCount(count)} ${method}` : [];
  });
  const found = computeFoundKeyFraction(rows);
  const keys = found === undefined ? "" : `; ${formatPercent(found)} of the keys read were found`;
  return [`calls to the store per run: ${calls.join(", ") || "none"}${keys}`];
}

/** Renders the notes and errors of the rows. A note that all stores share appears once. */
function renderNotes(set: ComparisonSet): Markup | undefined {
  const failed = listFailedRuns(set).map((name) => {
    return html`<b>${name}</b>: all operations failed, so there are no results to show or plot`;
  });
  const byNote = new Map<string, string[]>();
  for (const group of set.groups) {
    const notes = new Set([
      ...describeStoreCalls(group),
      // The other kinds are among the notes on the whole report.
      ...listNotesOfKind(group.rows, "description").map(({ text }) => text),
      ...group.rows.flatMap((row) => row.errorSamples ?? []).map((sample) => `error: ${sample}`),
    ]);
    for (const note of notes) byNote.getOrInsert(note, []).push(group.subject.name);
  }
  const items = [...byNote].map(([note, names]) => {
    const all = names.length === set.groups.length && names.length > 1;
    return html`<b>${all ? "All" : names.join(", ")}</b>: ${note}`;
  });
  return renderList([...failed, ...items], "notes");
}

/**
 * One line of the table: the results of one operation of one store, as either service time or
 * response time.
 */
interface Line {
  readonly group: Group;
  readonly operation: string;
  readonly clock: LatencyClock;
  readonly opsPerSec: Spread | undefined;
  readonly latencies: readonly (Latency | undefined)[];
  readonly count: Spread | undefined;
  /** Number of reads over all runs that found no value. They count as successes, not as errors. */
  readonly notFound: number;
  readonly errors: string;
}

/** A unit shared by all values in a column, so that they are easy to compare. */
interface Unit {
  readonly name: string;
  readonly size: number;
}

const RATE_UNITS: readonly Unit[] = [
  { name: "M ops/s", size: 1e6 },
  { name: "k ops/s", size: 1e3 },
  { name: "ops/s", size: 1 },
];
const TIME_UNITS: readonly Unit[] = [
  { name: "ms", size: 1e6 },
  { name: "µs", size: 1e3 },
];

const LATENCY_COLUMNS: readonly (readonly [keyof Latency, string])[] = [
  ["mean", "mean"],
  ["p50", "p50"],
  ["p95", "p95"],
  ["p99", "p99"],
  ["p999", "p99.9"],
  ["max", "max"],
];

/**
 * Renders the results table of a comparison set. Each store has one line for all operations
 * combined and one line per operation.
 */
function renderOperationsTable(set: ComparisonSet, expectsErrors: boolean): Markup {
  const perGroup = set.groups.map((group) => buildGroupLines(group, set.open));
  const lines = perGroup.flat();
  const rate = chooseSharedUnit(
    lines.map((line) => line.opsPerSec?.median),
    RATE_UNITS,
  );
  const p50s = lines.flatMap((line) => line.latencies.map((latency) => latency?.p50));
  const time = chooseSharedUnit(p50s, TIME_UNITS);
  const rows = perGroup.map((own, index) => {
    const group = set.groups[index]!;
    const note = expectsErrors ? undefined : renderProblemNote(group, SPEED_METRICS);
    const version = html`<small>${group.engineVersion}</small>`;
    return {
      title: html`${renderSubjectName(group.subject)} ${version}${note}`,
      rows: own.map((line, i) => buildLineRow(line, i === 0 ? own.length : 0, set, rate, time)),
    };
  });
  const range =
    countRuns(set) > 1 ? "median over the runs, with the min–max range below it" : "one run each";
  const clock = set.open ? ["Latency type"] : [];
  const latencies = { text: `Latency, ${time.name}`, titles: LATENCY_COLUMNS.map(([, it]) => it) };
  const counts = [
    ["Operations", "per run"],
    ["Errors", "in all runs"],
  ];
  const durabilityColumn = 5 + clock.length + LATENCY_COLUMNS.length;
  return renderTable({
    class: "operations",
    caption: `${set.title}: ${range}`,
    head: [
      ...["Store", "Operation", ...clock, ["Throughput", rate.name], latencies],
      ...[...counts, "Durability", "Cache", ...(hasThreads(set) ? ["Threads"] : []), "Runs"],
    ],
    textColumns: [0, 1, ...(set.open ? [2] : []), durabilityColumn],
    hasRowHeaders: false,
    rows,
  });
}

function hasThreads(set: ComparisonSet): boolean {
  return set.groups.some(({ rows }) => rows[0]!.threads !== undefined);
}

/** @param rowspan for the first line of a store, the number of its lines; otherwise 0 */
function buildLineRow(line: Line, rowspan: number, set: ComparisonSet, rate: Unit, time: Unit) {
  const { rows } = line.group;
  // The overhead is a mean over all operations, which only the first line has.
  const share = rowspan > 0 ? findDriverShare(rows, set.open ? P99 : OPS_PER_SEC) : undefined;
  const driver = renderDriverShare(share);
  const latencies = showsOverload(rows)
    ? [{ text: OVERLOADED, colspan: LATENCY_COLUMNS.length }]
    : LATENCY_COLUMNS.map(([name]) => {
        const values = computeSpread(line.latencies.map((latency) => latency?.[name]));
        const below = set.open && name === "p99" ? driver : undefined;
        return html`${renderSpread(values, time)}${below}`;
      });
  const settled = rowspan > 0 ? computeSpread(rows.map(getSettledRate)) : undefined;
  const short = isTooShort(line.group) ? html`<small class="range">too short</small>` : undefined;
  const cache = formatBytes(getKnownCacheBytes(rows[0]!));
  const threads = hasThreads(set) ? [formatCount(rows[0]!.threads)] : [];
  const runs = html`${rows.length}${short}`;
  const shared = rowspan > 0 ? [rows[0]!.durability, cache, ...threads, runs] : [];
  const settledRate = line.opsPerSec && renderSettledRate(settled, rate, rows);
  const cells = [
    { text: line.operation, class: "operation" },
    ...(set.open ? [line.clock] : []),
    html`${renderSpread(line.opsPerSec, rate)}${settledRate}${set.open ? undefined : driver}`,
    ...latencies,
    html`${formatCount(line.count?.median)}${renderNotFoundCount(line)}`,
    line.errors,
    ...shared.map((text) => ({ text, rowspan })),
  ];
  return { class: rowspan > 0 ? "total" : undefined, cells };
}

function renderNotFoundCount({ notFound, group }: Line): Markup | undefined {
  if (notFound === 0) return undefined;
  const all = group.rows.length > 1 ? " in all runs" : "";
  return html`<small class="range">${formatCount(notFound)} not found${all}</small>`;
}

/** @param settled the throughput including the time to finish pending compactions */
function renderSettledRate(settled: Spread | undefined, unit: Unit, rows: readonly Row[]) {
  if (settled === undefined) return undefined;
  const label = labelSettledRate(formatValue(settled.median / unit.size), rows);
  return html`<small class="range">${label}</small>`;
}

function renderSpread(values: Spread | undefined, unit: Unit): Markup {
  return renderRange(values, (value) => formatValue(value / unit.size));
}

function formatValue(value: number): string {
  return value >= 1000 ? formatCount(value) : formatDigits(value);
}

/** Returns the largest unit in which every positive value is at least 1, or else the last unit. */
function chooseSharedUnit(values: readonly (number | undefined)[], units: readonly Unit[]): Unit {
  const smallest = Math.min(...values.filter((v) => v !== undefined && v > 0).map(Number));
  const last = units[units.length - 1]!;
  return Number.isFinite(smallest) ? (units.find((u) => smallest >= u.size) ?? last) : last;
}

function buildGroupLines(group: Group, open: boolean): Line[] {
  const { rows } = group;
  // The overall line omits not-found reads: those within a read-modify-write would count twice.
  const overall = {
    operation: "all",
    opsPerSec: computeSpread(rows.map(getShownRate)),
    count: computeSpread(rows.map(countMeasuredOperations)),
    byRun: rows.map(getTotalLatencies),
    notFound: 0,
    errors: formatCount(sum(rows, ({ errors }) => errors)),
  };
  const entries = rows.flatMap((row) => {
    return row.perOperation.map((entry) => {
      const opsPerSec = showsThroughput([row]) ? computeOperationRate(row, entry) : undefined;
      return { ...entry, opsPerSec };
    });
  });
  const operations = [...Map.groupBy(entries, ({ operation }) => operation)].map(([name, own]) => ({
    operation: name,
    opsPerSec: computeSpread(own.map(({ opsPerSec }) => opsPerSec)),
    count: computeSpread(own.map(({ count }) => count)),
    byRun: own,
    notFound: sumReturns(own, NOT_FOUND),
    errors: formatErrorCounts(own),
  }));
  const clocks: readonly LatencyClock[] = open ? ["response", "service"] : ["service"];
  return [overall, ...operations].flatMap(({ byRun, ...line }) => {
    return clocks.flatMap((clock) => {
      const latencies = byRun.map((run) => run[clock]);
      // In an open loop, service time gets a line only if it was recorded.
      if (clock !== clocks[0] && latencies.every((latency) => latency === undefined)) return [];
      return { ...line, group, clock, latencies };
    });
  });
}

function sumReturns(operations: readonly OperationResult[], outcome: string): number {
  return sum(operations, ({ returns }) => returns[outcome] ?? 0);
}

/** Formats the errors by outcome, summed over the runs: `0`, or `3 UNEXPECTED_STATE, 1 ERROR`. */
function formatErrorCounts(operations: readonly OperationResult[]): string {
  const names = new Set(operations.flatMap(({ returns }) => Object.keys(returns)));
  const counts = [...names]
    .filter((name) => !SUCCESS_OUTCOMES.has(name) && sumReturns(operations, name) > 0)
    .map((name) => `${formatCount(sumReturns(operations, name))} ${name}`);
  return counts.length === 0 ? "0" : counts.join(", ");
}
