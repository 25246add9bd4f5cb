// Chooses and orders the answers with which a report begins. A result may have several:
//
//  1. A study says whether its claims hold, or how a swept setting acts.
//  2. A grid says what each consistency level costs.
//  3. Variants of an engine are compared with their base.
//  4. The main answer is about mixed stores, about quorums, or about engines.
//  5. The costs of engines show why they differ.

import { isAgeingSet } from "../analysis/ageing.ts";
import { type ComparisonSet, listReportSubjects, type Subject } from "../analysis/groups.ts";
import { listQuorumCandidates } from "../analysis/quorum/candidates.ts";
import { buildQuorumLines } from "../analysis/quorum/quorums.ts";
import { findSweeps } from "../analysis/sweeps.ts";
import type { VariantStudy } from "../analysis/variants.ts";
import type { Result } from "../model/result.ts";
import type { Note } from "../model/row/row-notes.ts";
import { composeLevelAnswer, type LevelAnswer } from "../text/quorum/level-answer.ts";
import {
  buildLevelGrids,
  findLeadingGrids,
  hasOnlySymmetricLevels,
  isClusterSet,
} from "../text/quorum/level-grid.ts";
import { summarizeMixedStores } from "../text/quorum/mixed-stores.ts";
import { formatLineName } from "../text/quorum/names.ts";
import type { StatedVerdict } from "../text/verdict-text.ts";
import type { ChartSpec } from "./chart-spec.ts";
import { html, type Markup } from "./html/markup.ts";
import { weakenContestedAdvice } from "./quorum/advice-marks.ts";
import { renderLevelAnswer, renderQuorumAnswer, renderQuorumSummary } from "./quorum/answer.ts";
import { renderLevelGrids } from "./quorum/level-grid.ts";
import { renderQuorumSection } from "./quorum/section.ts";
import { renderAgreement } from "./sections/agreement-section.ts";
import { renderAnswerSection } from "./sections/answer-section.ts";
import { renderClaimsSection } from "./sections/claims-section.ts";
import { renderComputedSection } from "./sections/computed-section.ts";
import { renderAlerts } from "./sections/notes-section.ts";
import { renderSameWorkloadSection } from "./sections/same-workload-section.ts";
import { hasOwnClaims, hasStoredAnswer, renderStudySection } from "./sections/study-section.ts";
import { renderSweepSection } from "./sections/sweep-section.ts";
import { renderTradeoffSection } from "./sections/tradeoff-section.ts";
import { renderVariantSection } from "./sections/variant-section.ts";

export interface ComparedResults {
  /** Without the rows that were calculated from a model. */
  readonly results: readonly Result[];
  readonly subjects: readonly Subject[];
  readonly sets: readonly ComparisonSet[];
  readonly clusterVerdicts: readonly StatedVerdict[];
  readonly engineVerdicts: readonly StatedVerdict[];
  /** Present if a single result has variants of an engine. */
  readonly effects: VariantStudy | undefined;
}

interface Part {
  readonly markup: Markup;
  readonly charts: readonly ChartSpec[];
}

interface Opening extends Part {
  readonly studyCharts: readonly ChartSpec[];
  /** The parts with which the section on clusters begins. */
  readonly quorumParts: readonly (Part | undefined)[];
}

