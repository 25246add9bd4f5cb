// Renders side-by-side comparisons: one engine across several results, and any two entries that the
// reader selects. Both use the same ranking as the verdict of the comparison set (one benchmark
// under equal conditions), so they cannot contradict that verdict.

import { describeAdapterChanges, listAdapterRevisions } from "../../analysis/bindings.ts";
import {
  type ComparisonSet,
  computeSpread,
  type Group,
  measuresHarness,
} from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import { hasLowerBounds } from "../../analysis/metrics/held-up.ts";
import { LATE_GENERATOR } from "../../analysis/metrics/late-generator.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  formatMetric,
  listSelectableMetrics,
  listStepMetrics,
  P99,
  readSamples,
} from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import type { Ranking } from "../../analysis/statistics/ranking.ts";
import { getMetricTitle } from "../../analysis/unreclaimed.ts";
import {
  chooseRankingMetric,
  findExclusionReason,
  RANKING_RUNS_MIN,
  rankGroups,
  type SetVerdict,
} from "../../analysis/verdict.ts";
import { ABSENT, formatDigits } from "../../format.ts";
import { describeVerdict, formatInterval } from "../../text/comparison-text.ts";
import { showsMetric, showsValue } from "../../text/quorum/simulated-values.ts";
import { NOT_INTERLEAVED } from "../../text/verdict-text.ts";
import type {
  ChartSeries,
  ChartSpec,
  CompareChart,
  ComparedEntry,
  ComparedValues,
} from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { getChartLabel, toChartValue } from "../charts/chart-metrics.ts";
import { createPercentileLine } from "../charts/charts.ts";
import { renderDriverShare } from "../html/driver-share-markup.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { type PageCell, type RowGroup, renderTable } from "../html/table.ts";

const TOO_FEW_RUNS = `a verdict needs ${RANKING_RUNS_MIN} runs of each entry`;

/**
 * Compares one engine across several results, for instance before and after a change. Returns
 * undefined for a single result, or if no engine was measured under the same conditions in two
 * results.
 *
 * @param labels a label for each result, in the same order.
 * @param idPrefix the prefix of the section's element ID.
 */
export function renderChangesSection(
  sets: readonly ComparisonSet[],
  labels: readonly string[],
  idPrefix: string,
): Markup | undefined {
  if (labels.length < 2) return undefined;
  const bodies = sets
    .map((set) => buildSetRows(set, labels.length))
    .filter((body) => body !== undefined);
  if (bodies.length === 0) return undefined;
  const groups = sets.flatMap((set) => set.groups);
  const changes = [...Map.groupBy(groups, ({ subject }) => subject.engine)].flatMap(
    ([store, own]) => {
      return describeAdapterChanges([store], own.map(listAdapterRevisions));
    },
  );
  const heads = labels.flatMap((label, i) => (i === 0 ? [label] : [label, "Ratio to the first"]));
  const head = ["Benchmark", "Store", "Metric", ...heads];
  return html`<section id="${idPrefix}-changes"><h2>The same engine in different results</h2>
<p class="legend-text">${NOT_INTERLEAVED} Each value is the median over the runs, with their range
below it. Below each ratio are its 95 % confidence interval and the verdict. Only runs under the
same conditions are compared.${[...new Set(changes)].map((text) => ` ${text}.`)}</p>
${renderTable({ class: "changes", head, rows: bodies, textColumns: [0, 1, 2] })}</section>`;
}

function buildSetRows(set: ComparisonSet, count: number): RowGroup | undefined {
  const stores = set.groups.filter(({ subject }) => !measuresHarness(subject));
  const steps = listStepMetrics(
    stores.flatMap((group) => group.rows),
    ["p99"],
  );
  const metrics = [...new Set([chooseRankingMetric(set), P99]), ...steps];
  const rankings = metrics.map((metric) => rankGroups(set.groups, metric));
  const rows = [...Map.groupBy(stores, ({ subject }) => subject.store)].flatMap(
    ([store, storeGroups]) => {
      // A result may contain two versions of an engine; the first represents it.
      const byResult = Array.from({ length: count }, (_, index) => {
        return storeGroups.find(({ subject }) => subject.resultIndex === index);
      });
      if (byResult.filter((group) => group !== undefined).length < 2) return [];
      return metrics.flatMap((metric, i) => {
        const measured = byResult.map((group) => {
          return group?.rows.some((row) => showsValue(row, metric)) ? group : undefined;
        });
        const first = measured.find((group) => group !== undefined);
        if (first === undefined) return [];
        const cells = measured.flatMap((group, index) => {
          const ratio =
            index === 0 ? [] : [renderRatioCell(group, first, metric, rankings[i]!, set)];
          return [renderValueCell(group, metric), ...ratio];
        });
        const title = getMetricTitle(metric, storeGroups);
        return [[html`<a href="#${set.id}">${set.title}</a>`, store, title, ...cells]];
      });
    },
  );
  return rows.length === 0 ? undefined : { rows };
}

function renderValueCell(group: Group | undefined, metric: Metric): PageCell {
  if (group === undefined) return ABSENT;
  const { median, min, max, count } = computeSpread(group.rows.map(metric.read))!;
  const format = (value: number) => formatMetric(metric.unit, value);
  const range = count > 1 ? `${format(min)}–${format(max)}` : "1 run";
  const note = findGroupProblem(group, metric)?.reason ?? range;
  const driver = renderDriverShare(findDriverShare(group.rows, metric));
  return html`${format(median)}<small class="range">${note}</small>${driver}`;
}

