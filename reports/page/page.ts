// The template for all pages: one self-contained HTML file with its charts and their scripts.
//
// The content security policy allows scripts only by the hash of their text, and no requests at
// all, so no text in a result can run as code.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { ChartSpec, ChartTheme, PageData } from "./chart-spec.ts";
import { bundleClientScript, shortenScript } from "./client-script.ts";
import { buildExplanationStyle } from "./explanation/explanation-style.ts";
import { html, type Markup, raw, toScriptJson } from "./html/markup.ts";
import { CHART_BACKGROUND, EVENT_COLOURS, PALETTE } from "./palette.ts";
import { buildStyleSheet } from "./style.ts";

/** @param hasExplanations whether to include the scripts and styles that explanations need. */
export function renderHtmlPage(
  title: string,
  body: Markup,
  charts: readonly ChartSpec[],
  hasExplanations = false,
): string {
  const { libraries, client } = loadScripts();
  const content = html`${body}\n${renderChartData(charts)}`;
  if (!hasExplanations) return renderDocument(title, content, buildStyleSheet(), libraries, client);
  const style = buildStyleSheet() + buildExplanationStyle();
  extendedClient ??= bundleClientScript([...CLIENT_MODULES, ...EXPLANATION_MODULES]);
  return renderDocument(title, content, style, libraries, extendedClient);
}

/** Renders a page that has flame graphs but no charts, and so needs no library. */
export function renderFlamePage(title: string, body: Markup): string {
  const style = buildStyleSheet() + buildExplanationStyle();
  return renderDocument(title, body, style, [], bundleClientScript(FLAME_PAGE_MODULES));
}

