// States what each consistency level costs and what it buys, and whether the engines can be ranked.
// analysis/quorum/level-comparison.ts makes the comparisons.
//
//  1. A "step" leads from one level to the next stronger one.
//  2. The ratios of a step in all lines become one, with an interval that encloses theirs. If their
//     intervals have no point in common, the answer gives the range of the ratios instead. If
//     single lines are too noisy for a verdict, it gives their mean, provided that has one.
//  3. What a step buys follows from the settings, so it is stated once for all workloads.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { findExcessiveOmission } from "../../analysis/left-out.ts";
import { computeEngineShare } from "../../analysis/metrics/costs.ts";
import { readMedian } from "../../analysis/metrics/metrics.ts";
import { findQuorumOverlap, waitForSameReplicas } from "../../analysis/quorum/acknowledgements.ts";
import {
  compareLevelMeans,
  compareLevels,
  findLatencyExclusion,
  rankLines,
} from "../../analysis/quorum/level-comparison.ts";
import { findNodeLossEffect } from "../../analysis/quorum/node-loss.ts";
import { computeStaleShare } from "../../analysis/quorum/quorums.ts";
import {
  type Comparison,
  DEFAULT_ERROR_RATE,
  DEFAULT_MARGIN,
} from "../../analysis/statistics/compare.ts";
import { geometricMean } from "../../analysis/statistics/ranking.ts";
import { RANKING_RUNS_MIN } from "../../analysis/verdict.ts";
import {
  formatCountRange,
  formatDigits,
  formatNames,
  formatSharePercent,
  joinWithConjunction,
} from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { getEngineLabel } from "../../stored/rows.ts";
import { formatDistances } from "../../stored/topology.ts";
import { nameSetting } from "../advice.ts";
import { EQUIVALENT, formatInterval, WITHIN_MODEL_ERROR } from "../comparison-text.ts";
import { isExternalDatabase } from "../names/store-names.ts";
import { labelWorkload } from "../names/workload-names.ts";
import { type GridLine, isSymmetricLevel, type LevelGrid } from "./level-grid.ts";

export interface LevelAnswer {
  /** The first is the headline. */
  readonly sentences: readonly string[];
  /** Sentences on what was compared, and on where the nodes ran. */
  readonly notes: readonly string[];
  /** Sentences that suggest the next command. */
  readonly advice: readonly string[];
}

/** The lines of one comparison set. */
interface Section {
  readonly set: ComparisonSet;
  readonly levels: readonly string[];
  readonly lines: readonly GridLine[];
}

/** More workloads than this share their sentences. */
const SECTIONS_MAX = 3;
/** If there are more levels, the answer names only those that change a guarantee. */
const LEVELS_MAX = 4;

/** Returns undefined if no two levels can be compared. */
export function composeLevelAnswer(grids: readonly LevelGrid[]): LevelAnswer | undefined {
  const sections = grids.flatMap(({ sets, levels, lines }) => {
    return sets.map((set) => ({ set, levels, lines: lines.filter((line) => line.set === set) }));
  });
  const groups = sections.flatMap(({ lines }) => lines.flatMap(({ cells }) => [...cells.values()]));
  if (findExcessiveOmission(groups) !== undefined) return undefined;
  const parts = sections.length > SECTIONS_MAX ? [sections] : sections.map((each) => [each]);
  const stated = new Set<string>();
  const costs = parts.flatMap((part) => {
    const [first, ...rest] = describeSteps(part, stated);
    const where = parts.length > 1 ? `In ${labelWorkload(part[0]!.set.title)}, ` : "";
    return first === undefined ? [] : [where + first, ...rest];
  });
  if (costs.length === 0) return undefined;
  const rows = groups.flatMap((group) => group.rows);
  return {
    sentences: [
      ...costs,
      ...describeEngines(sections),
      ...describeEngineShare(groups),
      ...describeExcluded(groups),
    ],
    notes: ["The factors compare median latencies.", ...describeNetwork(rows)],
    advice: rows.some(hasNoDistance) ? [`To simulate a distance, run ${WAN_EXAMPLE}.`] : [],
  };
}

