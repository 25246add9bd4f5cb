// The tables of the engines' background events, in the section of a comparison set.

import { getEventBusyMs, mergeEvents } from "../analysis/events.ts";
import {
  type ComparisonSet,
  computeSpread,
  findMedianRun,
  type Group,
} from "../analysis/groups.ts";
import { ABSENT, formatBytes, formatCount, formatDigits, formatDuration } from "../format.ts";
import type { Row, RowEvent } from "../model/result.ts";
import { html, type Markup, raw, renderSubjectName } from "./markup.ts";
import { EVENT_COLOURS } from "./palette.ts";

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
    const kinds = listEventKinds(group.rows);
    const name = renderSubjectName(group.subject);
    const rows = kinds.map((kind, index) => {
      const store =
        index === 0 ? html`<th scope="rowgroup" rowspan="${kinds.length}">${name}</th>` : undefined;
      return html`<tr>${store}<td class="t">${renderMarker(kind)}${kind}</td>
${renderTotalsCells(group.rows.map((row) => computeEventTotals(row, kind)))}</tr>`;
    });
    return html`<tbody>${rows}</tbody>`;
  });
  return html`<div class="scroll" tabindex="0"><table><thead><tr><th>Store</th><th>Event</th>
<th class="n">Count<br>per run</th><th class="n">Total time<br>per run</th>
<th class="n">% of<br>run</th><th class="n">Longest<br>in any run</th>
<th class="n">Bytes<br>per run</th></tr>
</thead>${bodies}</table></div>`;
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

function renderTotalsCells(runs: readonly EventTotals[]): Markup[] {
  const median = (read: (totals: EventTotals) => number | undefined) =>
    computeSpread(runs.map(read))?.median;
  const percentOfRun = median((totals) => totals.percentOfRun);
  const longest = computeSpread(runs.map((totals) => totals.longestMs))?.max;
  const texts = [
    formatCount(median((totals) => totals.count)),
    formatDuration(median((totals) => totals.busyMs)),
    percentOfRun === undefined ? ABSENT : `${formatDigits(percentOfRun)} %`,
    formatDuration(longest),
    formatBytes(median((totals) => totals.bytes)),
  ];
  return texts.map((text) => html`<td>${text}</td>`);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function renderDroppedNote(groups: readonly Group[]): Markup | undefined {
  const count = sum(groups.flatMap((group) => group.rows.map((row) => row.eventsDropped ?? 0)));
  if (count === 0) return undefined;
  return html`<p>${formatCount(count)} more events were dropped, because too many occurred at once
or their start was not reported.</p>`;
}

/** The text columns, which are left-aligned. */
const TEXT_COLUMNS: ReadonlySet<string> = new Set(["Event", "Detail"]);

/** Lists the events of the median run of each store. */
function renderEventList(groups: readonly Group[], listedMax: number): Markup {
  const rows = groups.flatMap((group) => {
    const row = findMedianRun(group);
    return mergeEvents(row.events ?? [], listedMax).map(
      (event) => html`<tr><th scope="row">${group.subject.name}</th><td>${row.run}</td>
<td class="t">${event.kind}</td>${renderEventCells(event)}</tr>`,
    );
  });
  const head = ["Run", "Event", "Start, s", "Duration", "Count", "Bytes", "Detail"].map(
    (name) => html`<th${TEXT_COLUMNS.has(name) ? undefined : html` class="n"`}>${name}</th>`,
  );
  return html`<details class="figures"><summary>Events as a table</summary>
<div class="scroll" tabindex="0"><table><thead><tr><th>Store</th>${head}</tr></thead>
<tbody>${rows}</tbody></table></div>
<p>Events of the median run of each store. Short events that are close together are merged, and
their durations and bytes are summed. events.csv covers every run.</p></details>`;
}

function renderEventCells(event: RowEvent): Markup {
  const busyMs = getEventBusyMs(event);
  const duration = busyMs === undefined ? "unfinished" : formatDuration(busyMs);
  return html`<td>${(event.startMs / 1000).toFixed(3)}</td><td>${duration}</td>
<td>${formatCount(event.count ?? 1)}</td><td>${formatBytes(event.bytes)}</td>
<td class="t">${event.detail ?? ""}</td>`;
}
