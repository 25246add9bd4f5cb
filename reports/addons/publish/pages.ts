// The page of a single result, and the page of a question (a workload on a kind of machine) with
// all its results. A result's `standings` are its rankings, one per question, and `makerOf` lists
// the stores that its publisher develops.

import { formatCommand, formatInstant, formatNanoseconds, formatRate } from "../../format.ts";
import type { SiteSettings } from "../../model/commands/publish.ts";
import type { Result } from "../../model/result.ts";
import { renderDriverShare } from "../../page/html/driver-share-markup.ts";
import { html, type Markup, renderNote, renderPanel } from "../../page/html/markup.ts";
import { renderTable } from "../../page/html/table.ts";
import { renderAgreement } from "../../page/sections/agreement-section.ts";
import { renderClaimsSection } from "../../page/sections/claims-section.ts";
import { describeClientChange } from "../../stored/client-method.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import { NO_THROUGHPUT_NOTE, showsThroughput } from "../../text/quorum/simulated-values.ts";
import {
  createOutdatedPredicate,
  isCurrentEntry,
  type ListedResult,
  type QuestionEntry,
} from "./catalogue.ts";
import {
  getQuestionPagePath,
  getResultPagePath,
  getSiteDataPath,
  OUTCOME_PHRASES,
  renderBadge,
  renderByline,
  renderSitePage,
  renderTrustBadges,
} from "./frame.ts";
import { type FindChanges, renderVersionChart } from "./lines.ts";
import { buildSiteStudy, renderCodeSection, renderSiteRecovery, renderSiteSteps } from "./study.ts";
import type { QuestionRanking, RankedStore } from "./summary.ts";

const ROOT_PATH = "../";

export function renderResultPage(site: SiteSettings, listed: ListedResult, result: Result): string {
  const { title, startedAt, by = "anonymous", machine, standings } = listed;
  const { answer, environment } = result;
  const study = buildSiteStudy(result);
  const sections = standings.map((ranking) => {
    const { question, traffic, text } = ranking;
    const pagePath = getQuestionPagePath(question);
    return html`<section><h2><a href="${ROOT_PATH}${pagePath}">${traffic}</a></h2>
<p class="conditions">${formatConditions(ranking)}</p><p>${text}</p>
${renderRankingTable(ranking, listed)}</section>\n`;
  });
  const answerParagraphs =
    answer && [answer.text, ...answer.about].map((line) => html`<p>${line}</p>`);
  const hidden = showsThroughput(result.rows) ? [] : [NO_THROUGHPUT_NOTE];
  const caveats = [...environment.warnings, ...hidden].map((line) => html`<li>${line}</li>`);
  const claims = renderClaimsSection([result]);
  const badges = renderTrustBadges(listed);
  const verdict = answerParagraphs && html`<div class="verdict">${answerParagraphs}</div>`;
  const body = html`<p class="meta">${formatInstant(startedAt)} by ${by}${badges}<br>
${machine}</p>${renderNotice(listed)}${study?.markup ?? verdict}
${caveats.length === 0 ? "" : html`<div class="warnings"><h2>Caveats</h2><ul>${caveats}</ul></div>`}
${listed.copies === undefined ? renderAgreement(result) : ""}
${study === undefined ? [sections, claims] : [claims, renderStudyRankings(study, listed)]}
${renderSiteSteps(result)}${renderSiteRecovery(result)}
${renderCodeSection(result)}${renderRepeatSection(listed, result)}`;
  return renderSitePage(site, { title, rootPath: ROOT_PATH, body, charts: study?.charts ?? [] });
}

/** The rankings are folded, because a study may be about another metric than speed. */
function renderStudyRankings(
  { rankings, fullNames }: NonNullable<ReturnType<typeof buildSiteStudy>>,
  listed: ListedResult,
): Markup | undefined {
  if (rankings.length === 0) return undefined;
  const panels = rankings.map(({ title, ranking }, i) => {
    const pagePath = getQuestionPagePath(ranking.question);
    const body = html`<p class="conditions">${formatConditions(ranking)}</p><p>${ranking.text}</p>
${renderRankingTable(ranking, listed)}
<p><a href="${ROOT_PATH}${pagePath}">All results of this workload</a></p>`;
    return renderPanel(`ranking-${i + 1}`, labelWorkload(title), ranking.metric, body);
  });
  return html`<section id="rankings"><h2>Rankings by speed</h2>${panels}${fullNames}</section>`;
}

function formatConditions({ durability, conditions }: QuestionRanking): string {
  return `durability ${durability} · ${conditions}`;
}

function renderResultLink(address: string): Markup {
  const pagePath = getResultPagePath(encodeURIComponent(address));
  return html`<a href="${ROOT_PATH}${pagePath}">${address}</a>`;
}

function renderNotice({ notice }: ListedResult): Markup | undefined {
  if (notice === undefined) return undefined;
  const { at, by, reason, correctedBy } = notice;
  const status = correctedBy === undefined ? "Withdrawn" : "Corrected";
  const replacement =
    correctedBy && html`<p>${renderResultLink(correctedBy)} replaces this result.</p>`;
  return html`<div class="warnings" id="notice">
<h2>${status} on ${at.slice(0, 10)}${by && ` by ${by}`}</h2><p>${reason}</p>${replacement}
<p>The values below are excluded from all rankings.</p></div>`;
}

