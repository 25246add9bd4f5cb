// States the effects of analysis/variants.ts, with one line for each variant.

import type { Subject } from "../analysis/groups.ts";
import { DEFAULT_ERROR_RATE, DEFAULT_MARGIN } from "../analysis/statistics/compare.ts";
import { includesCompactions } from "../analysis/unreclaimed.ts";
import {
  type Effect,
  type Family,
  isClearEffect,
  isSpeedEffect,
  listDecidableEffects,
  listEffects,
  type MissingEffect,
  type Variant,
  type VariantStudy,
} from "../analysis/variants.ts";
import { RANKING_RUNS_MIN } from "../analysis/verdict.ts";
import {
  formatCountRange,
  formatCountWithNoun,
  formatDigits,
  formatNames,
  joinWithConjunction,
} from "../format.ts";
import { getStore } from "../stored/rows.ts";
import { findVerdictObstacle, formatInterval } from "./comparison-text.ts";
import { abbreviateSettings } from "./names/engine-names.ts";
import { listUnreclaimedGroups } from "./unreclaimed-text.ts";

export const WITHIN_MARGIN = `within ${100 * DEFAULT_MARGIN} %`;
export const NOT_RESOLVED = "not resolved";

/** A line names so many clear effects of one metric and direction, and counts the smaller ones. */
const NAMED_EFFECTS_MAX = 3;

export interface VariantAnswer {
  readonly families: readonly { readonly headline: string; readonly lines: readonly string[] }[];
  /** The sentences below the lines, which say what the effects rest on. */
  readonly basis: readonly string[];
}

export function composeVariantAnswer(study: VariantStudy): VariantAnswer {
  const families = study.families.map((family) => {
    return { headline: describeFamily(family), lines: family.variants.map(describeVariant) };
  });
  return { families, basis: describeBasis(study) };
}

function describeFamily({ base, baseSettings, variants }: Family): string {
  const baseName = addChanges(base, baseSettings);
  const listNames = (some: readonly Variant[]) => formatNames(some.map((it) => it.subject.name));
  const differing = variants.filter(({ effects }) => effects.some(isClearEffect));
  const relation = differing.length === 1 ? "differs" : "differ";
  if (differing.length > 0) return `${listNames(differing)} ${relation} clearly from ${baseName}.`;
  const unusable = variants.filter(({ missing }) => missing.length > 0);
  if (unusable.length > 0)
    return `${listNames(unusable)} could not be fully compared with ${baseName}.`;
  const effects = variants.flatMap((variant) => variant.effects);
  if (!effects.some(hasInterval)) return `There is no verdict on the differences from ${baseName}.`;
  return `These runs show no clear difference from ${baseName}.`;
}

function hasInterval({ comparison }: Effect): boolean {
  return comparison.runs >= RANKING_RUNS_MIN;
}

function describeVariant(variant: Variant): string {
  const { effects, missing } = variant;
  const hasSeveralSets = new Set([...effects, ...missing].map(({ set }) => set)).size > 1;
  const clauses = effects.some(hasInterval)
    ? [
        describeClearEffects(effects, hasSeveralSets),
        ...describeOtherEffects(effects, hasSeveralSets),
      ]
    : describeRatios(effects, hasSeveralSets);
  const name = addChanges(variant.subject, variant.settings, variant.version);
  return `${name}: ${[...clauses, ...describeMissing(variant)].join("; ")}.`;
}

/** Returns the subject's name, followed by the changes that it does not show. */
function addChanges(subject: Subject, settings: Variant["settings"], version?: string): string {
  const store = getStore([...subject.rows][0]!);
  const assignments = [...settings].flatMap(([name, value]) => {
    if (value === undefined) return `default ${name}`;
    return store.settings === undefined ? abbreviateSettings([`${name}=${value}`]) : [];
  });
  const showsVersion = store.label === undefined && store.version !== undefined;
  const changes = version === undefined || showsVersion ? assignments : [version, ...assignments];
  return changes.length === 0 ? subject.name : `${subject.name} (${changes.join(", ")})`;
}

function measureEffect({ comparison }: Effect): number {
  return Math.abs(Math.log(comparison.ratio));
}

function sortBySize(effects: readonly Effect[]): Effect[] {
  return effects.toSorted((a, b) => measureEffect(b) - measureEffect(a));
}

/** Groups the effects by their metric and direction, with the largest of each group first. */
function groupAlike(effects: readonly Effect[]): Effect[][] {
  const sorted = sortBySize(effects);
  const groups = Map.groupBy(sorted, ({ kind, comparison }) => `${kind} ${comparison.ratio > 1}`);
  return [...groups.values()];
}

function describeClearEffects(effects: readonly Effect[], hasSeveralSets: boolean): string {
  const clear = effects.filter(isClearEffect);
  if (clear.length === 0) return "no clear effect";
  const named = groupAlike(clear).flatMap((alike) => alike.slice(0, NAMED_EFFECTS_MAX));
  const texts = listInOrder(named, hasSeveralSets);
  const smaller = clear.length - named.length;
  const rest = smaller === 0 ? [] : [formatCountWithNoun(smaller, "smaller effect")];
  return [...texts, ...rest].join("; ");
}

/** Without a verdict, the largest ratio of each metric is still a measurement. */
function describeRatios(effects: readonly Effect[], hasSeveralSets: boolean): string[] {
  const sorted = sortBySize(effects);
  const largest = [...Map.groupBy(sorted, ({ kind }) => kind).values()].map(([first]) => first!);
  return listInOrder(largest, hasSeveralSets);
}

const KINDS = ["rate", "p99", "disk", "memory"];

