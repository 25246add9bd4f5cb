// Renders leaderboards as tables with bars: a wide one for a single workload, and a card for each
// of several. Marks are text, so nothing depends on colour, which only identifies the store.

import {
  type ChoiceColumn,
  hasRequirementOnColumn,
  listChoiceColumns,
  TRIALS_COLUMN,
} from "../../analysis/choice/metrics.ts";
import { computeSpread } from "../../analysis/groups.ts";
import { isSingleOperation } from "../../analysis/metrics/latencies.ts";
import { DISK_BYTES, ENGINE_MEMORY, OPS_PER_SEC, P99 } from "../../analysis/metrics/metrics.ts";
import { SPEED_METRICS } from "../../analysis/problems.ts";
import { findUnreclaimed } from "../../analysis/unreclaimed.ts";
import { ABSENT, formatNanoseconds, formatRate, joinWithConjunction } from "../../format.ts";
import { OVERLOADED, showsOverload, showsThroughput } from "../../text/quorum/simulated-values.ts";
import { formatUnreclaimed } from "../../text/unreclaimed-text.ts";
import { renderDriverShare } from "../html/driver-share-markup.ts";
import { renderTermLink } from "../html/glossary.ts";
import { html, type Markup, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { type PageCell, renderTable } from "../html/table.ts";
import type { Entry, Estimate, Leaderboard, Mark } from "./leaderboard.ts";
import { renderSparkline } from "./sparkline.ts";

/** Each mark with its explanation in the legend. */
const MARKS: Readonly<Record<Mark, string>> = {
  best: "conclusively the best",
  ahead: "no verdict",
  "as fast": "equivalent to the best (within 5 %)",
  undecided: "may be as fast",
  "ruled out": "does not meet a requirement, or does not sustain the rate",
  "scratch only": "is this fast only as a store that a power loss can destroy",
};

/** More cards than this would bury the rest of the report, so the others are collapsed. */
const CARDS_MAX = 6;

const COLUMNS = {
  rate: { title: "Operations/s", format: formatRate },
  p50: { title: "p50", format: formatNanoseconds },
  p99: { title: "p99", format: formatNanoseconds },
} as const;

/** A benchmark that is one operation, such as `compact`, shows its duration instead of a rate. */
function showsDuration({ entries }: Leaderboard): boolean {
  const rows = entries.flatMap(({ group }) => group?.rows ?? []);
  return rows.length > 0 && rows.every(isSingleOperation);
}

function renderDuration({ group }: Entry): Markup {
  const rates = computeSpread(group?.rows.map(OPS_PER_SEC.read) ?? []);
  if (rates === undefined) return html`${ABSENT}`;
  const format = (opsPerSec: number) => formatNanoseconds(1e9 / opsPerSec);
  const range = html` <small>runs: ${format(rates.max)} to ${format(rates.min)}</small>`;
  return html`${format(rates.median)}${rates.count > 1 ? range : undefined}`;
}

type Column = keyof typeof COLUMNS;

export function renderLeaderboards(boards: readonly Leaderboard[]): Markup | undefined {
  if (boards.length === 0) return undefined;
  if (boards.length === 1) return html`<div id="overview">${renderBoard(boards[0]!, false)}</div>`;
  const renderCards = (some: readonly Leaderboard[]) => {
    return html`<div class="cards">${some.map((board) => renderBoard(board, true))}</div>`;
  };
  const rest = boards.slice(CARDS_MAX);
  const more = renderPanel("more", `${rest.length} more`, "", renderCards(rest));
  return html`<div id="overview">${renderCards(boards.slice(0, CARDS_MAX))}
${rest.length === 0 ? undefined : more}</div>`;
}

function renderBoard(board: Leaderboard, isCard: boolean): Markup {
  const { entries, rankedBy } = board;
  const isDuration = showsDuration(board);
  const hasLatency = !isDuration && entries.some(({ p99 }) => p99 !== undefined);
  const hasBar = (column: Column) => {
    return !isDuration && (column === rankedBy || (!isCard && column !== "p50"));
  };
  const hasEqualTrials = new Set(board.lead?.trials).size <= 1;
  const required = isCard
    ? listCostColumns(entries)
    : [...listOtherColumns(entries, true), ...(hasEqualTrials ? [] : [TRIALS_COLUMN])];
  // A card has no room for the median beside the costs.
  const latencies: Column[] = isCard && required.length > 0 ? ["p99"] : ["p50", "p99"];
  const columns: Column[] = hasLatency ? ["rate", ...latencies] : ["rate"];
  const sparklines = entries.map(({ group, subject }) => {
    const isShown = group !== undefined && (rankedBy === "p99" || showsThroughput(group.rows));
    return isShown ? renderSparkline(group.rows, rankedBy, subject!.slot) : undefined;
  });
  const hasSparklines = sparklines.some((each) => each !== undefined);
  const head = columns.map((column) => {
    const better = column === "rate" ? "higher is better" : "lower is better";
    const hint = !isCard && hasBar(column) ? html` <small>(${better})</small>` : undefined;
    const kind = hasBar(column) ? "with-bar" : "n";
    return {
      text: html`${isDuration ? "Time" : COLUMNS[column].title}${hint}`,
      class: `${kind} ${column}`,
    };
  });
  const rows = entries.map((entry, i) => {
    const cells = columns.map((column) => {
      if (column !== "rate" && showsOverload(entry.group?.rows ?? []))
        return { text: OVERLOADED, class: column };
      if (isDuration) return { text: renderDuration(entry), class: column };
      return hasBar(column)
        ? buildBarCell(board, entry, column, isCard)
        : { text: COLUMNS[column].format(entry[column]?.value), class: column };
    });
    const time = hasSparklines ? [{ text: sparklines[i], class: "time" }] : [];
    const note = entry.group && renderProblemNote(entry.group, SPEED_METRICS);
    const name = html`${renderName(entry)} ${renderMark(entry, isCard)}${note}`;
    return [name, ...cells, ...formatMetricCells(entry, required), ...time];
  });
  const timeHead = hasSparklines ? [{ text: "Over time", class: "time" }] : [];
  const titles = ["Store", ...head, ...required.map(({ title }) => title), ...timeHead];
  const layout = isCard ? "card" : required.length === 0 ? "wide" : "wide crowded";
  return html`<div class="board ${layout}">${renderTitle(board, isCard)}
${renderTable({ class: "leaderboard", head: titles, rows })}</div>`;
}

function renderTitle(board: Leaderboard, isCard: boolean): Markup {
  const { set, name } = board;
  const title = name.description || name.label;
  const linked = set === undefined ? title : html`<a href="#${set.id}">${title}</a>`;
  const details = [name.description && name.label, set?.untitledProperties].filter(Boolean);
  const label = details.length === 0 ? undefined : html` <small>${details.join(" · ")}</small>`;
  const outcome = isCard
    ? html`<p>${board.lead?.text ?? board.remark ?? "No winner is named."}</p>`
    : undefined;
  return html`<h2>${linked}${label}</h2>${outcome}`;
}

/** The scale extends this far beyond the longest bar for intervals; longer ones are clipped. */
const HEADROOM = 1.3;

function buildBarCell(
  { entries, rankedBy }: Leaderboard,
  entry: Entry,
  column: Column,
  isCard: boolean,
): PageCell {
  if (entry.metrics.failure !== undefined && column === "rate") {
    const text = entry.metrics.notMeasured ? "not measured" : "failed";
    return { text, class: "t with-bar" };
  }
  const own = entry[column];
  if (own === undefined) return { text: ABSENT, class: "t with-bar" };
  const { format } = COLUMNS[column];
  const range = own.interval?.map(format).join(" to ");
  // The bars compare stores, so the harness and unusable values neither get one nor set the scale.
  const compared = entries.filter(({ isHarness, problem }) => !isHarness && problem === undefined);
  const estimates = compared.flatMap((each) => each[column] ?? []);
  const bar = compared.includes(entry) ? renderBar(own, estimates, entry.subject?.slot) : undefined;
  const rangeText = isCard || range === undefined ? undefined : html`<small>${range}</small>`;
  const driver = column === rankedBy ? renderDriverShare(entry.driverShare) : undefined;
  const space = column === "rate" ? findUnreclaimed(entry.group?.rows ?? []) : undefined;
  const uncompacted = space && html`<small class="range">${formatUnreclaimed(space)}</small>`;
  const text = html`<div><span class="value">${format(own.value)}
${rangeText}</span>${bar}</div>${driver}${uncompacted}`;
  return { text, class: `with-bar ${column}`, tooltip: range && `95 % interval: ${range}` };
}

function renderBar(own: Estimate, all: readonly Estimate[], slot: number | undefined): Markup {
  const longest = Math.max(...all.map(({ value }) => value));
  const highest = Math.max(...all.map(({ value, interval }) => interval?.[1] ?? value));
  const full = Math.min(Math.max(longest, highest), HEADROOM * longest) || 1;
  const toPercent = (value: number) => Math.round(Math.min(1000, (1000 * value) / full)) / 10;
  const [low = 0, high = 0] = own.interval ?? [];
  const position = `left:${toPercent(low)}%;right:${(100 - toPercent(high)).toFixed(1)}%`;
  const whisker =
    own.interval && html`<i class="${high > full ? "clipped" : ""}" style="${position}"></i>`;
  const fill = html`<b class="c${slot}" style="width:${toPercent(own.value)}%"></b>`;
  return html`<span class="bar">${fill}${whisker}</span>`;
}

function renderName({ label, subject, isHarness }: Entry): Markup {
  if (isHarness) return html`<span class="subject harness">${label}</span>`;
  return subject === undefined
    ? html`<span class="subject">${label}</span>`
    : renderSubjectName({ ...subject, name: label });
}

/** In a card most stores may be undecided, and the word would crowd out the numbers. */
function formatMark(mark: Mark, isCard: boolean): string {
  return isCard && mark === "undecided" ? "?" : mark;
}

function renderMark({ mark }: Entry, isCard: boolean): Markup | undefined {
  if (mark === undefined) return undefined;
  const classes = mark === "best" ? "mark best" : "mark";
  return html`<span class="${classes}">${formatMark(mark, isCard)}</span>`;
}

// The metrics other than throughput and latency

/** Returns the columns that have a requirement, or those that have none. */
function listOtherColumns(entries: readonly Entry[], isRequired: boolean): ChoiceColumn[] {
  const rows = entries.map(({ metrics }) => metrics);
  return listChoiceColumns(rows)
    .slice(1)
    .filter(({ metric }) => metric !== P99)
    .filter((column) => hasRequirementOnColumn(column, rows) === isRequired);
}

/** A card has no table of other metrics below it, so it has these two itself. */
function listCostColumns(entries: readonly Entry[]): ChoiceColumn[] {
  return listChoiceColumns(entries.map(({ metrics }) => metrics)).flatMap((column) => {
    if (column.metric === DISK_BYTES) return { ...column, title: ["Disk"] };
    return column.metric === ENGINE_MEMORY ? column : [];
  });
}

function formatMetricCells({ metrics }: Entry, columns: readonly ChoiceColumn[]): string[] {
  return columns.map(({ read, format }) => {
    const value = read(metrics);
    return value === undefined ? ABSENT : format(value);
  });
}

/** Renders the metrics that the leaderboard does not show, such as memory and size on disk. */
export function renderOtherMetrics({ entries }: Leaderboard): Markup | undefined {
  const columns = listOtherColumns(entries, false);
  if (columns.length === 0) return undefined;
  const shown = columns.flatMap(({ metric }) => metric ?? []);
  const rows = entries.map((entry) => {
    const note = entry.group && renderProblemNote(entry.group, shown);
    return [html`${renderName(entry)}${note}`, ...formatMetricCells(entry, columns)];
  });
  const head = ["Store", ...columns.map(({ title }) => title)];
  return renderTable({ class: "overview figures", head, rows });
}

/** Explains the marks in use and the conditions common to all workloads, and links to the rest. */
export function renderLegend(boards: readonly Leaderboard[]): Markup | undefined {
  if (boards.length === 0) return undefined;
  const entries = boards.flatMap((board) => board.entries);
  const used = (Object.keys(MARKS) as Mark[]).filter((name) => {
    return entries.some(({ mark }) => mark === name);
  });
  const marks = used.map((name) => {
    return html`<b>${formatMark(name, boards.length > 1)}</b>: ${MARKS[name]}. `;
  });
  // The title of each board has the properties of its workload.
  const [conditions, ...others] = boards.map(({ set }) => {
    return set?.conditionList.filter((text) => text !== set.untitledProperties).join(", ");
  });
  const hasSameConditions = others.every((each) => each === conditions);
  const sentences = [
    boards.some(({ rankedBy }) => rankedBy === "p99") &&
      "At a fixed load, stores are ranked by p99, timed from each operation's intended start.",
    describeCompactions(boards),
    conditions && hasSameConditions && `Measured with ${conditions}.`,
  ];
  const link = renderTermLink("The overview", "How to read this");
  return html`<p class="legend-text">${marks}${sentences.filter(Boolean).join(" ")} ${link}</p>`;
}

function describeCompactions(boards: readonly Leaderboard[]): string | undefined {
  const others = boards.filter((board) => !board.includesCompactions).map(({ name }) => name.label);
  if (others.length === boards.length) return undefined;
  const exceptions = others.length === 0 ? "" : `, except in ${joinWithConjunction(others)}`;
  return `Throughput includes the time for compactions${exceptions}.`;
}
