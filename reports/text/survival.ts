// Summarises runs with injected faults: which stores kept the writes that they had acknowledged.

import type { ComparisonSet, Group } from "../analysis/groups.ts";
import { ERRORS, LOST_WRITES, STALE_READS } from "../analysis/metrics/metrics.ts";
import { readShownValue, sumMetric } from "../analysis/metrics/summary.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { classifyOutage, listLateFaults } from "../analysis/quorum/recovery.ts";
import { isFaultTest } from "../analysis/verdict.ts";
import { formatCount, formatSharePercent } from "../format.ts";
import { formatRowFault } from "../stored/conditions.ts";
import { sum } from "../sum.ts";
import { capitalize } from "./lead-text.ts";

const DAMAGE_KINDS: readonly (readonly [string, (survival: Survival) => boolean])[] = [
  ["the run ended before its fault", ({ missesFault }) => missesFault],
  ["acknowledged writes were lost", (each) => countLostWrites(each) > 0],
  ["reads were stale", ({ staleShare }) => staleShare > 0],
  ["operations failed", ({ failed }) => failed > 0],
  ["a loss of writes cannot be ruled out", (each) => !!each.problem && !countLostWrites(each)],
  ["replicas were still behind at the end", ({ isBehind }) => isBehind],
];

/**
 * Returns the headline of runs with faults. It covers all their settings, so that those which
 * survived never pass for all.
 *
 * @param hasOthers whether there are also runs without faults, which the headline does not cover
 */
export function summarizeFaultDamage(sets: readonly ComparisonSet[], hasOthers = false): string {
  const all = sets.flatMap(({ groups }) => groups.map(computeSurvival));
  const noun = sets.length === 1 ? "settings" : "cases";
  const damage = DAMAGE_KINDS.flatMap(([text, isAffected]) => {
    const count = all.filter(isAffected).length;
    return count === 0 ? [] : { text, count };
  }).map(({ text, count }, i) => {
    if (all.length === 1) return text;
    return `${text} in ${count}${i === 0 ? ` of ${all.length} ${noun}` : ""}`;
  });
  const isKnown = all.every(({ problem, missesFault }) => problem === undefined && !missesFault);
  const intact = [
    ...(all.every((each) => countLostWrites(each) === 0) ? ["no acknowledged write was lost"] : []),
    ...(all.every((each) => each.reads > 0 && each.staleShare === 0) ? ["no read was stale"] : []),
  ];
  const parts = [damage, isKnown ? intact : []].filter(({ length }) => length > 0);
  const text = parts.map(joinClauses).join("; ");
  return hasOthers ? `In the runs with faults, ${text}.` : `${capitalize(text)}.`;
}

function joinClauses(clauses: readonly string[]): string {
  const others = clauses.slice(0, -1).join(", ");
  return others === "" ? clauses[0]! : `${others}, and ${clauses.at(-1)}`;
}

/**
 * Says what each setting suffered, the worst first; "" if the headline says it all. Returns
 * undefined unless every run had faults and checked its reads.
 */
export function describeFaultSurvival({ groups }: ComparisonSet): string | undefined {
  if (!isFaultTest({ groups })) return undefined;
  const all = groups.map(computeSurvival);
  const affected = all.filter(hasDamage);
  // An observed loss is certain, but only usable runs can show that nothing was lost.
  const unknown = all.filter((each) => !hasDamage(each) && each.problem !== undefined);
  const unaffected = all.filter((each) => !hasDamage(each) && !each.problem && !each.missesFault);
  const behind = all.filter(({ isBehind }) => isBehind).map(({ name }) => name);
  const isSome = behind.length > 0 && behind.length < all.length;
  const lags = isSome ? [`Still behind at the end: ${behind.join("; ")}.`] : [];
  if (unaffected.filter(({ failed }) => failed === 0).length === all.length) return lags.join("");
  affected.sort((a, b) => countLostWrites(b) - countLostWrites(a) || b.staleShare - a.staleShare);
  // Names such as "ONE, no hints" have commas of their own.
  const names = unaffected.map((each) => each.name + describeFailedOperations(each)).join("; ");
  return [
    ...affected.map(
      (each) => `${each.name}: ${describeDamage(each)}${describeFailedOperations(each)}.`,
    ),
    ...unknown.map(({ name, problem }) => `${name}: no loss was observed, but ${problem}.`),
    ...(names === "" ? [] : [`Without stale reads or lost writes: ${names}.`]),
    ...lags,
  ].join(" ");
}

