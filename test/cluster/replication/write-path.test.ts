import { describe, expect, it } from "vitest";
import { bytes, runInCluster, toSortedTexts } from "./small-cluster.ts";

// In an error, the fate "not-done" means that the write certainly had no effect, and "unknown" that
// it may have.

const QUORUM = { consistency: { level: "QUORUM" } } as const;

describe("a write", () => {
  it("reaches all replicas, and a write with its context replaces it", async () => {
    await runInCluster({}, async (cluster) => {
      const client = cluster.client();
      const first = await client.put("data", bytes("k"), bytes("a"), QUORUM);
      expect(first.answeredBy.primaries.length).toBeGreaterThanOrEqual(2);
      expect(first.answeredBy.fallbacks).toEqual([]);
      const { values, context } = await client.get("data", bytes("k"), QUORUM);
      expect(toSortedTexts(values)).toEqual(["a"]);
      await client.put("data", bytes("k"), bytes("b"), { ...QUORUM, context: context! });
      await cluster.sleep(100);
      for (const node of cluster.listPrimaries("k")) {
        expect(await cluster.readStored(node, "k")).toEqual(["b"]);
      }
      for (const node of cluster.listNonPrimaries("k"))
        expect(await cluster.readStored(node, "k")).toEqual([]);
    });
  });

  it("without a context creates a sibling; a delete with a context removes both", async () => {
    await runInCluster({}, async (cluster) => {
      const client = cluster.client();
      await client.put("data", bytes("k"), bytes("a"));
      await client.put("data", bytes("k"), bytes("b"));
      const { values, context } = await client.get("data", bytes("k"));
      expect(toSortedTexts(values)).toEqual(["a", "b"]);
      await client.delete("data", bytes("k"), { context: context! });
      expect((await client.get("data", bytes("k"))).values).toEqual([]);
    });
  });

  it("can be coordinated by any node", async () => {
    await runInCluster({}, async (cluster) => {
      for (const at of cluster.nodes.keys()) {
        const client = cluster.client({ at });
        await client.put("data", bytes(`k-${at}`), bytes(at));
        expect(toSortedTexts((await client.get("data", bytes(`k-${at}`))).values)).toEqual([at]);
      }
    });
  });

  it("with too few replicas up is rejected before anything is sent", async () => {
    await runInCluster({}, async (cluster) => {
      const [first, second] = cluster.listPrimaries("k");
      cluster.setBelievedUp(first!, false);
      cluster.setBelievedUp(second!, false);
      const { datagramsSent } = cluster;
      const put = cluster.client().put("data", bytes("k"), bytes("a"), QUORUM);
      await expect(put).rejects.toMatchObject({ code: "CLUSTER_UNAVAILABLE", fate: "not-done" });
      expect(cluster.datagramsSent).toBe(datagramsSent);
      const atLevelOne = { consistency: { count: 1 } };
      await cluster.client().put("data", bytes("k"), bytes("a"), atLevelOne);
    });
  });

  it("that times out has an unknown outcome, and is delivered later as a hint", async () => {
    await runInCluster({}, async (cluster) => {
      const [, second, third] = cluster.listPrimaries("k");
      const at = cluster.listPrimaries("k")[0]!;
      cluster.silence(second!, true);
      cluster.silence(third!, true);
      const put = cluster.client({ at }).put("data", bytes("k"), bytes("a"), {
        ...QUORUM,
        timeoutMs: 400,
      });
      await expect(put).rejects.toMatchObject({ code: "CLUSTER_TIMEOUT", fate: "unknown" });
      cluster.silence(second!, false);
      cluster.silence(third!, false);
      await cluster.sleep(5000);
      expect(await cluster.readStored(third!, "k")).toEqual(["a"]);
      expect(cluster.nodes.get(at)!.stats().hints.pending).toBe(0);
    });
  });

  it("fails as soon as too many replicas have failed to store it", async () => {
    await runInCluster({}, async (cluster) => {
      const [first, second, third] = cluster.listPrimaries("k");
      cluster.failingWrites.add(second!);
      const all = { consistency: { level: "ALL" } } as const;
      const put = cluster.client({ at: first! }).put("data", bytes("k"), bytes("a"), all);
      await expect(put).rejects.toMatchObject({
        code: "CLUSTER_QUORUM",
        fate: "unknown",
        message: expect.stringContaining("of 3"),
      });
      cluster.failingWrites.add(third!);
      const quorum = cluster.client({ at: first! }).put("data", bytes("k"), bytes("b"), QUORUM);
      await expect(quorum).rejects.toMatchObject({ code: "CLUSTER_QUORUM" });
    });
  });

  it("succeeds on other replicas when the coordinator's own disk is full", async () => {
    await runInCluster({}, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      cluster.failingWrites.add(first!);
      await cluster.client({ at: first! }).put("data", bytes("k"), bytes("a"), QUORUM);
      expect(toSortedTexts((await cluster.client().get("data", bytes("k"))).values)).toEqual(["a"]);
    });
  });

  it("that moves on from an unresponsive replica creates no duplicate sibling", async () => {
    await runInCluster({ client: { timeoutMs: 2000, attemptTimeoutMs: 2000 } }, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      const [at] = cluster.listNonPrimaries("k");
      // The first primary applies the write, but its response is lost.
      cluster.world.network.link(first!, at!).oneWayCuts++;
      await cluster.client({ at: at! }).put("data", bytes("k"), bytes("a"), QUORUM);
      cluster.world.network.link(first!, at!).oneWayCuts--;
      await cluster.sleep(5000);
      const found = await cluster.client().get("data", bytes("k"), QUORUM);
      expect(toSortedTexts(found.values)).toEqual(["a"]);
      await cluster.client().put("data", bytes("k"), bytes("b"), { context: found.context! });
      expect(toSortedTexts((await cluster.client().get("data", bytes("k"))).values)).toEqual(["b"]);
    });
  });

  it("that is retried on another node is applied only once", async () => {
    const client = {
      attemptsMax: 3,
      attemptTimeoutMs: 200,
      timeoutMs: 3000,
      route: "any",
    } as const;
    await runInCluster({ client }, async (cluster) => {
      for (let i = 0; i < 10; i++) {
        const id = `client${i + 1}`;
        const retryingClient = cluster.client();
        // For a while no response reaches the client, although its requests arrive.
        for (const node of cluster.nodes.keys()) cluster.world.network.link(node, id).oneWayCuts++;
        const put = retryingClient.put("data", bytes(`k${i}`), bytes("a"));
        await cluster.sleep(250);
        for (const node of cluster.nodes.keys()) cluster.world.network.link(node, id).oneWayCuts--;
        expect((await put).attempts).toBeGreaterThan(1);
      }
      for (let i = 0; i < 10; i++) {
        const found = await cluster.client().get("data", bytes(`k${i}`));
        expect(toSortedTexts(found.values)).toEqual(["a"]);
      }
    });
  });

  it("without a context is rejected at the sibling limit, and no sibling is lost", async () => {
    await runInCluster({ keyspace: { siblingsMax: 3 } }, async (cluster) => {
      const at = cluster.listPrimaries("k")[0]!;
      const client = cluster.client({ at });
      for (const value of ["a", "b", "c"]) await client.put("data", bytes("k"), bytes(value));
      const put = client.put("data", bytes("k"), bytes("d"));
      await expect(put).rejects.toMatchObject({ code: "CLUSTER_SIBLINGS", fate: "not-done" });
      const { values, context } = await client.get("data", bytes("k"));
      expect(toSortedTexts(values)).toEqual(["a", "b", "c"]);
      await client.put("data", bytes("k"), bytes("abc"), { context: context! });
      expect(toSortedTexts((await client.get("data", bytes("k"))).values)).toEqual(["abc"]);
    });
  });
});

