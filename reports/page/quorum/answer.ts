// The answer of a comparison of quorum settings: a headline with tiles, and the chart of latency
// against stale reads beside a short table. It is the first screen of a report that has only
// clusters, and otherwise opens the section on clusters. section.ts has the full tables.

import { LOST_UPDATES } from "../../analysis/metrics/metrics.ts";
import { SPEED_METRICS } from "../../analysis/problems.ts";
import {
  describeClient,
  type QuorumCandidate,
  type WorstStaleness,
} from "../../analysis/quorum/candidates.ts";
import { findFreshLeader } from "../../analysis/quorum/leader.ts";
import { guaranteesFreshReads } from "../../analysis/quorum/quorums.ts";
import { ABSENT, formatDigits, formatNanoseconds, formatRate } from "../../format.ts";
import type { Result } from "../../model/result.ts";
import type { Note } from "../../model/row/row-notes.ts";
import { splitSentences } from "../../text/layout/wrap.ts";
import { explainWithheldVerdict } from "../../text/left-out-text.ts";
import { describeFreshLeader } from "../../text/quorum/leader-text.ts";
import type { LevelAnswer } from "../../text/quorum/level-answer.ts";
import { OVERLOADED, showsOverload, showsThroughput } from "../../text/quorum/simulated-values.ts";
import { formatOverallVerdict, type StatedVerdict } from "../../text/verdict-text.ts";
import type { ChartSpec } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { preventFlagBreaks, renderDetail, renderHeadline } from "../html/headline.ts";
import { html, type Markup, renderNote, renderPanel } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderTable } from "../html/table.ts";
import { renderAlerts } from "../sections/notes-section.ts";
import { createTradeoffChart, formatTradeoffCaption, listMissLabels } from "./chart.ts";
import { listAdviceTiles, type QuorumHeadline, summarizeLeader, weighMedians } from "./headline.ts";
import { describeClosedLoop } from "./level-grid.ts";
import { buildSettingRow, formatLostUpdates } from "./section.ts";

interface QuorumAnswer {
  readonly markup: Markup;
  readonly charts: readonly ChartSpec[];
}

interface QuorumAnswerOptions {
  /** Follows the answer, and the chart and the table are then folded. */
  readonly grid: Markup | undefined;
  readonly levels: LevelAnswer | undefined;
  readonly followsTimeline: boolean;
}

/** The order of the table. Within a status, the faster setting comes first. */
const STATUS_ORDER = ["recommended", "near-tie", "qualifies", "undecided", "rejected", undefined];

/** Renders the answer as the first screen of the report. */
export function renderQuorumAnswer(
  candidates: readonly QuorumCandidate[],
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
  notes: readonly Note[],
  { grid, levels, followsTimeline }: QuorumAnswerOptions,
): QuorumAnswer {
  const only = results.length === 1 ? results[0] : undefined;
  const stored = only?.quorumAdvice ?? [];
  const tiles = stored.length === 1 ? listAdviceTiles(candidates) : [];
  // Real clusters and databases in an experiment are compared as stores, by the overall verdict.
  const isAboutQuorums = candidates.every(({ line: { rows } }) => {
    return only?.kind === "quorum" || rows.every(({ target }) => target === "sim");
  });
  const headline =
    only?.answer !== undefined
      ? { sentence: only.answer.text, tiles }
      : levels !== undefined
        ? {
            sentence: [...levels.sentences, ...levels.notes, ...levels.advice].join(" "),
            tiles: [],
          }
        : isAboutQuorums
          ? summarizeRanking(candidates)
          : undefined;
  const isStated = followsTimeline && verdicts.length === 1 && verdicts[0]!.obstacle === "faults";
  const fallback = isStated ? undefined : { sentence: formatOverallVerdict(verdicts), tiles: [] };
  const { markup, charts } = renderAnswerBody(
    candidates,
    headline ?? fallback,
    { result: only, notes },
    grid,
  );
  return { markup: html`<div class="verdict" id="verdict">${markup}</div>`, charts };
}

