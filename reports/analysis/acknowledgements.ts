// Derives from the settings of a row which failures an acknowledged write survives, and whether
// every read sees it.
//
//  1. If a write waits for several servers, all of them must fail before it is lost.
//  2. The durability level determines which component must fail: the process, the machine (and with
//     it the page cache), or the disk.
//  3. A store with a primary also loses writes when it fails over to a replica that is missing
//     them.

import type { ClusterSettings, Row } from "../model/result.ts";

interface Part {
  readonly one: string;
  readonly several: string;
}

const DISK: Part = { one: "disk", several: "disks" };
const FAILING: Readonly<Record<Row["durability"], Part>> = {
  memory: { one: "process", several: "processes" },
  os: { one: "machine", several: "machines" },
  group: DISK,
  sync: DISK,
};

/**
 * Returns the end of the sentence "it loses acknowledged writes if ...", or undefined for an
 * unknown consistency level.
 */
export function lossOf({ cluster, durability }: Row): string | undefined {
  const part = FAILING[durability];
  if (cluster === undefined || cluster.n === 1) return `its ${part.one} fails`;
  if (cluster.reads === undefined) return severalFail(waitedFor(cluster, "w"), part);
  return lossOfOthers(cluster, part);
}

function severalFail(count: number | undefined, { one, several }: Part): string | undefined {
  if (count === undefined) return undefined;
  return count > 1 ? `${count} ${several} fail at once` : `one ${one} fails`;
}

/** Describes the loss condition for external databases, from the name of their write level. */
function lossOfOthers({ n, writes = "" }: ClusterSettings, part: Part): string | undefined {
  const replicas = /^WAIT (\d+)$/.exec(writes)?.[1];
  const primary = `its primary's ${part.one} fails`;
  // Redis may promote a replica that is missing the write, regardless of what WAIT returned.
  if (replicas !== undefined) {
    return (
      `${severalFail(1 + Number(replicas), part)}, or a replica ` +
      "that is missing those writes takes over"
    );
  }
  if (["async", "local", "off"].includes(writes)) return `${primary}, or a replica takes over`;
  if (["on", "remote_write", "remote_apply"].includes(writes)) {
    return `${primary}, and no synchronous replica has those writes`;
  }
  if (writes === "quorum" || writes === "LWT") return severalFail(majorityOf(n), part);
  // A row does not record how many replicas are in the clients' data centre.
  if (writes === "LOCAL_QUORUM") return `most ${part.several} of a data centre fail at once`;
  return severalFail(countOf(writes, [n]), part);
}

/**
 * Returns "yes" if every read contacts a replica that has the last write, and "no" if a read may
 * miss all such replicas. Returns undefined if the store uses no quorums, or if its guarantee is
 * unknown.
 */
export function overlapOf({ cluster, staleness }: Row): "yes" | "no" | undefined {
  if (cluster === undefined) return undefined;
  if (cluster.reads !== undefined) {
    const { promise } = staleness ?? {};
    if (promise === "fresh" || promise === "linearizable") return "yes";
    return promise === "eventual" ? "no" : undefined;
  }
  const { n, pr = 0, pw = 0, sloppy, alwaysMeet } = cluster;
  if (pr + pw > n) return "yes";
  if (alwaysMeet !== undefined) return alwaysMeet ? "yes" : "no";
  const [r, w] = [waitedFor(cluster, "r"), waitedFor(cluster, "w")];
  if (r === undefined || w === undefined) return undefined;
  // In a sloppy quorum, only the responses of primary replicas are certain to overlap.
  return sloppy !== true && Math.max(r, pr) + Math.max(w, pw) > n ? "yes" : "no";
}

/**
 * Returns the number of replicas that must respond. If that varies by data centre, returns the
 * lowest.
 */
function waitedFor(cluster: ClusterSettings, of: "r" | "w"): number | undefined {
  const { n, conflicts, centres, replicas } = cluster;
  const { level = of === "r" ? cluster.readLevel : cluster.writeLevel } = cluster;
  // In a linearizable keyspace, a majority must agree on each write.
  if (conflicts === "linearizable") return majorityOf(n);
  if (cluster[of] !== undefined) return cluster[of];
  const isSplit = Object.keys(centres ?? {}).length > 1;
  if (isSplit && replicas === undefined && /^(LOCAL|EACH)_QUORUM$/.test(level ?? "")) {
    return undefined;
  }
  return countOf(level ?? "", Object.values(replicas ?? { all: n }));
}

/**
 * Returns the number of replicas that a consistency level waits for.
 *
 * @param each the number of replicas in each data centre
 */
function countOf(level: string, each: readonly number[]): number | undefined {
  const n = sumOf(each);
  const used = each.filter((count) => count > 0).map(majorityOf);
  const counts: Readonly<Record<string, number>> = {
    ANY: 1,
    ONE: 1,
    LOCAL_ONE: 1,
    TWO: 2,
    THREE: 3,
    ALL: n,
    QUORUM: majorityOf(n),
    LOCAL_QUORUM: Math.min(...used),
    EACH_QUORUM: sumOf(used),
  };
  return Object.hasOwn(counts, level) ? counts[level] : undefined;
}

function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}
