// Renders the top of a report about engines: the answer in one sentence, the numbers behind it, and
// a leaderboard for each workload. The complete verdict with its reasons follows. A "choice" is the
// engine recommendation that the `choose` or `start` command stored in the result.

import { listNotMeasured } from "../analysis/choice-rivals.ts";
import { type ComparisonSet, computeSpread } from "../analysis/groups.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../analysis/metrics.ts";
import { findDoubtfulLeads } from "../analysis/verdict.ts";
import { formatRate, joinWithConjunction } from "../format.ts";
import type { Choice } from "../model/choice.ts";
import type { Result } from "../model/result.ts";
import {
  adviseOnWorkloads,
  describeCandidates,
  readStartFlags,
  summariseCandidates,
} from "../text/choice-candidates.ts";
import { describeScaleDown } from "../text/choice-growth.ts";
import {
  listChoiceReasons,
  listRecommendationNotes,
  summariseChoices,
} from "../text/choice-sentences.ts";
import {
  formatOverallVerdict,
  formatRankingCaveats,
  type StatedVerdict,
} from "../text/verdict-text.ts";
import { labelWorkload } from "../text/workload-names.ts";
import { renderChart } from "./chart-markup.ts";
import type { Bar, BarChart } from "./chart-spec.ts";
import { preventFlagBreaks, renderHeadline } from "./headline.ts";
import { html, type Markup, renderPanel } from "./markup.ts";
import {
  buildChoiceLeaderboard,
  buildVerdictLeaderboard,
  type Leaderboard,
} from "./overview/leaderboard.ts";
import { summarizeLeaderboards } from "./overview/summary.ts";
import { renderLeaderboards, renderLegend, renderOtherMetrics } from "./overview/tables.ts";

/** The content of the top section, whether or not the result has stored choices. */
interface Answer {
  /** Replaces the sentence that the leaderboards would give. */
  readonly headline?: string | undefined;
  /** The complete verdict. */
  readonly text: string;
  /** What a reader of the headline must also know. It is not repeated in `text` or `notes`. */
  readonly caveats: readonly string[];
  readonly notes: readonly string[];
  readonly reasons: readonly string[];
  readonly boards: readonly Leaderboard[];
}

/** Returns the stored engine recommendation for a set's workload, if there is one. */
export function findChoiceForSet(result: Result, { benchmark }: ComparisonSet): Choice | undefined {
  const choices = result.choices ?? {};
  const choice = Object.hasOwn(choices, benchmark) ? choices[benchmark] : undefined;
  // `start` advises on all its workloads together, so the advice on one of them is left out.
  const text =
    choice && readStartFlags(result) && describeCandidates(choice, choice.answer.engines[0]);
  return text ? { ...choice, answer: { ...choice.answer, text } } : choice;
}

/**
 * Withholds the ranking of a set that merges a race with other results. A race stops engines early
 * and allows for differences between stores, so a ranking of its rows could contradict its answer.
 */
export function deferToRaces(
  verdict: StatedVerdict,
  results: readonly Result[],
  labels: readonly string[],
): StatedVerdict {
  const answers = results.flatMap((result, i) => {
    const isInSet = verdict.set.groups.some(({ subject }) => subject.resultIndex === i);
    const choice = isInSet ? findChoiceForSet(result, verdict.set) : undefined;
    return choice?.looks && !result.answer ? `${labels[i]}: ${choice.answer.text}` : [];
  });
  if (results.length === 1 || answers.length === 0) return verdict;
  const reason = "Not ranked together, because choose and start stop beaten engines early.";
  return { ...verdict, places: [], compare: () => undefined, text: [reason, ...answers].join(" ") };
}

/**
 * @param hasHeadline false if an earlier section of the page gives the answer
 */
