// The style sheet of the page for light and dark themes and for print. Selectors whose names need
// an explanation:
//
//  - `#judged`: the section on consistency checks.
//  - `.figures`: a table of metric values, such as the data of a chart.
//  - `.works`: the table of different kinds of store that ran the same workload.
//  - `.share`: a bar that shows a value relative to the highest. `.mark`: a badge.
//  - `td.t` is a text cell, and `th.n` is the header of a numeric column.

import { LEADERBOARD_STYLE } from "./overview/style.ts";
import { PALETTE } from "./palette.ts";

/**
 * Returns the CSS. The classes `c0`, `c1`, ... fill an element with a store's palette colour, and
 * `s0`, `s1`, ... draw in it.
 */
export function buildStyleSheet(): string {
  const slots = PALETTE.map(({ light, dark }, i) => {
    const colour = `light-dark(${light},${dark})`;
    return `.c${i}{background:${colour}}.s${i}{color:${colour}}`;
  });
  return `${BASE}\n${TABLES}\n${LEADERBOARD_STYLE}\n${CHARTS}\n${slots.join("\n")}\n${PRINT}`;
}

const BASE = `
:root {
  color-scheme: light dark;
  --page: light-dark(#f6f7f8, #121518);
  --card: light-dark(#ffffff, #1b1f24);
  --text: light-dark(#1c2126, #e4e8ec);
  --muted: light-dark(#59626c, #9aa4af);
  --line: light-dark(#e1e5e9, #2e343b);
  --accent: light-dark(#0b62b5, #6db3f5);
  --warn: light-dark(#fff6e0, #2f2714);
  --warn-line: light-dark(#e3b341, #8a6d1f);
}
:root[data-theme="light"] { color-scheme: light; }
:root[data-theme="dark"] { color-scheme: dark; }
* { box-sizing: border-box; }
body {
  margin: 0; background: var(--page); color: var(--text);
  font: 15px/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", sans-serif;
}
main { max-width: 1360px; margin: 0 auto; padding: 18px 24px 64px; }
h1 { font-size: 18px; font-weight: 600; line-height: 1.25; margin: 0; text-wrap: balance; }
h2 { font-size: 20px; margin: 0; letter-spacing: -0.005em; }
h3 { font-size: 14px; margin: 0; font-weight: 600; }
p { margin: 0.4em 0; max-width: 90ch; }
a { color: var(--accent); }
header { display: flex; gap: 16px; align-items: flex-start; justify-content: space-between; }
.meta { margin: 2px 0 0; max-width: none; }
.meta, .conditions { color: var(--muted); font-size: 13.5px; }
.themes {
  display: flex; border: 1px solid var(--line); border-radius: 7px; margin: 0; padding: 2px;
  background: var(--card);
}
.themes legend, .visually-hidden {
  position: absolute; clip-path: inset(50%); width: 1px; height: 1px; overflow: hidden;
}
.themes label {
  font-size: 12.5px; padding: 2px 10px; border-radius: 5px; color: var(--muted); cursor: pointer;
}
.themes label:has(:checked) { background: var(--line); color: var(--text); }
.themes label:has(:focus-visible) { outline: 2px solid var(--accent); }
.themes input { position: absolute; opacity: 0; pointer-events: none; }
section, .verdict, .warnings {
  background: var(--card); border: 1px solid var(--line); border-radius: 10px;
  padding: 18px 20px; margin-top: 18px;
}
header + .verdict { margin-top: 12px; }
.verdict > .answer:first-child {
  font-size: 22px; font-weight: 600; line-height: 1.3; margin: 0; max-width: none;
  letter-spacing: -0.01em; overflow-wrap: anywhere;
}
.tiles {
  grid-template-columns: repeat(auto-fit, minmax(140px, 1fr)); gap: 12px; margin: 16px 0;
}
.tiles div { background: var(--page); border-radius: 8px; padding: 10px 14px; min-width: 0; }
.tiles dt { font-size: 12.5px; font-weight: 500; color: var(--muted); }
.tiles dd { margin: 0; color: var(--text); overflow-wrap: anywhere; }
.tiles b { display: block; font-size: 24px; font-weight: 600; line-height: 1.3; }
.tiles small { display: block; font-size: 12.5px; line-height: 1.35; }
.verdict .legend-text { font-size: 13px; max-width: none; margin-top: 8px; }
.answer + .detail { margin: 6px 0 0; font-size: 15px; }
#tradeoffs { margin: 10px 0 14px; width: auto; }
.scroll + .detail { margin-top: 14px; }
.detail { font-size: 13.5px; max-width: none; overflow-wrap: anywhere; }
.answer { font-size: 17px; font-weight: 500; }
.flag { white-space: nowrap; }
.effects { margin: 6px 0 8px; padding-left: 20px; font-size: 15px; overflow-wrap: anywhere; }
.reasons { margin: 8px 0 0; padding-left: 20px; font-size: 13.5px; }
.mark {
  display: inline-block; border: 1px solid var(--muted); border-radius: 4px; padding: 0 4px;
  margin-right: 6px; font-size: 11px; font-weight: 400; color: var(--muted);
}
.mark.best, .mark.fails { border-color: var(--text); background: var(--text); color: var(--card); }
.panel { border-top: 1px solid var(--line); padding: 10px 0; }
.panel > summary { cursor: pointer; }
.panel > summary h3 { display: inline; font-size: 15px; color: var(--accent); }
.panel > summary span { color: var(--muted); font-size: 13.5px; margin-left: 6px; }
.panel[open] { padding-bottom: 22px; }
h2 + .panel, .chart + .panel, .figures + .panel { margin-top: 14px; }
.caveats {
  background: var(--warn); border: 1px solid var(--warn-line); border-radius: 5px;
  color: var(--text); padding: 0 6px; white-space: nowrap;
}
.warnings { background: var(--warn); border-color: var(--warn-line); }
.warnings h2 { font-size: 15px; }
.warnings ul, .notes { margin: 6px 0 0; padding-left: 20px; }
.warnings li, .notes li { overflow-wrap: anywhere; }
.notes { color: var(--muted); font-size: 13.5px; margin-bottom: 4px; }
#recovery ul { margin: 0 0 14px; overflow-wrap: anywhere; }
#judged { font-size: 13.5px; }
#judged h2 + ul { margin-bottom: 0; }
.command { margin: 14px 0; }
pre {
  margin: 6px 0; font: 13px/1.5 ui-monospace, "SF Mono", Menlo, Consolas, monospace;
  white-space: pre-wrap; overflow-wrap: anywhere;
}
.command p { font-size: 13.5px; color: var(--muted); margin: 0; }
.set-verdict { font-weight: 500; }
.legend-text { color: var(--muted); font-size: 13.5px; }
dl {
  display: grid; grid-template-columns: max-content 1fr; gap: 6px 18px; font-size: 13.5px;
  margin: 10px 0 0;
}
dt { font-weight: 600; }
dd { margin: 0; color: var(--muted); max-width: 100ch; }
@media (max-width: 700px) {
  main { padding: 16px 12px 40px; }
  .themes { position: absolute; right: 12px; bottom: 6px; }
  main { position: relative; padding-bottom: 56px; }
  h1 { font-size: 14px; }
  .meta { font-size: 12px; }
  section, .verdict, .warnings { padding: 14px; }
  .verdict > .answer:first-child { font-size: 17px; }
  .tiles { grid-template-columns: 1fr 1fr; gap: 6px; margin: 10px 0; }
  .tiles div { padding: 6px 10px; }
  .tiles b { font-size: 17px; }
  .tiles dt, .tiles small { font-size: 11.5px; }
  dl:not(.tiles) { grid-template-columns: 1fr; gap: 2px; }
  dd { margin-bottom: 8px; }
}
`;