/** Returns a text for each set, such as `readrandom 0.50 times as fast and 2.00 times the p99`. */
function listInOrder(effects: readonly Effect[], hasSeveralSets: boolean): string[] {
  const bySet = Map.groupBy(effects, ({ set }) => set);
  return [...bySet].map(([set, own]) => {
    const ordered = own.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));
    const text = joinWithConjunction(ordered.map(formatEffect));
    if (!hasSeveralSets) return text;
    if (ordered[0]!.kind === "rate") return `${set.title} ${text}`;
    return `${text} in ${set.title}`;
  });
}

function formatRatio({ kind, comparison: { ratio } }: Effect): string {
  const times = Number.isFinite(ratio) ? formatDigits(ratio) : "an unknown number of";
  return `${times} times ${kind === "rate" ? "as fast" : `the ${kind}`}`;
}

function formatEffect(effect: Effect): string {
  const interval = hasInterval(effect) ? ` (${formatInterval(effect.comparison)})` : "";
  return formatRatio(effect) + interval;
}

function describeOtherEffects(effects: readonly Effect[], hasSeveralSets: boolean): string[] {
  const select = (verdict: string) => effects.filter((each) => each.comparison.verdict === verdict);
  const within = select("equivalent");
  const open = select("inconclusive");
  const obstacles = [...Map.groupBy(open, ({ comparison }) => findVerdictObstacle(comparison))];
  const withheld = obstacles.flatMap(([obstacle, own]) => {
    return obstacle === undefined ? [] : `${nameEffects(own, effects)} undecided, as ${obstacle}`;
  });
  const noisy = obstacles.find(([obstacle]) => obstacle === undefined)?.[1] ?? [];
  const nameLast = (some: readonly Effect[]) => {
    const isNamed = some.length === effects.length || some.length === 1;
    return isNamed ? nameEffects(some, effects) : "all other effects";
  };
  const withinName = open.length === 0 ? nameLast(within) : nameEffects(within, effects);
  const large = describeLargeRatio(noisy, hasSeveralSets);
  return [
    ...(within.length === 0 ? [] : [`${withinName} ${WITHIN_MARGIN}`]),
    ...withheld,
    ...(noisy.length === 0 ? [] : [`${nameLast(noisy)} ${NOT_RESOLVED}${large}`]),
  ];
}

const LARGE_FACTOR = 1.5;

/** Names the largest open effect on speed, so that nobody takes it for a small one. */
function describeLargeRatio(open: readonly Effect[], hasSeveralSets: boolean): string {
  const [largest] = sortBySize(open.filter(isSpeedEffect));
  if (largest === undefined || measureEffect(largest) < Math.log(LARGE_FACTOR)) return "";
  const scope = hasSeveralSets ? ` in ${largest.set.title}` : "";
  const relation = largest.kind === "rate" ? "were" : "had";
  return `, although these runs ${relation} ${formatRatio(largest)}${scope}`;
}

type Named = Pick<Effect, "set" | "kind">;

/** Returns `disk and p99 in readrandom`. A metric stands alone if all its effects are meant. */
function nameEffects(some: readonly Named[], all: readonly Named[]): string {
  const names = [...Map.groupBy(some, ({ kind }) => kind)].map(([kind, own]) => {
    const isAll = own.length === all.filter((each) => each.kind === kind).length;
    return { kind, scope: isAll ? "" : ` in ${formatNames(own.map(({ set }) => set.title))}` };
  });
  // The metrics without a scope come last, or the scope of the next one would seem to cover them.
  const scopes = [...Map.groupBy(names, ({ scope }) => scope)];
  scopes.sort(([a], [b]) => Number(a === "") - Number(b === ""));
  const parts = scopes.map(([scope, same]) => {
    return joinWithConjunction(same.map(({ kind }) => kind)) + scope;
  });
  return parts.join(", and ");
}

function describeMissing({ effects, missing }: Variant): string[] {
  const getCause = ({ unusable, reason }: MissingEffect) => `${unusable.name}: ${reason}`;
  return [...Map.groupBy(missing, getCause)].map(([cause, own]) => {
    return `${nameEffects(own, [...effects, ...missing])} not compared (${cause})`;
  });
}

function describeBasis(study: VariantStudy): string[] {
  const effects = listEffects(study);
  const runs = formatCountRange(effects.map(({ comparison }) => comparison.runs));
  const rates = effects.filter(({ kind }) => kind === "rate");
  const included = rates.some(({ metric, set }) => includesCompactions(metric, set.groups));
  const suffix = included ? ", compactions included" : "";
  // Otherwise the ranking that follows says the same.
  const omitted = study.isWholeResult
    ? listUnreclaimedGroups(rates.flatMap(({ set }) => set.groups))
    : [];
  if (!effects.some(hasInterval)) {
    const basis = `These are the largest ratios in ${runs === "1" ? "1 run" : `${runs} runs`}`;
    return [...omitted, `${basis}${suffix}. A verdict needs ${RANKING_RUNS_MIN} runs of each.`];
  }
  const decidable = study.isWholeResult ? listDecidableEffects(study) : [];
  const titles = formatNames([...new Set(decidable.map(({ set }) => set.title))]);
  const needed = decidable[0]?.comparison.runsNeeded;
  const confidence = `${100 - 100 * DEFAULT_ERROR_RATE} %`;
  const scope = effects.length === 1 ? "" : ` for all ${effects.length} effects together`;
  return [
    ...omitted,
    ...(needed ? [`About ${needed} runs of each may decide the speed in ${titles}.`] : []),
    `Confidence: ${confidence}${scope}, from ${runs} runs of each${suffix}.`,
  ];
}