describe("quorums", () => {
  it("a fallback node counts towards W in a sloppy keyspace, but never towards PW", async () => {
    await runInCluster({ keyspace: { quorum: "sloppy" } }, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      cluster.setBelievedUp(first!, false);
      const all = { consistency: { level: "ALL" } } as const;
      const { answeredBy } = await cluster.client().put("data", bytes("k"), bytes("a"), all);
      expect(answeredBy.primaries).toHaveLength(2);
      expect(answeredBy.fallbacks).toHaveLength(1);
      const primaries = { consistency: { count: 3, primaries: 3 } };
      const put = cluster.client().put("data", bytes("k"), bytes("b"), primaries);
      await expect(put).rejects.toMatchObject({
        code: "CLUSTER_UNAVAILABLE",
        message: expect.stringContaining("2 of 3 primaries"),
      });
    });
  });

  it("a strict keyspace uses no fallback nodes", async () => {
    await runInCluster({}, async (cluster) => {
      cluster.setBelievedUp(cluster.listPrimaries("k")[0]!, false);
      const all = { consistency: { level: "ALL" } } as const;
      const put = cluster.client().put("data", bytes("k"), bytes("a"), all);
      await expect(put).rejects.toMatchObject({ code: "CLUSTER_UNAVAILABLE" });
    });
  });

  it("EACH_QUORUM needs a quorum in every data centre, LOCAL_QUORUM only in one", async () => {
    await runInCluster({ nodes: { dc1: 3, dc2: 3 } }, async (cluster) => {
      cluster.setBelievedUp("n4", false);
      cluster.setBelievedUp("n5", false);
      const client = cluster.client({ dc: "dc1" });
      // Four of six nodes are up, exactly as many as QUORUM needs.
      await client.put("data", bytes("k"), bytes("a"), QUORUM);
      await client.put("data", bytes("k"), bytes("b"), { consistency: { level: "LOCAL_QUORUM" } });
      const eachQuorum = { consistency: { level: "EACH_QUORUM" } } as const;
      await expect(client.put("data", bytes("k"), bytes("c"), eachQuorum)).rejects.toMatchObject({
        code: "CLUSTER_UNAVAILABLE",
        message: expect.stringContaining("dc2: 1 of 2"),
      });
      const far = cluster.client({ dc: "dc2", at: "n6" });
      const local = { consistency: { level: "LOCAL_QUORUM" } } as const;
      await expect(far.put("data", bytes("k"), bytes("d"), local)).rejects.toMatchObject({
        code: "CLUSTER_UNAVAILABLE",
      });
    });
  });

  it("a pending replica receives writes and raises W, but is not read from", async () => {
    const pending = (): readonly string[] => ["n5"];
    await runInCluster({ nodes: { dc1: 5 }, pending }, async (cluster) => {
      const key = ["k1", "k2", "k3", "k4", "k5", "k6"].find(
        (candidate) => !cluster.listPrimaries(candidate).includes("n5"),
      )!;
      const [first, second] = cluster.listPrimaries(key);
      const client = cluster.client({ at: first! });
      await client.put("data", bytes(key), bytes("a"), QUORUM);
      await cluster.sleep(100);
      expect(await cluster.readStored("n5", key)).toEqual(["a"]);
      // Without the pending node, two replicas would be enough; with it, three of four are needed.
      cluster.failingWrites.add(second!);
      cluster.failingWrites.add("n5");
      const put = client.put("data", bytes(key), bytes("b"), QUORUM);
      await expect(put).rejects.toMatchObject({ code: "CLUSTER_QUORUM" });
      expect((await client.get("data", bytes(key), QUORUM)).answeredBy.primaries).not.toContain(
        "n5",
      );
    });
  });
});

