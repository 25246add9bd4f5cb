// The site pages that cover all results: the leaderboard, the list of results, the rules, and the
// CSV file of all runs. A "question" is a workload on a kind of machine. A result's `standings` are
// its rankings, one per question; a ranking's `sure` is the confidence in its leaders, as a label.

import { RATIO_CHANGE_MAX } from "../../analysis/agreement.ts";
import type { SiteSettings } from "../../model/commands/publish.ts";
import { html, type Markup, raw } from "../../page/html/markup.ts";
import { type PageRow, renderTable } from "../../page/html/table.ts";
import {
  createOutdatedPredicate,
  getResultStatus,
  type ListedResult,
  type QuestionEntry,
  selectFrontPageEntries,
} from "./catalogue.ts";
import {
  getQuestionPagePath,
  getResultPagePath,
  renderBadge,
  renderByline,
  renderSitePage,
  renderTrustBadges,
} from "./frame.ts";
import { CSV_HEAD, type RankedStore } from "./summary.ts";

/** Keeps the front page below 300 kB, including its layout, style sheet and script. */
const FRONT_PAGE_ROWS_MAX_BYTES = 270_000;

/** Returns the contents of the pages, keyed by path. */
export function renderListPages(
  site: SiteSettings,
  all: readonly ListedResult[],
  questions: ReadonlyMap<string, readonly QuestionEntry[]>,
): Record<string, string> {
  const entries = all.flatMap((listed) => listed.standings.map((ranking) => ({ listed, ranking })));
  const isOld = createOutdatedPredicate(entries);
  const shown = new Set(
    [...questions.values()].flatMap(selectFrontPageEntries).map(({ ranking }) => ranking),
  );
  const rows = entries
    .filter(({ ranking }) => shown.has(ranking))
    // Rows without a leader come last.
    .sort((a, b) => Math.sign(b.ranking.leaders.length) - Math.sign(a.ranking.leaders.length))
    .map((entry) => buildLeaderboardRow(entry, isOld));
  let bytes = 0;
  const first = rows.filter((cells) => {
    const tags = "<tr></tr>\n".length + cells.length * "<td></td>".length;
    bytes += tags + Buffer.byteLength(html`${cells}`.text);
    return bytes <= FRONT_PAGE_ROWS_MAX_BYTES;
  });
  const more = html`<p>Showing the newest ${first.length} rankings.
<a class="more" href="answers.html">See all ${rows.length}</a>.</p>`;
  return {
    "index.html": renderLeaderboardPage(site, first, first.length < rows.length ? more : undefined),
    "answers.html": renderLeaderboardPage(site, rows, undefined),
    "results.html": renderResultsPage(site, all),
    "rules.html": renderSitePage(site, { title: "Rules", rootPath: "", body: renderRules(site) }),
    "all.csv": `${CSV_HEAD}\n${all.flatMap(formatCsvLines).join("")}`,
  };
}

function formatCsvLines(listed: ListedResult): string[] {
  return listed.csv.map((line) => `${listed.address},${getResultStatus(listed)},${line}`);
}

/**
 * @param titles the column titles; a trailing `?` is not shown and marks a column without a filter
 */
function renderFilterableTable(titles: readonly string[], rows: readonly PageRow[]): Markup {
  const names = titles.map((title) => title.replace("?", ""));
  const head = titles.map((title, i) => ({
    text: names[i],
    class: title.endsWith("?") ? "" : "filter",
  }));
  // On a phone, each cell is shown next to its column title.
  const labels = names.map((name, i) => `.list td:nth-child(${i + 1}){--label:"${name}"}`);
  const layout = { class: "list", textColumns: [], hasRowHeaders: false, scrolls: false };
  return html`<style>${raw(labels.join(""))}</style>${renderTable({ head, rows, ...layout })}`;
}

function renderLeaderboardPage(
  site: SiteSettings,
  rows: readonly PageRow[],
  more: Markup | undefined,
) {
  const titles = ["Traffic", "Size", "Durability", "Machine", "Leads", "Confidence?", "Measured?"];
  const table =
    rows.length === 0
      ? html`<p>There are no results yet.</p>`
      : renderFilterableTable(titles, rows);
  const body = html`<p>Each row is one measurement that compares stores with equal settings on one
machine. A lead applies only to that machine. A leader is grey if a newer version has been
measured.</p>${more}
<section>${table}
</section>`;
  return renderSitePage(site, { title: "Which store performs best?", rootPath: "", body });
}

