// The frame of the cluster's page. Its script fills the empty elements from /view.json.

import { bundleClientScript } from "../../../reports/page/client-script.ts";
import { html } from "../../../reports/page/html/markup.ts";
import { renderDocument, renderPageHeader } from "../../../reports/page/page.ts";
import { buildStyleSheet } from "../../../reports/page/style.ts";

const CLIENT_MODULES = [
  new URL("../../../reports/page/client/theme.ts", import.meta.url),
  new URL("../../../reports/page/client/cluster.ts", import.meta.url),
];

const STYLE = `
:root { --good: light-dark(#12876b, #35c79d); --bad: light-dark(#c4161c, #ff7b7b); }
h2 { font-size: 16px; }
.columns { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 6fr); gap: 0 18px; }
@media (max-width: 960px) { .columns { grid-template-columns: minmax(0, 1fr); } }
table { width: 100%; font-size: 13px; }
.scroll { margin-top: 6px; }
td.list { white-space: normal; overflow-wrap: normal; }
th.n + th:not(.n), td:not(.t) + td.t { padding-left: 24px; }
#hints td.list, #repairs td.list { width: 50%; }
.list > span { display: inline-block; margin-right: 14px; }
progress { width: 90px; height: 10px; accent-color: var(--accent); }
.dot {
  display: inline-block; width: 0.65em; height: 0.65em; margin-right: 0.45em; border-radius: 50%;
  background: var(--muted);
}
.dot.up, .dot.current { background: var(--good); }
.dot.down, .dot.unreachable { background: var(--bad); }
.dot.silent, .dot.behind, .dot.conflict { background: var(--warn-line); }
#nodes small { display: block; padding-left: 1.25em; }
.state:has(.down, .silent) { font-weight: 600; }
.notice {
  background: var(--warn); border: 1px solid var(--warn-line); border-radius: 8px; max-width: none;
  margin: 10px 0 0; padding: 6px 12px; font-size: 13.5px; overflow-wrap: anywhere;
}
.notice ul { margin: 0; padding-left: 20px; }
#note:empty { display: none; }
.stale .verdict, .stale .columns { filter: grayscale(1); opacity: 0.45; }
.tiles { margin-bottom: 10px; }
.tiles dd { position: relative; }
.trend { position: absolute; right: 0; top: 2px; width: 55%; height: 28px; overflow: visible; }
.trend { border-bottom: 1px solid var(--line); }
@media (max-width: 1100px) { .trend { position: static; display: block; width: 100%; } }
.trend path {
  fill: none; stroke: var(--accent); stroke-width: 1.5; vector-effect: non-scaling-stroke;
}
figure { position: relative; max-width: 500px; margin: 8px auto 0; }
figure svg { display: block; width: 100%; }
#ring path { fill: none; stroke: currentColor; }
#ring .rail { opacity: 0.1; }
#ring .next { opacity: 0.35; }
#ring text { fill: var(--text); text-anchor: middle; dominant-baseline: central; }
#ring .centre { fill: currentColor; font-weight: 700; }
#ring .count { font-size: 30px; font-weight: 600; }
#ring .unit { font-size: 14px; fill: var(--muted); }
#ring .down { color: var(--bad); }
#ring .down .name { fill: var(--bad); text-decoration: line-through; }
#ring .silent { color: var(--warn-line); }
#ring .unknown { color: var(--muted); }
#ring svg:has(.track:hover) .track:not(:hover) { opacity: 0.3; }
#mark { position: absolute; inset: 0; pointer-events: none; }
#mark svg { stroke: var(--text); stroke-width: 2; fill: var(--card); }
form { display: flex; flex-wrap: wrap; gap: 6px; margin-top: 8px; }
form > * {
  font: inherit; color: var(--text); background: var(--page); padding: 4px 10px;
  border: 1px solid var(--muted); border-radius: 6px;
}
form input { flex: 1 1 8em; min-width: 0; }
#replicas { font-size: 13.5px; overflow-wrap: anywhere; }
#replicas table { overflow-wrap: normal; }
#replicas code { white-space: pre-wrap; }
@media (max-width: 700px) {
  table { font-size: 11.5px; }
  th, td { padding: 5px 4px; }
  thead th, #nodes small { white-space: normal; }
  th.n + th:not(.n), td:not(.t) + td.t { padding-left: 10px; }
}
`;

/** @param needsToken whether the visitor must enter a token to look up a key. */
export function renderClusterDocument(needsToken: boolean): string {
  const token = html`<input id="token" type="password" aria-label="Token"
 placeholder="Your token">`;
  const body = html`<main>
${renderPageHeader("ringbench cluster", html`<span id="source"></span>`)}
<p class="notice" id="note" role="status"></p>
<div class="verdict" id="summary"></div>
<div class="columns">
<div><section><h2>Ring</h2>
<form><input id="key" aria-label="Key" placeholder="Type a key to find its replicas"
 autocomplete="off" autocapitalize="off" spellcheck="false">
<select id="keyspace" aria-label="Keyspace" hidden></select>${needsToken ? token : undefined}
<button>Look up</button></form>
<figure><div id="ring"></div><div id="mark"></div></figure></section></div>
<div><section id="lookup" hidden><h2>Replicas of the key</h2><div id="replicas"></div>
<small id="looked"></small></section>
<section><h2>Nodes</h2><div id="nodes"></div></section>
<section><h2>Hints</h2><div id="hints"></div></section>
<section><h2>Repairs and transfers</h2><div id="repairs"></div></section></div>
</div>
</main>`;
  const style = buildStyleSheet() + STYLE;
  const script = bundleClientScript(CLIENT_MODULES);
  return renderDocument("ringbench cluster", body, style, [], script, ["connect-src 'self'"]);
}
