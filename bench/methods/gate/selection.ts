// Selects the metrics to gate: those that the user names, or the defaults.

import { isDeepStrictEqual } from "node:util";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics.ts";
import { GateError } from "./gate-error.ts";
import {
  FOUND_READS,
  findMetricWord,
  isSpeed,
  type Limit,
  type MetricRuns,
  type RunSet,
  type Wanted,
} from "./run-set.ts";

export interface MetricPair {
  readonly name: string;
  readonly base: MetricRuns;
  readonly head: MetricRuns;
  /** Limits for head, the strictest first. */
  readonly limits?: readonly Limit[];
  /** Overrides `minChange` of the gate's rules. */
  readonly minChange?: number;
  /**
   * Whether the metric was also requested without `within`, so that the general `minChange` applies
   * too.
   */
  readonly isAlsoPlain?: true;
  /** Whether the user requested the metric by name. */
  readonly isWanted?: true;
  /** Whether head is compared only with the limit, not with base. */
  readonly isLimitOnly?: true;
  /** Whether the store or benchmark is missing from base, which therefore has no runs. */
  readonly isNew?: true;
  /** Whether the metric was added to the defaults because the benchmark writes. */
  readonly isAdded?: true;
  /**
   * Set if some runs have a usable speed but are missing this metric, and describes them. The
   * remaining runs may be a biased sample.
   */
  readonly gap?: string;
}

/**
 * The maximum number of default metrics. Each additional metric makes changes in the other metrics
 * harder to detect.
 */
const GATED_MAX = 5;
/** The maximum number of default metrics per store and benchmark. */
const FIGURES_MAX = 3;

interface Choice {
  readonly pairs: readonly MetricPair[];
  /** Notes on what is not gated and on how ambiguous names were interpreted, one per line. */
  readonly notes: readonly string[];
}

/**
 * Selects the metrics to gate. The selection must not depend on how the two sides differ, or it
 * would find changes in pure noise.
 *
 * @throws GateError GATE_METRIC if a requested metric is missing from both sets
 * @param wanted undefined selects the defaults: the first metric of every store and benchmark, then
 *        their next metrics, up to five in total (and up to five more for new stores and
 *        benchmarks), plus the settled rate of each benchmark that writes
 * @param allowNew whether stores and benchmarks that exist only in head are gated too
 */
export function choose(
  base: RunSet,
  head: RunSet,
  wanted?: readonly Wanted[],
  allowNew = false,
): Choice {
  const [before, after] = [listSubjects(base), listSubjects(head)];
  const both = before.filter((of) => after.includes(of));
  const fresh = allowNew ? after.filter((of) => !before.includes(of)) : [];
  const common = [...both, ...fresh];
  const { pairs, notes } =
    wanted === undefined
      ? chooseDefaults(base, head, both, fresh)
      : chooseWanted(base, head, common, wanted);
  const ungated = common.filter((of) => !pairs.some((pair) => pair.base.of === of));
  const unpaired = [...before, ...after].filter((of) => !common.includes(of));
  return {
    pairs,
    notes: [
      ...notes,
      ...(ungated.length === 0
        ? []
        : [`not gated: ${ungated.join(", ")}; use --metrics to select them`]),
      ...(unpaired.length === 0 ? [] : [`measured on only one side: ${unpaired.join(", ")}`]),
    ],
  };
}

function listSubjects({ metrics }: RunSet): string[] {
  return [...new Set(metrics.map(({ of }) => of))];
}

function findRuns({ metrics }: RunSet, of: string, figure: string): MetricRuns | undefined {
  return metrics.find((runs) => runs.of === of && runs.figure === figure);
}

/** Returns undefined unless both sides have the metric. */
export function findPair(
  baseSet: RunSet,
  headSet: RunSet,
  of: string,
  figure: string,
): MetricPair | undefined {
  const [base, head] = [findRuns(baseSet, of, figure), findRuns(headSet, of, figure)];
  return base && head && { name: base.name, base, head };
}