/** @param stated the benefits that earlier sentences have stated, to which this adds its own */
function describeSteps(sections: readonly Section[], stated: Set<string>): string[] {
  const lines = sections.flatMap((section) => section.lines);
  const compared = lines.map((line) => ({ line, compare: compareLevels(line) }));
  const levels = selectLevels([...new Set(sections.flatMap((each) => each.levels))], lines);
  return levels.slice(1).flatMap((to, i) => {
    const from = levels[i]!;
    const comparisons = compared.flatMap(({ line, compare }) => {
      const comparison = compare(to, from);
      return comparison === undefined ? [] : [{ ...comparison, line }];
    });
    if (comparisons.length === 0) return [];
    const [before, after] = [from, to].map((level) => listRows(lines, level)) as [Row[], Row[]];
    if ([...before, ...after].every((row) => waitForSameReplicas(row, before[0]!)))
      return [`${to} is the same setting as ${from}, because both wait for the same replicas.`];
    const benefits = listBenefits(from, before, after).filter(({ kind }) => {
      return !stated.has(`${to} ${kind}`) && stated.add(`${to} ${kind}`);
    });
    const mean = sections.length === 1 ? compareLevelMeans(lines, to, from) : undefined;
    const cost = describeCost(from, comparisons, sections.length > 1, mean);
    const clauses = [`${to} ${cost}`, ...benefits.map(({ text }) => text)];
    if (clauses.length > 1) clauses.push(`and ${clauses.pop()}`);
    return [`${clauses.join(", ")}.`];
  });
}

function listRows(lines: readonly GridLine[], level: string): Row[] {
  return lines.flatMap(({ cells }) => cells.get(level)?.rows ?? []);
}

/** Prefers the levels that are the same for reads and writes, since they have an obvious order. */
function selectLevels(all: readonly string[], lines: readonly GridLine[]): string[] {
  const usable = all.filter((level) => {
    return lines.some(({ cells }) => cells.has(level) && !findLatencyExclusion(cells.get(level)!));
  });
  const symmetric = usable.filter((level) => isSymmetricLevel(listRows(lines, level)[0]!));
  const levels = symmetric.length > 1 ? symmetric : usable;
  if (levels.length <= LEVELS_MAX) return levels;
  const guarantees = levels.map((level) => {
    const row = listRows(lines, level)[0]!;
    return JSON.stringify([findQuorumOverlap(row), findNodeLossEffect(row)]);
  });
  return levels.filter((_, i) => guarantees.indexOf(guarantees[i]!) === i);
}

function explainMissingVerdict({ cells }: GridLine): string {
  const { measuredBy } = [...cells.values()][0]!.subject;
  const repeat = nameSetting(measuredBy, "repeat", RANKING_RUNS_MIN);
  return `a verdict needs ${repeat ?? `${RANKING_RUNS_MIN} runs`}`;
}

type LineComparison = Comparison & { readonly line: GridLine };

