// What an acknowledged write survives, and whether each read sees it: from the settings of a row.
//
//  1. Where a write waits for several servers, all of these must fail before it is lost.
//  2. What must fail is told by the durability: the process, the machine with its memory, or the
//     disk.
//  3. A store with a primary also loses what a replica lacks that takes over.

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

/** Completes "it loses acknowledged writes if"; undefined for levels that nobody here knows. */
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

/** Other databases, by the names of their levels. */
function lossOfOthers({ n, writes = "" }: ClusterSettings, part: Part): string | undefined {
  const replicas = /^WAIT (\d+)$/.exec(writes)?.[1];
  const primary = `its primary's ${part.one} fails`;
  // Redis may promote a replica that lacks the write, whatever WAIT has answered.
  if (replicas !== undefined) {
    return `${severalFail(1 + Number(replicas), part)}, or a replica without them takes over`;
  }
  if (["async", "local", "off"].includes(writes)) return `${primary}, or a replica takes over`;
  if (["on", "remote_write", "remote_apply"].includes(writes)) {
    return `${primary}, and no synchronous replica has them`;
  }
  if (writes === "quorum" || writes === "LWT") return severalFail(majorityOf(n), part);
  // A row does not tell how many replicas are in the data centre of the clients.
  if (writes === "LOCAL_QUORUM") return `most ${part.several} of a data centre fail at once`;
  return severalFail(countOf(writes, [n]), part);
}

/**
 * "yes" if every read asks a replica that has the last write, "no" if it may miss them all.
 * Undefined where replicas do not vote, and where nobody told.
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
  // In a sloppy quorum only the answers of primaries are certain to overlap.
  return sloppy !== true && Math.max(r, pr) + Math.max(w, pw) > n ? "yes" : "no";
}

/** Replicas that must answer, in the data centre where that is fewest. */
function waitedFor(cluster: ClusterSettings, of: "r" | "w"): number | undefined {
  const { n, conflicts, centres, replicas } = cluster;
  const { level = of === "r" ? cluster.readLevel : cluster.writeLevel } = cluster;
  // Voters agree on each write of a linearizable keyspace.
  if (conflicts === "linearizable") return majorityOf(n);
  if (cluster[of] !== undefined) return cluster[of];
  const isSplit = Object.keys(centres ?? {}).length > 1;
  if (isSplit && replicas === undefined && /^(LOCAL|EACH)_QUORUM$/.test(level ?? "")) {
    return undefined;
  }
  return countOf(level ?? "", Object.values(replicas ?? { all: n }));
}

/** @param each replicas by data centre. */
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
