// Compares the variants of an engine with their base; text/variant-text.ts states the outcome.
//
//  1. Subjects that differ only in engine settings, version or label form a family. The first one
//     is the base, and the others are its variants.
//  2. An effect is the ratio of a variant to its base, in one metric of one comparison set.
//  3. `compare` evaluates each effect. The error rate is divided among all effects of the result
//     (Bonferroni), so their intervals hold together.

import { z } from "zod";
import type { Result, Row } from "../model/result.ts";
import { getEngineLabel, getStore } from "../stored/rows.ts";
import { type ComparisonSet, type Group, measuresHarness, type Subject } from "./groups.ts";
import type { Metric } from "./metrics/metric.ts";
import { DISK_BYTES, ENGINE_MEMORY, hasWrites, P99, readSamples } from "./metrics/metrics.ts";
import { readShownValue } from "./metrics/summary.ts";
import { PRACTICAL_SECONDS_MAX } from "./practical-time.ts";
import { findGroupProblem } from "./problems.ts";
import {
  type Comparison,
  compare,
  DEFAULT_ERROR_RATE,
  RUNS_NEEDED_MAX,
} from "./statistics/compare.ts";
import { findFarMedianRatio } from "./statistics/median-ratio.ts";
import { poolNoise, type Samples } from "./statistics/noise.ts";
import { findSweeps } from "./sweeps.ts";
import { computeSetVerdict, RANKING_RUNS_MIN, type SetVerdict } from "./verdict.ts";

export type EffectKind = "rate" | "p99" | "disk" | "memory";

export interface Effect {
  readonly set: ComparisonSet;
  readonly kind: EffectKind;
  readonly metric: Metric;
  /** Variant / base. With too few runs it is inconclusive, and its interval is unbounded. */
  readonly comparison: Comparison;
}

/** An effect that is not known, because the runs of the variant or of its base are unusable. */
export interface MissingEffect extends Omit<Effect, "comparison"> {
  readonly unusable: Subject;
  readonly reason: string;
}

export interface Variant {
  readonly subject: Subject;
  /** The settings that differ from those of the base. A default has the value undefined. */
  readonly settings: ReadonlyMap<string, string | undefined>;
  /** The engine's version, if it is not that of the base. */
  readonly version: string | undefined;
  readonly effects: readonly Effect[];
  readonly missing: readonly MissingEffect[];
}

export interface Family {
  readonly base: Subject;
  /** Those of the base's own settings that a variant changes. */
  readonly baseSettings: ReadonlyMap<string, string>;
  readonly variants: readonly Variant[];
}

export interface VariantStudy {
  readonly families: readonly Family[];
  /** Whether the result has one family and no sweep, so that the effects replace the ranking. */
  readonly isWholeResult: boolean;
}

type Cell = Omit<Effect, "comparison">;

/** The samples of an effect, which can be evaluated only when all effects have been counted. */
interface SampledEffect extends Cell {
  readonly evaluate: (errorRate: number) => Comparison;
}

/**
 * Returns undefined if the result has no variants. `choose` and `start` stop an engine once it is
 * beaten, which would bias the effects, so their results have none.
 */
export function compareVariants(
  result: Result,
  subjects: readonly Subject[],
  sets: readonly ComparisonSet[],
): VariantStudy | undefined {
  if (result.choices ?? result.answer) return undefined;
  const stores = subjects.filter((subject) => !measuresHarness(subject));
  const cells = listCells(sets.map(computeSetVerdict).filter(allowsEffects));
  const members = [...Map.groupBy(stores.filter(canHaveVariants), getFamilyKey).values()];
  const sampled = members.flatMap((related) => pairWithBases(related, cells, result));
  const count = sampled.flatMap(({ effects }) => effects).length;
  if (count === 0) return undefined;
  const families = [...Map.groupBy(sampled, ({ base }) => base)].map(([base, own]) => {
    const variants = own.map(({ subject, effects, missing }): Variant => {
      const evaluated = effects.map(({ evaluate, ...cell }) => {
        return { ...cell, comparison: evaluate(DEFAULT_ERROR_RATE / count) };
      });
      const changes = findChanges(base, subject, result);
      return { subject, ...changes, effects: evaluated, missing };
    });
    const names = variants.flatMap(({ settings }) => [...settings.keys()]);
    const given = Object.entries(readSettings(getFirstRow(base), result));
    return {
      base,
      baseSettings: new Map(given.filter(([name]) => names.includes(name))),
      variants,
    };
  });
  const isOneFamily = families[0]!.variants.length === stores.length - 1;
  return { families, isWholeResult: isOneFamily && findSweeps(subjects).length === 0 };
}

