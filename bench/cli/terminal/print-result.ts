// Prints the result of a benchmark command, and returns its exit code.

import { isAgeingSet, listAgeingStudies } from "../../../reports/analysis/ageing.ts";
import { markSubjects } from "../../../reports/analysis/bindings.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import {
  createComputedTables,
  omitComputedRows,
} from "../../../reports/analysis/metrics/computed.ts";
import { compareVariants } from "../../../reports/analysis/variants.ts";
import { findDoubtfulLeads, findSetLead } from "../../../reports/analysis/verdict.ts";
import type { Result } from "../../../reports/model/result.ts";
import { explainCallSizes } from "../../../reports/text/call-sizes.ts";
import { describeCoreScaling } from "../../../reports/text/core-scaling.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import {
  formatLegend,
  formatTable,
  type Mark,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import { formatAnswerLines, splitSentences, wrapText } from "../../../reports/text/layout/wrap.ts";
import { formatSharedTraits, shortenStoreNames } from "../../../reports/text/names/store-names.ts";
import {
  buildCentreTable,
  hasUnlikeCentres,
  listCentreLatencies,
} from "../../../reports/text/quorum/centre-table.ts";
import { summariseConsistency } from "../../../reports/text/quorum/consistency-summary.ts";
import { composeLevelAnswer } from "../../../reports/text/quorum/level-answer.ts";
import { findLeadingGrids, omitGridGroups } from "../../../reports/text/quorum/level-grid.ts";
import { summarizeMixedStores } from "../../../reports/text/quorum/mixed-stores.ts";
import { describeSimulatedRecovery } from "../../../reports/text/quorum/outage-text.ts";
import {
  describeSetLead,
  formatOverallVerdict,
  stateSetVerdict,
} from "../../../reports/text/verdict-text.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { Exit } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { formatAgeingLines } from "./ageing-lines.ts";
import { computeClaimsExitCode, formatClaimsTable } from "./claims-text.ts";
import type { TableOptions } from "./column-omissions.ts";
import { formatRowHistograms } from "./histogram-text.ts";
import { formatLevelAnswer, formatLevelGrids } from "./level-table.ts";
import { formatOutageLines } from "./outage-lines.ts";
import { getOutputWidth, printLines } from "./print-lines.ts";
import { formatSetHeadings, layOutSets } from "./set-layout.ts";
import { formatRemarks, markGroups, showsDuration, sortGroups } from "./set-table.ts";
import { formatStepTables } from "./step-table.ts";
import { formatVariantLines } from "./variant-lines.ts";
import { formatWhy } from "./why-table.ts";

interface PrintOptions {
  readonly json: boolean;
  /** Whether to print the latency histogram of each row below the table. */
  readonly histogram?: boolean;
  /** Lines of advice below the table; the default is none. */
  readonly advice?: readonly string[];
  /** Whether to print all columns, engine statistics, and the tables that a grid replaces. */
  readonly isVerbose?: boolean;
}

/** Prints a result as tables or as JSON, and returns the exit code of its claims. */
export function printResult(
  context: CliContext,
  {
    result,
    failures,
    isInterrupted,
  }: Pick<Outcome<unknown>, "result" | "failures" | "isInterrupted">,
  { json, advice = [], histogram, isVerbose = false }: PrintOptions,
): Exit {
  if (json) context.out(`${JSON.stringify(result)}\n`);
  else if (result.rows.length > 0) {
    printLines(context, formatResult(result, getOutputWidth(context), isVerbose));
    printLines(
      context,
      advice.flatMap((text) => wrapText(text, getOutputWidth(context), "  ")),
    );
    if (histogram === true) context.out(formatRowHistograms(result));
  }
  const hasReason = failures.length > 0 || isInterrupted;
  if (result.rows.length > 0 || hasReason) return computeClaimsExitCode(result);
  context.warn("nothing was run, so there is no result");
  return Exit.inconclusive;
}

const PROVISIONAL = "Blocks are missing, so all of these verdicts are provisional.";

// Tables for the terminal: one per benchmark, followed by the verdict.

