// A node's disk is copied and later put back, in a small cluster in virtual time.

import { describe, expect, test } from "vitest";
import { VOTE_COUNT_KEY } from "../../../cluster/consensus/vote-log.ts";
import { decodeContext } from "../../../cluster/versioning/codec.ts";
import { bytes } from "../replication/small-cluster.ts";
import {
  ALL,
  copyStopped,
  GRACE_MS,
  getMachine,
  NODES,
  ONE,
  put,
  REBUILD_MS,
  read,
  restore,
  run,
  stop,
} from "./small-rollback.ts";

describe("a restored node", () => {
  test.each([
    ["stopped", true],
    ["running", true],
    ["stopped", false],
    ["running", false],
  ])("loses no write after a copy while it was %s (anti-entropy: %s)", (state, repairs) => {
    const options = repairs ? {} : { withoutAntiEntropy: "n3" };
    return run(options, async (cluster, rollbacks) => {
      const client = cluster.client({ at: "n3" });
      await put(client, "k", "1", ALL);
      if (state === "stopped") await copyStopped(cluster, "n3");
      else getMachine(cluster, "n3").copyDisk();
      await cluster.sleep(1500);
      await put(client, "k", "2", ALL);
      await cluster.sleep(100);
      await restore(cluster, "n3");
      expect(rollbacks).toEqual(["n3 data"]);
      await put(client, "k", "3", ALL);
      await cluster.sleep(REBUILD_MS);
      for (const node of ["n1", "n2"]) {
        expect(await cluster.readStored(node, "k")).toEqual(["1", "2", "3"]);
      }
      expect(await read(client, "k", ALL)).toEqual(["1", "2", "3"]);
    });
  });

  /** Returns the values of a key that n3 writes after a restore, while it reaches no other node. */
  async function writeAloneAfterRestore(planted: readonly string[]): Promise<string[]> {
    let values: string[] = [];
    await run({ planted }, async (cluster, rollbacks) => {
      const client = cluster.client({ at: "n3" });
      const { context } = await put(client, "k", "deleted", { ...ALL, wantsValues: true });
      await put(client, "k", "old", ALL);
      await copyStopped(cluster, "n3");
      await client.delete("data", bytes("k"), { ...ALL, context });
      await put(client, "k", "forgotten", ALL);
      for (const node of ["n1", "n2"]) await stop(cluster, node);
      await restore(cluster, "n3");
      await cluster.sleep(1500);
      await put(client, "k", "before a kill", ONE);
      cluster.kill("n3");
      await cluster.restart("n3");
      await cluster.sleep(1500);
      await put(client, "k", "after a kill", ONE);
      expect(rollbacks).toEqual([]);
      for (const node of ["n1", "n2"]) await cluster.restart(node);
      await cluster.sleep(2 * REBUILD_MS);
      expect(rollbacks).toEqual(["n3 data"]);
      values = await cluster.readStored("n1", "k");
    });
    return values;
  }

  test("keeps the writes that it acknowledged before any peer responded", async () => {
    // The empty value is the tombstone.
    const values = ["", "after a kill", "before a kill", "forgotten", "old"];
    expect(await writeAloneAfterRestore([])).toEqual(values);
  });

  test.each(["epochs-unconfirmed", "later-writes-dropped"])("loses one with %s", async (bug) => {
    expect(await writeAloneAfterRestore([bug])).not.toContain("before a kill");
  });

  test.each([
    { planted: [], values: [] },
    { planted: ["rollback-unnoticed"], values: ["v"] },
  ])("has $values of a key whose tombstone is gone, with $planted", ({ planted, values }) =>
    run({ planted }, async (cluster) => {
      const client = cluster.client();
      await put(client, "k", "v", ALL);
      getMachine(cluster, "n3").copyDisk();
      await client.delete("data", bytes("k"), ALL);
      await cluster.sleep(4 * GRACE_MS);
      expect(cluster.sumStored().records).toBe(0);
      await restore(cluster, "n3");
      await cluster.sleep(REBUILD_MS);
      expect(await read(client, "k", ALL)).toEqual(values);
    }),
  );

  test.each([
    { planted: [], values: [] },
    { planted: ["rollback-checked-late"], values: ["v"] },
  ])("gives $values to a peer that has yet to reply, with $planted", ({ planted, values }) =>
    run({ planted }, async (cluster) => {
      const client = cluster.client({ at: "n3" });
      await put(client, "k", "v", ALL);
      getMachine(cluster, "n3").copyDisk();
      await client.delete("data", bytes("k"), ALL);
      await cluster.sleep(4 * GRACE_MS);
      cluster.silence("n3", true);
      await restore(cluster, "n3");
      await cluster.sleep(1400);
      // The stamp grows at most once a second, so the next write causes no offer.
      await put(cluster.client({ at: "n3" }), "other", "v", ONE);
      await cluster.sleep(100);
      cluster.silence("n3", false);
      // The write sends all versions of the key, before the next offer of the stamp is due.
      await put(client, "k", "later", ONE);
      await cluster.sleep(REBUILD_MS);
      expect(await cluster.readStored("n1", "k")).toEqual(["later", ...values]);
    }),
  );

  test.each(["n1", "n3"])("casts no vote that ignores one it lost, proposed by %s", (at) =>
    run({ keyspace: { conflicts: "linearizable" } }, async (cluster, rollbacks) => {
      await put(cluster.client({ at }), "k", "old");
      await cluster.sleep(2000);
      cluster.silence("n2", true);
      getMachine(cluster, "n3").copyDisk();
      await put(cluster.client({ at }), "k", "new");
      cluster.silence("n2", false);
      await restore(cluster, "n3");
      expect(rollbacks).toEqual(["n3 data"]);
      await cluster.sleep(REBUILD_MS);
      cluster.silence("n1", true);
      expect(await read(cluster.client({ at: "n2" }), "k")).toEqual(["new"]);
    }),
  );

  test("is noticed even if it has since started more often than its peers know", () =>
    run({}, async (cluster, rollbacks) => {
      await copyStopped(cluster, "n3");
      cluster.silence("n3", true);
      await restore(cluster, "n3");
      for (let i = 0; i < 20; i++) {
        cluster.kill("n3");
        await cluster.restart("n3");
      }
      cluster.silence("n3", false);
      await cluster.sleep(2000);
      expect(rollbacks).toEqual(["n3 data"]);
    }));

  test("is noticed if the copy is of a disk that has since been replaced", () =>
    run({}, async (cluster, rollbacks) => {
      await put(cluster.client(), "k", "v", ALL);
      getMachine(cluster, "n3").copyDisk();
      getMachine(cluster, "n3").loseDisk();
      await cluster.restart("n3");
      await cluster.sleep(REBUILD_MS);
      expect(rollbacks).toEqual([]);
      await restore(cluster, "n3");
      expect(rollbacks).toEqual(["n3 data", "n3 plan"]);
    }));

  test("keeps a store of which no other node has a copy", () =>
    run({ keyspace: { replicas: { dc1: 1 } } }, async (cluster, rollbacks) => {
      const [node] = cluster.listPrimaries("k");
      await put(cluster.client(), "k", "v");
      await copyStopped(cluster, node!);
      await restore(cluster, node!);
      expect(rollbacks).toEqual([`${node} data`]);
      expect(await read(cluster.client(), "k")).toEqual(["v"]);
    }));

  test("gives no deleted key back while another replica is complete", () =>
    run({}, async (cluster, rollbacks) => {
      const client = cluster.client();
      await put(client, "k", "v", ALL);
      for (const node of ["n2", "n3"]) getMachine(cluster, node).copyDisk();
      await client.delete("data", bytes("k"), ALL);
      await cluster.sleep(4 * GRACE_MS);
      for (const node of ["n2", "n3"]) await restore(cluster, node);
      await cluster.sleep(2 * REBUILD_MS);
      expect(rollbacks).toEqual(["n2 data", "n3 data"]);
      expect(await read(client, "k", ALL)).toEqual([]);
    }));

  test("falls back on its old data if no replica is complete", () =>
    run({ nodes: { dc1: 4 } }, async (cluster, rollbacks) => {
      const client = cluster.client();
      const restored = cluster.listPrimaries("k");
      const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
      const deleted = keys.find((key) =>
        cluster.listPrimaries(key).some((id) => !restored.includes(id)),
      )!;
      for (const key of ["k", deleted]) await put(client, key, "v", ALL);
      for (const node of restored) getMachine(cluster, node).copyDisk();
      for (const key of keys.filter((key) => key !== deleted)) await put(client, key, "v", ALL);
      await client.delete("data", bytes(deleted), ALL);
      await cluster.sleep(4 * GRACE_MS);
      for (const node of restored) getMachine(cluster, node).restoreDisk();
      for (const node of restored) await cluster.restart(node);
      await cluster.sleep(2 * REBUILD_MS);
      expect(rollbacks).toHaveLength(3);
      expect([await read(client, "k", ALL), await read(client, deleted, ALL)]).toEqual([["v"], []]);
    }));

  test("takes no writes from a run before the copy, in which a member was down", () =>
    run({}, async (cluster, rollbacks) => {
      cluster.kill("n1");
      await stop(cluster, "n3");
      await cluster.restart("n3");
      await cluster.sleep(1500);
      await put(cluster.client({ at: "n3" }), "k", "v");
      await cluster.sleep(100);
      await copyStopped(cluster, "n3");
      await cluster.restart("n1");
      await cluster.sleep(REBUILD_MS);
      await cluster.client().delete("data", bytes("k"), ALL);
      await cluster.sleep(4 * GRACE_MS);
      await restore(cluster, "n3");
      await cluster.sleep(REBUILD_MS);
      expect(rollbacks).toEqual(["n3 data"]);
      expect(await read(cluster.client(), "k", ALL)).toEqual([]);
    }));
});

