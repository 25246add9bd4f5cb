// Four scenarios in which Riak lost acknowledged writes (basho/riak_kv issue 679), run on full
// cluster nodes and named as in riak_test. Each has one correct result, and planted bugs that
// produce a different result.

import { describe, expect, test } from "vitest";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  type SmallClusterOptions,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const KEY = "k";
const GRACE_MS = 2000;
/** `requestMemory: 0` keeps no request ids of overwritten writes for deduplication. */
const options: SmallClusterOptions = {
  keyspace: { quorum: "sloppy", requestMemory: 0 },
  client: { timeoutMs: 500 },
};
const reaping: SmallClusterOptions = {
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
  const requestOptions = { consistency: { count: 2 } };
  // A blind write skips the read, because read repair would restore the lost data.
  const context = isBlind
    ? undefined
    : (await client.get("data", bytes(KEY), requestOptions)).context;
  const writeOptions = context === undefined ? requestOptions : { ...requestOptions, context };
  if (value === undefined) await client.delete("data", bytes(KEY), writeOptions);
  else await client.put("data", bytes(KEY), bytes(value), writeOptions);
}

/** Returns the merged values of all replicas. */
async function readAllReplicas(cluster: SmallCluster): Promise<string[]> {
  const requestOptions = { consistency: { level: "ALL" }, mode: { repair: "blocking" } } as const;
  return toSortedTexts((await cluster.client().get("data", bytes(KEY), requestOptions)).values);
}

type Script = (cluster: SmallCluster) => Promise<string[]>;

async function runScript(script: Script, clusterOptions: SmallClusterOptions): Promise<string[]> {
  let found: string[] = [];
  await runInCluster(clusterOptions, async (cluster) => {
    found = await script(cluster);
  });
  return found;
}

/** A coordinator loses its version counter, and could reuse an old number for the next write. */
const dataloss: Script = async (cluster) => {
  const [coordinator] = cluster.listPrimaries(KEY);
  await write(cluster, coordinator!, "phil", true);
  await write(cluster, coordinator!, "bob", true);
  cluster.world.machines.get(coordinator!)!.loseDisk();
  await cluster.restart(coordinator!);
  await write(cluster, coordinator!, "jon", true);
  return readAllReplicas(cluster);
};

/**
 * Like `dataloss`, with fallback nodes (`fb`). The hints delivered to the node that lost the key do
 * not show how high its counter was.
 */
const datalossFb2: Script = async (cluster) => {
  const [p1, p2] = cluster.listPrimaries(KEY) as [string, string];
  const [f1, f2, f3] = cluster.listNonPrimaries(KEY) as [string, string, string];
  const setDownNodes = (...nodes: string[]): void => {
    for (const node of [p1, p2, f1, f2, f3]) cluster.setBelievedUp(node, !nodes.includes(node));
  };
  // A fallback node keeps its hints while it is cut off.
  setDownNodes(p2, f2, f3);
  await write(cluster, p1, "one");
  cluster.silence(f1, true);
  setDownNodes(p2, f1, f3);
  await write(cluster, p1, "two");
  await write(cluster, p1, "three");
  cluster.silence(f2, true);
  setDownNodes(p1, f1, f2);
  await write(cluster, p2, "other", true);
  await cluster.loseKey(p1, KEY);
  setDownNodes(f1, f2);
  await cluster.sleep(1500);
  cluster.silence(f1, false);
  setDownNodes(f2);
  await cluster.sleep(1500);
  const { context } = await cluster.client({ at: p2 }).get("data", bytes(KEY), {
    consistency: { count: 1 },
  });
  await cluster.client({ at: p1 }).put("data", bytes(KEY), bytes("acknowledged"), {
    consistency: { count: 2 },
    context: context!,
  });
  cluster.silence(f2, false);
  setDownNodes();
  await cluster.sleep(3000);
  return readAllReplicas(cluster);
};

/** A primary misses a delete, and the fallback node that has the tombstone restarts last. */
const tombstone: Script = async (cluster) => {
  const [coordinator, , primary] = cluster.listPrimaries(KEY) as [string, string, string];
  for (const value of ["one", "two", "three"]) await write(cluster, coordinator, value);
  cluster.kill(primary);
  await write(cluster, coordinator, undefined);
  const fallback = await findFallbackNode(cluster);
  cluster.kill(fallback);
  await cluster.sleep(3 * GRACE_MS);
  await cluster.restart(primary);
  await cluster.sleep(3 * GRACE_MS);
  await write(cluster, coordinator, "jon", true);
  await cluster.restart(fallback);
  await cluster.sleep(2 * GRACE_MS);
  return readAllReplicas(cluster);
};

/**
 * A primary has the tombstone, and is down for long enough that the other replicas could remove it.
 */
const tombstone2: Script = async (cluster) => {
  const [coordinator, , primary] = cluster.listPrimaries(KEY) as [string, string, string];
  for (const value of ["one", "two", "three"]) await write(cluster, coordinator, value);
  await write(cluster, coordinator, undefined);
  await cluster.sleep(100);
  cluster.kill(primary);
  await cluster.sleep(5 * GRACE_MS);
  await write(cluster, coordinator, "jon", true);
  await cluster.restart(primary);
  await cluster.sleep(2 * GRACE_MS);
  return readAllReplicas(cluster);
};

/** Returns the node that holds the key without being one of its primaries. */
async function findFallbackNode(cluster: SmallCluster): Promise<string> {
  for (const node of cluster.listNonPrimaries(KEY)) {
    const set = await cluster.nodes.get(node)!.held("data", bytes(KEY));
    if (set !== undefined) return node;
  }
  throw new Error("no fallback node holds the key");
}

const twoReplicas = { ...options, keyspace: { ...options.keyspace, replicas: { dc1: 2 } } };

// The planted bugs:
//  - no-epochs: a replica that lost its data keeps its actor id, and reuses counter values.
//  - merge-keeps-epoch: a replica reuses its older actor epoch from the client's context.
//  - reap-asks-replicas-alone: a tombstone is removed without consulting the fallback nodes.
//  - reap-after-time: a tombstone is removed after the grace period, without consulting any node.
describe.each<[string, Script, SmallClusterOptions, string[], string[][]]>([
  ["kv679_dataloss", dataloss, options, ["bob", "jon", "phil"], [["no-epochs"]]],
  [
    "kv679_dataloss_fb2",
    datalossFb2,
    twoReplicas,
    ["acknowledged", "three"],
    [["no-epochs"], ["merge-keeps-epoch"]],
  ],
  ["kv679_tombstone", tombstone, reaping, ["jon"], [["reap-asks-replicas-alone", "no-epochs"]]],
  ["kv679_tombstone2", tombstone2, reaping, ["jon"], [["reap-after-time", "no-epochs"]]],
])("%s", (_, script, clusterOptions, expected, bugSets) => {
  test(`ends with ${expected.join(", ")}`, async () => {
    expect(await runScript(script, clusterOptions)).toEqual(expected);
  });

  test.each(bugSets.map((planted) => [planted.join(" and "), planted] as const))(
    "gives a different result with the planted bug %s",
    async (_name, planted) => {
      expect(await runScript(script, { ...clusterOptions, planted })).not.toEqual(expected);
    },
  );
});
