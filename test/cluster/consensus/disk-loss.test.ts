// Scripted disk losses: when a replacement disk may vote, and how it recovers the lost records. A
// failed request returns its error code, followed by "not-done" if it had no effect.

import { describe, expect, test } from "vitest";
import { SmallCluster } from "./small-cluster.ts";

const NODES = ["n1", "n2", "n3"];
const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);
const seed = 3;

async function writeKeys(cluster: SmallCluster, value: string, keys = KEYS): Promise<void> {
  for (const key of keys) expect(await cluster.put("n1", key, `${value}-${key}`)).toBe("done");
}

describe("after a disk loss", () => {
  test("the replacement is refilled, so all disks can be lost one after another", async () => {
    // More keys than fit in one page of a key listing.
    const keys = Array.from({ length: 150 }, (_, i) => `k${i}`);
    const world = await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await writeKeys(cluster, "a", keys);
      for (const node of [...NODES, ...NODES]) {
        cluster.getMachine(node).loseDisk();
        await cluster.sleep(100);
        await cluster.restart(node);
        await cluster.waitUntil(
          `${node} has recovered all keys`,
          () => cluster.getRegisters(node).isComplete,
        );
      }
      for (const key of keys) expect(await cluster.get("n2", key)).toBe(`a-${key}`);
    });
    // The probe counts how often a replacement disk finished recovering all the keys of one peer.
    expect(world.probes.marks()["consensus walked a peer"]).toBeGreaterThanOrEqual(12);
  });

  test("the new disk forms no majority with a voter that missed the write", async () => {
    // Without the recovery walk, the new disk recovers a key only when that key is requested.
    const options = { seed, nodes: NODES, hasRecoveryWalk: false };
    const script = async (cluster: SmallCluster): Promise<void> => {
      await writeKeys(cluster, "a");
      cluster.getMachine("n3").kill();
      await writeKeys(cluster, "b");
      cluster.getMachine("n1").loseDisk();
      await cluster.sleep(10);
      await cluster.restart("n3");
      await cluster.restart("n1");
      // n1 registers its new disk with both peers, and recovers k0 because of this read.
      expect(await cluster.get("n1", "k0")).toBe("b-k0");
      cluster.getMachine("n2").kill();
      // n2 is now down, and it is the only node that has the last writes of the other keys.
      for (const key of KEYS.slice(1, 4)) {
        expect(await cluster.get("n3", key)).toBe("CLUSTER_TIMEOUT not-done");
      }
      expect(await cluster.get("n3", "k0")).toBe("b-k0");
      await cluster.restart("n2");
      for (const key of KEYS) expect(await cluster.get("n3", key)).toBe(`b-${key}`);
    };
    await SmallCluster.run(options, script);
    // With this planted bug, a voter that lost its disk votes again immediately.
    const runWithBug = SmallCluster.run({ ...options, planted: "consensus-amnesia-votes" }, script);
    await expect(runWithBug).rejects.toThrow("a-k1");
  });

  test("the new disk does not finish recovery while a listed key is unavailable", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await writeKeys(cluster, "a");
      cluster.getMachine("n3").kill();
      expect(await cluster.put("n1", "k0", "b")).toBe("done");
      expect(await cluster.put("n1", "only", "c")).toBe("done");
      cluster.getMachine("n1").loseDisk();
      await cluster.sleep(10);
      await cluster.restart("n3");
      await cluster.restart("n1");
      // The probe counts how often a peer registered a disk as the replacement of an earlier one.
      const countRegistrations = () =>
        cluster.world.probes.marks()["consensus disk after another"] ?? 0;
      await cluster.waitUntil(
        "both peers have registered the new disk of n1",
        () => countRegistrations() === 2,
      );
      // n2 lists its keys, but n1 also needs n3 to recover them.
      cluster.getMachine("n3").kill();
      await cluster.sleep(4000);
      cluster.getMachine("n2").kill();
      // n2's key listing remains valid until n1 requests a new listing.
      await cluster.sleep(4000);
      await cluster.restart("n3");
      await cluster.sleep(4000);
      expect(await cluster.get("n3", "only")).toBe("CLUSTER_TIMEOUT not-done");
      expect(await cluster.get("n3", "k0")).toBe("CLUSTER_TIMEOUT not-done");
      await cluster.restart("n2");
      await cluster.waitUntil(
        "n1 has recovered all keys",
        () => cluster.getRegisters("n1").isComplete,
      );
      cluster.getMachine("n2").kill();
      expect(await cluster.get("n3", "only")).toBe("c");
      expect(await cluster.get("n3", "k0")).toBe("b");
    });
  });

  test("of a majority, keys become unavailable and never read as empty", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await writeKeys(cluster, "a");
      for (const node of ["n1", "n2"]) cluster.getMachine(node).loseDisk();
      await cluster.sleep(10);
      for (const node of ["n1", "n2"]) await cluster.restart(node);
      for (const node of NODES) {
        expect(await cluster.get(node, "k1")).toBe("CLUSTER_TIMEOUT not-done");
        expect(await cluster.put(node, "k1", "b")).toBe("CLUSTER_TIMEOUT not-done");
      }
      expect(cluster.getRegisters("n1").isComplete).toBe(false);
    });
  });

  test("a refilled node votes on new keys without consulting other voters", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      await writeKeys(cluster, "a");
      cluster.getMachine("n1").loseDisk();
      await cluster.sleep(10);
      await cluster.restart("n1");
      await cluster.waitUntil(
        "n1 has recovered all keys",
        () => cluster.getRegisters("n1").isComplete,
      );
      cluster.getMachine("n2").kill();
      expect(await cluster.put("n1", "new", "x")).toBe("done");
      cluster.getMachine("n3").kill();
      cluster.getMachine("n1").kill();
      for (const node of ["n1", "n3"]) await cluster.restart(node);
      expect(await cluster.get("n3", "new")).toBe("x");
    });
  });

  test("on two of five voters at once, all keys stay available", async () => {
    const nodes = ["n1", "n2", "n3", "n4", "n5"];
    await SmallCluster.run({ seed, nodes }, async (cluster) => {
      await writeKeys(cluster, "a");
      for (const node of ["n1", "n4"]) cluster.getMachine(node).loseDisk();
      await cluster.sleep(10);
      for (const node of ["n1", "n4"]) await cluster.restart(node);
      for (const key of KEYS) expect(await cluster.get("n1", key)).toBe(`a-${key}`);
      await cluster.sleep(3000);
      // Neither new disk may rely on the other's key listing to cover the keys that it lost.
      for (const node of ["n1", "n4"]) expect(cluster.getRegisters(node).isComplete).toBe(false);
      for (const node of ["n2", "n5"]) expect(cluster.getRegisters(node).isComplete).toBe(true);
      cluster.getMachine("n2").kill();
      cluster.getMachine("n3").kill();
      for (const key of KEYS) expect(await cluster.get("n5", key)).toBe(`a-${key}`);
    });
  });
});

describe("a new cluster", () => {
  test("starts voting once all nodes have been up, and then needs only a majority", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      for (const node of NODES) cluster.getMachine(node).loseDisk();
      for (const node of ["n1", "n2"]) await cluster.restart(node);
      expect(await cluster.put("n1", "k", "a")).toBe("CLUSTER_TIMEOUT not-done");
      await cluster.restart("n3");
      expect(await cluster.put("n1", "k", "a")).toBe("done");
      cluster.getMachine("n3").kill();
      cluster.getMachine("n1").kill();
      await cluster.restart("n1");
      expect(await cluster.get("n1", "k")).toBe("a");
    });
  });

  test("with a single node serves requests, and survives a power loss", async () => {
    await SmallCluster.run({ seed, nodes: ["n1"] }, async (cluster) => {
      expect(await cluster.get("n1", "k")).toBe(null);
      expect(await cluster.put("n1", "k", "a")).toBe("done");
      cluster.getMachine("n1").losePower();
      await cluster.restart("n1");
      expect(await cluster.get("n1", "k")).toBe("a");
      expect(await cluster.put("n1", "k", null)).toBe("done");
      expect(await cluster.get("n1", "k")).toBe(null);
    });
  });
});
