// Derives from the settings of a row which failures an acknowledged write survives, and whether
// every read sees it.
//
//  1. If a write waits for several servers, all of them must fail before it is lost.
//  2. The durability level determines which component must fail: the process, the machine (and with
//     it the page cache), or the disk.
//  3. A store with a primary also loses writes when it fails over to a replica that is missing
//     them.

import type { ClusterSettings, Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";

interface ComponentName {
  readonly singular: string;
  readonly plural: string;
}

const DISK: ComponentName = { singular: "disk", plural: "disks" };
const FAILING_COMPONENTS: Readonly<Record<Row["durability"], ComponentName>> = {
  memory: { singular: "process", plural: "processes" },
  os: { singular: "machine", plural: "machines" },
  group: DISK,
  sync: DISK,
};

/**
 * Returns the end of the sentence "it loses acknowledged writes if ...", or undefined for an
 * unknown consistency level.
 */
export function describeWriteLossCondition({ cluster, durability }: Row): string | undefined {
  const component = FAILING_COMPONENTS[durability];
  if (cluster === undefined || cluster.n === 1) return `its ${component.singular} fails`;
  // Only external databases have `reads` and `writes`, the names of their consistency levels.
  if (cluster.reads === undefined)
    return describeFailures(countRequiredReplies(cluster, "w"), component);
  return describeExternalLossCondition(cluster, component);
}

function describeFailures(
  count: number | undefined,
  { singular, plural }: ComponentName,
): string | undefined {
  if (count === undefined) return undefined;
  return count > 1 ? `${count} ${plural} fail at once` : `one ${singular} fails`;
}

/** Describes the loss condition for external databases, from the name of their write level. */
function describeExternalLossCondition(
  { n, writes = "" }: ClusterSettings,
  component: ComponentName,
): string | undefined {
  const replicas = /^WAIT (\d+)$/.exec(writes)?.[1];
  const primary = `its primary's ${component.singular} fails`;
  // Redis may promote a replica that is missing the write, regardless of what WAIT returned.
  if (replicas !== undefined) {
    return (
      `${describeFailures(1 + Number(replicas), component)}, or a replica ` +
      "that is missing those writes takes over"
    );
  }
  if (["async", "local", "off"].includes(writes)) return `${primary}, or a replica takes over`;
  if (["on", "remote_write", "remote_apply"].includes(writes)) {
    return `${primary}, and no synchronous replica has those writes`;
  }
  if (writes === "quorum" || writes === "LWT")
    return describeFailures(computeMajority(n), component);
  // A row does not record how many replicas are in the clients' data centre.
  if (writes === "LOCAL_QUORUM") return `most ${component.plural} of a data centre fail at once`;
  return describeFailures(countReplicasForLevel(writes, [n]), component);
}

/**
 * Returns "yes" if every read contacts a replica that has the last write, and "no" if a read may
 * miss all such replicas. Returns undefined if the store uses no quorums, or if its guarantee is
 * unknown.
 */
export function findQuorumOverlap({ cluster, staleness }: Row): "yes" | "no" | undefined {
  if (cluster === undefined) return undefined;
  if (cluster.reads !== undefined) {
    // `promise` is the consistency guarantee that the database documents for these levels.
    const { promise } = staleness ?? {};
    if (promise === "fresh" || promise === "linearizable") return "yes";
    return promise === "eventual" ? "no" : undefined;
  }
  // `pr` and `pw` count primary replicas, as in Riak. `alwaysMeet` records whether the read and
  // write quorums always overlap.
  const { n, pr = 0, pw = 0, sloppy, alwaysMeet } = cluster;
  if (pr + pw > n) return "yes";
  if (alwaysMeet !== undefined) return alwaysMeet ? "yes" : "no";
  const r = countRequiredReplies(cluster, "r");
  const w = countRequiredReplies(cluster, "w");
  if (r === undefined || w === undefined) return undefined;
  // In a sloppy quorum, only the responses of primary replicas are certain to overlap.
  return sloppy !== true && Math.max(r, pr) + Math.max(w, pw) > n ? "yes" : "no";
}

/**
 * Returns the number of replicas that must respond. If that varies by data centre, returns the
 * lowest.
 */
export function countRequiredReplies(
  cluster: ClusterSettings,
  quorum: "r" | "w",
): number | undefined {
  const { n, conflicts, centres, replicas } = cluster;
  const { level = quorum === "r" ? cluster.readLevel : cluster.writeLevel } = cluster;
  // In a linearizable keyspace, a majority must agree on each write.
  if (conflicts === "linearizable") return computeMajority(n);
  if (cluster[quorum] !== undefined) return cluster[quorum];
  const hasSeveralCentres = Object.keys(centres ?? {}).length > 1;
  if (hasSeveralCentres && replicas === undefined && /^(LOCAL|EACH)_QUORUM$/.test(level ?? "")) {
    return undefined;
  }
  return countReplicasForLevel(level ?? "", Object.values(replicas ?? { all: n }));
}

/** Whether the reads of two runs wait for the same replicas, and so do their writes. */
export function waitForSameReplicas({ cluster: a }: Row, { cluster: b }: Row): boolean {
  if (a === undefined || b === undefined || a.n !== b.n) return false;
  return (["r", "w"] as const).every((quorum) => {
    const count = countRequiredReplies(a, quorum);
    if (count === undefined || count !== countRequiredReplies(b, quorum)) return false;
    const levels = [a, b].map((it) => it.level ?? (quorum === "r" ? it.readLevel : it.writeLevel));
    if (levels[0] === levels[1]) return true;
    // A hint is enough for ANY, and the other levels say where the replicas must be.
    const isSpecial = a.centres && count < a.n ? /^(ANY|LOCAL_|EACH_)/ : /^ANY/;
    return !levels.some((level) => isSpecial.test(level ?? ""));
  });
}

/**
 * Returns the number of replicas that a consistency level waits for.
 *
 * @param replicasPerCentre the number of replicas in each data centre
 */
function countReplicasForLevel(
  level: string,
  replicasPerCentre: readonly number[],
): number | undefined {
  const n = sum(replicasPerCentre);
  const majorities = replicasPerCentre.filter((count) => count > 0).map(computeMajority);
  const counts: Readonly<Record<string, number>> = {
    ANY: 1,
    ONE: 1,
    LOCAL_ONE: 1,
    TWO: 2,
    THREE: 3,
    ALL: n,
    QUORUM: computeMajority(n),
    LOCAL_QUORUM: Math.min(...majorities),
    EACH_QUORUM: sum(majorities),
  };
  return Object.hasOwn(counts, level) ? counts[level] : undefined;
}

function computeMajority(count: number): number {
  return Math.floor(count / 2) + 1;
}