const TABLES = `
/* Shows a shadow on each side where the table overflows. The first two gradients scroll with the
  table and cover the two fixed shadows when the table is scrolled to that end. */
.scroll {
  overflow-x: auto; margin-top: 12px;
  --shade: light-dark(rgb(0 0 0 / 0.28), rgb(0 0 0 / 0.75));
  background:
    linear-gradient(to right, var(--card) 50%, transparent) 0 0 / 36px 100% no-repeat local,
    linear-gradient(to left, var(--card) 50%, transparent) 100% 0 / 36px 100% no-repeat local,
    linear-gradient(to right, var(--shade), transparent) 0 0 / 12px 100% no-repeat scroll,
    linear-gradient(to left, var(--shade), transparent) 100% 0 / 12px 100% no-repeat scroll;
}
.scroll:focus-visible { outline: 2px solid var(--accent); }
table {
  border-collapse: collapse; font-size: 12.5px; line-height: 1.35;
  font-variant-numeric: tabular-nums;
}
caption { text-align: left; color: var(--muted); padding-bottom: 6px; }
th, td { padding: 5px 8px; vertical-align: top; }
td { text-align: right; white-space: nowrap; }
td.t { text-align: left; }
td.operation { text-align: left; white-space: normal; }
th { text-align: left; font-weight: 600; }
th.n { text-align: right; }
thead th {
  color: var(--muted); font-weight: 500; white-space: nowrap; vertical-align: bottom;
  border-bottom: 1px solid var(--line);
}
thead th.span { text-align: center; border-bottom: 0; padding-bottom: 0; }
tbody { border-bottom: 1px solid var(--line); }
tbody tr + tr { border-top: 1px solid color-mix(in srgb, var(--line) 55%, transparent); }
table.operations, table.engines, table.overview { width: 100%; }
tr.total td { font-weight: 600; }
tr.total td .range { font-weight: 400; }
small { font-size: 11.5px; color: var(--muted); font-weight: 400; }
.driver { display: block; font-size: 11.5px; font-weight: 400; white-space: nowrap; }
.range { display: block; }
th > small { display: block; padding-left: 17px; }
.subject { white-space: nowrap; }
.swatch { display: inline-block; width: 10px; height: 10px; border-radius: 3px; margin-right: 7px; }
.settings { width: 100%; }
.settings th { width: 38%; }
.settings td { white-space: normal; overflow-wrap: anywhere; }
.settings th { font-weight: 400; color: var(--muted); }
.settings caption { font-weight: 600; color: var(--text); }
.settings tr.differs td { font-weight: 600; }
.settings-grid {
  display: grid; gap: 4px 32px; align-items: start;
  grid-template-columns: repeat(auto-fit, minmax(min(440px, 100%), 1fr));
}
table.quorums thead th, table.quorums .subject { white-space: normal; }
small.failed { white-space: normal; overflow-wrap: anywhere; min-width: 12em; }
table.quorums tbody th { min-width: 7em; }
table.quorums tbody th, table.overview tbody th {
  position: sticky; left: 0; background: var(--card);
}
table.engines td.t { white-space: normal; min-width: 150px; }
table.overview td { min-width: 92px; }
table.overview .share { display: block; height: 4px; border-radius: 2px; margin: 4px 0 1px auto; }
table.overview th.n { white-space: normal; min-width: 92px; }
table.overview th small { display: block; padding: 0; }
table.overview tbody th { white-space: nowrap; }
table.figures th.n { white-space: nowrap; }
table.works td.t { white-space: normal; min-width: 8em; }
table.works tbody th[colspan] { color: var(--muted); }
@media (max-width: 700px) {
  table.works td, table.works th, table.works th.n { min-width: 0; padding: 5px 4px; }
  table.works thead th, table.works tbody th, table.works .subject, table.works .range {
    white-space: normal;
  }
  table.works tbody th { min-width: 6.5em; }
  table.figures td, table.figures th, table.figures th.n { min-width: 0; padding: 5px; }
  table.figures .mark { display: table; margin-left: 17px; }
}
.level-grids { display: flex; flex-wrap: wrap; gap: 14px 32px; margin-top: 14px; }
.level-grids .board { flex: 1 1 auto; }
.level-grids .board p { contain: inline-size; max-width: none; }
.level-grids .charted { flex-basis: 100%; }
.charted > .charts { margin: 10px 0 0; }
.charted .canvas.bars { height: calc(0.7 * var(--wide)); }
.level-grid .tail { white-space: nowrap; }
.level-grid { width: 100%; font-size: 13px; }
.level-grid thead th { white-space: normal; color: var(--text); font-weight: 600; }
.level-grid th:first-child { position: sticky; left: 0; background: var(--card); padding-left: 0; }
.level-grid tbody th { min-width: 6.5em; overflow-wrap: anywhere; }
.level-grid:has(th:nth-child(9)) td { white-space: normal; padding-inline: 5px; }
.level-grid td { text-align: left; color: var(--muted); }
.level-grid td:not(.rejected) b { color: var(--text); }
.level-grid b { font-weight: 600; }
.level-grid small { display: block; padding: 0; white-space: normal; }
.level-grid .recommended { background: color-mix(in srgb, var(--accent) 11%, var(--card)); }
#grid { margin-bottom: 12px; }
@media (max-width: 700px) {
  .level-grid { font-size: 11.5px; }
  .level-grid .tail { display: block; }
  .level-grid th, .level-grid td { padding: 5px 4px; }
  .level-grid tbody th { min-width: 4.8em; }
}
.external { overflow-wrap: anywhere; }
.external table { width: 100%; overflow-wrap: normal; }
.external table.quorums tbody th { min-width: 12em; overflow-wrap: anywhere; }
.external th > small { padding-left: 0; }
.external .chart:only-child { grid-column: 1 / -1; }
`;

