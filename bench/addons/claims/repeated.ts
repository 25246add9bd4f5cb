// Compares a reproduced result with its original, for `run RESULT`.
//
//  1. Algorithmic metrics, such as write amplification, are the same on any machine. Each becomes a
//     claim about its value, and so does every metric that is calculated from a model instead of
//     measured (a row's `figures`).
//  2. Speeds depend on the machine, so only their ratios are compared (agreement.ts), for the
//     entries that are ranked in both results.
//  3. Everything else is listed with the reason why it was not compared.
//
// A rerun has the defaults that its original recorded. A result does not record the default
// `latency` of simulated clusters, the default consistency levels of other databases, or defaults
// that differ between its runs.

import {
  AGREEMENT_CLAIM,
  CLAIM_VERDICT_BY_OUTCOME,
  comparePairs,
  roundValue,
} from "../../../reports/analysis/agreement.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  listReportSubjects,
  measuresHarness,
} from "../../../reports/analysis/groups.ts";
import { HELD_UP } from "../../../reports/analysis/metrics/held-up.ts";
import { LATE_GENERATOR } from "../../../reports/analysis/metrics/late-generator.ts";
import { findMetric, readSamples } from "../../../reports/analysis/metrics/metrics.ts";
import {
  describeDefinitionChange,
  readDefinitions,
} from "../../../reports/analysis/metrics/revisions.ts";
import { readShownValue } from "../../../reports/analysis/metrics/summary.ts";
import { METHOD_VERSION } from "../../../reports/analysis/statistics/compare.ts";
import type { Samples } from "../../../reports/analysis/statistics/noise.ts";
import {
  computeSetVerdict,
  findExclusionReason,
  RANKING_RUNS_MIN,
} from "../../../reports/analysis/verdict.ts";
import { formatNames } from "../../../reports/format.ts";
import type { Agreement, RepeatedSet } from "../../../reports/model/agreement.ts";
import type { EvaluatedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { describeClientChange, getClientMethod } from "../../../reports/stored/client-method.ts";
import { getConditionsKey } from "../../../reports/stored/conditions.ts";
import { formatCounts } from "../../../reports/text/agreement-text.ts";
import { describeFaultSurvival } from "../../../reports/text/survival.ts";
import { type Cell, groupIntoCells } from "./cells.ts";
import { evaluateClaims, type GivenClaim } from "./evaluate-claims.ts";

/** A metric or entry that was not compared. */
interface Omission {
  readonly name: string;
  readonly reason: string;
}

/** Measured metrics that are the same on any machine. */
const MACHINE_INDEPENDENT_METRICS = ["writeAmplification", "spaceAmplification", "staleReads"];

/** Smaller fractions would be formatted as 0.00 %. */
const PRINTABLE_MIN = 1e-4;

/** Step 1. Returns the derived claims that hold for the original rows; the rest are omissions. */
export function deriveClaims(
  rows: readonly Row[],
  rerunRows: readonly Row[],
): { given: GivenClaim[]; omitted: Omission[] } {
  const cells = groupIntoCells(rows);
  const all: ReturnType<typeof deriveValueClaims> = [];
  const unlike: Omission[] = [];
  const getKey = (row: Row) => `${row.engine} ${getConditionsKey(row)}`;
  const completed = rerunRows.filter((row) => !row.failure);
  const rerunsByKey = Map.groupBy(completed, getKey);
  for (const cell of cells) {
    const row = cell.rows[0]!;
    const reruns = rerunsByKey.get(getKey(row)) ?? [row];
    // Merged commits and repeated values change the amplification too.
    const change = describeClientChange(getClientMethod(row), getClientMethod(reruns.at(-1)!));
    for (const claim of deriveValueClaims(cell, cells)) {
      const reason = change ?? findDefinitionChange(cell.rows, reruns, claim.metricName);
      if (reason === undefined) all.push(claim);
      else unlike.push({ name: claim.name, reason });
    }
  }
  const evaluated = evaluateClaims(
    all.map(({ given }) => given),
    cells,
  );
  const omitted = evaluated.flatMap(({ verdict, measured, reason }, i) => {
    // A reason that accompanies a measured value contains numbers, so it could not be grouped with
    // others. Use a generic reason instead.
    const explanation =
      measured === undefined && reason !== undefined ? reason : "the runs vary too much";
    return verdict === "holds"
      ? []
      : [{ name: all[i]!.name, reason: `in the original result: ${explanation}` }];
  });
  const given = all.filter((_, i) => evaluated[i]!.verdict === "holds").map(({ given }) => given);
  return { given, omitted: [...omitted, ...unlike] };
}

function findDefinitionChange(before: readonly Row[], now: readonly Row[], metricName: string) {
  const metric = findMetric(metricName)!;
  return describeDefinitionChange(readDefinitions(before)(metric), readDefinitions(now)(metric));
}

function deriveValueClaims(
  cell: Cell,
  cells: readonly Cell[],
): { name: string; metricName: string; given: GivenClaim }[] {
  return Object.keys(cell.rows[0]!.figures ?? {})
    .concat(MACHINE_INDEPENDENT_METRICS)
    .flatMap((metricName) => {
      const metric = findMetric(metricName);
      const value = metric && readShownValue(cell.rows, metric);
      if (value === undefined) return [];
      const isFraction = metric!.unit === "share";
      const text = isFraction
        ? `${(100 * value).toFixed(2)} %`
        : String(Number(value.toPrecision(4)));
      const test =
        metricName === "staleReads"
          ? `within 2 points of ${text}`
          : value >= PRINTABLE_MIN
            ? `within 10 % of ${text}`
            : `< ${isFraction ? "0.01 %" : "0.1"}`;
      const name = [...listSelectors(cell, cells), metricName].join(" ");
      return [{ name, metricName, given: { claim: `${name} ${test}`, published: text } }];
    });
}

/** Returns selectors for the settings in which a cell differs from the other cells. */
function listSelectors({ settings }: Cell, cells: readonly Cell[]): string[] {
  return [...settings].flatMap(([name, value]) => {
    const differs = cells.some((other) => other.settings.get(name) !== value);
    return differs ? [`${name}=${String(value).replaceAll(" ", "_")}`] : [];
  });
}

/** Steps 2 and 3. `others` holds the omissions from step 1. */
export function findAgreement(
  original: Result,
  rows: readonly Row[],
  others: readonly Omission[] = [],
): Agreement {
  // A result of an earlier release ranked throughput without costs, and so must its rerun.
  const isMarked = original.rows.some(({ withoutCosts }) => withoutCosts);
  const repeated = isMarked ? [...rows] : rows.map(({ withoutCosts: _, ...row }) => row);
  const [before, now] = [original, { ...original, rows: repeated }].map((result) => {
    return buildComparisonSets([result], listReportSubjects([result], [""]));
  }) as [ComparisonSet[], ComparisonSet[]];
  const getKey = ({ groups }: ComparisonSet) => getConditionsKey(groups[0]!.rows[0]!);
  const byConditions = new Map(now.map((set) => [getKey(set), set]));
  const matched = before
    .filter(({ groups }) => groups.length > 1)
    .map((set) => {
      // Conditions that a command derives from the machine may differ, such as a cache size.
      const other = byConditions.get(getKey(set)) ?? now.find(({ title }) => title === set.title);
      return matchEntries(set, other);
    });
  const sets = matched.flatMap(({ set }) => set ?? []);
  const { undecided, ...compared } = comparePairs(sets);
  const omitted = [
    ...matched.flatMap((each) => each.omitted),
    ...undecided.map((name) => ({ name, reason: "inconclusive in the original result" })),
    ...others,
  ];
  return { method: METHOD_VERSION, ...compared, notCompared: groupOmissions(omitted), sets };
}

type Runs = RepeatedSet["entries"][number]["before"] & {};

function matchEntries(
  before: ComparisonSet,
  now: ComparisonSet | undefined,
): { set?: RepeatedSet; omitted: Omission[] } {
  const first = readRuns(before);
  const second = now && readRuns(now);
  const isRanked = [...(second?.entries.values() ?? [])].some((entry) => typeof entry !== "string");
  const hasOtherMetric = isRanked && second!.metric !== first.metric;
  const omitted: Omission[] = [];
  const names = new Set([...first.entries.keys(), ...(second?.entries.keys() ?? [])]);
  const entries = [...names].flatMap((name) => {
    const originalRuns = first.entries.get(name) ?? "missing";
    const currentRuns = hasOtherMetric
      ? `ranked by ${second!.metric} instead of ${first.metric}`
      : (second?.entries.get(name) ?? "missing");
    const change = findMethodChange(name, first.metric, before, now);
    if (change !== undefined) {
      omitted.push({ name: `${name} in ${before.title}`, reason: change });
      return typeof originalRuns === "string" ? [] : [{ name, before: originalRuns }];
    }
    const omit = (reason: string) => omitted.push({ name: `${name} in ${before.title}`, reason });
    if (typeof originalRuns === "string") omit(`in the original result: ${originalRuns}`);
    else if (typeof currentRuns === "string") omit(`in the rerun: ${currentRuns}`);
    if (typeof originalRuns === "string" && typeof currentRuns === "string") return [];
    const runs = typeof originalRuns === "string" ? {} : { before: originalRuns };
    const rerun = typeof currentRuns === "string" ? {} : { now: currentRuns };
    const factors = { before: first.factors.get(name) ?? 1, now: second?.factors.get(name) ?? 1 };
    const overhead = factors.before * factors.now > 1 && { overheadFactors: factors };
    const errors = { before: first.errors.get(name) ?? 0, now: second?.errors.get(name) ?? 0 };
    const model = errors.before + errors.now > 0 && { modelErrors: errors };
    return [{ name, ...runs, ...rerun, ...overhead, ...model }];
  });
  if (!entries.some((entry) => entry.before !== undefined)) return { omitted };
  return { set: { title: before.title, metric: first.metric, entries }, omitted };
}

function findMethodChange(
  name: string,
  metricName: string,
  ...sets: readonly (ComparisonSet | undefined)[]
): string | undefined {
  const [before, now] = sets.map((set) => {
    return set?.groups.find(({ subject }) => subject.name === name)?.rows;
  });
  if (before === undefined || now === undefined) return undefined;
  const change = describeClientChange(getClientMethod(before[0]!), getClientMethod(now[0]!));
  return change ?? findDefinitionChange(before, now, metricName);
}

/**
 * Returns, for each entry (an engine or cluster configuration that the set compares), its runs if
 * the report ranks it, or else the reason why not.
 */
function readRuns(set: ComparisonSet) {
  const { places, metric } = computeSetVerdict(set);
  const ranked = new Set(places.flat().map(({ group }) => group));
  const hasFaults = describeFaultSurvival(set) !== undefined;
  const groups = set.groups.filter(({ subject }) => !measuresHarness(subject));
  const entries = groups.map((group): [string, Runs | string] => {
    const { subject, rows } = group;
    const samples = readSamples(rows, metric);
    if (samples.latenessFactor !== undefined) return [subject.name, LATE_GENERATOR];
    if (samples.isLowerBound) return [subject.name, HELD_UP];
    const runs = [...samples];
    if (ranked.has(group) && runs.every(([, value]) => value > 0)) {
      return [subject.name, runs.map(([run, value]) => [run, roundValue(value)])];
    }
    if (hasFaults) return [subject.name, "runs with faults are not ranked"];
    const tooFewRuns =
      rows.length < RANKING_RUNS_MIN ? `fewer than ${RANKING_RUNS_MIN} runs` : undefined;
    return [
      subject.name,
      findExclusionReason(group, metric) ?? tooFewRuns ?? "the report has no ranking",
    ];
  });
  const readAll = (read: (samples: Samples) => number) =>
    new Map(groups.map(({ subject, rows }) => [subject.name, read(readSamples(rows, metric))]));
  const factors = readAll(({ overheadFactor = 1 }) => roundValue(overheadFactor));
  const errors = readAll(({ modelError = 0 }) => modelError);
  return { metric: metric.name, entries: new Map(entries), factors, errors };
}

/** Reasons may contain counts, so hundreds of entries can have hundreds of reasons. */
const REASONS_MAX = 10;

function groupOmissions(omitted: readonly Omission[]): Agreement["notCompared"] {
  const groups = [...Map.groupBy(omitted, ({ reason }) => reason)];
  groups.sort((a, b) => b[1].length - a[1].length);
  const rest = groups.splice(REASONS_MAX).flatMap(([, omissions]) => omissions);
  if (rest.length > 0) groups.push(["other reasons", rest]);
  return groups.map(([reason, omissions]) => {
    return { reason, names: formatNames(omissions.map(({ name }) => name)) };
  });
}

/**
 * Summarises all pairwise comparisons as one claim. The claim is marked as machine-dependent
 * (`holds: "here"`), so speeds never affect the exit code.
 */
export function createAgreementClaims(agreement: Agreement, source: string): EvaluatedClaim[] {
  if (agreement.outcome === undefined) return [];
  const verdict = CLAIM_VERDICT_BY_OUTCOME[agreement.outcome];
  const fields = { claim: AGREEMENT_CLAIM, source, holds: "here", method: METHOD_VERSION } as const;
  return [{ ...fields, verdict, unit: "times", reason: formatCounts(agreement) }];
}