function getFirstRow({ rows }: Subject): Row {
  return [...rows].find(({ failure }) => failure === undefined) ?? [...rows][0]!;
}

/** A simulation may replace the engine, and a grid of levels compares its engines itself. */
function canHaveVariants({ rows }: Subject): boolean {
  return [...rows].every(({ target, rounds }) => target !== "sim" && rounds === undefined);
}

function getFamilyKey(subject: Subject): string {
  const row = getFirstRow(subject);
  const { engine, aliases } = getStore(row);
  const otherFactors = subject.labels.others.filter((label) => !label.startsWith(`${engine}.`));
  return JSON.stringify([engine, aliases, row.external, row.target, row.cluster, otherFactors]);
}

/** The other obstacles of a ranking also make a ratio meaningless. */
function allowsEffects({ obstacle }: SetVerdict): boolean {
  return [undefined, "too few runs", "too few stores", "ageing"].includes(obstacle);
}

/** The base of a subject is the first one that ran under the same conditions. */
function pairWithBases(related: readonly Subject[], cells: readonly Cell[], result: Result) {
  const bases: Subject[] = [];
  return related.flatMap((subject) => {
    for (const base of bases) {
      const { effects, missing } = sampleEffects(base, subject, cells, result);
      if (effects.length + missing.length > 0) return [{ base, subject, effects, missing }];
    }
    bases.push(subject);
    return [];
  });
}

/** Opening and closing files changes the size of a store by less than this fraction. */
const SAME_SIZE_FRACTION = 0.01;

function hasSameSizes(set: ComparisonSet, earlier: ComparisonSet): boolean {
  return set.groups.every(({ subject, rows }) => {
    const before = earlier.groups.find((group) => group.subject === subject)?.rows ?? [];
    const [size, former] = [rows, before].map((each) => readShownValue(each, DISK_BYTES));
    if (size === undefined || former === undefined) return false;
    return Math.abs(size - former) <= SAME_SIZE_FRACTION * former;
  });
}

function listCells(verdicts: readonly SetVerdict[]): Cell[] {
  return verdicts.flatMap(({ set, metric }, index): Cell[] => {
    const isReadOnly = !set.groups.some(({ rows }) => rows.some(hasWrites));
    // A benchmark that only reads usually repeats the size that the one before it has left.
    const repeatsSize = isReadOnly && index > 0 && hasSameSizes(set, verdicts[index - 1]!.set);
    const metrics: Partial<Record<EffectKind, Metric>> = {
      ...(!set.open && { rate: metric }),
      p99: P99,
      ...(!repeatsSize && { disk: DISK_BYTES }),
      memory: ENGINE_MEMORY,
    };
    return Object.entries(metrics).map(([kind, each]) => {
      return { set, kind: kind as EffectKind, metric: each };
    });
  });
}

function sampleEffects(base: Subject, variant: Subject, cells: readonly Cell[], result: Result) {
  const effects: SampledEffect[] = [];
  const missing: MissingEffect[] = [];
  for (const cell of cells) {
    const { set, metric } = cell;
    const isMeasured = ({ rows }: Group) => rows.every((row) => metric.read(row) !== undefined);
    const pair = [variant, base].map((one) => set.groups.find(({ subject }) => subject === one));
    if (!pair.some((group) => group !== undefined && isMeasured(group))) continue;
    // Without a failure, a subject that is absent from the set was not meant to run there.
    if ([variant, base].some((one, i) => pair[i] === undefined && !hasFailed(one, result)))
      continue;
    const reasons = pair.map((group) => {
      if (group === undefined) return "no run was completed";
      return findGroupProblem(group, metric)?.reason ?? (isMeasured(group) ? "" : "not measured");
    });
    const index = reasons.findIndex(Boolean);
    if (index >= 0) {
      missing.push({ ...cell, unusable: [variant, base][index]!, reason: reasons[index]! });
      continue;
    }
    const read = ({ rows }: Group) => {
      return allowForClock(readSamples(rows, metric), metric, result.environment.clockStepNs);
    };
    const usable = set.groups.filter((group) => {
      return !measuresHarness(group.subject) && findGroupProblem(group, metric) === undefined;
    });
    const options = { better: metric.better!, noise: poolNoise(usable.map(read)) };
    const [median, baseMedian] = pair.map((group) => readShownValue(group!.rows, metric));
    const evaluate = (errorRate: number) => {
      const comparison = compare(read(pair[0]!), read(pair[1]!), { ...options, errorRate });
      const medianRatio = findFarMedianRatio(comparison.ratio, median, baseMedian);
      return requireRuns({ ...comparison, medianRatio });
    };
    effects.push({ ...cell, evaluate });
  }
  return { effects, missing };
}