/**
 * Pairs all metrics of a store and benchmark. If a metric is missing on one side, that side gets an
 * entry with no runs.
 */
function pairMetrics(base: RunSet, head: RunSet, of: string): MetricPair[] {
  const isNew = !base.metrics.some((runs) => runs.of === of);
  const all = [...base.metrics, ...head.metrics].filter((runs) => runs.of === of);
  return [...Map.groupBy(all, ({ name }) => name).values()].map(([runs]) => {
    const { name, figure } = runs!;
    const take = (set: RunSet) => findRuns(set, of, figure) ?? { ...runs!, values: [] };
    return { name, base: take(base), head: take(head), ...(isNew && { isNew }) };
  });
}

function chooseDefaults(
  base: RunSet,
  head: RunSet,
  both: readonly string[],
  fresh: readonly string[],
): Choice {
  const listSpeed = (of: string) => {
    return pairMetrics(base, head, of).filter(({ isNew, base: { figure } }) => {
      return isSpeed(figure) && (isNew || findPair(base, head, of, figure) !== undefined);
    });
  };
  const pairs = [both, fresh].flatMap((subjects) => takeFirst(subjects.map(listSpeed)));
  const notes: string[] = [];
  const settled = SETTLED_OPS_PER_SEC.name;
  for (const of of both.filter((each) => pairs.some((pair) => pair.base.of === each))) {
    // Without writes, the settled rate (which includes compactions) equals the plain rate.
    const writes = [base, head].some((set) => {
      const [own, rate] = [findRuns(set, of, settled), findRuns(set, of, OPS_PER_SEC.name)];
      return own !== undefined && !isDeepStrictEqual(own.values, rate?.values);
    });
    if (!writes) continue;
    const gap = describeGap("base", base, of, settled) ?? describeGap("head", head, of, settled);
    if (gap === undefined) pairs.push({ ...findPair(base, head, of, settled)!, isAdded: true });
    else notes.push(`postponed compactions would go unnoticed in ${of}: ${gap}`);
  }
  return { pairs, notes };
}

function takeFirst(groups: readonly (readonly MetricPair[])[]): MetricPair[] {
  const pairs = groups.flatMap((group) => group[0] ?? []).slice(0, GATED_MAX);
  for (let figure = 1; figure < FIGURES_MAX; figure++) {
    const next = groups.flatMap((group) => group[figure] ?? []);
    if (pairs.length + next.length > GATED_MAX) break;
    pairs.push(...next);
  }
  return pairs;
}

/**
 * Describes the runs that are missing a metric. Returns undefined if every run with a usable speed
 * has it.
 */
function describeGap(side: string, set: RunSet, of: string, figure: string): string | undefined {
  const runs = findRuns(set, of, figure);
  if (runs === undefined) {
    return `${side} has no ${figure}; if it was measured with an earlier release, measure it again`;
  }
  if (isSpeed(figure)) return undefined;
  const total = findRuns(set, of, OPS_PER_SEC.name)?.values.length ?? 0;
  if (runs.values.length >= total) return undefined;
  const which = `${total - runs.values.length} of ${total} runs of ${side}`;
  return `no usable ${figure} in ${which}${runs.problem === undefined ? "" : `: ${runs.problem}`}`;
}

function chooseWanted(
  base: RunSet,
  head: RunSet,
  subjects: readonly string[],
  wanted: readonly Wanted[],
): Choice {
  const all = subjects.flatMap((of) => pairMetrics(base, head, of));
  const selectors = wanted.map((each) => resolveWanted(each, subjects));
  const unknown = selectors.find(({ matches }) => !all.some((pair) => matches(pair.head)));
  if (unknown !== undefined) throw new GateError("GATE_METRIC", describeUnknown(unknown, head));
  const pairs = all.flatMap((pair) => {
    const said = selectors.filter(({ matches }) => matches(pair.head));
    if (said.length === 0) return [];
    const merged = mergeRequests(pair, said);
    const { of, figure } = pair.head;
    const needsBase = !(merged.isNew || merged.isLimitOnly);
    const gap =
      describeGap("head", head, of, figure) ??
      (needsBase ? describeGap("base", base, of, figure) : undefined);
    return { ...merged, ...(gap && { gap }) };
  });
  return { pairs, notes: selectors.flatMap(({ note }) => note ?? []) };
}

