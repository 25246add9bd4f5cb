// Charts the results of one question (a workload on a kind of machine) over the versions of its
// stores, with their change points. The chart is plain SVG, so it needs no script.

import { assignSlots } from "../../analysis/colour-slots.ts";
import { formatNanoseconds, formatRate } from "../../format.ts";
import { html, type Markup } from "../../page/html/markup.ts";
import { PALETTE } from "../../page/palette.ts";
import { compareVersions, type QuestionEntry } from "./catalogue.ts";

/**
 * Finds the change points of a series. `index` is the index of the first value after the change.
 */
export type FindChanges = (values: readonly number[]) => readonly {
  readonly index: number;
  readonly meanBefore: number;
  readonly meanAfter: number;
}[];

interface Point {
  /** The index of the point's result, counting from the oldest. */
  readonly at: number;
  readonly value: number;
  readonly version: string;
  readonly day: string;
}

/**
 * Orders two results by the versions of the stores that both include. Dates would not do, because
 * an old version may be measured later than a new one.
 */
function compareByVersions(left: QuestionEntry, right: QuestionEntry): number {
  const orders = left.ranking.stores.flatMap((ours) => {
    const theirs = right.ranking.stores.find(({ name }) => name === ours.name);
    return theirs === undefined ? [] : [Math.sign(compareVersions(ours, theirs))];
  });
  return orders.reduce((sum, order) => sum + order, 0);
}

/**
 * Returns undefined unless some store has been measured at least twice.
 * @param measured the entries, oldest first
 */
export function renderVersionChart(
  measured: readonly QuestionEntry[],
  find: FindChanges,
): Markup | undefined {
  // Throughput with and without pending compactions are different metrics; a line shows only one.
  const metric = measured.at(-1)?.ranking.metric;
  const entries = measured
    .filter(({ ranking }) => ranking.metric === metric)
    .sort(compareByVersions);
  // Likewise, a line has only the results whose clients ran as in the store's newest one.
  const stores = measured.flatMap(({ ranking }) => ranking.stores);
  const methods = new Map(stores.map(({ name, clientMethod }) => [name, clientMethod]));
  const all = entries.flatMap(({ listed, ranking }, at) => {
    const usable = ranking.stores.filter(({ name, problem, placeholder, clientMethod }) => {
      return !problem && !placeholder && clientMethod === methods.get(name);
    });
    return usable.map(({ name, median: value, version }) => {
      return { name, at, value, version, day: listed.startedAt.slice(0, 10) };
    });
  });
  const series = [...Map.groupBy(all, ({ name }) => name)]
    .filter(([, points]) => points.length > 1)
    .slice(0, PALETTE.length);
  if (series.length === 0) return undefined;
  const { isLatency } = entries[0]!.ranking;
  const format = isLatency ? formatNanoseconds : formatRate;
  const top = roundUpAxisMax(
    Math.max(...series.flatMap(([, points]) => points.map(({ value }) => value))),
  );
  const slots = assignSlots(series.map(([name]) => name));
  const drawn = series.map(([name, points], i) => {
    const changes = find(points.map(({ value }) => value));
    const changeItems = changes.map(({ index, meanBefore, meanAfter }) => {
      const before = points[index - 1]!;
      const after = points[index]!;
      const percent = (100 * (meanAfter / meanBefore - 1)).toFixed(0);
      const sign = meanAfter > meanBefore ? "+" : "";
      return html`<li>${name}: ${sign}${percent} %,
from ${format(meanBefore)} to ${format(meanAfter)},
between ${before.version} (${before.day}) and ${after.version} (${after.day})</li>`;
    });
    const changePositions = changes.map(
      ({ index }) => (points[index - 1]!.at + points[index]!.at) / 2,
    );
    const versions = [...new Set([points[0]!.version, points.at(-1)!.version])].join(" to ");
    const key = html`<span><span class="swatch c${slots[i]}"></span>${name}
<small>${versions}</small></span>`;
    return { changeItems, key, paths: renderPaths(points, changePositions, top, slots[i]!) };
  });
  const grid = [0, 0.5, 1].map((part) => {
    const y = 222 - 204 * part;
    return html`<line x1="0" x2="100%" y1="${y}" y2="${y}"/>
<text y="${y - 5}">${part === 0 ? "0" : format(part * top)}</text>`;
  });
  const changeItems = drawn.flatMap((each) => each.changeItems);
  const title = isLatency ? "Response p99" : metric;
  const changeSummary =
    changeItems.length > 0
      ? html`<ul>${changeItems}</ul>`
      : html`<p class="legend-text">${NO_CHANGE}</p>`;
  return html`<section id="versions"><h2>${title}, by version</h2>
<p class="keys">${drawn.map(({ key }) => key)}</p>
<svg class="lines" role="img" aria-label="${title} in ${entries.length} results">${grid}
<svg x="14%" y="18" width="84%" height="204" viewBox="0 0 ${entries.length - 1} 1000"
preserveAspectRatio="none">${drawn.map(({ paths }) => paths)}</svg>
<text x="14%" y="244">oldest</text>
<text x="98%" y="244" text-anchor="end">newest</text></svg>
${changeSummary}
</section>`;
}

const NO_CHANGE =
  "No change point found. Detecting one requires at least three results on each side.";

function roundUpAxisMax(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value || 1)) / 2;
  return unit * Math.ceil((value || 1) / unit);
}

function renderPaths(
  points: readonly Point[],
  changes: readonly number[],
  top: number,
  slot: number,
) {
  const coordinates = points.map(
    ({ at, value }) => `${at} ${Math.round(1000 * (1 - value / top))}`,
  );
  const { light, dark } = PALETTE[slot]!;
  return html`<g style="color:light-dark(${light},${dark})"><path d="M${coordinates.join("L")}"/>
<path class="points" d="${coordinates.map((coordinate) => `M${coordinate}h0`)}"/>
${changes.map((at) => html`<path class="change" d="M${at} 0V1000"/>`)}</g>`;
}
