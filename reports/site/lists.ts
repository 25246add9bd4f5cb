// The pages of a site that are about all results: who leads, the list of results, the rules, and
// the table of all runs.

import { RATIO_CHANGE_MAX } from "../analysis/agreement.ts";
import type { SiteSettings } from "../model/publish.ts";
import { html, type Markup, raw } from "../page/markup.ts";
import { answersOf, type Entry, type Listed, oldVersions, statusOf } from "./catalogue.ts";
import { byline, mark, questionPath, resultPath, sitePage, trustMarks } from "./frame.ts";
import { CSV_HEAD, type StoreStanding } from "./summary.ts";

/** With its frame, the style sheet and the script, the first page stays below 300 kB. */
const FIRST_ROWS_BYTES_MAX = 270_000;

/** By their paths. */
export function listPages(
  site: SiteSettings,
  all: readonly Listed[],
  questions: ReadonlyMap<string, readonly Entry[]>,
): Record<string, string> {
  const entries = all.flatMap((listed) =>
    listed.standings.map((standing) => ({ listed, standing })),
  );
  const isOld = oldVersions(entries);
  const shown = new Set([...questions.values()].flatMap(answersOf).map(({ standing }) => standing));
  const rows = entries
    .filter(({ standing }) => shown.has(standing))
    // Lines without a leader come last.
    .sort((a, b) => Math.sign(b.standing.leaders.length) - Math.sign(a.standing.leaders.length))
    .map((entry) => answerRow(entry, isOld));
  let bytes = 0;
  const first = rows.filter(({ text }) => {
    bytes += Buffer.byteLength(text);
    return bytes <= FIRST_ROWS_BYTES_MAX;
  });
  const more = html`<p>These are the newest ${first.length} answers.
<a class="more" href="answers.html">See all ${rows.length}</a>.</p>`;
  return {
    "index.html": answersPage(site, first, first.length < rows.length ? more : undefined),
    "answers.html": answersPage(site, rows, undefined),
    "results.html": resultsPage(site, all),
    "rules.html": sitePage(site, { title: "Rules", up: "", body: rules(site) }),
    "all.csv": `${CSV_HEAD}\n${all.flatMap(csvLines).join("")}`,
  };
}

function csvLines(listed: Listed): string[] {
  return listed.csv.map((line) => `${listed.address},${statusOf(listed)},${line}`);
}

/** @param titles those that end in `?` have no filter */
function listOf(titles: readonly string[], rows: readonly Markup[]): Markup {
  const names = titles.map((title) => title.replace("?", ""));
  const head = titles.map((title, i) => {
    return title.endsWith("?")
      ? html`<th>${names[i]}</th>`
      : html`<th class="filter">${title}</th>`;
  });
  // On a phone each cell has its title beside it.
  const labels = names.map((name, i) => `.list td:nth-child(${i + 1}){--label:"${name}"}`);
  return html`<style>${raw(labels.join(""))}</style>
<table class="list"><thead><tr>${head}</tr></thead><tbody>\n${rows}</tbody></table>`;
}

function answersPage(site: SiteSettings, rows: readonly Markup[], more: Markup | undefined) {
  const titles = ["Traffic", "Size", "Durability", "Machine", "Leads", "How surely?", "Measured?"];
  const body = html`<p>Each line is one measurement: stores side by side, at equal settings, on one
machine. A lead holds for that machine only. Grey leaders have newer versions.</p>${more}
<section>${rows.length === 0 ? html`<p>No result stands here yet.</p>` : listOf(titles, rows)}
</section>`;
  return sitePage(site, { title: "Which store leads?", up: "", body });
}

function answerRow({ listed, standing }: Entry, isOld: (store: StoreStanding) => boolean): Markup {
  const { question, traffic, conditions, size, durability, stores, leaders, sure } = standing;
  const leading = stores.filter(({ name }) => leaders.includes(name));
  const names = leading.map((store, i) => {
    const name = html`${i === 0 ? "" : " or "}<b>${store.name}</b>`;
    return isOld(store)
      ? html`<span class="old">${name}${mark(`old: ${store.version}`)}</span>`
      : name;
  });
  const others = stores.filter((store) => !leading.includes(store));
  const behind = others.filter(({ problem }) => problem === undefined).map(({ name }) => name);
  const unusable = others.filter(({ problem }) => problem !== undefined).map(({ name }) => name);
  const rest = [
    [leading.length === 0 ? "measured" : "ahead of", behind.join(", ")],
    ["not ranked:", unusable.join(", ")],
  ].flatMap(([label, list]) => (list === "" ? [] : [html`<small>${label} ${list}</small>`]));
  const cells = [
    html`<a href="${questionPath(question)}">${traffic}</a><small>${conditions}</small>`,
    ...[size, durability, listed.machine],
    [names.length === 0 ? "–" : names, rest],
    ...[sure, byline(listed, "")],
  ];
  return html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>\n`;
}

function resultsPage(site: SiteSettings, all: readonly Listed[]): string {
  const rows = all.map((listed) => {
    const { address, title, machine, startedAt, by = "anonymous" } = listed;
    const cells = [
      html`<a class="title" href="${resultPath(address)}">${title}</a><small>${address}</small>`,
      ...[startedAt.slice(0, 10), html`${by}${trustMarks(listed)}`, machine, statusOf(listed)],
    ];
    return html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>\n`;
  });
  const list = listOf(["Result?", "Measured?", "By", "Machine", "Status"], rows);
  return sitePage(site, { title: "All results", up: "", body: html`<section>${list}</section>` });
}

function rules({ licence }: SiteSettings): Markup {
  return html`<section><h2>What is compared</h2><ul>
<li>Stores stand side by side only if one result has measured them, with the same traffic, data,
durability and cache. A store that works at another durability has it behind its name.</li>
<li>A lead is said of one machine. Results of other machines are other lines.</li>
<li>A store leads if it is significantly better than each other store, by at least 5 %. Equal stores
show such a lead in at most 5 of 100 measurements; where it is called "sure", in 1 of 100.
"Equivalent" stores are shown to differ by less than 5 %. "Inconclusive" means that the runs decide
neither. Both assume that runs are independent, and vary by log-normal noise.</li>
<li>A store with an unusable run, such as one with errors, is marked and not ranked.</li>
<li>A figure is the median of its runs, or their geometric mean if choose has measured it.</li>
<li>Rates include the compactions that writes left behind, if that is known of all stores.</li>
<li>A version is old, and grey, once a newer one of the store has been measured.</li></ul></section>
<section><h2>Why you may believe it</h2><ul>
<li>Every result has a fixed address, and the command that repeats it.</li>
<li>Whoever makes one of the stores must say so, and is marked.</li>
<li>"Repeated by" counts others, by name, who have run a result again and found the same
amplification, and for each pair of stores the same order and a ratio within a factor of
${RATIO_CHANGE_MAX}. Repeats that disagree, find other ratios or are inconclusive have marks of
their own.</li>
<li>No result is changed or removed. One that is wrong is corrected or withdrawn: it leaves the
tables, and its address says why.</li>
<li>Figures are checked against each other, and against a checksum. That finds slips and edits, not
a careful forgery: only a repeat does.</li></ul></section>
<section><h2>Taking part</h2>
<p>Measure with ringbench, then add the result to a copy of this site's repository:</p>
<pre>ringbench publish results/mine --to SITE --by "Your name"
ringbench publish --check --to SITE</pre>
<p>Send the one new file in <code>data/</code> as a pull request. With it you put its data under the
licence ${licence}.</p></section>`;
}
