// Old files meet a cluster that has gone on, or has been restored, in virtual time. The scenario
// `backups` combines the common cases; these are the ones that it does not draw.

import { describe, expect, test } from "vitest";
import {
  type Files,
  readFolder,
  restoreMachine,
} from "../../../cluster/simulation/backups/disks.ts";
import { putFile } from "../../../engines/storage/file-tree.ts";
import { bytes, type SmallCluster } from "../replication/small-cluster.ts";
import {
  ALL,
  copyStopped,
  GRACE_MS,
  getMachine,
  NODES,
  put,
  REBUILD_MS,
  read,
  restore,
  run,
  stop,
} from "./small-rollback.ts";

const ENGINE_DIR = "/node/keyspaces/data/data";

const readDisk = (cluster: SmallCluster, node: string) => getMachine(cluster, node).disk.files();

async function takeRound(cluster: SmallCluster, name: string, id: number): Promise<void> {
  for (const node of NODES) cluster.nodes.get(node)!.snapshots.prepare(name, id);
  for (const node of NODES) await cluster.nodes.get(node)!.snapshot(name, { id, nodes: NODES });
}

/** Stops all nodes, changes their disks, and starts them again. */
async function changeStopped(cluster: SmallCluster, change: (node: string) => void) {
  for (const node of NODES) await stop(cluster, node);
  for (const node of NODES) change(node);
  for (const node of NODES) await cluster.restart(node);
  await cluster.sleep(2 * REBUILD_MS);
}

function restoreWithAll(cluster: SmallCluster, node: string, name = "monday"): void {
  const { keyspace, world } = cluster;
  const machine = getMachine(cluster, node);
  const wallMs = machine.wallClock.readMs(world.scheduler.nowUs);
  restoreMachine(machine, { name, keyspace, wallMs, extent: "cluster" });
}

function removeFiles(cluster: SmallCluster, node: string, pattern: RegExp): void {
  const kept = [...readDisk(cluster, node)].filter(([name]) => !pattern.test(name));
  getMachine(cluster, node).disk.wipe(new Map(kept));
}

const listUnrestored = (cluster: SmallCluster) =>
  NODES.map((node) => cluster.nodes.get(node)!.findProblems().unrestored.join());

async function deleteForGood(cluster: SmallCluster): Promise<void> {
  await cluster.client().delete("data", bytes("k"), ALL);
  await cluster.sleep(4 * GRACE_MS);
}

describe("the files of an engine", () => {
  test.each(["stop", "kill"] as const)("are noticed if overwritten after a %s", (ending) =>
    run({}, async (cluster, rollbacks) => {
      await put(cluster.client(), "k", "v", ALL);
      await stop(cluster, "n3");
      const older = readFolder(readDisk(cluster, "n3"), ENGINE_DIR);
      await cluster.restart("n3");
      await deleteForGood(cluster);
      if (ending === "stop") await stop(cluster, "n3");
      else cluster.kill("n3");
      // The seal and the marker stay in place, and so does the journal of the index.
      const { disk } = getMachine(cluster, "n3");
      const files = disk.mount();
      const isData = (name: string) => !/^(?:NODE-STAMP|ENGINE|LOCK)/.test(name);
      for (const name of files.listSync(ENGINE_DIR).filter(isData)) {
        files.removeSync(`${ENGINE_DIR}/${name}`);
      }
      for (const [name, content] of older) {
        if (isData(name)) putFile(files, `${ENGINE_DIR}/${name}`, content);
      }
      disk.kill();
      await cluster.restart("n3");
      await cluster.sleep(REBUILD_MS);
      expect(rollbacks).toEqual(["n3 data"]);
      expect(await read(cluster.client(), "k", ALL)).toEqual([]);
    }),
  );

  test("stay in use if they were merely copied, or their seal is damaged", () =>
    run({}, async (cluster, rollbacks) => {
      await put(cluster.client(), "k", "v", ALL);
      await cluster.sleep(2000);
      await changeStopped(cluster, (node) => {
        const { disk } = getMachine(cluster, node);
        disk.wipe(disk.files());
        const slot = { n1: 0, n2: 1 }[node];
        if (slot !== undefined)
          expect(disk.flip(`${ENGINE_DIR}/NODE-STAMP.${slot}`, 20, 1)).toBe(true);
      });
      expect(rollbacks).toEqual([]);
    }));
});