const CHARTS = `
.charts {
  display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 26px 28px;
  margin-top: 20px;
}
.why { display: grid; gap: 4px 28px; align-items: start; }
.why > * { min-width: 0; }
.why table { width: 100%; }
.why th, .why td { padding: 3px 0 3px 8px; }
.why th:first-child { padding-left: 0; }
.why .canvas { height: 240px; }
.why .reasons { overflow-wrap: anywhere; }
#why > .legend-text { font-size: 12.5px; max-width: none; }
@media screen and (min-width: 1100px) {
  main > #why .why:has(.chart) { grid-template-columns: minmax(0, 4fr) minmax(0, 3fr); }
  .side-by-side {
    display: grid; gap: 12px; grid-template-columns: minmax(0, 11fr) minmax(0, 9fr);
  }
  .side-by-side > * { margin-top: 12px; padding: 12px 18px; }
  .side-by-side #why > h2, .side-by-side .verdict > .answer:first-child { font-size: 17px; }
  .side-by-side .answer + .detail { font-size: 13px; }
  .side-by-side .scroll { margin-top: 4px; }
  .side-by-side .why .chart { order: -1; }
  .side-by-side .why .canvas { height: 190px; }
  .side-by-side .why table { font-size: 12px; }
  .side-by-side .charted { display: flex; flex-direction: column; }
  .side-by-side .charted > .charts { order: 1; gap: 14px; }
  .side-by-side .level-grid { font-size: 11.5px; }
  .side-by-side .level-grid td { padding: 4px; }
  .side-by-side .level-grid .tail { display: none; }
}
#sweeps .controls select { max-width: none; }
#sweeps .chart:only-child, .study .chart:only-child { grid-column: 1 / -1; }
#timeline .charts {
  grid-template-columns: repeat(auto-fit, minmax(min(320px, 100%), 1fr)); margin-top: 12px;
}
#timeline > .panel { margin-top: 10px; padding-bottom: 0; }
#timeline ~ .verdict > .answer:first-child { font-size: 17px; }
#timeline .canvas { height: auto; flex: 1 0 calc(380px + var(--legend) * 20px); }
.study .tiles dt { overflow-wrap: anywhere; }
.study > .charts { margin-top: 12px; }
.study > .charts:has(> :nth-child(3):last-child .bars) {
  grid-template-columns: repeat(auto-fit, minmax(min(340px, 100%), 1fr));
}
.study > .charts .chart-head { flex-wrap: nowrap; }
.study > .panel { margin-top: 12px; padding-bottom: 0; }
.study #sweeps { border: 0; padding: 0; }
#claims td.t { white-space: normal; min-width: 11em; }
@media (max-width: 700px) {
  .study .tiles div:last-child:nth-child(odd) { grid-column: 1 / -1; }
  .study > .charts .sweep { height: calc(270px + var(--legend) * var(--row)); }
}
@media (max-width: 960px) { .charts { grid-template-columns: minmax(0, 1fr); } }
.chart { margin: 0; min-width: 0; display: flex; flex-direction: column; }
.quorum-overview, .quorum-details { display: grid; gap: 4px 28px; align-items: start; }
.quorum-details { margin-top: 12px; overflow-wrap: anywhere; break-inside: avoid; }
.quorum-details .reasons { margin-top: 0; }
@media screen and (min-width: 961px), print {
  .quorum-overview:has(.chart) { grid-template-columns: minmax(0, 4fr) minmax(0, 3fr); }
  .quorum-details:has(div + div) { grid-template-columns: minmax(0, 4fr) minmax(0, 3fr); }
}
@media screen and (min-width: 961px) { .canvas.tradeoff { height: 420px; } }
.quorum-overview .scroll { margin-top: 0; }
#quorum-overview { width: 100%; }
#quorum-overview th > small { padding-left: 0; }
#quorum-overview td small { display: block; }
table.quorums tr.recommended > * {
  background: color-mix(in srgb, var(--accent) 11%, var(--card)); font-weight: 600;
}
.required { margin: -4px 0 10px; max-width: none; font-size: 13.5px; }
.answer + .quorum-overview, .reasons + .required { margin-top: 10px; }
.alerts {
  background: var(--warn); border: 1px solid var(--warn-line); border-radius: 8px;
  margin: 10px 0; padding: 6px 12px 6px 28px; font-size: 13.5px; overflow-wrap: anywhere;
}
#quorums, #quorums ~ .chart { margin-top: 16px; }
@media (max-width: 700px) {
  #quorum-overview th, #quorum-overview td { padding: 5px 3px; font-size: 11px; }
  #quorum-overview .subject { font-size: 10.5px; overflow-wrap: anywhere; }
  #quorum-overview td small { white-space: normal; font-size: 10px; }
  .required { font-size: 12px; }
  .canvas.tradeoff { height: 290px; }
}
.chart-head {
  display: flex; flex-wrap: wrap; gap: 4px 16px; justify-content: space-between;
  align-items: baseline; min-height: 28px;
}
.controls { display: flex; flex-wrap: wrap; gap: 4px 14px; font-size: 12.5px; color: var(--muted); }
.controls label { display: inline-flex; align-items: center; gap: 5px; }
.controls select {
  font: inherit; color: var(--text); background: var(--card);
  border: 1px solid var(--line); border-radius: 5px; padding: 1px 4px; max-width: 15em;
}
.chart-head button {
  font: inherit; font-size: 11px; color: var(--muted); background: none; cursor: pointer;
  border: 1px solid var(--line); border-radius: 5px; padding: 0 5px;
}
.controls input { accent-color: var(--accent); margin: 0; }
.canvas {
  --row: 6px; position: relative; margin-top: 6px; min-width: 0;
  height: calc(340px + var(--lanes, 0px) + var(--legend, 0) * var(--row));
}
.canvas.bars { height: var(--wide); }
.ageing .canvas { height: calc(240px + var(--legend) * var(--row)); }
.stack { grid-column: 1 / -1; display: grid; gap: 12px; }
.stack .chart + .chart .canvas {
  height: calc(240px + var(--lanes) + (var(--legend) + 2) * var(--row));
}
@media (max-width: 700px) {
  .canvas { --row: 13px; }
  .canvas.bars { height: var(--narrow); }
}
figcaption { color: var(--muted); font-size: 12.5px; margin-top: 4px; }
details.figures { font-size: 12.5px; margin-top: 4px; }
details.figures summary { color: var(--accent); cursor: pointer; }
.colour-legend {
  list-style: none; display: flex; flex-wrap: wrap; gap: 2px 18px; margin: 6px 0 0; padding: 0;
  font-size: 13px;
}
details.figures .scroll { max-height: 360px; overflow: auto; }
`;

