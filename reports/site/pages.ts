// The page of a single result, and the page of a question (a workload on a kind of machine) with
// all its results.

import type { SiteSettings } from "../model/publish.ts";
import type { Result } from "../model/result.ts";
import { renderAgreement } from "../page/agreement-section.ts";
import { claimsSection } from "../page/claims-section.ts";
import { html, type Markup } from "../page/markup.ts";
import { formatCommand, formatInstant, formatNanoseconds, formatRate } from "../text/format.ts";
import { type Entry, type Listed, oldVersions, stands } from "./catalogue.ts";
import {
  byline,
  dataPath,
  mark,
  OUTCOME_VERBS,
  questionPath,
  resultPath,
  sitePage,
  trustMarks,
} from "./frame.ts";
import { type FindChanges, linesSection } from "./lines.ts";
import type { Standing, StoreStanding } from "./summary.ts";

const UP = "../";

export function resultPage(site: SiteSettings, listed: Listed, result: Result): string {
  const { title, startedAt, by = "anonymous", machine, standings } = listed;
  const { answer, environment } = result;
  const sections = standings.map((standing) => {
    const { question, traffic, text } = standing;
    return html`<section><h2><a href="${UP}${questionPath(question)}">${traffic}</a></h2>
<p class="conditions">${conditionsText(standing)}</p><p>${text}</p>
${standingTable(standing, listed)}</section>\n`;
  });
  const told = answer && [answer.text, ...answer.about].map((line) => html`<p>${line}</p>`);
  const doubts = environment.warnings.map((line) => html`<li>${line}</li>`);
  const body = html`<p class="meta">${formatInstant(startedAt)} by ${by}${trustMarks(listed)}<br>
${machine}</p>${noticeOf(listed)}${told && html`<div class="verdict">${told}</div>`}
${doubts.length === 0 ? "" : html`<div class="warnings"><h2>Caveats</h2><ul>${doubts}</ul></div>`}
${listed.copies === undefined ? renderAgreement(result) : ""}${sections}
${claimsSection([result])}${repeatSection(listed, result)}`;
  return sitePage(site, { title, up: UP, body });
}

function conditionsText({ durability, conditions }: Standing): string {
  return `durability ${durability} · ${conditions}`;
}

function linkTo(address: string): Markup {
  return html`<a href="${UP}${resultPath(encodeURIComponent(address))}">${address}</a>`;
}

function noticeOf({ notice }: Listed): Markup | undefined {
  if (notice === undefined) return undefined;
  const { at, by, reason, correctedBy } = notice;
  const what = correctedBy === undefined ? "Withdrawn" : "Corrected";
  const instead = correctedBy && html`<p>${linkTo(correctedBy)} replaces this result.</p>`;
  return html`<div class="warnings" id="notice">
<h2>${what} on ${at.slice(0, 10)}${by && ` by ${by}`}</h2><p>${reason}</p>${instead}
<p>The values below are excluded from all rankings.</p></div>`;
}

function repeatSection({ address, repeats, copies, repeatedBy }: Listed, result: Result): Markup {
  const { command, experiment, environment, modules = [], skipped } = result;
  const { ringbench, gitCommit, gitDirty, node, kernel } = environment;
  const commit =
    gitCommit && ` at ${gitCommit.slice(0, 10)}${gitDirty ? " (uncommitted changes)" : ""}`;
  const file = html`<a href="${UP}${dataPath(address)}" download>${address}.json</a>`;
  const again =
    experiment === undefined
      ? html`<p>${file} contains the data of this result.</p>`
      : html`<p>Save ${file}, which contains the data and all settings of this result. The
following command repeats the measurement and reports whether your result agrees:</p>
<pre>ringbench run ${address}.json --out results/again</pre>`;
  const external = new Set(result.rows.filter((row) => row.external).map((row) => row.engine));
  const lines = [
    ...[...external].map((name) => html`${name} is not built in: its name is unverified.`),
    ...modules.map(({ path, sha256 }) => html`It requires the module ${path} (SHA-256 ${sha256}).`),
    ...skipped.map(({ engine, reason }) => html`${engine} was skipped: ${reason}`),
    ...(repeats
      ? [html`It repeats ${linkTo(repeats.address)}, and ${OUTCOME_VERBS[repeats.outcome][0]}.`]
      : []),
    ...(copies ? [html`It copies rows from ${linkTo(copies)}, so it is not a repeat.`] : []),
    ...repeatedBy.map(({ by = "anonymous", machine, ...other }) => {
      const [verdict] = OUTCOME_VERBS[other.repeats!.outcome];
      return html`The repeat ${linkTo(other.address)} by ${by} ${verdict} (${machine}).`;
    }),
  ];
  return html`<section id="repeat"><h2>Repeat it</h2>${again}
<p>It was measured with ringbench ${ringbench}${commit}, Node ${node} and ${kernel}:</p>
<pre>${formatCommand(command)}</pre>
${lines.length === 0 ? "" : html`<ul>${lines.map((line) => html`<li>${line}</li>`)}</ul>`}
</section>`;
}