/** @param overall the comparison of the means over all lines */
function describeCost(
  from: string,
  all: readonly LineComparison[],
  hasSets: boolean,
  overall: Comparison | undefined,
): string {
  if (all.every(({ verdict }) => verdict === "equivalent"))
    return `takes as long as ${from} (within ${100 * DEFAULT_MARGIN} %)`;
  const ratios = all.map(({ ratio }) => ratio);
  const [lows, highs] = [0, 1].map((end) => all.map(({ interval }) => interval[end]!));
  const interval = [Math.min(...lows!), Math.max(...highs!)] as const;
  const range = formatInterval({ interval: [Math.min(...ratios), Math.max(...ratios)] });
  const mean = formatDigits(geometricMean(ratios));
  const cause = hasSets ? "conditions" : nameLines(all.map(({ line }) => line));
  if (!Number.isFinite(interval[1])) {
    const need = explainMissingVerdict(all[0]!.line);
    if (new Set(ratios.map(formatDigits)).size === 1)
      return `took ${mean} times as long as ${from} (${need})`;
    return `took ${range} times as long as ${from} (depending on the ${cause}; ${need})`;
  }
  const open = all.filter(({ verdict }) => verdict === "inconclusive");
  if (Math.max(...lows!) <= Math.min(...highs!)) {
    if (open.length > 0 && (overall?.verdict === "better" || overall?.verdict === "worse")) {
      const ratio = formatDigits(overall.ratio);
      return `takes ${ratio} times as long as ${from} on average (${formatInterval(overall)})`;
    }
    const reason = open.some((each) => each.isWithinModelError)
      ? WITHIN_MODEL_ERROR
      : "inconclusive";
    const doubt = open.length === 0 ? "" : `; ${reason}`;
    const shown = formatInterval(all.length === 1 ? all[0]! : { interval });
    return `takes ${mean} times as long as ${from} (${shown}${doubt})`;
  }
  const doubt = open.length === 0 ? "" : `; inconclusive in ${open.length} of ${all.length} cases`;
  return `takes ${range} times as long as ${from} (depending on the ${cause}${doubt})`;
}

/** Returns `engine` if the lines differ in it, and otherwise `cluster`. */
function nameLines(lines: readonly GridLine[]): string {
  const rows = lines.map(({ cells }) => [...cells.values()][0]!).flatMap((it) => it.rows[0] ?? []);
  return new Set(rows.map(getEngineLabel)).size === rows.length ? "engine" : "cluster";
}

interface Benefit {
  readonly kind: string;
  /** Continues a sentence whose subject is the stronger level. */
  readonly text: string;
}

function listBenefits(from: string, before: readonly Row[], after: readonly Row[]): Benefit[] {
  const freshness = describeFreshness(from, before, after);
  const [old, now] = [before, after].map((rows) => rows.map(findNodeLossEffect));
  const loses = (name: "servesReads" | "servesWrites") => {
    return (
      old!.every((effect) => effect?.[name]) && now!.every((effect) => effect?.[name] === false)
    );
  };
  const reads = loses("servesReads");
  const writes = loses("servesWrites");
  const subject = reads && writes ? "fails" : `its ${reads ? "reads" : "writes"} fail`;
  const keepsWrites =
    old!.every((effect) => effect?.keepsWrites === false) && now!.every((it) => it?.keepsWrites);
  return [
    ...freshness,
    ...(keepsWrites && freshness[0]?.kind !== "fresh"
      ? [{ kind: "durable", text: "a lost node destroys none of its writes" }]
      : []),
    ...(reads || writes ? [{ kind: "outage", text: `${subject} while a node is down` }] : []),
  ];
}

/** A measurement never creates a guarantee, but one stale read refutes it. */
function describeFreshness(from: string, before: readonly Row[], after: readonly Row[]): Benefit[] {
  const isPromised = (rows: readonly Row[]) => rows.every((it) => findQuorumOverlap(it) === "yes");
  const [old, now] = [before, after].map(computeStaleShare);
  const scope = new Set(before.map(({ engine }) => engine)).size > 1 ? " overall" : "";
  const against = old ? ` (${formatSharePercent(old)}${scope} at ${from})` : "";
  if (now) {
    const state = isPromised(after) ? "were stale in spite of its guarantee" : "are stale";
    return [
      { kind: `stale ${now}`, text: `${formatSharePercent(now)} of its reads ${state}${against}` },
    ];
  }
  if (!isPromised(after)) {
    const isKnown = after.every((row) => findQuorumOverlap(row) === "no");
    return isKnown ? [{ kind: "possible", text: "its reads can be stale" }] : [];
  }
  if (isPromised(before) && !old) return [];
  const isShown = old && now === 0;
  return [
    { kind: "fresh", text: isShown ? `no read is stale${against}` : "guarantees fresh reads" },
  ];
}

