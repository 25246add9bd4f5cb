// The answer of a comparison of quorum settings: a headline with tiles, and the chart of latency
// against stale reads beside a short table. It is the first screen of a report that has only
// clusters, and otherwise opens the section on clusters. quorum-section.ts has the full tables.

import { SPEED_METRICS } from "../analysis/problems.ts";
import type { QuorumCandidate, WorstStaleness } from "../analysis/quorum-candidates.ts";
import { findFreshLeader } from "../analysis/quorum-leader.ts";
import { ABSENT, formatDigits, formatNanoseconds, formatRate } from "../format.ts";
import type { Result } from "../model/result.ts";
import { explainWithheldVerdict } from "../text/left-out-text.ts";
import { describeFreshLeader } from "../text/quorum-leader-text.ts";
import { describePacedRuns, listQuorumWarnings } from "../text/quorum-warnings.ts";
import {
  describeCostProfiles,
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../text/simulated-values.ts";
import { formatOverallVerdict, type StatedVerdict } from "../text/verdict-text.ts";
import { renderChart } from "./chart-markup.ts";
import type { ChartSpec } from "./chart-spec.ts";
import { preventFlagBreaks, renderHeadline } from "./headline.ts";
import { html, type Markup, renderNote, renderPanel } from "./markup.ts";
import { renderProblemNote } from "./problem-note.ts";
import { createTradeoffChart, formatTradeoffCaption, MISS_LABELS } from "./quorum-chart.ts";
import {
  type QuorumHeadline,
  summarizeAdvice,
  summarizeLeader,
  weighMedians,
} from "./quorum-headline.ts";
import { renderSettingRow } from "./quorum-section.ts";

interface QuorumAnswer {
  readonly markup: Markup;
  readonly charts: readonly ChartSpec[];
}

/** The order of the table. Within a status, the faster setting comes first. */
const STATUS_ORDER = ["recommended", "near-tie", "qualifies", "undecided", "rejected", undefined];

/**
 * Renders the answer as the first screen of the report.
 *
 * @param grid follows the answer, and the chart and the table are then folded
 */
export function renderQuorumAnswer(
  candidates: readonly QuorumCandidate[],
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
  grid?: Markup,
): QuorumAnswer {
  const only = results.length === 1 ? results[0] : undefined;
  const stored = only?.quorumAdvice ?? [];
  const advice = stored.length === 1 ? summarizeAdvice(candidates, stored[0]!.caveats) : undefined;
  // Real clusters and databases in an experiment are compared as stores, by the overall verdict.
  const isAboutQuorums = candidates.every(({ line: { rows } }) => {
    return only?.kind === "quorum" || rows.every(({ target }) => target === "sim");
  });
  const headline =
    only?.answer !== undefined
      ? (advice ?? { sentence: only.answer.text, tiles: [] })
      : isAboutQuorums
        ? summarizeRanking(candidates)
        : undefined;
  const fallback = { sentence: formatOverallVerdict(verdicts), tiles: [] };
  // Screen readers need a level between the title of the page and that of the chart.
  const heading = html`<h2 class="visually-hidden">Quorum settings</h2>`;
  const { markup, charts } = renderAnswerBody(
    candidates,
    headline ?? fallback,
    only,
    heading,
    grid,
  );
  return { markup: html`<div class="verdict" id="verdict">${markup}</div>`, charts };
}

/** Renders the answer as a part of the section on clusters. As for `start`, a safe one leads. */
export function renderQuorumSummary(candidates: readonly QuorumCandidate[]): QuorumAnswer {
  return renderAnswerBody(candidates, summarizeRanking(candidates, true), undefined);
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
  const areAllStale = candidates.every(({ line }) => (line.stale?.median ?? 0) > 0);
  return areAllStale
    ? { sentence: "Every measured setting had stale reads.", tiles: [] }
    : undefined;
}

function renderAnswerBody(
  candidates: readonly QuorumCandidate[],
  headline: QuorumHeadline | undefined,
  result: Result | undefined,
  heading?: Markup,
  grid?: Markup,
): QuorumAnswer {
  const { answer, quorumAdvice = [] } = result ?? {};
  const advice = quorumAdvice[0];
  const isShared = new Set(quorumAdvice.map((each) => each.requirements.join())).size === 1;
  const chart = createTradeoffChart(candidates, isShared ? advice!.limits : {});
  const required = isShared ? `Required: ${advice!.requirements.join("; ")}.` : undefined;
  const runs = candidates.flatMap(({ name, line }) => line.rows.map((row) => ({ name, row })));
  // That runs were paced is a note on the method, and casts no doubt on the answer.
  const paced = describePacedRuns(runs);
  const warnings = listQuorumWarnings(runs).filter((text) => text !== paced);
  const stored = answer?.about.filter((text) => text !== required && !warnings.includes(text));
  // With several questions, `answer.text` only introduces the answers in `answer.about`.
  const isList = answer?.text.endsWith(":") === true;
  const lines = candidates.map(({ line }) => line);
  const leader = headline?.leader ?? findFreshLeader(lines);
  const ranking = leader && describeFreshLeader(leader, lines);
  const notes =
    answer === undefined ? [ranking, paced] : isList ? [paced] : [answer.text, ...stored!];
  const details = notes.filter((text) => text !== undefined && text !== headline?.sentence);
  const overview = html`<div class="quorum-overview">${heading}
${chart && renderChart(chart, formatTradeoffCaption(chart, candidates))}
${renderOverviewTable(candidates, headline)}</div>`;
  const values =
    grid === undefined
      ? [overview, renderNote(describeCostProfiles(runs.map(({ row }) => row)))]
      : [
          grid,
          renderPanel("tradeoff", "Latency against stale reads", "chart and ranking", overview),
        ];
  const markup = html`${headline && renderHeadline(headline.sentence, headline.tiles)}
${isList ? renderLines("reasons", stored!) : undefined}
${required && html`<p class="required">${required}${describeRate(result!)}</p>`}
${renderLines("quorum-warnings", warnings)}
${values}
${renderDetails(details as string[], answer?.others ?? [])}`;
  return { markup, charts: chart === undefined ? [] : [chart] };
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
  const rows = sorted.map((candidate) => {
    const { line, checked, opsPerSec, readP99Ns, writeP99Ns, stale } = candidate;
    const misses = checked?.status === "rejected" ? checked.misses : [];
    const labels = [...new Set(misses.map(({ kind }) => MISS_LABELS[kind]))].join(", ");
    const notes = html`${labels && html`<small>${labels}</small>`}
${renderProblemNote(line, SPEED_METRICS)}`;
    const latencies = [readP99Ns, writeP99Ns].map((ns) => {
      return html`<td>${showsOverload(line.rows) ? OVERLOADED : formatNanoseconds(ns)}</td>`;
    });
    const rate = formatRate(showsThroughput(line.rows) ? opsPerSec : undefined);
    const cells = html`<td>${rate}</td>${latencies}<td>${renderStaleness(stale)}</td>`;
    return renderSettingRow(candidate, notes, cells);
  });
  const head = ["ops/s", "Read p99", "Write p99", "Stale reads"].map((name) => {
    return html`<th class="n">${name}</th>`;
  });
  return html`<div class="scroll" tabindex="0"><table class="quorums" id="quorum-overview">
<thead><tr><th>Setting</th>${head}</tr></thead><tbody>${rows}</tbody></table></div>`;
}

function renderStaleness(stale: WorstStaleness | undefined): Markup | string {
  if (stale === undefined) return ABSENT;
  const { percent, source } = stale;
  if (source === "observed" && percent > 0) return `${formatDigits(percent)} %`;
  const note = source === "partition" ? "in a partition" : source;
  return html`${percent === 0 ? "none" : `${formatDigits(percent)} %`} <small>${note}</small>`;
}