export function renderAnswerSection(
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
  hasHeadline = true,
): { readonly markup: Markup; readonly charts: readonly BarChart[] } {
  const { headline, text, caveats, notes, reasons, boards } = buildAnswer(results, verdicts);
  const only = boards.length === 1 ? boards[0] : undefined;
  const { sentence: ranking, tiles } = summarizeLeaderboards(boards);
  const sentence = headline ?? ranking;
  const paragraph = (line: string) =>
    line && html`<p class="detail">${preventFlagBreaks(line)}</p>`;
  // Without a lead, the verdict's first sentence is the headline, and the rest explains it.
  const [opening = "", ...explanation] = text.split(/(?<=\.) /);
  const omitCaveats = (line: string) =>
    caveats.reduce((rest, each) => rest.replace(each, ""), line).trim();
  // The text of a race begins with the headline.
  const detail = (headline ?? only?.lead?.known) && sentence ? text.replace(sentence, "") : text;
  const [above, below] = sentence === undefined ? [explanation.join(" "), ""] : ["", detail];
  const charts = only === undefined ? [] : createRankingChart(only);
  const lines = reasons.map((line) => html`<li>${line}</li>`);
  const body = html`${renderLeaderboards(boards)}${renderLegend(boards)}
${only && renderOtherMetrics(only)}
${[hasHeadline ? below : text, ...notes].map(omitCaveats).map(paragraph)}
${lines.length === 0 ? undefined : html`<ul class="reasons">${lines}</ul>`}
${charts.map(renderChartPanel)}`;
  const markup = hasHeadline
    ? html`<div class="verdict" id="verdict">${renderHeadline(sentence ?? opening, tiles)}
${paragraph(omitCaveats(above))}${paragraph(caveats.join(" "))}${body}</div>`
    : html`<section id="ranking">${paragraph(caveats.join(" "))}${body}</section>`;
  return { markup, charts };
}

function buildAnswer(results: readonly Result[], verdicts: readonly StatedVerdict[]): Answer {
  // Choices of different results were not measured side by side.
  const { answer, choices = {} } = results.length === 1 ? results[0]! : {};
  const chosen = Object.entries(choices).map(([title, choice]) => {
    const sets = verdicts.map(({ set }) => set).filter(({ benchmark }) => benchmark === title);
    // When engine settings are compared, separate confirmation runs determine the answer.
    return buildChoiceLeaderboard(title, choice, sets, answer === undefined);
  });
  if (answer !== undefined) {
    const { text, about, others } = answer;
    return { text, caveats: [], notes: about, reasons: others, boards: chosen };
  }
  if (areSimulations(results)) return buildSimulationsAnswer(results);
  const all = Object.values(choices);
  if (all.length === 0) return buildVerdictAnswer(results, verdicts);
  const labelled = Object.entries(choices).map(([title, choice]) => {
    return [labelWorkload(title), choice] as const;
  });
  const headline = summariseCandidates(all);
  return {
    headline,
    text: headline ?? summariseChoices(new Map(labelled)),
    caveats: listChoiceCaveats(all),
    notes: [...adviseOnWorkloads(results[0]!), ...listRecommendationNotes(all)],
    reasons: all.length === 1 ? listChoiceReasons(all[0]!) : [],
    boards: chosen,
  };
}

/** Whether all results come from `sim`, which checks guarantees and ranks nothing. */
export function areSimulations(results: readonly Result[]): boolean {
  return results.length > 0 && results.every(({ kind }) => kind === "sim");
}

/** Covers several simulations, and those of releases that did not record their verdict. */
function buildSimulationsAnswer(results: readonly Result[]): Answer {
  const unknown = "The result does not record whether the guarantees held; run it again to see.";
  const reasons = results.map(({ title, answer }) => `${title}. ${answer?.text ?? unknown}`);
  const text = "This report shows simulated faults over time.";
  return { text, caveats: [], notes: [], reasons, boards: [] };
}

