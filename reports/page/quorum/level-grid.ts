// The grids of engines by consistency levels, which follow the answer of a report about clusters.

import type { Group } from "../../analysis/groups.ts";
import type { MeasuredBy } from "../../analysis/measured-by.ts";
import {
  formatMetric,
  LOST_WRITES,
  OPS_PER_SEC,
  readMedian,
} from "../../analysis/metrics/metrics.ts";
import { type ShownMetric, sumMetric } from "../../analysis/metrics/summary.ts";
import { SPEED_METRICS } from "../../analysis/problems.ts";
import { describeClient, type QuorumCandidate } from "../../analysis/quorum/candidates.ts";
import { computeStaleShare } from "../../analysis/quorum/quorums.ts";
import { findDoubtfulLeads, type SetVerdict } from "../../analysis/verdict.ts";
import { formatCountWithNoun, formatNanoseconds, formatRate } from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { advise } from "../../text/advice.ts";
import { describeOperationMix, labelWorkload } from "../../text/names/workload-names.ts";
import {
  describeGridEngines,
  describeGridRuns,
  formatStaleCount,
  type LevelGrid,
  listGridGroups,
  listRequestKinds,
  listSharedConditions,
} from "../../text/quorum/level-grid.ts";
import { countOverwrittenUpdates, explainLostUpdates } from "../../text/quorum/lost-updates.ts";
import { OVERLOADED, showsOverload, showsThroughput } from "../../text/quorum/simulated-values.ts";
import type { BarChart, ChartSpec } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { html, type Markup, renderNote } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { type PageCell, renderTable } from "../html/table.ts";
import { buildVerdictLeaderboard } from "../overview/leaderboard.ts";
import { formatAdviceMark } from "./advice-marks.ts";
import { listMissLabels } from "./chart.ts";
import { createLevelCharts } from "./level-charts.ts";

interface GridOptions {
  readonly verdicts: readonly SetVerdict[];
  /** The settings whose reads were checked, with the advice on each. */
  readonly candidates: readonly QuorumCandidate[];
  /** Whether the report begins with the grids, which then have charts. */
  readonly isLeading: boolean;
}

export function renderLevelGrids(
  grids: readonly LevelGrid[],
  { verdicts, candidates, isLeading }: GridOptions,
): { readonly markup: Markup; readonly charts: readonly ChartSpec[] } | undefined {
  if (grids.length === 0) return undefined;
  const byRow = new Map(candidates.map((candidate) => [candidate.line.rows[0], candidate]));
  // The fastest cell may miss a requirement, so a recommendation replaces the comparison's marks.
  const hasAdvice = candidates.some(({ checked }) => checked !== undefined);
  // The answer of a leading grid compares levels and engines apart.
  const marks = markLeaders(hasAdvice || isLeading ? [] : verdicts);
  const findChecked = ({ rows }: Group) => byRow.get(rows[0])?.checked;
  const charts = grids.map((grid, i) => (isLeading ? createLevelCharts(grid, i, findChecked) : []));
  const tables = grids.map((grid, i) => {
    return renderGrid(grid, charts[i]!, (group) =>
      renderCell(group, byRow.get(group.rows[0]), marks.get(group)),
    );
  });
  const groups = grids.flatMap(listGridGroups);
  const rows = groups.flatMap((group) => group.rows);
  const by = groups[0]!.subject.measuredBy;
  const legend = [
    rows.length > 0 && describeGridRuns(grids),
    "A stale read missed a write that was acknowledged before the read began.",
    explainLostUpdates(rows, by),
    describeClosedLoop(rows, by),
    showsOverload(rows) && "An overloaded cluster did not sustain the rate.",
    hasAdvice &&
      grids.some(({ lines }) => lines.length > 1) &&
      "Marks compare the levels of one line.",
    marks.size > 0 && "A mark compares the cells under equal conditions, and ignores stale reads.",
  ];
  const markup = html`<div id="grid"><div class="level-grids">${tables}</div>
${renderNote(legend.filter(Boolean).join(" "))}</div>`;
  return { markup, charts: charts.flat() };
}

export function describeClosedLoop(rows: readonly Row[], by: MeasuredBy): string | undefined {
  const closed = rows.filter((row) => row.loop.kind === "closed" && showsThroughput([row]));
  const counts = [...new Set(closed.map(({ concurrency }) => concurrency))];
  if (counts.length === 0) return undefined;
  const clients = counts.length === 1 ? formatCountWithNoun(counts[0]!, "client") : "clients";
  const fix = advise(by, (name) => {
    return ` To find that, raise ${name("rate")} until the cluster is overloaded.`;
  });
  return (
    `The throughput is the rate of ${clients} that wait${counts.join() === "1" ? "s" : ""} for ` +
    `each response, not the capacity.${fix}`
  );
}

/** Marks only what the comparison has established: a win, or a tie of equivalent settings. */
function markLeaders(verdicts: readonly SetVerdict[]): Map<Group, string> {
  const doubtful = findDoubtfulLeads(verdicts);
  const marks = verdicts.flatMap((verdict) => {
    const { lead, rankedBy } = buildVerdictLeaderboard(verdict, doubtful.includes(verdict));
    if (lead?.outcome !== "win" && lead?.outcome !== "tie") return [];
    const { rows } = lead.leader.group!;
    if (rankedBy === "rate" ? !showsThroughput(rows) : showsOverload(rows)) return [];
    const text = rankedBy === "rate" ? "fastest" : "lowest p99";
    const mark = lead.outcome === "win" ? text : `${text}, tied`;
    return [lead.leader, ...lead.peers].map(({ group }) => [group!, mark] as const);
  });
  return new Map(marks);
}

