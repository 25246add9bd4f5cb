// The tables of the engines' background events, in the section of a comparison set.

import { getEventBusyMs, mergeEvents } from "../../analysis/events.ts";
import {
  type ComparisonSet,
  computeSpread,
  findMedianRun,
  type Group,
} from "../../analysis/groups.ts";
import { ABSENT, formatBytes, formatCount, formatDigits, formatDuration } from "../../format.ts";
import type { Row, RowEvent } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { html, type Markup, raw, renderSubjectName } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";
import { EVENT_COLOURS } from "../palette.ts";

/** SVG paths of the event markers in a 12 by 12 box, the same shapes as in the charts. */
const SHAPES: Readonly<Record<string, string>> = {
  flush: "M6 1 11 10H1Z",
  compaction: "M2 2H10V10H2Z",
  merge: "M6 1.5a4.5 4.5 0 1 0 .01 0Z",
  snapshot: "M6 1 11 6 6 11 1 6Z",
  stall: "M6 1V11M1 6H11M2.5 2.5 9.5 9.5M9.5 2.5 2.5 9.5",
  fault: "M1 2H11L6 11Z",
  "node-away": "M4 2H8A2 2 0 0 1 10 4V8A2 2 0 0 1 8 10H4A2 2 0 0 1 2 8V4A2 2 0 0 1 4 2Z",
};
const UNKNOWN_SHAPE = "M6 1V11M1 6H11";

/**
 * Renders the engines' background events: a legend of the markers in the charts over time, a
 * summary by store and kind, and a list for readers who cannot see the charts. Returns undefined if
 * there are no events.
 *
 * @param listedMax maximum number of listed events per store; 0 omits the list.
 */
export function renderEventTables(set: ComparisonSet, listedMax: number): Markup | undefined {
  const groups = set.groups.filter((group) => listEventKinds(group.rows).length > 0);
  if (groups.length === 0) return undefined;
  const kinds = listEventKinds(groups.flatMap((group) => group.rows));
  const items = kinds.map((kind) => html`<li>${renderMarker(kind)}${kind}</li>`);
  const eventList = listedMax > 0 ? renderEventList(groups, listedMax) : undefined;
  return html`<div class="events"><h3>Background events of the engines</h3>
<ul class="event-kinds" aria-label="Markers below the charts over time">${items}</ul>
${renderEventSummary(groups)}${renderDroppedNote(groups)}${eventList}</div>`;
}

function renderMarker(kind: string): Markup {
  const known = Object.hasOwn(SHAPES, kind);
  const path = raw(known ? SHAPES[kind]! : UNKNOWN_SHAPE);
  const name = known && Object.hasOwn(EVENT_COLOURS, kind) ? kind : "unknown";
  return html`<svg class="kind k-${name}" viewBox="0 0 12 12" aria-hidden="true">
<path d="${path}"/></svg>`;
}

function listEventKinds(rows: readonly Row[]): string[] {
  const kinds = rows.flatMap((row) => (row.events ?? []).map(({ kind }) => kind));
  return [...new Set(kinds)].sort();
}

function renderEventSummary(groups: readonly Group[]): Markup {
  const bodies = groups.map((group) => {
    const rows = listEventKinds(group.rows).map((kind) => [
      html`${renderMarker(kind)}${kind}`,
      ...formatTotalsCells(group.rows.map((row) => computeEventTotals(row, kind))),
    ]);
    return { title: renderSubjectName(group.subject), rows };
  });
  const head = [
    "Store",
    "Event",
    ["Count", "per run"],
    ["Total time", "per run"],
    ["% of", "run"],
    ["Longest", "in any run"],
    ["Bytes", "per run"],
  ];
  return renderTable({ head, rows: bodies, textColumns: [0, 1], hasRowHeaders: false });
}

/** Totals of the events of one kind in one run. */
interface EventTotals {
  readonly count: number;
  readonly busyMs: number;
  readonly percentOfRun: number | undefined;
  /** Longest unmerged event; undefined when all were merged. */
  readonly longestMs: number | undefined;
  readonly bytes: number | undefined;
}

function computeEventTotals(row: Row, kind: string): EventTotals {
  const events = (row.events ?? []).filter((event) => event.kind === kind);
  const busyMs = sum(events.map((event) => getEventBusyMs(event) ?? 0));
  const rowMs = row.warmup.ms + row.elapsedNs / 1e6;
  const single = events.filter((event) => event.count === undefined);
  const durations = single.map(getEventBusyMs).filter((ms) => ms !== undefined);
  const bytes = events.map((event) => event.bytes).filter((each) => each !== undefined);
  return {
    count: sum(events.map((event) => event.count ?? 1)),
    busyMs,
    percentOfRun: rowMs > 0 ? (100 * busyMs) / rowMs : undefined,
    longestMs: durations.length === 0 ? undefined : Math.max(...durations),
    bytes: bytes.length === 0 ? undefined : sum(bytes),
  };
}

function formatTotalsCells(runs: readonly EventTotals[]): string[] {
  const median = (read: (totals: EventTotals) => number | undefined) =>
    computeSpread(runs.map(read))?.median;
  const percentOfRun = median((totals) => totals.percentOfRun);
  const longest = computeSpread(runs.map((totals) => totals.longestMs))?.max;
  return [
    formatCount(median((totals) => totals.count)),
    formatDuration(median((totals) => totals.busyMs)),
    percentOfRun === undefined ? ABSENT : `${formatDigits(percentOfRun)} %`,
    formatDuration(longest),
    formatBytes(median((totals) => totals.bytes)),
  ];
}

function renderDroppedNote(groups: readonly Group[]): Markup | undefined {
  const count = sum(groups.flatMap((group) => group.rows.map((row) => row.eventsDropped ?? 0)));
  if (count === 0) return undefined;
  return html`<p>${formatCount(count)} more events were dropped, because too many occurred at once
or their start was not reported.</p>`;
}

/** Lists the events of the median run of each store. */
function renderEventList(groups: readonly Group[], listedMax: number): Markup {
  const rows = groups.flatMap((group) => {
    const row = findMedianRun(group);
    return mergeEvents(row.events ?? [], listedMax).map((event) => {
      return [group.subject.name, row.run, event.kind, ...formatEventCells(event)];
    });
  });
  const head = ["Store", "Run", "Event", "Start, s", "Duration", "Count", "Bytes", "Detail"];
  return html`<details class="figures"><summary>Events as a table</summary>
${renderTable({ head, rows, textColumns: [0, 2, 7] })}
<p>Events of the median run of each store. Short events that are close together are merged, and
their durations and bytes are summed. events.csv covers every run.</p></details>`;
}

function formatEventCells(event: RowEvent): string[] {
  const busyMs = getEventBusyMs(event);
  const duration = busyMs === undefined ? "unfinished" : formatDuration(busyMs);
  const start = (event.startMs / 1000).toFixed(3);
  const count = formatCount(event.count ?? 1);
  return [start, duration, count, formatBytes(event.bytes), event.detail ?? ""];
}