/** @param permissions further directives of the Content Security Policy */
export function renderDocument(
  title: string,
  body: Markup,
  style: string,
  libraries: readonly string[],
  client: string,
  permissions: readonly string[] = [],
): string {
  const sources = [...libraries, client].map((script) => `'sha256-${sha256(script)}'`).join(" ");
  const policy = [
    "default-src 'none'",
    `script-src ${sources}`,
    "style-src 'unsafe-inline'",
    "img-src data:",
    ...permissions,
  ].join("; ");
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>${title}</title>
<style>${raw(style)}</style>
</head>
<body>
${body}
${libraries.map((library) => html`<script>${raw(library)}</script>`)}
<script>${raw(client)}</script>
</body>
</html>
`.text;
}

/** Renders the element from which the page's script reads the charts. It never runs. */
export function renderChartData(charts: readonly ChartSpec[]): Markup {
  const themes = { light: createChartTheme("light"), dark: createChartTheme("dark") };
  const data: PageData = { themes, charts };
  return html`<script type="application/json" id="ringbench-data">${toScriptJson(data)}</script>`;
}

/** Returns the scripts that draw the charts as one file, which the pages of a site share. */
export function buildChartScript(): string {
  const { libraries, client } = loadScripts();
  return [...libraries, client].join(";\n");
}

function loadScripts() {
  scripts ??= {
    libraries: [readChartLibrary(), readSvgLibrary()],
    client: bundleClientScript(CLIENT_MODULES),
  };
  return scripts;
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("base64");
}

export function createChartTheme(theme: "light" | "dark"): ChartTheme {
  const light = theme === "light";
  return {
    text: light ? "#1c2126" : "#e4e8ec",
    muted: light ? "#59626c" : "#9aa4af",
    grid: light ? "#e1e5e9" : "#2e343b",
    shade: light ? "#59626c1f" : "#9aa4af24",
    background: CHART_BACKGROUND[theme],
    palette: PALETTE.map((colour) => colour[theme]),
    events: Object.fromEntries(
      Object.entries(EVENT_COLOURS).map(([kind, colour]) => [kind, colour[theme]]),
    ),
  };
}

/** Renders the title, the subtitle and the theme selector. */
export function renderPageHeader(title: string, meta: Markup | string | undefined): Markup {
  const themes = ["system", "light", "dark"].map((name, i) => {
    const checked = i === 0 ? html` checked` : undefined;
    return html`<label><input type="radio" name="theme" value="${name}"${checked}>${name}</label>`;
  });
  return html`<header><div><h1>${title}</h1>${meta && html`<p class="meta">${meta}</p>`}</div>
<fieldset class="themes"><legend>Theme</legend>${themes}</fieldset></header>`;
}

/**
 * The modules of the page's script. They are concatenated, because the content security policy
 * forbids loading modules, so their top-level names must be distinct.
 */
const CLIENT_MODULES = [
  new URL("../format.ts", import.meta.url),
  new URL("../sum.ts", import.meta.url),
  new URL("../analysis/statistics/distributions.ts", import.meta.url),
  new URL("../analysis/blocks.ts", import.meta.url),
  new URL("../analysis/statistics/noise.ts", import.meta.url),
  new URL("../analysis/statistics/compare.ts", import.meta.url),
  new URL("../analysis/statistics/median-ratio.ts", import.meta.url),
  new URL("../analysis/statistics/ranking.ts", import.meta.url),
  new URL("../analysis/practical-time.ts", import.meta.url),
  new URL("../text/comparison-text.ts", import.meta.url),
  new URL("../text/wrong-work.ts", import.meta.url),
  new URL("./client/page.ts", import.meta.url),
  new URL("./client/label-lines.ts", import.meta.url),
  new URL("./client/axes.ts", import.meta.url),
  new URL("./client/shapes.ts", import.meta.url),
  new URL("./client/key.ts", import.meta.url),
  new URL("./client/lanes.ts", import.meta.url),
  new URL("./client/lines.ts", import.meta.url),
  new URL("./client/bars.ts", import.meta.url),
  new URL("./client/effects.ts", import.meta.url),
  new URL("./client/place-labels.ts", import.meta.url),
  new URL("./client/tradeoff.ts", import.meta.url),
  new URL("./client/drawing.ts", import.meta.url),
  new URL("./client/save.ts", import.meta.url),
  new URL("./client/compare-table.ts", import.meta.url),
  new URL("./client/tables.ts", import.meta.url),
  new URL("./client/report.ts", import.meta.url),
];

/** These follow CLIENT_MODULES only in a report with explanations, so others do not grow. */
const EXPLANATION_MODULES = [
  new URL("./client/elements.ts", import.meta.url),
  new URL("./client/flame.ts", import.meta.url),
  new URL("./client/spikes.ts", import.meta.url),
];

const FLAME_PAGE_MODULES = [
  new URL("../format.ts", import.meta.url),
  new URL("./client/elements.ts", import.meta.url),
  new URL("./client/flame.ts", import.meta.url),
  new URL("./client/theme.ts", import.meta.url),
];

let scripts: { readonly libraries: readonly string[]; readonly client: string } | undefined;
let extendedClient: string | undefined;

/**
 * Returns the source of Chart.js (UMD, minified, MIT) for a script element. The source map comment
 * is removed, since browsers would request the file; the licence banner stays.
 */
function readChartLibrary(): string {
  // The package does not export its UMD build, so it is located next to the exported module.
  const module = createRequire(import.meta.url).resolve("chart.js");
  const source = readFileSync(join(dirname(module), "chart.umd.min.js"), "utf8");
  return checkEmbeddable("Chart.js", source.replace(/\n?\/\/# sourceMappingURL=.*\s*$/, "\n"));
}

/** Returns the source of svgcanvas (MIT), a CommonJS module, wrapped as the global `svgcanvas`. */
function readSvgLibrary(): string {
  const source = readFileSync(createRequire(import.meta.url).resolve("svgcanvas"), "utf8");
  const script = `/* svgcanvas, MIT License, Zeno Zeng */
(() => { const exports = (globalThis.svgcanvas = {}); ${shortenScript(source)} })();
`;
  return checkEmbeddable("svgcanvas", script);
}

function checkEmbeddable(name: string, script: string): string {
  if (!/<\/script|<!--/i.test(script)) return script;
  throw new Error(
    `cannot embed this build of ${name} in a page: it contains ` +
      "text that would close the script element",
  );
}