function renderRatioCell(
  group: Group | undefined,
  first: Group,
  metric: Metric,
  { compare }: Ranking<Group>,
  { repeatSeconds }: ComparisonSet,
): PageCell {
  if (group === undefined || group === first) return ABSENT;
  if (findExclusionReason(group, metric) ?? findExclusionReason(first, metric)) return ABSENT;
  const comparison = compare(group, first);
  const notes =
    comparison.runs < RANKING_RUNS_MIN
      ? [TOO_FEW_RUNS]
      : [formatInterval(comparison), describeVerdict(comparison, repeatSeconds)];
  const below = notes.map((note) => html`<small class="range">${note}</small>`);
  return html`${formatDigits(comparison.ratio)}${below}`;
}

/** Renders the panel that compares any two entries; undefined if there is nothing to compare. */
export function renderCompareSection(chart: ChartSpec | undefined): Markup | undefined {
  if (chart === undefined) return undefined;
  const caption =
    "The first entry is solid and the second is dashed; each curve merges all runs of a " +
    "store. The table shows the median and the range over the runs, and the ratio with its " +
    "95 % confidence interval. The verdict compares the second entry with the first. Each " +
    "row is tested at a significance level of 5 %.";
  const summary = "latencies and all metrics of two entries, side by side";
  return renderPanel(`${chart.id}-panel`, "Compare any two", summary, renderChart(chart, caption));
}

/**
 * Builds the data for comparing any two entries, where an entry is a store with all its repeats, or
 * a single run. Returns undefined if there are fewer than two entries.
 *
 * @param includeSingleRuns whether single runs can be selected in addition to stores.
 * @param idPrefix the prefix of the chart's element ID.
 * @param hasStoredChoice whether the result contains an engine recommendation that already ranks a
 *        set, which is then not ranked again here.
 */
export function createCompareChart(
  verdicts: readonly SetVerdict[],
  floorNs: number,
  includeSingleRuns: boolean,
  idPrefix: string,
  hasStoredChoice: (set: ComparisonSet) => boolean = () => false,
): CompareChart | undefined {
  const sets = verdicts.map(({ set }) => set);
  const rows = sets.flatMap(({ groups }) => groups.flatMap((group) => group.rows));
  const metrics = listSelectableMetrics(rows).filter((metric) => {
    return rows.some((row) => showsValue(row, metric));
  });
  const entries: ComparedEntry[] = [];
  const series: ChartSeries[] = [];
  const names: string[] = [];
  sets.forEach((set, setIndex) => {
    for (const group of set.groups) {
      const runs = group.rows.length > 1 && includeSingleRuns ? group.rows : [];
      const parts = [group, ...runs.map((row): Group => ({ ...group, rows: [row], failed: [] }))];
      parts.forEach((entryGroup, index) => {
        const run = index === 0 ? "" : `, run ${entryGroup.rows[0]!.run}`;
        const name = `${entryGroup.subject.name}${run}`;
        const label = sets.length > 1 ? `${name} · ${set.title}` : name;
        names.push(label);
        series.push({ ...createPercentileLine(entryGroup, floorNs), label });
        entries.push({
          set: setIndex,
          result: group.subject.resultIndex,
          ...(group.rows[0]!.split && { split: group.rows[0]!.split }),
          ...(index > 0 && { isRun: true }),
          ...readEntryValues(entryGroup, metrics),
          ...(group.rows[0]!.cluster?.costProfile && {
            modelErrors: metrics.map((metric) => readSamples(group.rows, metric).modelError ?? 0),
          }),
        });
      });
    }
  });
  if (entries.length < 2) return undefined;
  const second = entries.findIndex(({ isRun }, index) => index > 0 && !isRun);
  return {
    kind: "compare",
    id: `${idPrefix}-compare`,
    title: "Latency by percentile of both entries",
    y: "nanoseconds",
    yLog: true,
    series,
    entries,
    conditions: sets.map((set) => [set.benchmark, ...set.conditionList]),
    unranked: verdicts.map(({ set, places }) => {
      if (hasStoredChoice(set)) return "see the answer for this workload";
      return places.length === 0 ? "not ranked" : "";
    }),
    metrics: metrics.map((metric) => {
      const title = getMetricTitle(
        metric,
        sets.flatMap(({ groups }) => groups),
      );
      return { ...getChartLabel({ ...metric, title }), better: metric.better! };
    }),
    runsMin: RANKING_RUNS_MIN,
    repeatSeconds: Math.max(...sets.map((set) => set.repeatSeconds)),
    choices: [
      { name: "First", options: names, initial: 0 },
      { name: "Second", options: names, initial: Math.max(1, second) },
    ],
  };
}

function readEntryValues(group: Group, metrics: readonly Metric[]) {
  const lowerBounds = metrics.map((metric) => hasLowerBounds(group.rows, metric));
  return {
    metrics: metrics.map((metric) => readValues(group, metric)),
    ...(lowerBounds.includes(true) && { lowerBounds }),
  };
}

function readValues(group: Group, metric: Metric): ComparedValues {
  const samples = readSamples(showsMetric(group.rows, metric) ? group.rows : [], metric);
  const { overheadFactor = 1 } = samples;
  const runs = [...samples].flatMap(([run, value]) => {
    return [run, Number(toChartValue(metric, value).toPrecision(7))];
  });
  const late = samples.latenessFactor === undefined ? undefined : LATE_GENERATOR;
  const problem = runs.length === 0 ? undefined : (findExclusionReason(group, metric) ?? late);
  return problem === undefined ? [runs, overheadFactor] : [runs, overheadFactor, problem];
}