/** Lists what limits a recommendation: requirements, a smaller store, and a deadline. */
function listChoiceCaveats(choices: readonly Choice[]): string[] {
  const rows = choices.flatMap((choice) => choice.rows);
  const required = new Set(rows.flatMap(({ wishes = [] }) => wishes.map(({ wish }) => wish)));
  const missing = new Set(listNotMeasured(rows));
  const rates = new Set(choices.flatMap(({ ratePerSec }) => ratePerSec ?? []).map(formatRate));
  const caveats = [
    rates.size > 0 && `At a fixed rate of ${joinWithConjunction([...rates], "or")} operations/s.`,
    required.size > 0 && `Required: ${joinWithConjunction([...required])}.`,
    missing.size > 0 && `Not measured: ${joinWithConjunction([...missing])}.`,
    ...choices.flatMap(({ scale, deadline }) => [
      scale && describeScaleDown(scale),
      deadline?.text,
    ]),
  ];
  return [...new Set(caveats.filter((each) => typeof each === "string"))];
}

/** A store whose runs all failed is in no comparison, so the leaderboards cannot show it. */
function describeFailedStores(results: readonly Result[]): string {
  const failed = results.flatMap(({ rows }) => {
    const byEngine = [...Map.groupBy(rows, ({ engine }) => engine)];
    return byEngine.filter(([, own]) => own.every(({ failure }) => failure)).map(([name]) => name);
  });
  const names = joinWithConjunction([...new Set(failed)]);
  return failed.length === 0 ? "" : `Not compared, because every run failed: ${names}.`;
}

function buildVerdictAnswer(
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
): Answer {
  const doubtful = findDoubtfulLeads(verdicts);
  const labelled = verdicts.map((verdict) => {
    return { ...verdict, set: { ...verdict.set, title: labelWorkload(verdict.set.title) } };
  });
  return {
    text: formatOverallVerdict(labelled),
    caveats: [formatRankingCaveats(verdicts).trim(), describeFailedStores(results)].filter(Boolean),
    notes: [],
    reasons: [],
    boards: selectComparableSets(verdicts).map((verdict) => {
      return buildVerdictLeaderboard(verdict, doubtful.includes(verdict));
    }),
  };
}

/**
 * Returns the sets that are ranked or share a store with another set, or the first set if there are
 * none. The headline counts these, so it must not miss a ranked one.
 */
function selectComparableSets(verdicts: readonly StatedVerdict[]): readonly StatedVerdict[] {
  const stores = ({ set }: StatedVerdict) => set.groups.map(({ subject }) => subject);
  const shared = verdicts.filter(
    (verdict) =>
      verdict.places.length > 0 ||
      verdicts.some(
        (other) =>
          other !== verdict && stores(other).some((subject) => stores(verdict).includes(subject)),
      ),
  );
  return shared.length > 0 ? shared : verdicts.slice(0, 1);
}

/** The bars of a leaderboard are HTML, so this chart exists to be saved, here or by `charts`. */
function renderChartPanel(chart: BarChart): Markup {
  const isRepeated = chart.bars.some(({ runs }) => runs > 1);
  const caption = isRepeated ? "Whiskers show the lowest and the highest run." : "One run each.";
  return renderPanel("answer-chart", "As a chart", "to save as SVG", renderChart(chart, caption));
}

/** Charts the ranking metric with its range over the runs; empty if no store has a value. */
function createRankingChart(board: Leaderboard): BarChart[] {
  const { entries, rankedBy, metric, includesCompactions } = board;
  const rate = includesCompactions ? SETTLED_OPS_PER_SEC : OPS_PER_SEC;
  const bars = entries.flatMap((entry): Bar[] => {
    const { label, subject, group, problem, isHarness } = entry;
    const value = entry[rankedBy]?.value;
    if (value === undefined || isHarness) return [];
    const spread = computeSpread(group?.rows.map(metric.read) ?? []);
    const { min = value, max = value, count: runs = 1 } = spread ?? {};
    const range = { low: Math.min(min, value), high: Math.max(max, value) };
    return [
      { label, slot: subject?.slot ?? -1, value, ...range, runs, ...(problem && { problem }) },
    ];
  });
  if (bars.length === 0) return [];
  return [
    {
      kind: "bars",
      id: "answer-bars",
      bars,
      title: rankedBy === "p99" ? "Response time, p99" : rate.title,
      y: rankedBy === "p99" ? "nanoseconds" : "rate",
      // A figure has no title, so the axis carries this caveat.
      axis: includesCompactions ? "compactions included" : "",
    },
  ];
}