function buildLeaderboardRow(
  { listed, ranking }: QuestionEntry,
  isOld: (store: RankedStore) => boolean,
): (Markup | string | undefined)[] {
  const { question, traffic, conditions, size, durability, stores, leaders, sure } = ranking;
  const leading = stores.filter(({ name }) => leaders.includes(name));
  const names = leading.map((store, i) => {
    const name = html`${i === 0 ? "" : " or "}<b>${store.name}</b>`;
    return isOld(store)
      ? html`<span class="old">${name}${renderBadge(`old: ${store.version}`)}</span>`
      : name;
  });
  const others = stores.filter((store) => !leading.includes(store));
  const behind = others.filter(({ problem }) => problem === undefined).map(({ name }) => name);
  const unusable = others.filter(({ problem }) => problem !== undefined).map(({ name }) => name);
  const rest = [
    [leading.length === 0 ? "measured" : "ahead of", behind.join(", ")],
    ["not ranked:", unusable.join(", ")],
  ].flatMap(([label, list]) => (list === "" ? [] : [html`<small>${label} ${list}</small>`]));
  return [
    html`<a href="${getQuestionPagePath(question)}">${traffic}</a><small>${conditions}</small>`,
    ...[size, durability, listed.machine],
    html`${names.length === 0 ? "–" : names}${rest}`,
    ...[sure, renderByline(listed, "")],
  ];
}

function renderResultsPage(site: SiteSettings, all: readonly ListedResult[]): string {
  const rows = all.map((listed) => {
    const { address, title, machine, startedAt, by = "anonymous" } = listed;
    const pagePath = getResultPagePath(address);
    return [
      html`<a class="title" href="${pagePath}">${title}</a><small>${address}</small>`,
      ...[
        startedAt.slice(0, 10),
        html`${by}${renderTrustBadges(listed)}`,
        machine,
        getResultStatus(listed),
      ],
    ];
  });
  const list = renderFilterableTable(["Result?", "Measured?", "By", "Machine", "Status"], rows);
  return renderSitePage(site, {
    title: "All results",
    rootPath: "",
    body: html`<section>${list}</section>`,
  });
}

function renderRules({ licence }: SiteSettings): Markup {
  return html`<section><h2>What is compared</h2><ul>
<li>Stores are compared only within one result, with the same traffic, data, durability and cache
size. If a store ran at a different durability level, that level follows its name.</li>
<li>A lead applies to one machine. Results from other machines have their own rows.</li>
<li>A store leads if it is significantly better than every other store, by at least 5 %. Between
equal stores, a false lead appears in at most 5 of 100 measurements, or 1 of 100 for a lead labelled
"high confidence". "Equivalent" means that the stores were shown to differ by less than 5 %.
"Inconclusive" means that the runs show neither a lead nor equivalence. Both tests assume
independent runs with log-normal noise.</li>
<li>A store with an unusable run, such as one with errors, is marked and not ranked.</li>
<li>Each value is the median of the runs, or their geometric mean for results of
<code>ringbench choose</code>.</li>
<li>Throughput includes the time for pending compactions, if it was measured for all stores.</li>
<li>A version is marked as old, and shown in grey, once a newer version has been measured.</li>
</ul></section>
<section><h2>Why you can trust the results</h2><ul>
<li>Every result has a permanent address and includes the command that repeats it.</li>
<li>A publisher who develops one of the stores must declare this, and gets a badge.</li>
<li>"Repeated by" counts the other named publishers who repeated a result and found the same
amplification and, for each pair of stores, the same order and a ratio within a factor of
${RATIO_CHANGE_MAX}. Repeats that disagree, find different ratios or are inconclusive get separate
badges.</li>
<li>Results are never edited or deleted. A wrong result is corrected or withdrawn: it is removed
from the tables, and its page gives the reason.</li>
<li>Values are checked for consistency with each other and against a checksum. This detects mistakes
and edits. Only a repeat can detect a careful forgery.</li></ul></section>
<section><h2>Contributing</h2>
<p>Measure with ringbench, then add the result to a copy of this site's repository:</p>
<pre>ringbench publish results/mine --to SITE --by "Your name"
ringbench publish --check --to SITE</pre>
<p>Submit the new file in <code>data/</code> as a pull request. By doing so, you license its data
under ${licence}.</p></section>`;
}