describe("hints", () => {
  const sloppy = { keyspace: { quorum: "sloppy" } } as const;

  it("deliver missed writes to a primary, and are then removed", async () => {
    await runInCluster(sloppy, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      cluster.setBelievedUp(first!, false);
      await cluster.client().put("data", bytes("k"), bytes("a"), QUORUM);
      const listPendingCounts = (): number[] =>
        [...cluster.nodes.values()].map((node) => node.stats().hints.pending);
      await cluster.sleep(100);
      expect(listPendingCounts().reduce((a, b) => a + b)).toBe(1);
      expect(await cluster.readStored(first!, "k")).toEqual([]);
      cluster.setBelievedUp(first!, true);
      await cluster.sleep(3000);
      expect(await cluster.readStored(first!, "k")).toEqual(["a"]);
      expect(listPendingCounts()).toEqual([0, 0, 0, 0, 0]);
    });
  });

  it("survive a power loss on the node that holds them", async () => {
    await runInCluster(sloppy, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      cluster.setBelievedUp(first!, false);
      const { answeredBy } = await cluster.client().put("data", bytes("k"), bytes("a"), {
        consistency: { level: "ALL" },
      });
      const [hintHolder] = answeredBy.fallbacks;
      const machine = cluster.world.machines.get(hintHolder!)!;
      machine.losePower();
      machine.recover();
      await cluster.sleep(2000);
      expect(cluster.nodes.get(hintHolder!)!.stats().hints.pending).toBe(1);
      cluster.setBelievedUp(first!, true);
      await cluster.sleep(3000);
      expect(await cluster.readStored(first!, "k")).toEqual(["a"]);
      expect(cluster.nodes.get(hintHolder!)!.stats().hints.pending).toBe(0);
    });
  });

  it("satisfy level ANY when no primary is up", async () => {
    await runInCluster({}, async (cluster) => {
      const primaries = cluster.listPrimaries("k");
      for (const node of primaries) cluster.setBelievedUp(node, false);
      const [at] = cluster.listNonPrimaries("k");
      const any = { consistency: { level: "ANY" } } as const;
      await cluster.client({ at: at! }).put("data", bytes("k"), bytes("a"), any);
      const atLevelOne = cluster.client({ at: at! }).put("data", bytes("k"), bytes("b"), {
        consistency: { level: "ONE" },
      });
      await expect(atLevelOne).rejects.toMatchObject({ code: "CLUSTER_UNAVAILABLE" });
      for (const node of primaries) cluster.setBelievedUp(node, true);
      await cluster.sleep(4000);
      for (const node of primaries) expect(await cluster.readStored(node, "k")).toEqual(["a"]);
    });
  });
});
