// Four scenarios in which Riak lost acknowledged writes (basho/riak_kv issue 679), run on full
// cluster nodes and named as in riak_test. Each has one correct result, and planted bugs that
// produce a different result.

import { describe, expect, test } from "vitest";
import {
  bytes,
  inCluster,
  type SmallCluster,
  type SmallOptions,
  texts,
} from "../replication/small-cluster.ts";

const KEY = "k";
const GRACE_MS = 2000;
const options: SmallOptions = {
  keyspace: { quorum: "sloppy", requestMemory: 0 },
  client: { timeoutMs: 500 },
};
const reaping: SmallOptions = {
  ...options,
  antiEntropy: { graceMs: GRACE_MS, intervalMs: 1500, confirmMs: 100 },
};

/**
 * Writes through node `at`, with the context of a preceding read unless `isBlind` is set. An
 * undefined value deletes the key.
 */
async function write(
  cluster: SmallCluster,
  at: string,
  value: string | undefined,
  isBlind = false,
): Promise<void> {
  const client = cluster.client({ at });
  const how = { consistency: { count: 2 } };
  // A blind write skips the read, because read repair would restore the lost data.
  const context = isBlind ? undefined : (await client.get("data", bytes(KEY), how)).context;
  const seen = context === undefined ? how : { ...how, context };
  if (value === undefined) await client.delete("data", bytes(KEY), seen);
  else await client.put("data", bytes(KEY), bytes(value), seen);
}

/** Returns the merged values of all replicas. */
async function answer(cluster: SmallCluster): Promise<string[]> {
  const how = { consistency: { level: "ALL" }, mode: { repair: "blocking" } } as const;
  return texts((await cluster.client().get("data", bytes(KEY), how)).values);
}

type Script = (cluster: SmallCluster) => Promise<string[]>;

async function play(script: Script, of: SmallOptions): Promise<string[]> {
  let found: string[] = [];
  await inCluster(of, async (cluster) => {
    found = await script(cluster);
  });
  return found;
}

/** A coordinator loses its version counter, and could reuse an old number for the next write. */
const dataloss: Script = async (cluster) => {
  const [coordinator] = cluster.primariesOf(KEY);
  await write(cluster, coordinator!, "phil", true);
  await write(cluster, coordinator!, "bob", true);
  cluster.world.machines.get(coordinator!)!.loseDisk();
  await cluster.restore(coordinator!);
  await write(cluster, coordinator!, "jon", true);
  return answer(cluster);
};

/**
 * Like `dataloss`, with fallback nodes (`fb`). The hints delivered to the node that lost the key do
 * not show how high its counter was.
 */
const datalossFb2: Script = async (cluster) => {
  const [p1, p2] = cluster.primariesOf(KEY) as [string, string];
  const [f1, f2, f3] = cluster.othersOf(KEY) as [string, string, string];
  const away = (...nodes: string[]): void => {
    for (const node of [p1, p2, f1, f2, f3]) cluster.believe(node, !nodes.includes(node));
  };
  // A fallback node keeps its hints while it is cut off.
  away(p2, f2, f3);
  await write(cluster, p1, "one");
  cluster.silence(f1, true);
  away(p2, f1, f3);
  await write(cluster, p1, "two");
  await write(cluster, p1, "three");
  cluster.silence(f2, true);
  away(p1, f1, f2);
  await write(cluster, p2, "other", true);
  await cluster.lose(p1, KEY);
  away(f1, f2);
  await cluster.sleep(1500);
  cluster.silence(f1, false);
  away(f2);
  await cluster.sleep(1500);
  const { context } = await cluster.client({ at: p2 }).get("data", bytes(KEY), {
    consistency: { count: 1 },
  });
  await cluster.client({ at: p1 }).put("data", bytes(KEY), bytes("acknowledged"), {
    consistency: { count: 2 },
    context: context!,
  });
  cluster.silence(f2, false);
  away();
  await cluster.sleep(3000);
  return answer(cluster);
};

/** A primary misses a delete, and the fallback node that has the tombstone restarts last. */
const tombstone: Script = async (cluster) => {
  const [coordinator, , primary] = cluster.primariesOf(KEY) as [string, string, string];
  for (const value of ["one", "two", "three"]) await write(cluster, coordinator, value);
  cluster.kill(primary);
  await write(cluster, coordinator, undefined);
  const fallback = await standInOf(cluster);
  cluster.kill(fallback);
  await cluster.sleep(3 * GRACE_MS);
  await cluster.restore(primary);
  await cluster.sleep(3 * GRACE_MS);
  await write(cluster, coordinator, "jon", true);
  await cluster.restore(fallback);
  await cluster.sleep(2 * GRACE_MS);
  return answer(cluster);
};

/**
 * A primary has the tombstone, and is down for long enough that the other replicas could remove it.
 */
const tombstone2: Script = async (cluster) => {
  const [coordinator, , primary] = cluster.primariesOf(KEY) as [string, string, string];
  for (const value of ["one", "two", "three"]) await write(cluster, coordinator, value);
  await write(cluster, coordinator, undefined);
  await cluster.sleep(100);
  cluster.kill(primary);
  await cluster.sleep(5 * GRACE_MS);
  await write(cluster, coordinator, "jon", true);
  await cluster.restore(primary);
  await cluster.sleep(2 * GRACE_MS);
  return answer(cluster);
};

/** Returns the node that holds the key without being one of its primaries. */
async function standInOf(cluster: SmallCluster): Promise<string> {
  for (const node of cluster.othersOf(KEY)) {
    const set = await cluster.nodes.get(node)!.held("data", bytes(KEY));
    if (set !== undefined) return node;
  }
  throw new Error("no fallback node holds the key");
}

const two = { ...options, keyspace: { ...options.keyspace, replicas: { dc1: 2 } } };

describe.each<[string, Script, SmallOptions, string[], string[][]]>([
  ["kv679_dataloss", dataloss, options, ["bob", "jon", "phil"], [["no-epochs"]]],
  [
    "kv679_dataloss_fb2",
    datalossFb2,
    two,
    ["acknowledged", "three"],
    [["no-epochs"], ["merge-keeps-epoch"]],
  ],
  ["kv679_tombstone", tombstone, reaping, ["jon"], [["reap-asks-replicas-alone", "no-epochs"]]],
  ["kv679_tombstone2", tombstone2, reaping, ["jon"], [["reap-after-time", "no-epochs"]]],
])("%s", (_, script, of, right, mistakes) => {
  test(`ends with ${right.join(", ")}`, async () => {
    expect(await play(script, of)).toEqual(right);
  });

  test.each(mistakes.map((planted) => [planted.join(" and "), planted] as const))(
    "gives a different result with the planted bug %s",
    async (_name, planted) => {
      expect(await play(script, { ...of, planted })).not.toEqual(right);
    },
  );
});