/** @param followsTimeline whether the page has already said what the faults did */
export function renderOpening(
  all: readonly Result[],
  labels: readonly string[],
  compared: ComparedResults,
  notes: readonly Note[],
  followsTimeline: boolean,
): Opening {
  const { results, subjects, sets, clusterVerdicts, engineVerdicts, effects } = compared;
  const isMeasured = results.some(({ rows }) => rows.length > 0);
  const isOnlyClusters = engineVerdicts.length === 0;
  const hasRecommendation = results.some(hasStoredAnswer);
  // Defined if different kinds of store (engines, clusters, databases) ran the same workload.
  const mixed = hasRecommendation ? undefined : summarizeMixedStores(sets);
  const hasChoices = results.some(({ choices }) => choices !== undefined);
  const isAboutEngines = hasChoices || (!isOnlyClusters && mixed === undefined);
  const { candidates, others, grid, levels } = buildClusterParts(compared, isAboutEngines);
  const quorums = renderQuorumSection(candidates, grid !== undefined);
  const verdicts = isOnlyClusters ? clusterVerdicts : engineVerdicts;
  const swept = isMeasured ? subjects : listReportSubjects(all, labels);
  const sweeps = renderSweepSection(swept);
  const alerts = renderAlerts(notes);
  const isStudy = hasOwnClaims(results) || (!levels && (!isOnlyClusters || quorums === undefined));
  const study =
    mixed === undefined && isStudy
      ? renderStudySection(results, verdicts, findSweeps(swept), sweeps.markup, alerts)
      : undefined;
  const isAboutQuorums =
    isOnlyClusters && (mixed ?? study) === undefined && (!hasChoices || levels !== undefined);
  const hasQuorumAnswer = isAboutQuorums && quorums !== undefined;
  const summary = others.length > 0 && !isAboutQuorums ? renderQuorumSummary(others) : undefined;
  const isSecond = levels !== undefined && !hasQuorumAnswer;
  // The alerts of `start` are about its engines, and so stay with them.
  const movesAlerts = isSecond && !hasChoices;
  const gridAlerts = movesAlerts && !study ? alerts : undefined;
  const ownGrid = hasQuorumAnswer ? undefined : renderOwnGrid(levels, grid?.markup, gridAlerts);
  const hasOtherAnswer = (mixed ?? study ?? levels) !== undefined || hasQuorumAnswer;
  const variants = effects && renderVariantSection(effects, hasOtherAnswer ? undefined : alerts);
  const isHeadline = study === undefined && (effects === undefined || hasOtherAnswer);
  const isAnswered = effects?.isWholeResult || (sets.length > 0 && sets.every(isAgeingSet));
  const role = isAnswered ? "tables" : isHeadline ? "headline" : "secondary";
  const ownAlerts = movesAlerts ? undefined : alerts;
  const quorumOptions = { grid: grid?.markup, levels, followsTimeline };
  const quorumAnswer = hasQuorumAnswer
    ? renderQuorumAnswer(candidates, results, verdicts, notes, quorumOptions)
    : undefined;
  const answer = mixed
    ? renderSameWorkloadSection(mixed, results[0]!.environment.cores, ownAlerts)
    : (quorumAnswer?.markup ??
      renderAnswerSection(results, verdicts, movesAlerts ? [] : notes, role));
  const computed = renderComputedSection(all);
  const main = isMeasured || computed === undefined ? answer : (!study && alerts) || undefined;
  const agreements = results.map(renderAgreement);
  const claims = renderClaimsSection(results);
  const why = renderTradeoffSection(engineVerdicts.map(({ set }) => set));
  const order = { isSecond, hasChoices };
  const first = [...orderAnswers(main, ownGrid, why?.markup, order), sweeps.markup];
  if (!hasRecommendation && grid === undefined && !levels) first.reverse();
  first.splice(hasOtherAnswer ? first.length : 0, 0, variants?.markup);
  const ordered = study
    ? [study.markup, ownGrid, claims, variants?.markup, agreements, main, why?.markup]
    : [first, agreements, claims];
  return {
    markup: html`${ordered}
${computed}`,
    charts: [variants, grid, quorumAnswer, sweeps, why].flatMap((part) => part?.charts ?? []),
    studyCharts: study?.charts ?? [],
    quorumParts: [summary, quorums],
  };
}

function renderOwnGrid(
  levels: LevelAnswer | undefined,
  grid: Markup | undefined,
  alerts: Markup | undefined,
): Markup | undefined {
  if (levels !== undefined) return renderLevelAnswer(levels, grid, alerts);
  return grid && html`<section>${grid}</section>`;
}

/** Why the engines differ follows the main answer. In `start` the levels stand beside that. */
function orderAnswers(
  main: Markup | undefined,
  grid: Markup | undefined,
  why: Markup | undefined,
  { isSecond, hasChoices }: { readonly isSecond: boolean; readonly hasChoices: boolean },
): (Markup | undefined)[] {
  const explained = html`${main}${why}`;
  if (!isSecond) return [explained, grid];
  if (!hasChoices || why === undefined) return [grid, explained];
  return [html`${main}<div class="side-by-side">${why}${grid}</div>`];
}

/** @param isAboutEngines whether clusters are only an example, unless they form a leading grid */
function buildClusterParts(
  { results, subjects, sets, clusterVerdicts: verdicts }: ComparedResults,
  isAboutEngines: boolean,
) {
  const lines = buildQuorumLines(results, sets, subjects);
  const candidates = weakenContestedAdvice(listQuorumCandidates(lines, results, formatLineName));
  const leading = findLeadingGrids(results, sets, subjects);
  const plain = isAboutEngines ? [] : buildLevelGrids(sets.filter(isClusterSet), subjects);
  const levels =
    results.length === 1 && results[0]!.answer ? undefined : composeLevelAnswer(leading);
  // A single line with every R and W reads better as a table with a row for each setting.
  const shownLeading = leading.filter((each) => {
    return each.lines.length > 1 || (levels !== undefined && hasOnlySymmetricLevels(each));
  });
  const all = plain.length > 0 ? plain : shownLeading;
  const isLeading = leading.length > 0;
  const grid = renderLevelGrids(all, { verdicts, candidates, isLeading });
  const shown = new Set(all.flatMap((each) => each.sets).map(({ id }) => id));
  return {
    candidates,
    /** The settings that no grid shows. */
    others: candidates.filter(({ line: { set } }) =>
      set ? !shown.has(set.id) : grid === undefined,
    ),
    grid,
    levels,
  };
}