/** Renders the first screen of a report that has a grid, and also other stores or questions. */
export function renderLevelAnswer(
  { sentences: [first, ...rest], notes, advice }: LevelAnswer,
  grid: Markup | undefined,
  alerts: Markup | undefined,
): Markup {
  const beside = html`${renderDetail([...rest, ...notes, ...advice].join(" "))}${alerts}`;
  return html`<div class="verdict" id="levels">${renderHeadline(first!, [], beside)}${grid}</div>`;
}

/** Renders the answer as a part of the section on clusters. As for `start`, a safe one leads. */
export function renderQuorumSummary(candidates: readonly QuorumCandidate[]): QuorumAnswer {
  return renderAnswerBody(candidates, summarizeRanking(candidates, true));
}

function summarizeRanking(
  candidates: readonly QuorumCandidate[],
  prefersSafe = false,
): QuorumHeadline | undefined {
  const lines = candidates.map(({ line }) => line);
  const withheld = explainWithheldVerdict(lines);
  if (withheld !== undefined) return { sentence: withheld, tiles: [] };
  const leader = findFreshLeader(lines, prefersSafe);
  if (leader !== undefined) return summarizeLeader(leader, candidates);
  if (lines.every(({ stale }) => (stale?.median ?? 0) > 0))
    return { sentence: "Every measured setting had stale reads.", tiles: [] };
  const allowsStale = lines.every(({ stale, rows }) => stale && !guaranteesFreshReads(rows));
  return allowsStale
    ? { sentence: "No measured setting guarantees fresh reads.", tiles: [] }
    : undefined;
}

/** @param top present if this is the first screen of the report */
function renderAnswerBody(
  candidates: readonly QuorumCandidate[],
  headline: QuorumHeadline | undefined,
  top?: { readonly result: Result | undefined; readonly notes: readonly Note[] },
  grid?: Markup,
): QuorumAnswer {
  const { result, notes = [] } = top ?? {};
  const { answer, quorumAdvice = [] } = result ?? {};
  const advice = quorumAdvice[0];
  const isShared = new Set(quorumAdvice.map((each) => each.requirements.join())).size === 1;
  const chart = createTradeoffChart(candidates, isShared ? advice!.limits : {});
  const required = isShared ? `Required: ${advice!.requirements.join("; ")}.` : undefined;
  const cluster = advice?.cluster === undefined ? "" : ` ${advice.cluster}`;
  const tradeoffs = quorumAdvice.length === 1 ? renderTradeoffs(candidates) : undefined;
  const stored = (answer?.about ?? []).filter((text) => {
    return text !== required && notes.every((note) => note.text !== text);
  });
  const isList = answer?.isList;
  const lines = candidates.map(({ line }) => line);
  const rows = lines.flatMap((line) => line.rows);
  const closedLoop = lines[0] && describeClosedLoop(rows, lines[0].subject.measuredBy);
  const leader = answer === undefined ? (headline?.leader ?? findFreshLeader(lines)) : undefined;
  const details = leader ? [describeFreshLeader(leader, lines)] : isList ? [] : stored;
  // Screen readers need a level between the title of the page and that of the chart.
  const heading = top && html`<h2 class="visually-hidden">Quorum settings</h2>`;
  const overview = html`<div class="quorum-overview">${heading}
${chart && renderChart(chart, formatTradeoffCaption(chart, candidates))}
${renderOverviewTable(candidates, headline)}</div>`;
  const panel = renderPanel(
    "tradeoff",
    "Latency against stale reads",
    "chart and ranking",
    overview,
  );
  const [sentence = "", ...rest] = splitSentences(headline?.sentence ?? "");
  const beside = html`${renderDetail(rest.join(" "))}${tradeoffs}${renderAlerts(notes)}`;
  const markup = html`${headline && renderHeadline(sentence, headline.tiles, beside)}
${isList ? renderLines("reasons", stored) : undefined}
${required && html`<p class="required">${required}${describeRate(result!)}${cluster}</p>`}
${grid === undefined ? [overview, renderNote(closedLoop)] : [grid, panel]}
${renderDetails(details, answer?.others ?? [])}`;
  return { markup, charts: chart === undefined ? [] : [chart] };
}

