// Compares the conditions of two measurements by another tool.
//
// A condition is a text, because baselines and histories store it. It has a key and a value, as in
// `Entries: 100`, `fieldcount=10` or `-threads 4`. Two kinds are not compared as plain text:
//
//  1. An optional condition has a lower-case key and a colon: `threads: 4`. Earlier releases did
//     not store these, and a tool does not always reveal them, so an absent one matches any value.
//     So do the others, if one side has none of them: it was saved without the tool's header.
//  2. A measured condition, which is a mix of operations or an estimate, varies between runs.

import { isConcealedForm } from "./secrets.ts";

/** The value of each key, in the order of the conditions. */
type ParsedConditions = ReadonlyMap<string, string>;

const OPTIONAL = /^\p{Ll}[^:=]*: /u;
const MIX = /^((?:\S+ [\d.]+ %(?:, )?)+) of (\d+) operations$/;
const ESTIMATE = /^(about |roughly )?(\d+)$/;
/** Estimates of one number differ by at most this fraction of the larger one. */
const ESTIMATE_TOLERANCE = 0.2;
/** The work of one operation follows the data, which differs between honest runs too. */
const ROUGH_TOLERANCE = 0.5;
/** Two samples of one mix exceed this many standard errors in under one of a million pairs. */
const MIX_STANDARD_ERRORS = 5;
/** Covers rounding, and threads that a time limit stops at different points. */
const MIX_TOLERANCE_MIN = 0.01;

function splitCondition(condition: string): [key: string, value: string] {
  // `1 thread` and `4 threads` have one key.
  const [, count, noun] = /^(\d\S*) ([^:=]+)$/.exec(condition) ?? [];
  if (count !== undefined) return [noun!.replace(/s?$/, "s"), count];
  const separator = /: |=/.exec(condition) ?? / /.exec(condition);
  if (separator === null) return [condition, "yes"];
  const { index, 0: text } = separator;
  return [condition.slice(0, index), condition.slice(index + text.length)];
}

/** A key has several values if a flag was repeated, or if an earlier release pooled runs. */
export function parseConditions(conditions: readonly string[]): ParsedConditions {
  const byKey = Map.groupBy([...new Set(conditions)].map(splitCondition), ([key]) => key);
  return new Map([...byKey].map(([key, all]) => [key, all.map(([, value]) => value).join(" + ")]));
}

/** Lists the conditions of `own` that contradict `other`, or that `other` must have and lacks. */
export function listConflicts(own: readonly string[], other: readonly string[]): string[] {
  const ownValues = parseConditions(own);
  const otherValues = parseConditions(other);
  const hasHeader = !other.every(isOptional);
  return own.filter((condition) => {
    const [key] = splitCondition(condition);
    if (!otherValues.has(key)) return hasHeader && !isOptional(condition);
    return !isSameValue(ownValues.get(key)!, otherValues.get(key)!);
  });
}

export function areCompatible(first: readonly string[], second: readonly string[]): boolean {
  return listConflicts(first, second).length + listConflicts(second, first).length === 0;
}

export function isSameValue(first: string, second: string): boolean {
  if (first === second || isConcealedForm(first, second) || isConcealedForm(second, first)) {
    return true;
  }
  return isSameEstimate(first, second) || isSameMix(first, second);
}

/** Whether a condition may differ between two runs that did the same work. */
export function isMeasured(condition: string): boolean {
  const [, value] = splitCondition(condition);
  return isMix(value) || ESTIMATE.exec(value)?.[1] !== undefined;
}

export function isOptional(condition: string): boolean {
  return OPTIONAL.test(condition);
}

/** Returns the condition for the amount that one operation handled, such as its rows. */
export function describeAmount(key: string, amount: number): string[] {
  return Number.isFinite(amount) ? [`${key}: roughly ${Math.max(1, Math.round(amount))}`] : [];
}

function isSameEstimate(...values: [string, string]): boolean {
  const [first, second] = values.map((value) => ESTIMATE.exec(value));
  if (!first || !second || (first[1] ?? second[1]) === undefined) return false;
  const a = Number(first[2]);
  const b = Number(second[2]);
  const tolerance = first[1] === "roughly " ? ROUGH_TOLERANCE : ESTIMATE_TOLERANCE;
  return Math.abs(a - b) <= tolerance * Math.max(a, b);
}

/** Returns the condition for these counts by operation, or none if nothing was counted. */
export function describeMix(counts: ReadonlyMap<string, number>): string[] {
  const used = [...counts].filter(([, count]) => count > 0).sort(([a], [b]) => (a < b ? -1 : 1));
  const total = used.reduce((sum, [, count]) => sum + count, 0);
  const shares = used.map(([name, count]) => {
    return `${name.replace(/\s/g, "_")} ${Number(((100 * count) / total).toFixed(1))} %`;
  });
  return total === 0 ? [] : [`mix: ${shares.join(", ")} of ${total} operations`];
}

export function isMix(value: string): boolean {
  return MIX.test(value);
}

function parseMix(value: string) {
  const [, list, total] = MIX.exec(value) ?? [];
  if (list === undefined) return undefined;
  const shares = [...list.matchAll(/(\S+) ([\d.]+) %/g)].map(([, name, percent]) => {
    return [name!, Number(percent) / 100] as const;
  });
  return { shares: new Map(shares), total: Number(total) };
}

/** Tools draw each operation at random, so this is the z-test of two proportions. */
function isSameMix(...values: [string, string]): boolean {
  const [first, second] = values.map(parseMix);
  if (first === undefined || second === undefined) return false;
  return [...first.shares.keys(), ...second.shares.keys()].every((name) => {
    const a = first.shares.get(name) ?? 0;
    const b = second.shares.get(name) ?? 0;
    const pooled = (a * first.total + b * second.total) / (first.total + second.total);
    const error = Math.sqrt(pooled * (1 - pooled) * (1 / first.total + 1 / second.total));
    return Math.abs(a - b) <= Math.max(MIX_TOLERANCE_MIN, MIX_STANDARD_ERRORS * error);
  });
}