/** A bar invites a comparison, so unusable runs get none. */
function getBarLength({ median, problem }: StoreStanding): number {
  return problem === undefined ? median : 0;
}

function standingTable(
  { stores, leaders, isLatency, metric }: Standing,
  { makerOf }: Listed,
  isOld: (store: StoreStanding) => boolean = () => false,
): Markup {
  const format = isLatency ? formatNanoseconds : formatRate;
  const most = Math.max(...stores.map(getBarLength));
  const hasP99 = !isLatency && stores.some(({ p99Ns }) => p99Ns !== undefined);
  const rows = stores.map((each) => {
    const { name, store, version, median, min, max, count, p99Ns, problem } = each;
    const marks = [
      ...(leaders.includes(name) ? [leaders.length === 1 ? "first" : "may be first"] : []),
      ...(problem === undefined ? [] : [problem]),
      ...(makerOf.includes(store) ? ["measured by its developer"] : []),
    ];
    const percent = (100 * getBarLength(each)) / most || 0;
    const range = count === 1 ? "1 run" : `${format(min)} to ${format(max)}, ${count} runs`;
    return html`<tr${isOld(each) ? html` class="old"` : ""}>
<th scope="row">${name}${marks.map(mark)}
<small>${version}${isOld(each) ? ", old" : ""}</small></th>
<td class="bars"><span style="width:${percent.toFixed(1)}%"></span></td>
<td>${format(median)}<small class="range">${range}</small></td>
${hasP99 ? html`<td>${formatNanoseconds(p99Ns)}</td>` : ""}</tr>\n`;
  });
  return html`<div class="scroll" tabindex="0"><table class="standing"><thead><tr><th>Store</th>
<td class="bars"></td><th class="n">${isLatency ? "Response p99" : metric}</th>
${hasP99 ? html`<th class="n">p99</th>` : ""}</tr></thead><tbody>${rows}</tbody></table></div>`;
}

/**
 * Maximum number of results of a question that are shown as tables. Older results are only linked.
 */
const TABLES_MAX = 20;

/** @param entries the entries, newest first */
export function questionPage(
  site: SiteSettings,
  entries: readonly Entry[],
  findChanges: FindChanges,
): string {
  const [{ listed, standing }] = entries as readonly [Entry];
  const standingOnes = entries.filter(stands);
  const isOld = oldVersions(entries);
  const tables = standingOnes.slice(0, TABLES_MAX).map((each) => {
    return html`<section><h2>${byline(each.listed, UP)}</h2><p>${each.standing.text}</p>
${standingTable(each.standing, each.listed, isOld)}</section>\n`;
  });
  const others = [...standingOnes.slice(TABLES_MAX), ...entries.filter((each) => !stands(each))];
  const links = others.map((each) => {
    const { notice } = each.listed;
    const status = notice && mark(notice.correctedBy === undefined ? "withdrawn" : "corrected");
    return html`<li>${byline(each.listed, UP)}${status}</li>`;
  });
  const body = html`<p class="meta">${conditionsText(standing)}<br>${listed.machine}</p>
${tables[0]}${linesSection(standingOnes.toReversed(), findChanges)}${tables.slice(1)}
${links.length === 0 ? "" : html`<section><h2>Other results</h2><ul>${links}</ul></section>`}`;
  return sitePage(site, { title: `${standing.traffic}, ${standing.size}`, up: UP, body });
}
