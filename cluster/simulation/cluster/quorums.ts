// Computes the quorum sizes of consistency levels, in total and per data centre. It is deliberately
// independent of the production implementation, which the checkers test against it.

import type { Consistency } from "../../replication/consistency.ts";
import type { ReplicationRule } from "../../ring/ring.ts";

/** The minimum numbers of responses: in total, from primaries, and per data centre. */
export interface Quorum {
  readonly total: number;
  readonly primaries: number;
  readonly byDc: Readonly<Record<string, number>>;
}

/**
 * Returns one quorum for each data centre that a local level can refer to; one for other levels.
 * @param localDc the data centre of local levels; by default any that has replicas
 */
export function quorumsOf(
  consistency: Consistency,
  replicas: ReplicationRule,
  localDc?: string,
): Quorum[] {
  const { level = "QUORUM", count, primaries = 0 } = consistency;
  const centres = Object.entries(replicas).filter(([, n]) => n > 0);
  const n = centres.reduce((sum, [, of]) => sum + of, 0);
  if (count !== undefined) return [{ total: count, primaries, byDc: {} }];
  const local = (size: (n: number) => number): Quorum[] =>
    centres
      .filter(([dc]) => localDc === undefined || dc === localDc)
      .map(([dc, of]) => ({ total: size(of), primaries, byDc: { [dc]: size(of) } }));
  switch (level) {
    case "LOCAL_ONE":
      return local(() => 1);
    case "LOCAL_QUORUM":
      return local(majority);
    case "EACH_QUORUM": {
      const byDc = Object.fromEntries(centres.map(([dc, of]) => [dc, majority(of)]));
      const total = Object.values(byDc).reduce((sum, of) => sum + of, 0);
      return [{ total, primaries, byDc }];
    }
    default: {
      const totals = { ANY: 0, ONE: 1, TWO: 2, THREE: 3, QUORUM: majority(n), ALL: n };
      return [{ total: totals[level], primaries, byDc: {} }];
    }
  }
}

/** Whether any two quorums of these levels always overlap, assuming strict quorums. */
export function alwaysMeet(a: Consistency, b: Consistency, replicas: ReplicationRule): boolean {
  const n = Object.values(replicas).reduce((sum, of) => sum + of, 0);
  const meet = (x: Quorum, y: Quorum): boolean =>
    sizeOf(x) + sizeOf(y) > n ||
    Object.entries(replicas).some(([dc, of]) => (x.byDc[dc] ?? 0) + (y.byDc[dc] ?? 0) > of);
  return quorumsOf(a, replicas).every((x) => quorumsOf(b, replicas).every((y) => meet(x, y)));
}

/** Returns the minimum number of nodes that have an acknowledged write on disk. */
export function copiesOf(write: Consistency, replicas: ReplicationRule): number {
  return Math.min(...quorumsOf(write, replicas).map(sizeOf));
}

function sizeOf({ total, primaries }: Quorum): number {
  return Math.max(total, primaries);
}

function majority(n: number): number {
  return Math.floor(n / 2) + 1;
}
