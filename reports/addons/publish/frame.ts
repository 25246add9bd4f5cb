// The parts that all pages of a site share: the page layout, one style sheet and the scripts. Each
// result has a page, named by its address (a permanent ID), and so does each "question" (a workload
// on a kind of machine). A "repeat" is a result that reproduces another.
//
// Pages link to each other by relative paths, so a site works under any base URL and from a local
// directory. Only the filters and the charts of results need JavaScript.

import type { Outcome } from "../../model/agreement.ts";
import type { SiteSettings } from "../../model/commands/publish.ts";
import type { ChartSpec } from "../../page/chart-spec.ts";
import { bundleClientScript } from "../../page/client-script.ts";
import { html, type Markup } from "../../page/html/markup.ts";
import { renderChartData } from "../../page/page.ts";
import { buildStyleSheet } from "../../page/style.ts";
import { countAgreeingPublishers, type ListedResult } from "./catalogue.ts";

export const getSiteDataPath = (address: string) => `data/${address}.json`;
export const getResultPagePath = (address: string) => `r/${address}.html`;
export const getQuestionPagePath = (question: string) => `q/${question}.html`;
/** It is in the folder of the results' pages, which the `.gitignore` of older sites lists too. */
export const CHART_SCRIPT_PATH = "r/charts.js";

/**
 * The Content Security Policy, which blocks inline scripts. `file:` is listed because browsers
 * disagree on whether 'self' covers the directory of a local file.
 */
const CONTENT_SECURITY_POLICY = [
  ...["default-src 'none'", "script-src 'self' file:"],
  ...["style-src 'self' file: 'unsafe-inline'", "img-src data:"],
].join("; ");

interface Page {
  readonly title: string;
  /** The relative path to the site root: "" or "../". */
  readonly rootPath: string;
  readonly body: Markup;
  readonly charts?: readonly ChartSpec[];
}

export function renderSitePage(site: SiteSettings, page: Page): string {
  const { title, rootPath, body, charts = [] } = page;
  const chartScripts = html`${renderChartData(charts)}
<script src="${rootPath}${CHART_SCRIPT_PATH}" defer></script>`;
  const homeLink = html`<a href="${rootPath}index.html">${site.title}</a>`;
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${CONTENT_SECURITY_POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>${title}</title>
<link rel="stylesheet" href="${rootPath}site.css">
<script src="${rootPath}site.js" defer></script>
</head>
<body><main>
<nav>${homeLink} <a href="${rootPath}results.html">All results</a>
<a href="${rootPath}rules.html">Rules</a> <a href="${rootPath}all.csv">CSV</a></nav>
<h1>${title}</h1>
${body}
<p class="meta foot">Measured with ringbench. The data is licensed under ${site.licence}.</p>
</main>${charts.length === 0 ? "" : chartScripts}</body>
</html>
`.text;
}

export function renderBadge(text: string): Markup {
  return html` <span class="mark">${text}</span>`;
}

/** Renders a result's date and publisher, with the badges that indicate how trustworthy it is. */
export function renderByline(listed: ListedResult, rootPath: string): Markup {
  const { address, startedAt, by = "anonymous" } = listed;
  return html`<a href="${rootPath}${getResultPagePath(address)}">${startedAt.slice(0, 10)}</a>
by ${by}${renderTrustBadges(listed)}`;
}

/** The wording for each outcome of a repeat, in the singular and the plural. */
export const OUTCOME_PHRASES: Readonly<Record<Outcome, readonly [string, string]>> = {
  disagrees: ["disagrees", "disagree"],
  changed: ["finds different ratios", "find different ratios"],
  inconclusive: ["is inconclusive", "are inconclusive"],
  agrees: ["agrees", "agree"],
};

export function renderTrustBadges(listed: ListedResult): Markup[] {
  const { makerOf, repeatedBy, repeats } = listed;
  const others = countAgreeingPublishers(listed);
  const unconfirmed = (["disagrees", "changed", "inconclusive"] as const).flatMap((outcome) => {
    const { length } = repeatedBy.filter((each) => each.repeats?.outcome === outcome);
    const [singular, plural] = OUTCOME_PHRASES[outcome];
    return length === 0
      ? []
      : [length === 1 ? `1 repeat ${singular}` : `${length} repeats ${plural}`];
  });
  return [
    ...(makerOf.length === 0 ? [] : [`developer of ${makerOf.join(", ")}`]),
    ...(repeats === undefined ? [] : [`a repeat that ${OUTCOME_PHRASES[repeats.outcome][0]}`]),
    ...(others === 0 ? [] : [`repeated by ${others} ${others === 1 ? "other" : "others"}`]),
    ...unconfirmed,
  ].map(renderBadge);
}

export function buildSiteScript(): string {
  return bundleClientScript([new URL("../../page/client/site.ts", import.meta.url)]);
}

/** In this style sheet, `.standing` is a ranking table and `.old` marks an outdated version. */
export function buildSiteStyle(): string {
  return `${buildStyleSheet()}
main { max-width: 1200px; overflow-wrap: anywhere; }
nav { display: flex; flex-wrap: wrap; gap: 4px 18px; margin-bottom: 20px; font-size: 14px; }
nav a:first-child { font-weight: 600; margin-right: auto; }
section > h2 { font-size: 17px; }
table { font-size: 13.5px; width: 100%; }
.mark { margin: 0; white-space: normal; }
#code pre { background: var(--page); border-radius: 8px; padding: 10px 14px; }
.foot { margin-top: 24px; }
.old, .old b { color: var(--muted); font-weight: 400; }
.list td { text-align: left; white-space: normal; overflow-wrap: break-word; padding: 8px; }
.list small { display: block; }
.list td > a:first-child[href*="r/"] { white-space: nowrap; }
.list td > a.title[href] { white-space: normal; }
.filters { display: flex; flex-wrap: wrap; gap: 8px 14px; align-items: end; font-size: 13px; }
.filters + table { margin-top: 14px; }
.filters label { display: grid; color: var(--muted); max-width: 100%; }
.filters select { font: inherit; padding: 4px; max-width: 170px; }
.filters output { color: var(--muted); padding: 4px 0; }
.standing th { overflow-wrap: normal; }
.standing thead td { border-bottom: 1px solid var(--line); }
.standing th > small { padding: 0; }
.standing .bars { width: 36%; vertical-align: middle; }
.bars span { display: block; height: 10px; border-radius: 2px; background: var(--accent); }
.old .bars span { background: var(--muted); opacity: 0.5; }
.lines { width: 100%; height: 250px; margin-top: 10px; font-size: 12px; overflow: visible; }
.lines text { fill: var(--muted); }
.lines line { stroke: var(--line); }
.lines path { fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; }
.lines path.points { stroke-width: 7; }
.lines path.change { stroke-width: 1.5; stroke-dasharray: 4 4; }
.lines svg { overflow: visible; }
.lines path { vector-effect: non-scaling-stroke; }
.keys { display: flex; flex-wrap: wrap; gap: 2px 16px; font-size: 13px; max-width: none; }
@media (max-width: 700px) {
  .list, .list tbody { display: block; }
  .list thead, .standing .bars { display: none; }
  .list tr:not([hidden]) { display: block; padding: 10px 0; }
  .list td { display: block; overflow-wrap: anywhere; position: relative; padding: 2px 0 2px 92px; }
  .list td::before { position: absolute; left: 0; color: var(--muted); content: var(--label); }
  .standing th, .standing td { padding: 5px 4px; }
  .standing tbody th { overflow-wrap: anywhere; }
  nav a:first-child { width: 100%; }
}
`;
}