function formatResult(fullResult: Result, width: number, isVerbose: boolean): TextLine[] {
  // "Computed" rows hold the metrics of an algorithm, such as key placement, and involve no store.
  const computed = createComputedTables(fullResult).flatMap(({ title, head, rows, legend }) => {
    return [title, ...formatTable({ head, rows }), "", ...legend, ""];
  });
  const result = omitComputedRows(fullResult);
  if (result.rows.length === 0) return [...computed, ...formatClaimsTable(fullResult)];
  const labels = labelResults([result]);
  // A subject is one of the things being compared: an engine, a cluster or a database.
  const subjects = markSubjects(shortenStoreNames(listReportSubjects([result], labels)));
  const sets = buildComparisonSets([result], subjects);
  const grids = findLeadingGrids([result], sets, subjects);
  const levels = composeLevelAnswer(grids);
  const ageing = listAgeingStudies([result], sets);
  const others = omitGridGroups(sets, grids).filter((set) => !isAgeingSet(set));
  // A result that mixes different kinds of store has its own summary instead of the usual verdict.
  // It ranks across the tables, so a mark within one table would mislead.
  const mixed = summarizeMixedStores(sets);
  const tabled = isVerbose ? sets : others;
  const variants = compareVariants(result, subjects, sets);
  const isRanked = variants?.isWholeResult !== true;
  const hasLeads = mixed === undefined && isRanked;
  const { lines, legend: marks } = formatSets(tabled, hasLeads, { width, isVerbose });
  const wrap = (text: string) => wrapText(text, width, "  ");
  const shared = grids.length > 0 ? "" : formatSharedTraits(subjects);
  const hasOpenLoop = result.rows.some((row) => row.loop.kind === "open");
  const captions = [
    shared && `All clusters: ${shared}`,
    describeSimulatedRecovery(formatOutageLines(sets, width).flat().length > 0 ? result.rows : []),
    explainCallSizes(result.rows),
    hasOpenLoop && "Latencies are response times, measured from each operation's intended start.",
  ];
  const checkLines = summariseConsistency(result).flatMap(({ name, text, example }) => {
    return [
      ...wrap(`Consistency check of ${name}. ${text}`),
      ...example.map((line) => `  ${toSingleLine(line)}`),
    ];
  });
  const legend = [...marks, ...captions.flatMap((text) => (text ? wrap(text) : [])), ...checkLines];
  const ranked = (levels === undefined && ageing.length === 0 ? sets : others).map(stateSetVerdict);
  const isStated = !isRanked || (sets.length > 0 && ranked.length === 0);
  const verdict =
    mixed === undefined && isStated
      ? []
      : splitSentences(mixed?.text ?? formatOverallVerdict(ranked));
  return [
    ...computed,
    ...formatLevelGrids(grids, width),
    ...lines,
    ...formatCentreLatencies(sets, width),
    ...(legend.length > 0 ? [...legend, ""] : []),
    ...(isVerbose ? formatWhy(result, width) : []),
    ...ageing.flatMap((study) => [...formatAgeingLines(study, width), ""]),
    ...formatClaimsTable(result),
    ...(variants === undefined ? [] : formatVariantLines(variants, width)),
    ...(levels === undefined
      ? formatAnswerLines(verdict, width)
      : [...formatLevelAnswer(levels, width), ...verdict.flatMap(wrap)]),
    ...describeCoreScaling(sets).flatMap(wrap),
    ...(result.merge?.missingBlockCount ? [withStyle("yellow", PROVISIONAL)] : []),
  ];
}

/** @param hasLeads whether each table says which of its stores leads */
function formatSets(sets: readonly ComparisonSet[], hasLeads: boolean, options: TableOptions) {
  const { width, isVerbose } = options;
  const verdicts = sets.map(stateSetVerdict);
  const layout = layOutSets(sets, markGroups(hasLeads ? verdicts : []), options);
  const headings = formatSetHeadings(sets, width);
  const outages = formatOutageLines(sets, width);
  const steps = formatStepTables(sets.map(sortGroups), width);
  const doubtful = findDoubtfulLeads(verdicts);
  const lines = verdicts.flatMap((verdict, i) => {
    const { set } = verdict;
    const isDoubtful = doubtful.includes(verdict);
    const lead = sets.length > 1 && hasLeads ? findSetLead(verdict, isDoubtful) : undefined;
    return [
      ...headings[i]!,
      ...layout.lines[i]!,
      ...formatRemarks(set, width, isVerbose),
      ...outages[i]!,
      ...steps[i]!,
      ...(lead ? wrapText(describeSetLead(verdict, lead, isDoubtful), width, "  ") : []),
      "",
    ];
  });
  const marks = formatLegend(layout.tables, describeMarks(sets), width);
  return { lines, legend: [...marks, ...layout.omissions] };
}

/** An open loop is ranked by its latency, and a closed loop by its throughput. */
function describeMarks(sets: readonly ComparisonSet[]): Record<Mark, string> {
  const extremes = new Set(
    sets.map((set) => (set.open || showsDuration(set) ? "lowest" : "highest")),
  );
  return {
    best: "best, or equivalent to it",
    ahead: `${[...extremes].join(" or ")} in these runs (not a verdict)`,
    rival: "may be as fast",
  };
}

function formatCentreLatencies(sets: readonly ComparisonSet[], width: number): TextLine[] {
  return sets.flatMap(({ title, groups }) => {
    const entries = groups.flatMap(({ subject, rows }) => {
      return rows.some(hasUnlikeCentres) ? listCentreLatencies(subject.name, rows) : [];
    });
    if (entries.length === 0) return [];
    return [`${title}, by data centre`, ...formatTable(buildCentreTable(entries), width), ""];
  });
}