const PRINT = `
@page { size: A4 landscape; margin: 11mm; }
@media print {
  :root, :root[data-theme] { color-scheme: light; --page: #fff; }
  body { font-size: 10.5pt; }
  main { max-width: none; padding: 0; }
  .themes, details.figures, .panel:not([open]) { display: none; }
  section, .verdict, .warnings {
    border-radius: 0; break-inside: auto; padding: 10px 0; border-width: 1px 0 0;
  }
  .verdict { border-left: 4px solid var(--accent); border-top: 0; padding-left: 12px; }
  .warnings { padding: 10px 12px; border-width: 1px; }
  h2, .conditions, .set-verdict, caption { break-after: avoid; }
  figure, tr, .warnings li { break-inside: avoid; }
  thead { display: table-header-group; }
  #engines:not(:has(.panel[open])) { display: none; }
  .scroll { overflow: visible; }
  table { font-size: 8pt; }
  th, td { padding: 3px 5px; }
  small { font-size: 7pt; }
  td { white-space: normal; }
  .subject { white-space: normal; }
  .settings-grid { grid-template-columns: 1fr 1fr; }
  .charts { grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 14px 20px; }
  .canvas { height: 300px; }
  .canvas canvas { max-width: 100%; }
  .controls select { border: 0; appearance: none; padding: 0; background: none; }
  .controls label:has(input), .chart-head button { display: none; }
  .swatch, .share, .verdict, .warnings { print-color-adjust: exact; }
}
`;
