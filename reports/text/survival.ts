// The answer of runs in which servers were hurt: who kept what it had acknowledged.

import type { ComparisonSet, Group } from "../analysis/groups.ts";
import { findMetric } from "../analysis/metrics.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { formatCount, formatDigits } from "./format.ts";

/** One or more sentences; undefined unless all runs had faults, and reads that were judged. */
export function survivalText({ groups }: ComparisonSet): string | undefined {
  const isJudged = groups.every(({ rows }) => {
    return rows.every(({ faults, staleness }) => (faults?.length ?? 0) > 0 && staleness);
  });
  if (!isJudged || groups.length === 0) return undefined;
  const all = groups.map(survivalOf);
  const hurt = all.filter((each) => each.gone + each.goneEarlier + each.staleReads > 0);
  // A loss is certain once it was seen, but only usable runs can show that there was none.
  const unknown = all.filter((each) => !hurt.includes(each) && each.problem !== undefined);
  const sound = all.filter((each) => !hurt.includes(each) && !unknown.includes(each));
  const lost = (each: Survival) => each.gone + each.goneEarlier;
  hurt.sort((a, b) => lost(a) - lost(b) || staleShare(a) - staleShare(b));
  const kept = sound.map((each) => each.name + failuresOf(each)).join(", ");
  return [
    ...(kept === "" ? [] : [`No acknowledged write was lost, and no read was stale: ${kept}.`]),
    ...hurt.map((each) => `${each.name}: ${damageOf(each)}${failuresOf(each)}.`),
    ...unknown.map(({ name, problem }) => `${name}: no loss was seen, but ${problem}.`),
  ].join(" ");
}

interface Survival {
  readonly name: string;
  readonly writes: number;
  /** Those of them that the store has lost. */
  readonly gone: number;
  /** Writes from before the measurement, which are not among `writes`, that it has lost. */
  readonly goneEarlier: number;
  readonly reads: number;
  readonly staleReads: number;
  readonly failed: number;
  /** Why its runs cannot show that nothing was lost. */
  readonly problem: string | undefined;
}

function survivalOf(group: Group): Survival {
  const { subject, rows } = group;
  const { kind, reason } = findGroupProblem(group, findMetric("lostWrites")!) ?? {};
  const sum = (of: (row: Group["rows"][number]) => number) => {
    return rows.reduce((total, row) => total + of(row), 0);
  };
  return {
    name: subject.name,
    writes: sum(({ staleness }) => staleness!.writes),
    gone: sum(({ staleness }) => staleness!.gone ?? 0),
    goneEarlier: sum(({ staleness }) => staleness!.goneEarlier ?? 0),
    reads: sum(({ staleness }) => staleness!.reads),
    staleReads: sum(({ staleness }) => staleness!.staleReads),
    failed: sum(({ errors }) => errors),
    problem: kind && `its runs are unusable (${reason})`,
  };
}

function damageOf(survival: Survival): string {
  const { gone, goneEarlier, writes, staleReads } = survival;
  const lost = `${formatCount(gone)} of ${formatCount(writes)} acknowledged writes lost`;
  const earlier = `${formatCount(goneEarlier)} writes from before the measurement lost`;
  const stale = `${formatDigits(100 * staleShare(survival))} % of the reads stale`;
  return [
    ...(gone > 0 ? [lost] : []),
    ...(goneEarlier > 0 ? [earlier] : []),
    ...(staleReads > 0 ? [stale] : []),
  ].join(", ");
}

/** 0 when no read was judged, as while a store was away. */
function staleShare({ staleReads, reads }: Survival): number {
  return reads === 0 ? 0 : staleReads / reads;
}

function failuresOf({ failed }: Survival): string {
  return failed === 0 ? "" : ` (${formatCount(failed)} operations failed)`;
}