/** The answer itself names a single trade-off. */
function renderTradeoffs(candidates: readonly QuorumCandidate[]): Markup | undefined {
  const rows = candidates.flatMap((candidate) => {
    const concession = candidate.checked?.concession;
    return concession ? [[concession, candidate.name, ...formatValues(candidate).slice(1)]] : [];
  });
  if (rows.length < 2) return undefined;
  const head = ["If you accept", "take", ...VALUE_TITLES.slice(1)];
  return renderTable({ class: "quorums", id: "tradeoffs", head, rows, textColumns: [0, 1] });
}

/** The rate is a requirement too, but the stored advice does not list it. */
function describeRate({ rows }: Result): string {
  const rates = rows.map(({ loop }) => (loop.kind === "open" ? loop.ratePerSec : undefined));
  if (rates.includes(undefined)) return "";
  return ` The cluster must sustain ${[...new Set(rates)].map(formatRate).join(" or ")} ops/s.`;
}

function renderDetails(notes: readonly string[], rejected: readonly string[]): Markup {
  const renderColumn = (title: string, lines: readonly string[]) => {
    if (lines.length === 0) return undefined;
    return html`<div><p><b>${title}</b></p>${renderLines("reasons", lines)}</div>`;
  };
  return html`<div class="quorum-details">${renderColumn("In detail", notes)}
${renderColumn("Why not the others", rejected)}</div>`;
}

function renderLines(className: string, lines: readonly string[]): Markup | undefined {
  const items = lines.map((line) => html`<li>${preventFlagBreaks(line)}</li>`);
  return items.length === 0 ? undefined : html`<ul class="${className}">${items}</ul>`;
}

const VALUE_TITLES = ["ops/s", "Read p99", "Write p99", "Stale reads"];

function formatValues({ line, checked, opsPerSec, readP99Ns, writeP99Ns, stale }: QuorumCandidate) {
  const isOverloaded = checked?.client?.isOverloaded ?? showsOverload(line.rows);
  const latencies = [readP99Ns, writeP99Ns].map((ns) => {
    return isOverloaded ? OVERLOADED : formatNanoseconds(ns);
  });
  const rate = formatRate(showsThroughput(line.rows) ? opsPerSec : undefined);
  return [rate, ...latencies, renderStaleness(stale)];
}

function renderOverviewTable(
  candidates: readonly QuorumCandidate[],
  headline: QuorumHeadline | undefined,
): Markup {
  const rank = ({ checked, line }: QuorumCandidate) => {
    const isFirst = checked?.isClosest || line === headline?.leader?.line;
    return isFirst ? 0 : STATUS_ORDER.indexOf(checked?.status);
  };
  const isStale = ({ checked, stale }: QuorumCandidate) => {
    return Number(checked === undefined && stale?.percent !== 0);
  };
  const sorted = candidates.toSorted((a, b) => {
    return rank(a) - rank(b) || isStale(a) - isStale(b) || weighMedians(a) - weighMedians(b);
  });
  const hasLostUpdates = candidates.some(({ line }) => line.rows.some(LOST_UPDATES.read));
  const rows = sorted.map((candidate) => {
    const labels = [describeClient(candidate) ?? [], listMissLabels(candidate)].flat().join(", ");
    const notes = html`${labels && html`<small>${labels}</small>`}
${renderProblemNote(candidate.line, SPEED_METRICS)}`;
    const lost = hasLostUpdates ? [formatLostUpdates(candidate.line.rows)] : [];
    return buildSettingRow(candidate, notes, [...formatValues(candidate), ...lost]);
  });
  const head = ["Setting", ...VALUE_TITLES, ...(hasLostUpdates ? [LOST_UPDATES.title] : [])];
  return renderTable({ class: "quorums", id: "quorum-overview", head, rows });
}

function renderStaleness(stale: WorstStaleness | undefined): Markup | string {
  if (stale === undefined) return ABSENT;
  const { percent, source } = stale;
  if (source === "observed" && percent > 0) return `${formatDigits(percent)} %`;
  if (source === "guaranteed") return html`never <small>quorums overlap</small>`;
  const note = source === "partition" ? "in a partition" : source;
  return html`${percent === 0 ? "none" : `${formatDigits(percent)} %`} <small>${note}</small>`;
}
