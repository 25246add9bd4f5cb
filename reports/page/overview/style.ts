// The style sheet of leaderboards. A `.board` is `.wide` for a single workload, or one `.card` of
// several; it is `.crowded` if it also has columns for requirements. A `.bar` holds the filled bar
// (`b`) and the whisker of its interval (`i`).

export const LEADERBOARD_STYLE = `
.board { min-width: 0; }
.board h2 { font-size: 15px; line-height: 1.3; }
.board h2 a { color: inherit; text-decoration: none; }
.board h2 a:hover { text-decoration: underline; }
.board h2 small { font-size: 12.5px; }
.board p { margin: 1px 0 0; font-size: 12.5px; color: var(--muted); }
.board .scroll { margin-top: 4px; }
.board .mark { margin: 0; }
.cards {
  display: grid; gap: 16px 26px; margin-top: 12px;
  grid-template-columns: repeat(auto-fit, minmax(min(372px, 100%), 1fr));
}
.leaderboard { width: 100%; }
.leaderboard td, .leaderboard tbody th { vertical-align: middle; }
.leaderboard tbody th { white-space: nowrap; }
.leaderboard th:first-child { padding-left: 0; }
.leaderboard td.with-bar > div { display: flex; align-items: center; gap: 8px; }
.harness, tr:has(.harness) .value { color: var(--muted); font-weight: 400; }
.harness::after { content: " (no store)"; }
.leaderboard .value { flex: none; }
.leaderboard .driver { text-align: left; }
.bar { position: relative; flex: 1; height: 12px; min-width: 28px; }
.bar b { position: absolute; inset: 0 auto 0 0; min-width: 1px; border-radius: 0 3px 3px 0; }
.bar b[class="c"] { background: var(--muted); }
.bar i {
  position: absolute; top: calc(50% - 3px); height: 6px; border: solid var(--text);
  border-width: 0 1px; opacity: 0.7;
  background: linear-gradient(var(--text), var(--text)) center / 100% 1px no-repeat;
}
.bar i.clipped { border-right: 0; }
.sparkline { display: block; width: 100%; height: 16px; }
.sparkline path {
  stroke: currentColor; stroke-width: 1.25; vector-effect: non-scaling-stroke;
  stroke-linejoin: round; fill: currentColor; fill-opacity: 0.14;
}
.leaderboard .time { padding-right: 0; }
.card table { font-size: 12px; }
.card th, .card td { padding: 3px 0 3px 7px; }
.card tbody th { font-weight: 400; }
.card tbody tr:first-child th { font-weight: 600; }
.card .with-bar { width: 100%; }
.card .value { min-width: 3.9em; }
.card .bar { height: 10px; }
.card .time { min-width: 36px; }
.card th.time { font-size: 10px; line-height: 1; white-space: normal; }
.card .swatch { display: none; }
.card .mark { padding: 0 3px; font-size: 10.5px; line-height: 1.25; }
.wide table { font-size: 14px; }
.wide thead th { font-size: 12.5px; }
.wide th small { display: inline; padding: 0; }
.wide th small.failed { display: block; }
.wide .with-bar { padding-left: 28px; }
.wide .with-bar.rate { width: 36%; }
.wide .with-bar.p99 { width: 25%; }
.wide .value { width: 9.6em; text-align: left; font-weight: 600; line-height: 1.25; }
.wide .value small { display: block; font-size: 11px; }
.wide .bar { height: 18px; }
.wide .time { width: 16%; min-width: 110px; padding-left: 20px; }
.wide .sparkline { height: 30px; }
@media (max-width: 1000px) {
  .wide .time, .wide .p99 .bar { display: none; }
  .wide .with-bar.p99, .wide .p99 .value { width: auto; }
}
@media (max-width: 700px) {
  .card .time, .wide .value small, .wide thead small, .wide .swatch { display: none; }
  .wide table, .wide thead th { font-size: 12px; }
  .wide th, .wide td, .wide .with-bar { padding: 4px 0 4px 7px; }
  .wide .with-bar.rate { width: 100%; }
  .wide .value { width: auto; min-width: 3.9em; font-weight: 400; }
  .wide .bar { height: 10px; }
  .wide .mark { font-size: 10px; line-height: 1.25; }
  .wide .p99 .value { display: block; text-align: right; }
  .wide th.p99 { text-align: right; }
  .crowded .p50 { display: none; }
  .leaderboard tbody th, .leaderboard .subject { white-space: normal; }
  .leaderboard tbody th { min-width: 7.5em; overflow-wrap: anywhere; }
}
@media print { .bar { print-color-adjust: exact; } .board { break-inside: avoid; } }
`;
