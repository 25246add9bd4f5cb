// Hints and the key index add a prefix to a key, and must still work for the longest key of the
// engine. The keys of a test differ only in their last byte.

import { expect, test } from "vitest";
import { bytes, runInCluster, type SmallCluster } from "./replication/small-cluster.ts";

const LIMITS = [8, 64, 1978];

/** Returns keys of every length around those at which the prefixes no longer fit. */
function createKeys(maxKeyBytes: number): string[] {
  const lengths = Array.from({ length: 10 }, (_, i) => maxKeyBytes - i).filter((n) => n > 0);
  return lengths.flatMap((length) => [..."ab"].map((last) => last.padStart(length, "x")));
}

async function putAll(cluster: SmallCluster, keys: readonly string[]): Promise<void> {
  const client = cluster.client({ at: "n1" });
  for (const key of keys) await client.put("data", bytes(key), bytes(key));
  client.close();
}

async function expectOnNode(cluster: SmallCluster, node: string, keys: readonly string[]) {
  await cluster.sleep(10_000);
  for (const key of keys) expect(await cluster.readStored(node, key)).toEqual([key]);
}

test.each(LIMITS)("hints survive a restart, with keys of up to %i bytes", async (maxKeyBytes) => {
  await runInCluster({ nodes: { dc1: 3 }, maxKeyBytes }, async (cluster) => {
    const keys = createKeys(maxKeyBytes);
    const restartHolder = async (): Promise<number> => {
      await cluster.sleep(100);
      cluster.kill("n1");
      await cluster.restart("n1");
      return cluster.nodes.get("n1")!.stats().hints.stored;
    };
    cluster.kill("n3");
    await putAll(cluster, keys);
    expect(await restartHolder()).toBe(keys.length);
    await cluster.restart("n3");
    await expectOnNode(cluster, "n3", keys);
    expect(await restartHolder()).toBe(0);
  });
});

test.each(LIMITS)("anti-entropy repairs keys of up to %i bytes", async (maxKeyBytes) => {
  const antiEntropy = { intervalMs: 2000, confirmMs: 100 };
  const options = { nodes: { dc1: 3 }, maxKeyBytes, antiEntropy, hints: { countMax: 0 } };
  await runInCluster(options, async (cluster) => {
    const keys = createKeys(maxKeyBytes);
    cluster.kill("n3");
    await putAll(cluster, keys);
    await cluster.restart("n3");
    await expectOnNode(cluster, "n3", keys);
  });
});