/**
 * Merges several requests for one metric. All must hold, so the strictest limit and change apply.
 */
function mergeRequests(pair: MetricPair, said: readonly Wanted[]): MetricPair {
  const rank = ({ side, value }: Limit) => (side === "below" ? value : -value);
  const limits = said.flatMap((each) => each.limit ?? []).toSorted((a, b) => rank(a) - rank(b));
  const [minChange] = said.flatMap((each) => each.minChange ?? []).toSorted((a, b) => a - b);
  const isLimitOnly = said.every((each) => each.limit && each.minChange === undefined);
  const isAlsoPlain = said.some((each) => (each.limit ?? each.minChange) === undefined);
  return {
    ...pair,
    limits,
    isWanted: true,
    ...(isAlsoPlain && minChange !== undefined && { isAlsoPlain }),
    ...(minChange === undefined ? {} : { minChange }),
    ...(isLimitOnly ? { isLimitOnly } : {}),
  };
}

function describeUnknown({ text }: Wanted, set: RunSet): string {
  const [reason = "the result has no runs"] = set.leftOut;
  if (set.metrics.length === 0) return `no usable run for "${text}": ${reason}`;
  const metrics = listNames(set.metrics.map(({ figure }) => figure));
  return `no metric matches "${text}"; available: ${metrics} for ${listSubjects(set).join(", ")}`;
}

/** Lists, for a message, the stored metrics that users can name. */
export function listNames(figures: readonly string[]): string {
  return [...new Set(figures)].filter((name) => name !== FOUND_READS.name).join(", ");
}

interface Selector extends Wanted {
  matches(runs: Pick<MetricRuns, "of" | "figure">): boolean;
  /** Explains how a token was interpreted if it names both a metric and a store or benchmark. */
  readonly note: string | undefined;
}

/**
 * Decides which tokens name a store or benchmark, and which names a metric. If none names a metric,
 * all speed metrics are selected. An ambiguous token, such as `memory`, is read as the metric only
 * if it has a limit that is valid for that metric, or is directly followed by `within`.
 *
 * @param subjects the names of all stores and benchmarks, such as `lsm readrandom`
 */
export function resolveWanted(wanted: Wanted, subjects: readonly string[]): Selector {
  const { text, words, limit, minChange, hasNoMetric } = wanted;
  const named = findMetricWord(words);
  const word = named && words[named.index]!;
  const isAmbiguous =
    word !== undefined &&
    !isSpeed(word) &&
    words.indexOf(word) === named?.index &&
    subjects.some((of) => of.split(" ").includes(word));
  const isTested = limit !== undefined || (minChange !== undefined && words.at(-1) === word);
  const metric = hasNoMetric || (isAmbiguous && !isTested) ? undefined : named?.metric;
  const names = metric === undefined ? words : words.toSpliced(named!.index, 1);
  const isSelected = (figure: string) => {
    if (metric !== undefined) return figure === metric.name;
    const side = figure === OPS_PER_SEC.name ? "above" : "below";
    return isSpeed(figure) && (limit?.side ?? side) === side;
  };
  const reading =
    metric === undefined
      ? `a store or a benchmark; for the metric, write ${named?.metric.name}`
      : `the metric ${metric.name}; for the store or benchmark, add a metric: ${word} p99`;
  return {
    ...wanted,
    matches: ({ of, figure }) => {
      return isSelected(figure) && names.every((name) => of.split(" ").includes(name));
    },
    note: isAmbiguous ? `in "${text}", ${word} was read as ${reading}` : undefined,
  };
}
