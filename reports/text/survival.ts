// Summarises runs with injected faults: which stores kept the writes that they had acknowledged.

import type { ComparisonSet, Group } from "../analysis/groups.ts";
import { findMetric } from "../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { variesRepairSwitches } from "../analysis/quorum/recovery.ts";
import { isFaultTest } from "../analysis/verdict.ts";
import { formatCount, formatDigits } from "../format.ts";
import { sum } from "../sum.ts";

/**
 * Returns one or more sentences, or undefined unless every run had faults and checked its reads.
 */
export function describeFaultSurvival({ groups }: ComparisonSet): string | undefined {
  if (!isFaultTest({ groups })) return undefined;
  const all = groups.map(computeSurvival);
  const affected = all.filter((each) => each.gone + each.goneEarlier + each.staleReads > 0);
  // An observed loss is certain, but only usable runs can show that nothing was lost.
  const unknown = all.filter((each) => !affected.includes(each) && each.problem !== undefined);
  const unaffected = all.filter((each) => !affected.includes(each) && !unknown.includes(each));
  const countLostWrites = (each: Survival) => each.gone + each.goneEarlier;
  affected.sort(
    (a, b) =>
      countLostWrites(a) - countLostWrites(b) || computeStaleFraction(a) - computeStaleFraction(b),
  );
  const isFlawless = unaffected.filter(({ failed }) => failed === 0).length === all.length;
  // Names such as "no hints" would read as part of the sentence.
  if (isFlawless && variesRepairSwitches(groups.flatMap(({ rows }) => rows))) {
    return "No setting lost an acknowledged write, or had a stale read.";
  }
  const unaffectedNames = unaffected
    .map((each) => each.name + describeFailedOperations(each))
    .join(", ");
  return [
    ...(unaffectedNames === ""
      ? []
      : [`No acknowledged write was lost, and no read was stale: ${unaffectedNames}.`]),
    ...affected.map(
      (each) => `${each.name}: ${describeDamage(each)}${describeFailedOperations(each)}.`,
    ),
    ...unknown.map(({ name, problem }) => `${name}: no loss was observed, but ${problem}.`),
  ].join(" ");
}

interface Survival {
  readonly name: string;
  readonly writes: number;
  /** Number of the acknowledged `writes` that the store lost. */
  readonly gone: number;
  /** Number of lost writes from before the measurement, which `writes` does not include. */
  readonly goneEarlier: number;
  readonly reads: number;
  readonly staleReads: number;
  /** Number of failed operations. */
  readonly failed: number;
  /** The reason why the store's runs cannot show that nothing was lost. */
  readonly problem: string | undefined;
}

function computeSurvival(group: Group): Survival {
  const { subject, rows } = group;
  const { kind, reason } = findGroupProblem(group, findMetric("lostWrites")!) ?? {};
  return {
    name: subject.name,
    writes: sum(rows, ({ staleness }) => staleness!.writes),
    gone: sum(rows, ({ staleness }) => staleness!.gone ?? 0),
    goneEarlier: sum(rows, ({ staleness }) => staleness!.goneEarlier ?? 0),
    reads: sum(rows, ({ staleness }) => staleness!.reads),
    staleReads: sum(rows, ({ staleness }) => staleness!.staleReads),
    failed: sum(rows, ({ errors }) => errors),
    problem: kind && `its runs are unusable (${reason})`,
  };
}

function describeDamage(survival: Survival): string {
  const { gone, goneEarlier, writes, staleReads } = survival;
  const lostWrites = `${formatCount(gone)} of ${formatCount(writes)} acknowledged writes lost`;
  const earlier = `${formatCount(goneEarlier)} writes from before the measurement lost`;
  const stale = `${formatDigits(100 * computeStaleFraction(survival))} % of the reads stale`;
  return [
    ...(gone > 0 ? [lostWrites] : []),
    ...(goneEarlier > 0 ? [earlier] : []),
    ...(staleReads > 0 ? [stale] : []),
  ].join(", ");
}

/** Returns 0 if no read was checked, for example because the store was unavailable. */
function computeStaleFraction({ staleReads, reads }: Survival): number {
  return reads === 0 ? 0 : staleReads / reads;
}

function describeFailedOperations({ failed }: Survival): string {
  return failed === 0 ? "" : ` (${formatCount(failed)} operations failed)`;
}