describe("a node that was not restored", () => {
  test.each(["dvv", "linearizable"] as const)("recovers from power cuts of all (%s)", (conflicts) =>
    run({ keyspace: { conflicts } }, async (cluster, rollbacks) => {
      const client = cluster.client();
      for (let i = 0; i < 20; i++) {
        await put(client, `k${i}`, "v");
        void put(client, "in flight", "v").catch(() => {});
        await cluster.sleep(i / 4);
        for (const node of NODES) getMachine(cluster, node).losePower();
        for (const node of NODES) getMachine(cluster, node).recover();
        await cluster.sleep(1100);
        expect(await read(client, `k${i}`)).toEqual(["v"]);
      }
      expect(rollbacks).toEqual([]);
    }),
  );

  test.each(["group", "os"] as const)(
    "adds nothing to clocks in clean restarts at %s",
    (durability) =>
      run({ keyspace: { durability } }, async (cluster) => {
        const client = cluster.client({ at: "n3" });
        let context: Uint8Array | undefined;
        for (let i = 0; i < 30; i++) {
          ({ context } = await put(client, "k", "v", { context, wantsValues: true }));
          await put(client, `new${i}`, "v");
          await stop(cluster, "n3");
          await cluster.restart("n3");
        }
        expect(decodeContext(context!).entries).toMatchObject([{ node: "n3", counter: 30 }]);
      }),
  );

  test("keeps its votes if an earlier release has removed their count", () =>
    run({ keyspace: { conflicts: "linearizable" } }, async (cluster, rollbacks) => {
      await put(cluster.client(), "k", "v");
      await cluster.sleep(2000);
      await cluster.engines.get("n3 /node/keyspaces/data/data")!.delete(VOTE_COUNT_KEY);
      await stop(cluster, "n3");
      await cluster.restart("n3");
      await cluster.sleep(2000);
      expect(rollbacks).toEqual([]);
    }));

  test("compares its replicas after a kill that no peer has noticed", () =>
    run({}, async (cluster) => {
      await put(cluster.client(), "k", "v", ALL);
      await cluster.loseKey("n3", "k");
      getMachine(cluster, "n3").kill();
      getMachine(cluster, "n3").recover();
      await cluster.sleep(REBUILD_MS);
      expect(await cluster.readStored("n3", "k")).toEqual(["v"]);
    }));

  test("compares its replicas after a ring change", () =>
    run({ nodes: { dc1: 4 }, storesHints: false }, async (cluster) => {
      await cluster.nodes.get("n1")!.changeRing({ leave: ["n4"] });
      while (cluster.nodes.get("n2")!.ownership.step !== "switch") await cluster.sleep(1);
      // Writes of this step are not part of the transfer.
      cluster.failingWrites.add("n2");
      const client = cluster.client({ at: "n1", attemptsMax: 8 });
      await put(client, "k", "v", ONE);
      await cluster.sleep(20);
      expect(await cluster.readStored("n2", "k")).toEqual([]);
      cluster.failingWrites.clear();
      await cluster.sleep(REBUILD_MS);
      expect(await cluster.readStored("n2", "k")).toEqual(["v"]);
    }));
});

test("no tombstone is removed while a member would not notice a restore to before the delete", () =>
  run({}, async (cluster) => {
    const client = cluster.client();
    const [, second, third] = cluster.listPrimaries("k");
    await put(client, "k", "v", ALL);
    await cluster.sleep(2000);
    const link = cluster.world.network.link(second!, third!);
    link.oneWayCuts++;
    const reaper = cluster.client({ at: cluster.listPrimaries("k")[0]! });
    await reaper.delete("data", bytes("k"), ALL);
    await cluster.sleep(6 * GRACE_MS);
    expect(cluster.sumStored().records).toBe(3);
    link.oneWayCuts--;
    await cluster.sleep(6 * GRACE_MS);
    expect(cluster.sumStored().records).toBe(0);
  }));
