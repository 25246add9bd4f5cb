// The grids of engines by consistency levels, which follow the answer of a report about clusters.

import type { Group } from "../analysis/groups.ts";
import { findMetric, formatMetric, OPS_PER_SEC, P99, readMedian } from "../analysis/metrics.ts";
import { SPEED_METRICS } from "../analysis/problems.ts";
import { describeClient, type QuorumCandidate } from "../analysis/quorum-candidates.ts";
import { findDoubtfulLeads, type SetVerdict } from "../analysis/verdict.ts";
import { formatCountWithNoun, formatNanoseconds, formatRate } from "../format.ts";
import type { Row } from "../model/result.ts";
import type { LevelGrid } from "../text/level-grid.ts";
import { countOverwrittenUpdates } from "../text/lost-updates.ts";
import { OVERLOADED, showsOverload, showsThroughput } from "../text/simulated-values.ts";
import { describeOperationMix, labelWorkload } from "../text/workload-names.ts";
import { formatAdviceMark } from "./advice-marks.ts";
import { html, type Markup, renderNote } from "./markup.ts";
import { buildVerdictLeaderboard } from "./overview/leaderboard.ts";
import { renderProblemNote } from "./problem-note.ts";
import { listMissLabels } from "./quorum-chart.ts";
import { type PageCell, renderTable } from "./table.ts";

const STALE_READS = findMetric("staleReads")!;

/** @param candidates the settings whose reads were checked, with the advice on each */
export function renderLevelGrids(
  grids: readonly LevelGrid[],
  verdicts: readonly SetVerdict[],
  candidates: readonly QuorumCandidate[],
): Markup | undefined {
  if (grids.length === 0) return undefined;
  const byRow = new Map(candidates.map((candidate) => [candidate.line.rows[0], candidate]));
  // The fastest cell may miss a requirement, so a recommendation replaces the comparison's marks.
  const hasAdvice = candidates.some(({ checked }) => checked !== undefined);
  const marks = markLeaders(hasAdvice ? [] : verdicts);
  const tables = grids.map((grid) => {
    return renderGrid(grid, (group) =>
      renderCell(group, byRow.get(group.rows[0]), marks.get(group)),
    );
  });
  const groups = grids.flatMap(({ sets }) => sets.flatMap((set) => set.groups));
  const rows = groups.flatMap((group) => group.rows);
  const legend = [
    groups.some((group) => group.rows.length > 1) ? "Medians over the runs." : "One run each.",
    "A stale read missed a write that was acknowledged before the read began.",
    describeClosedLoop(rows),
    showsOverload(rows) && "An overloaded cluster did not sustain the rate.",
    hasAdvice &&
      grids.some(({ lines }) => lines.length > 1) &&
      "Marks compare the levels of one line.",
    marks.size > 0 && "A mark compares the cells under equal conditions, and ignores stale reads.",
  ];
  return html`<div id="grid"><div class="level-grids">${tables}</div>
${renderNote(legend.filter(Boolean).join(" "))}</div>`;
}

export function describeClosedLoop(rows: readonly Row[]): string | undefined {
  const closed = rows.filter((row) => row.loop.kind === "closed" && showsThroughput([row]));
  const counts = [...new Set(closed.map(({ concurrency }) => concurrency))];
  if (counts.length === 0) return undefined;
  const clients = counts.length === 1 ? formatCountWithNoun(counts[0]!, "client") : "clients";
  return (
    `The throughput is the rate of ${clients} that wait${counts.join() === "1" ? "s" : ""} for ` +
    "each response, not the capacity. To find that, raise --rate until the cluster is overloaded."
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
  { benchmark, sets, levels, lines }: LevelGrid,
  render: (group: Group) => PageCell,
): Markup {
  const mix = describeOperationMix({ groups: sets.flatMap(({ groups }) => groups) });
  const [first = [], ...others] = sets.map(({ conditionList }) => conditionList);
  const shared = first.filter((text) => others.every((other) => other.includes(text)));
  const rows = lines.map(({ label, conditions, cells }) => {
    const values = levels.map((level) => {
      const group = cells.get(level);
      return group === undefined ? html`<small>not measured</small>` : render(group);
    });
    const detail = conditions && html` <small>${conditions}</small>`;
    return [html`${label}${detail}`, ...values];
  });
  const head = ["Engine", ...levels];
  const table = renderTable({ class: "level-grid", head, rows, textColumns: [...head.keys()] });
  return html`<div class="board"><h2>${labelWorkload(benchmark)} <small>${mix}</small></h2>
<p>${shared.join(" · ")}</p>${table}</div>`;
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
    ...formatLosses(rows, "lost update", countOverwrittenUpdates),
    ...formatLosses(rows, "lost write", ({ staleness }) => staleness?.gone ?? 0),
  ];
  const text = html`${values.map((value) => html`<div>${value}</div> `)}
${mark && html`<span class="mark${isBest || leadMark ? " best" : ""}">${mark}</span>`}
${missed.length > 0 ? html`<small>${[...new Set(missed)].join(", ")}</small>` : undefined}
${renderProblemNote(group, SPEED_METRICS)}`;
  return { text, class: status };
}

/** Limits apply to reads and to writes, and the p99 of all operations hides that of the rarer. */
function listLatencies(rows: readonly Row[], candidate: QuorumCandidate | undefined): Markup[] {
  const { checked, readP99Ns, writeP99Ns } = candidate ?? {};
  const named = checked
    ? { "read p99": readP99Ns, "write p99": writeP99Ns }
    : { p99: readMedian(rows, P99) };
  return Object.entries(named).flatMap(([name, ns]) => {
    return ns === undefined ? [] : html`<b>${formatNanoseconds(ns)}</b> ${name}`;
  });
}

function formatOutage(candidate: QuorumCandidate | undefined): Markup[] {
  const { outage } = candidate?.checked ?? {};
  if (outage === undefined) return [];
  if (outage.isOverloaded) return [html`<b>${OVERLOADED}</b> in an outage`];
  return [html`<b>${formatNanoseconds(outage.p99Ns)}</b> p99 in an outage`];
}

function formatStaleReads(rows: readonly Row[], candidate: QuorumCandidate | undefined): Markup {
  const share = candidate?.checked?.client?.staleFraction ?? readMedian(rows, STALE_READS);
  if (share === undefined) return html`stale reads not checked`;
  const { source = "observed", percent = 0 } = candidate?.stale ?? {};
  const worst = formatMetric("share", percent / 100);
  const note = {
    guaranteed: "guaranteed fresh",
    // The median is 0 even if a minority of the runs had stale reads.
    observed: share === 0 && rows.some(STALE_READS.read) ? "but some in one run" : undefined,
    partition: `${worst} in a partition`,
    predicted: `${worst} predicted`,
  }[source];
  const remark = note && html` <small>(${note})</small>`;
  return html`<b>${formatMetric("share", share)}</b> stale${remark}`;
}

function formatLosses(rows: readonly Row[], noun: string, read: (row: Row) => number): Markup[] {
  const most = Math.max(...rows.map(read));
  const text = `${rows.length > 1 ? "up to " : ""}${formatCountWithNoun(most, noun)}`;
  return most === 0 ? [] : [html`<small>${text}</small>`];
}