describe("a restore of the cluster", () => {
  test.each(["n2", "n3"])("is not undone by an empty node that hears %s last", (late) =>
    run({}, async (cluster) => {
      await takeRound(cluster, "monday", 2);
      await put(cluster.client(), "k", "undone", ALL);
      await changeStopped(cluster, (node) => node !== "n3" && restoreWithAll(cluster, node));
      getMachine(cluster, "n1").loseDisk();
      cluster.silence(late, true);
      await cluster.restart("n1");
      await cluster.sleep(1500);
      cluster.silence(late, false);
      await cluster.sleep(2 * REBUILD_MS);
      for (const node of ["n1", "n2"]) expect(await cluster.readStored(node, "k")).toEqual([]);
      expect(listUnrestored(cluster)).toEqual(["n3", "n3", ""]);
    }),
  );

  test("keeps a node apart that was restored from another round", () =>
    run({}, async (cluster) => {
      await put(cluster.client(), "k", "v", ALL);
      await takeRound(cluster, "sunday", 2);
      await deleteForGood(cluster);
      await takeRound(cluster, "monday", 3);
      await changeStopped(cluster, (node) => {
        restoreWithAll(cluster, node, node === "n3" ? "sunday" : "monday");
      });
      expect(await cluster.readStored("n1", "k")).toEqual([]);
      expect(listUnrestored(cluster)).not.toEqual(["", "", ""]);
    }));

  test("makes a copy go back that has no generation, as that of an earlier release", () =>
    run({}, async (cluster, rollbacks) => {
      await takeRound(cluster, "monday", 2);
      await put(cluster.client(), "k", "undone", ALL);
      await changeStopped(cluster, (node) => {
        removeFiles(cluster, node, /GENERATION/);
        getMachine(cluster, node).copyDisk();
        restoreWithAll(cluster, node);
      });
      await restore(cluster, "n3");
      await cluster.sleep(2 * REBUILD_MS);
      expect(rollbacks).toContain("n3 data");
      expect(await read(cluster.client(), "k", ALL)).toEqual([]);
    }));

  test("of a copy of the cluster takes no data from the original, which has gone on", () =>
    run({}, async (cluster, rollbacks) => {
      await takeRound(cluster, "monday", 2);
      const originals = new Map<string, Files>();
      await changeStopped(cluster, (node) => {
        originals.set(node, readDisk(cluster, node));
        restoreWithAll(cluster, node);
      });
      await changeStopped(cluster, (node) => {
        getMachine(cluster, node).copyDisk();
        getMachine(cluster, node).disk.wipe(originals.get(node));
      });
      await put(cluster.client(), "k", "v", ALL);
      await changeStopped(
        cluster,
        (node) => node === "n1" && getMachine(cluster, node).restoreDisk(),
      );
      expect(rollbacks).toEqual([]);
      expect(await cluster.readStored("n2", "k")).toEqual(["v"]);
      expect(listUnrestored(cluster)).toEqual(["n2,n3", "", ""]);
    }));

  test("is not undone by a missed node of a release without stamps", () =>
    run({}, async (cluster) => {
      await takeRound(cluster, "monday", 2);
      await put(cluster.client(), "k", "undone", ALL);
      await changeStopped(cluster, (node) => {
        removeFiles(cluster, node, /\/peers\/|STAMP/);
        if (node !== "n3") restoreWithAll(cluster, node);
      });
      expect(await cluster.readStored("n1", "k")).toEqual([]);
      expect(listUnrestored(cluster)).toEqual(["n3", "n3", ""]);
    }));

  test("includes an upgraded node that knows only the replacement of a restored store", () =>
    run({}, async (cluster, rollbacks) => {
      await takeRound(cluster, "monday", 2);
      await changeStopped(cluster, (node) => restoreWithAll(cluster, node));
      for (const node of ["n1", "n3"]) {
        getMachine(cluster, node).loseDisk();
        await cluster.restart(node);
        await cluster.sleep(REBUILD_MS);
      }
      await changeStopped(
        cluster,
        (node) => node === "n3" && removeFiles(cluster, node, /GENERATION/),
      );
      expect([rollbacks, listUnrestored(cluster)]).toEqual([[], ["", "", ""]]);
    }));

  test("is undone by copies on all nodes, after which a restored copy is the older one", () =>
    run({}, async (cluster) => {
      await put(cluster.client(), "k", "v", ALL);
      await takeRound(cluster, "monday", 2);
      await put(cluster.client(), "later", "v", ALL);
      const copies = new Map<string, Files>();
      await changeStopped(cluster, (node) => {
        copies.set(node, readDisk(cluster, node));
        restoreWithAll(cluster, node);
      });
      await copyStopped(cluster, "n3");
      // Clocks are up to a second apart.
      await cluster.sleep(2000);
      await changeStopped(cluster, (node) => {
        getMachine(cluster, node).disk.wipe(copies.get(node));
        removeFiles(cluster, node, /\/peers\//);
      });
      await deleteForGood(cluster);
      await restore(cluster, "n3");
      await cluster.sleep(2 * REBUILD_MS);
      const values = ["k", "later"].map((key) => read(cluster.client(), key, ALL));
      expect(await Promise.all(values)).toEqual([[], ["v"]]);
    }));
});

test("a requested repair finds records that the index wrongly lists", () =>
  run({}, async (cluster) => {
    const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
    for (const key of keys) await put(cluster.client(), key, "v", ALL);
    for (const key of keys) await cluster.loseKey("n3", key);
    cluster.nodes.get("n3")!.repair();
    await cluster.sleep(2 * REBUILD_MS);
    for (const key of keys) expect(await cluster.readStored("n3", key)).toEqual(["v"]);
  }));

test("the last node of a ring uses its snapshot", () =>
  run({ nodes: { dc1: 2 }, keyspace: { replicas: { dc1: 2 } } }, async (cluster) => {
    await put(cluster.client(), "k", "v");
    await cluster.nodes.get("n1")!.changeRing({ leave: ["n2"], force: true });
    await cluster.sleep(2 * REBUILD_MS);
    await cluster.nodes.get("n1")!.snapshot("monday");
    for (const node of ["n1", "n2"]) await stop(cluster, node);
    const options = { name: "monday", keyspace: cluster.keyspace, wallMs: 1 };
    restoreMachine(getMachine(cluster, "n1"), { ...options, extent: "alone" });
    await cluster.restart("n1");
    await cluster.sleep(REBUILD_MS);
    expect(await cluster.readStored("n1", "k")).toEqual(["v"]);
  }));

test("a snapshot is refused while the ring changes", () =>
  run({ nodes: { dc1: 4 } }, async (cluster) => {
    const node = cluster.nodes.get("n1")!;
    node.snapshots.prepare("early", 2);
    await node.changeRing({ leave: ["n4"] });
    await expect(node.snapshot("during")).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
    await cluster.sleep(REBUILD_MS);
    const early = node.snapshot("early", { id: 2, nodes: NODES });
    await expect(early).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
    await node.snapshot("after");
    expect(node.listSnapshots()).toEqual(["after"]);
  }));
