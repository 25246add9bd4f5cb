// The quorum section of the report: one table row per quorum setting, with its cost (throughput and
// latency) and its benefit (fewer stale reads, fewer lost writes, higher availability). A
// `QuorumLine` holds the runs of one setting. In a run's `staleness`, `withLoss` describes a second
// run during a partition, and `gone` counts lost acknowledged writes.

import type { Spread } from "../../analysis/groups.ts";
import { LOST_UPDATES, LOST_WRITES, SIBLINGS } from "../../analysis/metrics/metrics.ts";
import { type ShownMetric, sumMetric, summarizeMetric } from "../../analysis/metrics/summary.ts";
import { SPEED_METRICS } from "../../analysis/problems.ts";
import { findQuorumOverlap } from "../../analysis/quorum/acknowledgements.ts";
import type { QuorumCandidate } from "../../analysis/quorum/candidates.ts";
import {
  computePredictionRmse,
  defineStaleShare,
  findDominantLatency,
  PARTITIONED_STALE_SHARE,
  QUORUM_READ_OPERATIONS,
  QUORUM_WRITE_OPERATIONS,
  type QuorumLine,
} from "../../analysis/quorum/quorums.ts";
import {
  ABSENT,
  formatCount,
  formatDigits,
  formatDuration,
  formatNanoseconds,
  formatRate,
  formatSharePercent,
} from "../../format.ts";
import type { Latency, Row, Staleness } from "../../model/result.ts";
import { formatRowFault, formatRowTarget } from "../../stored/conditions.ts";
import { getEngineLabel } from "../../stored/rows.ts";
import { isExternalDatabase } from "../../text/names/store-names.ts";
import {
  buildCentreTable,
  hasUnlikeCentres,
  listCentreLatencies,
} from "../../text/quorum/centre-table.ts";
import { countOverwrittenUpdates, explainLostUpdates } from "../../text/quorum/lost-updates.ts";
import {
  describeCostProfiles,
  getShownRate,
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../../text/quorum/simulated-values.ts";
import type { ChartSpec } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { html, type Markup, renderNote, renderPanel } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { type PageCell, renderTable } from "../html/table.ts";
import { formatAdviceMark } from "./advice-marks.ts";
import { createStalenessChart } from "./staleness-chart.ts";

interface ParameterColumn {
  readonly name: string;
  readonly text: (row: Row) => string;
  /** Formats the value for the sentence above the table, used when all settings have that value. */
  readonly describeShared?: (text: string) => string;
}

/** PR and PW are the numbers of primary (not fallback) replicas that a read and a write require. */
const createPrimaryCountColumn = (name: "pr" | "pw"): ParameterColumn => ({
  name: name.toUpperCase(),
  text: ({ cluster }) => String(cluster![name] ?? ABSENT),
  describeShared: (count) => `${name.toUpperCase()} ${count}`,
});

/**
 * A parameter that differs between the settings gets a column after the metrics. The rest are
 * listed in a sentence above the table.
 */
const PARAMETER_COLUMNS: readonly ParameterColumn[] = [
  { name: "N", text: ({ cluster }) => String(cluster!.n), describeShared: (n) => `N ${n}` },
  {
    name: "R",
    text: ({ cluster }) => {
      const { reads, r, level, readLevel } = cluster!;
      return String(reads ?? r ?? level ?? readLevel ?? ABSENT);
    },
    describeShared: (count) => `R ${count}`,
  },
  {
    name: "W",
    text: ({ cluster }) => {
      const { writes, w, level, writeLevel } = cluster!;
      return String(writes ?? w ?? level ?? writeLevel ?? ABSENT);
    },
    describeShared: (count) => `W ${count}`,
  },
  {
    name: "R+W>N",
    text: (row) => findQuorumOverlap(row) ?? ABSENT,
    describeShared: (answer) => `R+W>N: ${answer}`,
  },
  { name: "Benchmark", text: (row) => row.benchmark },
  {
    name: "Engine",
    text: (row) => getEngineLabel(row),
    describeShared: (name) => `engine ${name}`,
  },
  {
    name: "Nodes",
    text: ({ cluster }) => String(cluster!.nodes),
    describeShared: (n) => `${n} nodes`,
  },
  {
    name: "Conflicts",
    text: (row) => (isExternalDatabase(row) ? ABSENT : row.cluster!.conflicts),
    describeShared: (policy) => `conflict resolution ${policy}`,
  },
  {
    name: "Quorum",
    text: (row) => {
      if (isExternalDatabase(row)) return ABSENT;
      return row.cluster!.sloppy === true ? "sloppy" : "strict";
    },
    describeShared: (kind) => `${kind} quorums`,
  },
  createPrimaryCountColumn("pr"),
  createPrimaryCountColumn("pw"),
  {
    name: "Reads sent to",
    text: ({ cluster }) => cluster!.fanOut ?? ABSENT,
    describeShared: (replicas) => `reads sent to ${replicas}`,
  },
  {
    name: "Read repair",
    text: ({ cluster }) => cluster!.repair ?? ABSENT,
    describeShared: (mode) => `read repair ${mode}`,
  },
  {
    name: "Clients",
    text: (row) => formatCount(row.concurrency),
    describeShared: (count) => `${count} clients`,
  },
  {
    name: "Clients by data centre",
    text: ({ cluster }) => {
      const clientsByCentre = Object.entries(cluster!.clients ?? {});
      return (
        clientsByCentre.map(([dc, count]) => `${dc} ${formatCount(count)}`).join(", ") || ABSENT
      );
    },
    describeShared: (clientsByCentre) => `clients in ${clientsByCentre}`,
  },
  {
    name: "Offered load, ops/s",
    text: ({ loop }) => (loop.kind === "open" ? formatRate(loop.ratePerSec) : ABSENT),
    describeShared: (rate) => `${rate} ops/s offered`,
  },
  {
    name: "Target",
    text: ({ target }) => (target === undefined ? ABSENT : formatRowTarget(target)),
  },
  {
    name: "Network",
    text: ({ cluster }) => cluster!.latency ?? ABSENT,
    describeShared: (model) => `network latency model ${model}`,
  },
  {
    name: "Faults",
    text: ({ faults }) => faults?.map(formatRowFault).join(", ") || "none",
    describeShared: (faults) => `faults: ${faults}`,
  },
];

interface MetricColumn extends ShownMetric {
  readonly name: string;
  readonly format: (value: number) => string;
  readonly isLatency?: true;
}

const THROUGHPUT: MetricColumn = { name: "ops/s", read: getShownRate, format: formatRate };
const LATENCY_COLUMNS: readonly MetricColumn[] = [
  ...createLatencyColumns("Read", QUORUM_READ_OPERATIONS, ["p50", "p99", "p999"]),
  ...createLatencyColumns("Write", QUORUM_WRITE_OPERATIONS, ["p50", "p99"]),
];
const SIBLING_READS: MetricColumn = {
  name: SIBLINGS.title,
  read: (row) => SIBLINGS.read(row) || undefined,
  format: (share) => formatPercentage(100 * share),
};
const STALENESS_P50: MetricColumn = {
  name: "Staleness, p50",
  read: fromStaleness((each) => each.behindMs?.p50),
  format: formatDuration,
};
const PARTITIONED_STALE_READS: MetricColumn = {
  name: "Stale reads in a partition",
  ...PARTITIONED_STALE_SHARE,
  format: formatSharePercent,
};
const PARTITIONED_STALENESS_P50: MetricColumn = {
  name: "Staleness in a partition, p50",
  read: fromStaleness(({ withLoss }) => withLoss?.behindMs?.p50),
  format: formatDuration,
};
const AVAILABILITY: MetricColumn = {
  name: "Availability",
  read: ({ availability }) => (availability === undefined ? undefined : 100 * availability),
  format: formatPercentage,
};

/** Detailed staleness metrics, shown in a separate table. */
const STALENESS_COLUMNS: readonly MetricColumn[] = [
  { name: "Reads checked", read: fromStaleness((each) => each.reads), format: formatCount },
  { name: "Stale", read: fromStaleness((each) => each.staleReads), format: formatCount },
  {
    name: "Versions behind, max",
    read: fromStaleness((s) => s.versionsBehindMax),
    format: formatCount,
  },
  STALENESS_P50,
  { name: "p99", read: fromStaleness((each) => each.behindMs?.p99), format: formatDuration },
  { name: "max", read: fromStaleness((each) => each.behindMs?.max), format: formatDuration },
  { name: "Writes acknowledged", read: fromStaleness((each) => each.writes), format: formatCount },
  {
    name: "Writes missed by a read",
    read: fromStaleness((s) => s.writesMissed),
    format: formatCount,
  },
  {
    name: "Read-your-writes violations",
    read: fromStaleness((each) => each.ownWritesMissed),
    format: formatCount,
  },
  {
    name: "Monotonic-reads violations",
    read: fromStaleness((each) => each.readsGoneBack),
    format: formatCount,
  },
];

/**
 * Returns one column per data centre with the percentage of its clients' reads that were stale.
 * Empty if there is only one data centre.
 */
function listDataCentreColumns(lines: readonly QuorumLine[]): MetricColumn[] {
  const named = lines.flatMap(({ rows }) => {
    return rows.flatMap(({ staleness }) => Object.keys(staleness?.centres ?? {}));
  });
  return [...new Set(named)].map((dc) => ({
    name: `Stale in ${dc}`,
    ...defineStaleShare(({ centres }) => centres?.[dc]),
    format: formatSharePercent,
  }));
}

/**
 * Returns undefined if no cluster had its reads checked for staleness.
 *
 * @param isFolded whether a grid already shows the main values
 */
export function renderQuorumSection(
  all: readonly QuorumCandidate[],
  isFolded = false,
): { readonly markup: Markup; readonly charts: readonly ChartSpec[] } | undefined {
  if (all.length === 0) return undefined;
  // These tables show the rows, so advice that rests on another client's run does not mark them.
  const candidates = all.map((each) => {
    return each.checked?.client ? { ...each, checked: undefined, weakMark: undefined } : each;
  });
  const lines = candidates.map(({ line }) => line);
  const rows = lines.flatMap((line) => line.rows);
  const chart = createStalenessChart(lines);
  const chartMarkup = chart && renderChart(chart, formatChartCaption(lines));
  const constantColumns = PARAMETER_COLUMNS.filter((column) => !isVarying(column, lines));
  const allHaveParameters = constantColumns.every(({ text }) => {
    return new Set(lines.map((line) => text(getFirstRow(line)))).size === 1;
  });
  const where = allHaveParameters ? "for all settings" : "for all settings that have the parameter";
  const shared = constantColumns.flatMap((column) => {
    return listDistinctValues(column, lines).map((text) => column.describeShared?.(text) ?? text);
  });
  const lostUpdates = lines[0] && explainLostUpdates(rows, lines[0].subject.measuredBy);
  const markup = html`<div id="quorums">
<p class="conditions">The same ${where}: ${shared.join(" · ")}</p>
<p class="legend-text">Each cell shows the median over the runs, with the min–max range below it.
Stale reads are pooled, and their range spans the 95 % confidence intervals. Losses are totals.
A read is stale if it missed a write that was acknowledged before the read began.</p>
${renderCostTable(candidates)}${renderCentreTable(candidates)}
${[lostUpdates, describeCostProfiles(rows)].map(renderNote)}
</div>${renderStalenessTable(candidates)}${chartMarkup}`;
  const panel = renderPanel("all-settings", "All settings", "latencies and staleness", markup);
  return { markup: isFolded ? panel : markup, charts: chart === undefined ? [] : [chart] };
}

/** Builds the row of a setting, which is marked with the outcome of its requirements. */
export function buildSettingRow(
  candidate: QuorumCandidate,
  notes: Markup | undefined,
  cells: readonly PageCell[],
) {
  const { name, checked } = candidate;
  const isBest = checked?.status === "recommended";
  const text = formatAdviceMark(candidate);
  const mark = text && html` <span class="mark${isBest ? " best" : ""}">${text}</span>`;
  const header = html`<span class="subject">${name}</span>${mark}${notes}`;
  return { class: isBest ? "recommended" : undefined, cells: [header, ...cells] as const };
}

function formatChartCaption(lines: readonly QuorumLine[]): string {
  const error = computePredictionRmse(lines);
  const measured = "Bar: measured value, with its 95 % confidence interval.";
  if (error === undefined) return `${measured} There is no prediction for these settings.`;
  const sources = lines.flatMap(({ rows }) => rows.map((row) => row.staleness?.predicted?.from));
  const from = [...new Set(sources)].filter((source) => source !== undefined).join("; ");
  const errorText = `Predictions are off by ${formatDigits(error)} percentage points (RMSE)`;
  return `${measured} Diamond: predicted from ${from}. ${errorText}.`;
}

function getFirstRow({ rows, failed }: QuorumLine): Row {
  return rows[0] ?? failed[0]!;
}

function isVarying(column: ParameterColumn, lines: readonly QuorumLine[]): boolean {
  return listDistinctValues(column, lines).length > 1;
}

/** Returns the distinct values of a parameter, ignoring stores that do not have the parameter. */
function listDistinctValues({ text }: ParameterColumn, lines: readonly QuorumLine[]): string[] {
  return [...new Set(lines.map((line) => text(getFirstRow(line))))].filter(
    (value) => value !== ABSENT,
  );
}

function renderCostTable(candidates: readonly QuorumCandidate[]): Markup {
  const lines = candidates.map(({ line }) => line);
  const settings = PARAMETER_COLUMNS.filter((column) => isVarying(column, lines));
  const isPredicted = lines.some(({ predicted }) => predicted !== undefined);
  const stalenessColumns = [
    STALENESS_P50,
    PARTITIONED_STALE_READS,
    PARTITIONED_STALENESS_P50,
    SIBLING_READS,
  ].filter(({ read }) => {
    return lines.some(({ rows }) => rows.some((row) => read(row) !== undefined));
  });
  const rate = lines.some(({ rows }) => showsThroughput(rows)) ? [THROUGHPUT] : [];
  const costs = [...rate, ...LATENCY_COLUMNS, ...stalenessColumns];
  const metricNames = [...costs.map(({ name }) => name), "Stale reads"];
  const hasLostWrites = lines.some(({ rows }) => sumMetric(rows, LOST_WRITES) > 0);
  const losses = {
    [LOST_UPDATES.title]: formatLostUpdates,
    ...(hasLostWrites && {
      [LOST_WRITES.title]: (own: readonly Row[]) => formatCount(sumMetric(own, LOST_WRITES)),
    }),
  };
  const after = [...(isPredicted ? ["Predicted"] : []), ...Object.keys(losses), AVAILABILITY.name];
  const head = ["Setting", ...metricNames, ...after, ...settings.map(({ name }) => name)];
  const textColumns = [0, ...settings.map((_, i) => head.length - 1 - i)];
  const rows = candidates.map((candidate) => {
    const { line } = candidate;
    const first = getFirstRow(line);
    const cells = settings.map(({ text }) => text(first));
    const problems = renderProblemNote({ ...line, failed: [] }, SPEED_METRICS);
    const notes = html`${renderFailures(line)}${problems}`;
    if (line.rows.length === 0) {
      const colspan = metricNames.length + after.length;
      const failure = { text: "failed: no results", class: "t", colspan };
      return buildSettingRow(candidate, notes, [failure, ...cells]);
    }
    const { stale, predicted } = line;
    const predictedText = predicted === undefined ? ABSENT : formatPercentage(predicted);
    return buildSettingRow(candidate, notes, [
      ...costs.map((column) => renderMetricCell(line, column)),
      renderSpreadCell(stale, formatPercentage),
      ...(isPredicted ? [predictedText] : []),
      ...Object.values(losses).map((format) => format(line.rows)),
      renderMetricCell(line, AVAILABILITY),
      ...cells,
    ]);
  });
  return renderTable({ class: "quorums", head, rows, textColumns });
}

function renderFailures({ rows, failed }: QuorumLine): Markup | undefined {
  if (failed.length === 0) return undefined;
  const reasons = [...new Set(failed.map(({ failure }) => failure!))].join("; ");
  const count = `${failed.length} of ${rows.length + failed.length} runs failed`;
  return html`<small class="failed">${count}: ${reasons}</small>`;
}

/** A dash means that no write depended on a read, so that no update could be overwritten. */
export function formatLostUpdates(rows: readonly Row[]): string {
  if (rows.every((row) => LOST_UPDATES.read(row) === undefined)) return ABSENT;
  return formatCount(sumMetric(rows, { read: countOverwrittenUpdates }));
}

function renderCentreTable(candidates: readonly QuorumCandidate[]): Markup | undefined {
  const entries = candidates.flatMap(({ name, line: { rows } }) => {
    return rows.some(hasUnlikeCentres) ? listCentreLatencies(name, rows) : [];
  });
  if (entries.length === 0) return undefined;
  return renderTable({ class: "quorums", id: "centres", ...buildCentreTable(entries) });
}

function renderStalenessTable(candidates: readonly QuorumCandidate[]): Markup {
  const checked = candidates.filter(({ stale }) => stale !== undefined);
  const columns = [...STALENESS_COLUMNS, ...listDataCentreColumns(checked.map(({ line }) => line))];
  const head = ["Setting", ...columns.map(({ name }) => name)];
  const rows = checked.map((candidate) => {
    const cells = columns.map((column) => renderMetricCell(candidate.line, column));
    return buildSettingRow(candidate, undefined, cells);
  });
  return html`<details class="figures"><summary>Staleness details</summary>
${renderTable({ class: "quorums", head, rows })}</details>`;
}

function renderMetricCell({ rows }: QuorumLine, column: MetricColumn): Markup {
  if (column.isLatency && showsOverload(rows)) return html`${OVERLOADED}`;
  return renderSpreadCell(summarizeMetric(rows, column), column.format);
}

function renderSpreadCell(values: Spread | undefined, format: MetricColumn["format"]): Markup {
  if (values === undefined) return html`${ABSENT}`;
  const low = format(values.min);
  const high = format(values.max);
  const range = low === high ? undefined : html`<small class="range">${low}–${high}</small>`;
  return html`${format(values.median)}${range}`;
}

function fromStaleness(read: (staleness: Staleness) => number | undefined): MetricColumn["read"] {
  return ({ staleness }) => (staleness === undefined ? undefined : read(staleness));
}

function createLatencyColumns(
  label: string,
  operations: readonly string[],
  names: readonly (keyof Latency)[],
): MetricColumn[] {
  return names.map((name) => ({
    name: `${label} ${name === "p999" ? "p99.9" : name}`,
    read: (row) => findDominantLatency(row, operations)?.[name],
    format: formatNanoseconds,
    isLatency: true,
  }));
}

function formatPercentage(value: number): string {
  return `${formatDigits(value)} %`;
}