/** Returns the headline, and then what the settings of each set suffered. */
export function describeFaultOutcomes(sets: readonly ComparisonSet[], hasOthers = false): string {
  const details = sets.flatMap((set) => {
    const text = describeFaultSurvival(set);
    if (!text) return [];
    return sets.length === 1 ? text : `In ${nameFaultySet(set)}: ${text}`;
  });
  return [summarizeFaultDamage(sets, hasOthers), ...details].join(" ");
}

/** Sets that differ only in their faults have the same title. */
export function nameFaultySet({ title, groups }: ComparisonSet): string {
  return `${title} with ${groups[0]!.rows[0]!.faults!.map(formatRowFault).join(", ")}`;
}

interface Survival {
  readonly name: string;
  readonly writes: number;
  /** Number of the acknowledged `writes` that the store lost. */
  readonly gone: number;
  /** Number of lost writes from before the measurement, which `writes` does not include. */
  readonly goneEarlier: number;
  readonly reads: number;
  /** 0 if no read was checked, for example because the store was unavailable. */
  readonly staleShare: number;
  /** Number of failed operations. */
  readonly failed: number;
  /** The reason why the store's runs cannot show that nothing was lost. */
  readonly problem: string | undefined;
  /** Whether a run ended before one of its faults, and so shows nothing about it. */
  readonly missesFault: boolean;
  /** Whether a node that had returned still lacked writes at the end of a run. */
  readonly isBehind: boolean;
}

function computeSurvival(group: Group): Survival {
  const { subject, rows } = group;
  const { kind, reason } = findGroupProblem(group, LOST_WRITES) ?? {};
  const isChecked = rows.every(({ staleness }) => staleness !== undefined);
  // A later outage of the same nodes has the state at the end.
  const outages = rows.flatMap(({ recovery }) => {
    const byNodes = Map.groupBy(recovery?.outages ?? [], ({ nodes }) => nodes.join());
    return [...byNodes.values()].map((own) => own.at(-1)!);
  });
  return {
    name: subject.name,
    writes: sum(rows, ({ staleness }) => staleness?.writes ?? 0),
    gone: sum(rows, ({ staleness }) => staleness?.gone ?? 0),
    goneEarlier: sum(rows, ({ staleness }) => staleness?.goneEarlier ?? 0),
    reads: sum(rows, ({ staleness }) => staleness?.reads ?? 0),
    staleShare: readShownValue(rows, STALE_READS) ?? 0,
    failed: sumMetric(rows, ERRORS),
    problem: isChecked ? kind && `its runs are unusable (${reason})` : "it was not checked",
    missesFault: rows.some((row) => listLateFaults(row).length > 0),
    isBehind: outages.some((each) => each.returnedMs && classifyOutage(each) === "behind"),
  };
}

function describeDamage(survival: Survival): string {
  const { gone, goneEarlier, writes, staleShare } = survival;
  const lostWrites = `${formatCount(gone)} of ${formatCount(writes)} acknowledged writes lost`;
  const earlier = `${formatCount(goneEarlier)} writes from before the measurement lost`;
  const stale = `${formatSharePercent(staleShare)} of the reads stale`;
  return [
    ...(gone > 0 ? [lostWrites] : []),
    ...(goneEarlier > 0 ? [earlier] : []),
    ...(staleShare > 0 ? [stale] : []),
  ].join(", ");
}

function countLostWrites({ gone, goneEarlier }: Survival): number {
  return gone + goneEarlier;
}

function hasDamage(survival: Survival): boolean {
  return countLostWrites(survival) > 0 || survival.staleShare > 0;
}

function describeFailedOperations({ failed }: Survival): string {
  return failed === 0 ? "" : ` (${formatCount(failed)} operations failed)`;
}