function renderGrid(
  grid: LevelGrid,
  charts: readonly BarChart[],
  render: (group: Group) => PageCell,
): Markup {
  const { benchmark, levels, lines } = grid;
  const groups = listGridGroups(grid);
  const descriptions = describeGridEngines(charts.length > 0 ? [grid] : []);
  const rows = lines.map(({ label, conditions, cells }) => {
    const values = levels.map((level) => {
      const group = cells.get(level);
      return group === undefined ? html`<small>not measured</small>` : render(group);
    });
    const detail = conditions || descriptions.get(label);
    return [html`${label}${detail && html` <small>${detail}</small>`}`, ...values];
  });
  const head = ["Engine", ...levels];
  const table = renderTable({ class: "level-grid", head, rows, textColumns: [...head.keys()] });
  const rendered = charts.map((chart) => {
    const isRepeated = chart.bars.some(({ runs }) => runs > 1);
    const whiskers = isRepeated ? " Whiskers show the lowest and the highest run." : "";
    return renderChart(chart, `${chart.y === "rate" ? "Longer" : "Shorter"} is better.${whiskers}`);
  });
  const mix = describeOperationMix({ groups });
  return html`<div class="board${charts.length > 0 ? " charted" : ""}">
<h2>${labelWorkload(benchmark)} <small>${mix}</small></h2>
<p>${listSharedConditions(grid).join(" · ")}</p>
${charts.length > 0 ? html`<div class="charts">${rendered}</div>` : undefined}${table}</div>`;
}

function renderCell(
  group: Group,
  candidate: QuorumCandidate | undefined,
  leadMark: string | undefined,
): PageCell {
  const { rows, failed } = group;
  if (rows.length === 0) return html`<small class="failed">failed: ${failed[0]!.failure}</small>`;
  const { status, client } = candidate?.checked ?? {};
  const isOverloaded = client?.isOverloaded ?? showsOverload(rows);
  const isBest = status === "recommended";
  const mark = (candidate && formatAdviceMark(candidate)) ?? leadMark;
  const labels = candidate ? listMissLabels(candidate) : [];
  const missed = labels.filter((label) => label !== OVERLOADED || !isOverloaded);
  const rate = formatRate(client?.opsPerSec ?? readMedian(rows, OPS_PER_SEC));
  const values = [
    ...(showsThroughput(rows) ? [html`<b>${rate}</b> ops/s`] : []),
    ...(isOverloaded ? [html`<b>${OVERLOADED}</b>`] : listLatencies(rows, candidate)),
    ...formatOutage(candidate),
    formatStaleReads(rows, candidate),
    ...(client ? [html`<small>${describeClient(candidate!)}</small>`] : []),
    ...formatLosses(rows, "lost update", { read: countOverwrittenUpdates }),
    ...formatLosses(rows, "lost write", LOST_WRITES),
  ];
  const text = html`${values.map((value) => html`<div>${value}</div> `)}
${mark && html`<span class="mark${isBest || leadMark ? " best" : ""}">${mark}</span>`}
${missed.length > 0 ? html`<small>${[...new Set(missed)].join(", ")}</small>` : undefined}
${renderProblemNote(group, SPEED_METRICS)}`;
  return { text, class: status };
}

/** A setting that was checked against limits shows the values that decided. */
function listLatencies(rows: readonly Row[], candidate: QuorumCandidate | undefined): Markup[] {
  if (candidate?.checked !== undefined) {
    const named = { "read p99": candidate.readP99Ns, "write p99": candidate.writeP99Ns };
    return Object.entries(named).flatMap(([name, ns]) => {
      return ns === undefined ? [] : html`<b>${formatNanoseconds(ns)}</b> ${name}`;
    });
  }
  return listRequestKinds(rows).flatMap(({ name, read }) => {
    const [p50, p99] = (["p50", "p99"] as const).map((percentile) => {
      return readMedian(rows, { read: (row) => read(row)?.[percentile] });
    });
    if (p50 === undefined) return [];
    const tail = html`<span class="tail">(p99 ${formatNanoseconds(p99)})</span>`;
    return html`<b>${formatNanoseconds(p50)}</b> ${name} ${tail}`;
  });
}

function formatOutage(candidate: QuorumCandidate | undefined): Markup[] {
  const { outage } = candidate?.checked ?? {};
  if (outage === undefined) return [];
  if (outage.isOverloaded) return [html`<b>${OVERLOADED}</b> in an outage`];
  return [html`<b>${formatNanoseconds(outage.p99Ns)}</b> p99 in an outage`];
}

function formatStaleReads(rows: readonly Row[], candidate: QuorumCandidate | undefined): Markup {
  const share = candidate?.checked?.client?.staleFraction ?? computeStaleShare(rows);
  if (share === undefined) return html`stale reads not checked`;
  const { source = "observed", percent = 0 } = candidate?.stale ?? {};
  const worst = formatMetric("share", percent / 100);
  const note = {
    guaranteed: "guaranteed fresh",
    observed: share === 0 ? "not guaranteed" : undefined,
    partition: `${worst} in a partition`,
    predicted: `${worst} predicted`,
  }[source];
  const remark = note && html` <small>(${note})</small>`;
  const value = share === 0 ? formatStaleCount(rows) : formatMetric("share", share);
  return html`<b>${value}</b> stale${remark}`;
}

function formatLosses(rows: readonly Row[], noun: string, metric: ShownMetric): Markup[] {
  const total = sumMetric(rows, metric);
  const text = `${formatCountWithNoun(total, noun)}${rows.length > 1 ? " in all runs" : ""}`;
  return total === 0 ? [] : [html`<small>${text}</small>`];
}
