// Computes the quorum sizes of consistency levels, in total and per data centre. It is deliberately
// independent of the production implementation, which the checkers test against it.

import type { Consistency } from "../../replication/consistency.ts";
import type { ReplicationRule } from "../../ring/nodes.ts";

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
export function listExpectedQuorums(
  consistency: Consistency,
  replicas: ReplicationRule,
  localDc?: string,
): Quorum[] {
  const { level = "QUORUM", count, primaries = 0 } = consistency;
  const centres = Object.entries(replicas).filter(([, n]) => n > 0);
  const n = centres.reduce((sum, [, replicaCount]) => sum + replicaCount, 0);
  if (count !== undefined) return [{ total: count, primaries, byDc: {} }];
  const listLocalQuorums = (size: (n: number) => number): Quorum[] =>
    centres
      .filter(([dc]) => localDc === undefined || dc === localDc)
      .map(([dc, replicaCount]) => ({
        total: size(replicaCount),
        primaries,
        byDc: { [dc]: size(replicaCount) },
      }));
  switch (level) {
    case "LOCAL_ONE":
      return listLocalQuorums(() => 1);
    case "LOCAL_QUORUM":
      return listLocalQuorums(majority);
    case "EACH_QUORUM": {
      const byDc = Object.fromEntries(
        centres.map(([dc, replicaCount]) => [dc, majority(replicaCount)]),
      );
      const total = Object.values(byDc).reduce((sum, replicaCount) => sum + replicaCount, 0);
      return [{ total, primaries, byDc }];
    }
    default: {
      const totals = { ANY: 0, ONE: 1, TWO: 2, THREE: 3, QUORUM: majority(n), ALL: n };
      return [{ total: totals[level], primaries, byDc: {} }];
    }
  }
}

/** Whether any two quorums of these levels always overlap, assuming strict quorums. */
export function doQuorumsOverlap(
  a: Consistency,
  b: Consistency,
  replicas: ReplicationRule,
): boolean {
  const n = Object.values(replicas).reduce((sum, replicaCount) => sum + replicaCount, 0);
  const overlap = (x: Quorum, y: Quorum): boolean =>
    getSize(x) + getSize(y) > n ||
    Object.entries(replicas).some(
      ([dc, replicaCount]) => (x.byDc[dc] ?? 0) + (y.byDc[dc] ?? 0) > replicaCount,
    );
  return listExpectedQuorums(a, replicas).every((x) =>
    listExpectedQuorums(b, replicas).every((y) => overlap(x, y)),
  );
}

/** Returns the minimum number of nodes that have an acknowledged write on disk. */
export function countAcknowledgedCopies(write: Consistency, replicas: ReplicationRule): number {
  return Math.min(...listExpectedQuorums(write, replicas).map(getSize));
}

function getSize({ total, primaries }: Quorum): number {
  return Math.max(total, primaries);
}

function majority(n: number): number {
  return Math.floor(n / 2) + 1;
}