function hasFailed({ engine, rows }: Subject, { skipped }: Result): boolean {
  const isSkipped = skipped.some((each) => each.engine === engine);
  return isSkipped || [...rows].some(({ failure }) => failure !== undefined);
}

/** Short latencies are multiples of the clock's step, so equal runs do not prove an exact value. */
function allowForClock(samples: Samples, { kind }: Metric, clockStepNs: number): Samples {
  if (kind !== "latency") return samples;
  const factor = 1 + clockStepNs / Math.max(1, Math.min(...samples.values()));
  return Object.assign(samples, { latenessFactor: factor * (samples.latenessFactor ?? 1) });
}

function requireRuns(comparison: Comparison): Comparison {
  const { ratio, runs } = comparison;
  if (runs >= RANKING_RUNS_MIN) return comparison;
  const interval = [0, Number.POSITIVE_INFINITY] as const;
  return { verdict: "inconclusive", ratio, interval, runs, runsNeeded: RANKING_RUNS_MIN };
}

function findChanges(base: Subject, variant: Subject, result: Result) {
  const before = readSettings(getFirstRow(base), result);
  const after = readSettings(getFirstRow(variant), result);
  const names = Object.keys({ ...after, ...before }).filter((name) => before[name] !== after[name]);
  // A version has parts, such as `3.1.13, adapter 3`.
  const [own, other] = [variant, base].map((each) => getFirstRow(each).engineVersion.split(", "));
  const changed = own!.filter((part) => !other!.includes(part));
  return {
    settings: new Map(names.map((name) => [name, after[name]])),
    version: changed.length === 0 ? undefined : changed.join(", "),
  };
}

const settingsByNameSchema = z.record(z.string(), z.record(z.string(), z.unknown()));

/** `engines` stores the settings in `config` if the name alone identifies the rows' engine. */
function readSettings(row: Row, { config, rows }: Result): Record<string, string> {
  const name = getEngineLabel(row);
  const isShared = rows.some((each) => getEngineLabel(each) === name && getStore(each).settings);
  const byName = isShared ? {} : settingsByNameSchema.safeParse(config.engineSettings).data;
  const settings = row.engineSettings ?? getStore(row).settings ?? byName?.[name] ?? {};
  return Object.fromEntries(Object.entries(settings).map(([key, value]) => [key, String(value)]));
}

export function isClearEffect({ comparison: { verdict } }: Effect): boolean {
  return verdict === "better" || verdict === "worse";
}

/** Whether the effect is on the metric that would rank its set. */
export function isSpeedEffect({ set, kind }: Effect): boolean {
  return kind === (set.open ? "p99" : "rate");
}

export function listEffects({ families }: VariantStudy): Effect[] {
  return families.flatMap(({ variants }) => variants.flatMap(({ effects }) => effects));
}

/**
 * Returns the open effects on speed that one longer run of a practical duration would probably
 * decide, those that need the most runs first.
 */
export function listDecidableEffects(study: VariantStudy): Effect[] {
  const decidable = listEffects(study)
    .filter(isSpeedEffect)
    .filter(({ set, comparison }) => {
      const { runsNeeded = RUNS_NEEDED_MAX } = comparison;
      const isShort = runsNeeded * set.repeatSeconds < PRACTICAL_SECONDS_MAX;
      return runsNeeded < RUNS_NEEDED_MAX && isShort;
    });
  return decidable.sort((a, b) => b.comparison.runsNeeded! - a.comparison.runsNeeded!);
}