function renderRepeatSection(
  { address, repeats, copies, repeatedBy }: ListedResult,
  result: Result,
): Markup {
  const { command, experiment, environment, modules = [], skipped } = result;
  const { ringbench, gitCommit, gitDirty, node, kernel } = environment;
  const commit =
    gitCommit && ` at ${gitCommit.slice(0, 10)}${gitDirty ? " (uncommitted changes)" : ""}`;
  const file = html`<a href="${ROOT_PATH}${getSiteDataPath(address)}" download>${address}.json</a>`;
  const instructions =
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
    ...(repeats ? [renderRepeatNote(repeats)] : []),
    ...(copies
      ? [html`It copies rows from ${renderResultLink(copies)}, so it is not a repeat.`]
      : []),
    ...repeatedBy.map(({ by = "anonymous", machine, ...other }) => {
      const [verdict] = OUTCOME_PHRASES[other.repeats!.outcome];
      return html`The repeat ${renderResultLink(other.address)} by ${by} ${verdict} (${machine}).`;
    }),
  ];
  return html`<section id="repeat"><h2>Repeat it</h2>${instructions}
<p>It was measured with ringbench ${ringbench}${commit}, Node ${node} and ${kernel}:</p>
<pre>${formatCommand(command)}</pre>
${lines.length === 0 ? "" : html`<ul>${lines.map((line) => html`<li>${line}</li>`)}</ul>`}
</section>`;
}

function renderRepeatNote({ address, outcome }: NonNullable<ListedResult["repeats"]>): Markup {
  return html`It repeats ${renderResultLink(address)}, and ${OUTCOME_PHRASES[outcome][0]}.`;
}

/** A bar invites a comparison, so unusable runs get none. */
function getBarLength({ median, problem, placeholder }: RankedStore): number {
  return (problem ?? placeholder) === undefined ? median : 0;
}

function renderRankingTable(
  { stores, leaders, isLatency, metric, note }: QuestionRanking,
  { makerOf }: ListedResult,
  isOld: (store: RankedStore) => boolean = () => false,
): Markup {
  const format = isLatency ? formatNanoseconds : formatRate;
  const longestBar = Math.max(...stores.map(getBarLength));
  const hasP99 = !isLatency && stores.some(({ p99Ns }) => p99Ns !== undefined);
  const rows = stores.map((each) => {
    const { name, store, version, median, min, max, count, p99Ns, problem } = each;
    const marks = [
      ...(leaders.includes(name) ? [leaders.length === 1 ? "first" : "may rank first"] : []),
      ...(problem === undefined ? [] : [problem]),
      ...(makerOf.includes(store) ? ["measured by its developer"] : []),
    ];
    const percent = (100 * getBarLength(each)) / longestBar || 0;
    const range = count === 1 ? "1 run" : `${format(min)} to ${format(max)}, ${count} runs`;
    const driver = renderDriverShare(each.driverShare);
    const cells = [
      html`${name}${marks.map(renderBadge)} <small>${version}${isOld(each) ? ", old" : ""}</small>`,
      { text: html`<span style="width:${percent.toFixed(1)}%"></span>`, class: "bars" },
      each.placeholder ?? html`${format(median)}<small class="range">${range}</small>${driver}`,
      ...(hasP99 ? [formatNanoseconds(p99Ns)] : []),
    ];
    return { class: isOld(each) ? "old" : undefined, cells };
  });
  const titles = [isLatency ? "Response p99" : metric, ...(hasP99 ? ["p99"] : [])];
  const head = ["Store", { text: undefined, class: "bars" }, ...titles];
  return html`${renderTable({ class: "standing", head, rows })}${renderNote(note)}`;
}

/**
 * Maximum number of results of a question that are shown as tables. Older results are only linked.
 */
const TABLES_MAX = 20;

function describeMixedClients(entries: readonly QuestionEntry[]): string | undefined {
  const stores = entries.flatMap(({ ranking }) => ranking.stores);
  const [change] = stores.flatMap(({ name, clientMethod }) => {
    const newest = stores.find((store) => store.name === name)!;
    return describeClientChange(clientMethod, newest.clientMethod) ?? [];
  });
  return change && `Not all results are comparable: ${change}.`;
}

/** @param entries the entries, newest first */
export function renderQuestionPage(
  site: SiteSettings,
  entries: readonly QuestionEntry[],
  findChanges: FindChanges,
): string {
  const [{ listed, ranking }] = entries as readonly [QuestionEntry];
  const currentEntries = entries.filter(isCurrentEntry);
  const isOld = createOutdatedPredicate(entries);
  const tables = currentEntries.slice(0, TABLES_MAX).map((each) => {
    return html`<section><h2>${renderByline(each.listed, ROOT_PATH)}</h2><p>${each.ranking.text}</p>
${renderRankingTable(each.ranking, each.listed, isOld)}</section>\n`;
  });
  const others = [
    ...currentEntries.slice(TABLES_MAX),
    ...entries.filter((each) => !isCurrentEntry(each)),
  ];
  const links = others.map((each) => {
    const { notice } = each.listed;
    const status =
      notice && renderBadge(notice.correctedBy === undefined ? "withdrawn" : "corrected");
    return html`<li>${renderByline(each.listed, ROOT_PATH)}${status}</li>`;
  });
  const mixed = renderNote(describeMixedClients(currentEntries));
  const body = html`<p class="meta">${formatConditions(ranking)}<br>${listed.machine}</p>${mixed}
${tables[0]}${renderVersionChart(currentEntries.toReversed(), findChanges)}${tables.slice(1)}
${links.length === 0 ? "" : html`<section><h2>Other results</h2><ul>${links}</ul></section>`}`;
  return renderSitePage(site, {
    title: `${ranking.traffic}, ${ranking.size}`,
    rootPath: ROOT_PATH,
    body,
  });
}
