// Renders the top of a report about engines: the answer in one sentence, the numbers behind it, and
// a leaderboard for each workload. A "choice" is the
// engine recommendation that the `choose` or `start` command stored in the result.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { findDoubtfulLeads } from "../../analysis/verdict.ts";
import type { Choice } from "../../model/choice.ts";
import type { Result } from "../../model/result.ts";
import type { Note } from "../../model/row/row-notes.ts";
import {
  adviseOnChoice,
  describeChoice,
  describeScratchOnly,
  formatStoredChoice,
  summarizeChoices,
} from "../../text/choice/answer.ts";
import { listChoiceReasons } from "../../text/choice/sentences.ts";
import { adviseOnWorkloads, readStartFlags } from "../../text/choice/start-advice.ts";
import { buildTuningTable, listTuningReasons } from "../../text/choice/tunings.ts";
import { splitSentences } from "../../text/layout/wrap.ts";
import { labelWorkload } from "../../text/names/workload-names.ts";
import { formatOverallVerdict, type StatedVerdict } from "../../text/verdict-text.ts";
import { renderDetail, renderHeadline } from "../html/headline.ts";
import { html, type Markup, renderList } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";
import {
  buildChoiceLeaderboard,
  buildVerdictLeaderboard,
  type Leaderboard,
} from "../overview/leaderboard.ts";
import { listLeadTiles } from "../overview/summary.ts";
import { renderLeaderboards, renderLegend, renderOtherMetrics } from "../overview/tables.ts";
import { renderAlerts } from "./notes-section.ts";

/** The content of the top section, whether or not the result has stored choices. */
interface Answer {
  /** The first is the headline. */
  readonly sentences: readonly string[];
  /** Paragraphs below the tables. */
  readonly details: readonly string[];
  readonly reasons: readonly string[];
  readonly boards: readonly Leaderboard[];
}

/** Returns the stored engine recommendation for a set's workload, if there is one. */
export function findChoiceForSet(result: Result, { benchmark }: ComparisonSet): Choice | undefined {
  const choices = result.choices ?? {};
  return Object.hasOwn(choices, benchmark) ? choices[benchmark] : undefined;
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
    return choice?.looks && !result.answer ? `${labels[i]}: ${formatStoredChoice(choice)}` : [];
  });
  if (results.length === 1 || answers.length === 0) return verdict;
  const reason = "Not ranked together, because choose and start stop beaten engines early.";
  return { ...verdict, places: [], compare: () => undefined, text: [reason, ...answers].join(" ") };
}

/**
 * @param role `secondary` if an earlier section of the page gives the answer and its alerts, and
 *        `tables` if that answer also replaces the sentences of this one
 */
export function renderAnswerSection(
  results: readonly Result[],
  verdicts: readonly StatedVerdict[],
  notes: readonly Note[],
  role: "headline" | "secondary" | "tables" = "headline",
): Markup {
  const { sentences, details, reasons, boards: ranked } = composeAnswer(results, verdicts);
  const boards = role === "tables" ? ranked.map((board) => ({ ...board, remark: "" })) : ranked;
  const only = boards.length === 1 ? boards[0] : undefined;
  const unnoted = details.filter((text) => notes.every((note) => note.text !== text));
  const tunings = results.length === 1 ? renderTunings(results[0]!) : undefined;
  const body = html`${renderLeaderboards(boards)}${renderLegend(boards)}
${tunings}${only && renderOtherMetrics(only)}${unnoted.map(renderDetail)}
${renderList(reasons, "reasons")}`;
  if (role !== "headline") {
    const verdict = role === "tables" ? undefined : renderDetail(sentences.join(" "));
    return html`<section id="ranking">${verdict}${body}</section>`;
  }
  const [first = "", ...rest] = sentences;
  const beside = html`${renderDetail(rest.join(" "))}${renderAlerts(notes)}`;
  // `start` needs its first screen for the costs and the levels.
  const isStart = results.length === 1 && readStartFlags(results[0]!) !== undefined;
  const headline = renderHeadline(first, isStart ? [] : listLeadTiles(boards), beside);
  return html`<div class="verdict" id="verdict">${headline}${body}</div>`;
}

function renderTunings({ choices = {} }: Result): Markup[] {
  const all = Object.entries(choices);
  return all.flatMap(([workload, choice]) => {
    const table = buildTuningTable(choice);
    const caption = all.length === 1 ? "Tuning" : `Tuning for ${labelWorkload(workload)}`;
    if (table === undefined) return [];
    const reasons = renderList(listTuningReasons(choice, all.length === 1), "reasons");
    return html`${renderTable({ ...table, caption })}${reasons}`;
  });
}

function composeAnswer(results: readonly Result[], verdicts: readonly StatedVerdict[]): Answer {
  // Choices of different results were not measured side by side.
  const { answer, choices = {} } = results.length === 1 ? results[0]! : {};
  const boards = Object.entries(choices).map(([title, choice]) => {
    const sets = verdicts.map(({ set }) => set).filter(({ benchmark }) => benchmark === title);
    // When engine settings are compared, separate confirmation runs determine the answer.
    return buildChoiceLeaderboard(title, choice, sets, answer === undefined);
  });
  if (answer !== undefined) {
    const { text, about, others } = answer;
    return { sentences: splitSentences(text), details: about, reasons: others, boards };
  }
  if (areSimulations(results)) return buildSimulationsAnswer(results);
  const [only, ...others] = Object.values(choices);
  if (only === undefined) return buildVerdictAnswer(verdicts);
  if (others.length === 0) {
    const sentences = [...describeChoice(only), ...adviseOnChoice(only)];
    const isFormer = only.candidates === undefined && only.answer.text !== sentences.join(" ");
    const stored = isFormer ? [`When it was measured, the answer was: ${only.answer.text}`] : [];
    return { sentences, details: stored, reasons: listChoiceReasons(only), boards };
  }
  const labelled = Object.entries(choices).map(([title, choice]) => {
    return [labelWorkload(title), choice] as const;
  });
  const isStart = readStartFlags(results[0]!) !== undefined;
  const sentences = [summarizeChoices(new Map(labelled), !isStart)];
  const risks = labelled.flatMap(([label, choice]) => {
    const text = describeScratchOnly(choice).join(" ");
    return text === "" ? [] : `${label}: ${text}`;
  });
  const advice = adviseOnWorkloads(results[0]!).join(" ");
  return { sentences, details: [...risks, advice].filter(Boolean), reasons: [], boards };
}

/** Whether all results come from `sim`, which checks guarantees and ranks nothing. */
export function areSimulations(results: readonly Result[]): boolean {
  return results.length > 0 && results.every(({ kind }) => kind === "sim");
}

/** Covers several simulations, and those of releases that did not record their verdict. */
function buildSimulationsAnswer(results: readonly Result[]): Answer {
  const unknown = "The result does not record whether the guarantees held; run it again to see.";
  const reasons = results.map(({ title, answer }) => `${title}. ${answer?.text ?? unknown}`);
  const sentences = ["This report shows simulated faults over time."];
  return { sentences, details: [], reasons, boards: [] };
}

function buildVerdictAnswer(verdicts: readonly StatedVerdict[]): Answer {
  const doubtful = findDoubtfulLeads(verdicts);
  const labelled = verdicts.map((verdict) => {
    return { ...verdict, set: { ...verdict.set, title: labelWorkload(verdict.set.title) } };
  });
  return {
    sentences: splitSentences(formatOverallVerdict(labelled)),
    details: [],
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