function describeEngines(all: readonly Section[]): string[] {
  const sections = all.filter(({ lines }) => lines.length > 1);
  const byText = Map.groupBy(sections, (section) => describeLead(section, sections.length));
  const ranked = [...byText].flatMap(([text, own]) => {
    if (text === undefined) return [];
    const titles = joinWithConjunction(own.map(({ set }) => labelWorkload(set.title)));
    return [own.length === all.length ? `${text}.` : `In ${titles}, ${text}.`];
  });
  const [open] = byText.get(undefined) ?? [];
  if (open === undefined) return ranked;
  const where = ranked.length > 0 ? " elsewhere" : "";
  return [...ranked, `This run cannot rank the ${nameLines(open.lines)}s${where}.`];
}

/** Returns a clause, or undefined if the comparison of the lines is inconclusive. */
function describeLead({ set, lines }: Section, sectionCount: number): string | undefined {
  const ranking = rankLines(set, lines, DEFAULT_ERROR_RATE / sectionCount);
  if (ranking === undefined) return undefined;
  const [first = [], ...later] = ranking.places;
  const names = (own: readonly GridLine[]) => formatNames(own.map(({ label }) => label));
  const isLatency = ranking.metric.kind === "latency";
  if (first.length === 1) {
    const next = later[0]![0]!;
    const margin = ranking.compare(first[0]!, next);
    const what = isLatency ? "the lowest p99" : "the highest rate";
    const times = `${formatDigits(margin.ratio)} times that of ${next.label}`;
    return `${names(first)} has ${what}, ${times} (${formatInterval(margin)})`;
  }
  const areEquivalent = first.every((a, i) => {
    return first.slice(0, i).every((b) => ranking.compare(a, b).verdict === "equivalent");
  });
  if (later.length === 0) return areEquivalent ? `${names(first)} are ${EQUIVALENT}` : undefined;
  const slower = `${names(later.flat())} ${later.flat().length === 1 ? "is" : "are"} slower`;
  const order = areEquivalent ? `which are ${EQUIVALENT}` : "whose order is undecided";
  return `${slower} than ${names(first)}, ${order}`;
}

/** A small share explains why the engines differ less in a cluster than alone. */
function describeEngineShare(groups: readonly Group[]): string[] {
  const shares = groups.flatMap(({ rows }) => readMedian(rows, { read: computeEngineShare }) ?? []);
  if (shares.length === 0) return [];
  const range = formatCountRange(shares.map((share) => Math.round(100 * share)));
  return [`The engine took ${range} % of the processor time.`];
}

function describeExcluded(groups: readonly Group[]): string[] {
  const byReason = Map.groupBy(groups, findLatencyExclusion);
  const texts = [...byReason].flatMap(([reason, own]) => {
    const names = [...new Set(own.map(({ subject }) => subject.name))];
    return reason === undefined ? [] : [`${formatNames(names)} (${reason})`];
  });
  return texts.length === 0 ? [] : [`Not compared: ${texts.join("; ")}.`];
}

const WAN_EXAMPLE = "`ringbench quorum --level ONE,QUORUM,ALL --dc eu:3,us:3 --wan 40ms`";

function hasNoDistance(row: Row): boolean {
  return row.target === "processes" && !isExternalDatabase(row) && !row.cluster!.wanMs;
}

/** The cost of a level depends on the network, so the answer names the one that was measured. */
function describeNetwork(rows: readonly Row[]): string[] {
  const own = rows.filter((row) => !isExternalDatabase(row));
  // The rows of `engines --nodes` have no target.
  const sentences = own.flatMap(({ target = "process", cluster }) => {
    const { wanMs } = cluster!;
    if (target === "sim") return ["These nodes and their network are simulated."];
    if (target === "process") {
      return [
        "These nodes share one thread and have no network. " +
          "`quorum --target processes` gives them one, and `quorum --wan` a real distance.",
      ];
    }
    if (target !== "processes") return [];
    if (wanMs) {
      const delay = formatDistances(cluster!);
      return [`These nodes share one machine, with ${delay} added between data centres.`];
    }
    return ["These nodes share one machine."];
  });
  return [...new Set(sentences)];
}
