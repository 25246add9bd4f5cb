// Prepares the folder of a stopped cluster in which every node has all keys, and clones it.
//
// Steps:
//  1. Found the cluster, write one key, and stop.
//  2. Write that key's record, with other keys and values, straight into an engine. This is done
//     once for all checkouts, and is many times faster than requests.
//  3. Give each node those tables, and let it index them. So the index, the stamps and all other
//     files are ones that the checkout has written itself.
//
// All nodes are cloned together after a clean stop, so none of them has gone back in time.

import assert from "node:assert";
import fs from "node:fs";
import path from "node:path";
import { removeOnExit } from "../../bench/system/process/reaper.ts";
import { type DataShape, encodeLedgerKey, Ledger } from "./ledger.ts";
import { FOUNDERS, GROUP_KEYSPACE, NodeGroup, type NodeGroupOptions } from "./node-group.ts";
import { waitUntilServersIdle } from "./server-cpu.ts";
import { sleepSeconds } from "./waiting.ts";

const INDEXING_SECONDS_MAX = 3600;
const KEYS_PER_YIELD = 4096;

/** Creates the cluster in `options.dir`, and its tables in `tablesDir`, unless they exist. */
export async function prepareDataSet(
  options: NodeGroupOptions,
  shape: DataShape,
  tablesDir: string,
): Promise<void> {
  await createOnce(options.dir, async (dir) => {
    const group = new NodeGroup({ ...options, dir });
    const ledger = new Ledger(shape, 0);
    const value = ledger.createValue(0);
    await group.startFounders();
    const { client } = await group.connect();
    await client.put(GROUP_KEYSPACE, encodeLedgerKey(0), value, { consistency: { level: "ALL" } });
    await group.close("SIGTERM");
    const open = (dir: string) => options.modules.openEngine("lsm", { dir, durability: "os" });
    await createOnce(tablesDir, async (dir) => {
      const source = await open(group.getStoreDir("n1", "data"));
      const record = Buffer.from((await source.get(encodeLedgerKey(0)))!);
      await source.close();
      const valueOffset = record.indexOf(value);
      assert(valueOffset >= 0, "a record must contain its value");
      const engine = await open(dir);
      for (let index = 0; index < shape.keys; index++) {
        record.set(ledger.createValue(0), valueOffset);
        await engine.put(encodeLedgerKey(index), record);
        if (index % KEYS_PER_YIELD === 0) await sleepSeconds(0);
      }
      await engine.compact();
      await engine.close();
    });
    for (const id of FOUNDERS) {
      fs.rmSync(group.getStoreDir(id, "index"), { recursive: true });
      cloneFolder(tablesDir, group.getStoreDir(id, "data"));
    }
    await startLoadedFounders(group);
    await group.close("SIGTERM");
  });
}

/** Resolves when the nodes have their indexes, and nothing left to do. */
export async function startLoadedFounders(group: NodeGroup): Promise<void> {
  await group.startFounders();
  await group.waitUntilCaughtUp("n1", INDEXING_SECONDS_MAX);
  await group.waitUntilRepairsEnd();
  await waitUntilServersIdle();
}

/**
 * A node would rebuild the index of a copied folder. This copy is exact, so it is made to look as
 * if an earlier release had just closed it (cluster/repair/index/folder.ts).
 */
export function keepClonedIndexes(group: NodeGroup): void {
  for (const id of FOUNDERS) {
    const dir = group.getStoreDir(id, "index");
    fs.rmSync(path.join(dir, "CLOSED"), { force: true });
    fs.utimesSync(path.join(dir, "TREES"), 0, 0);
  }
}

/** Replaces the folder `to`. Tables never change, so the clone shares them. */
export function cloneFolder(from: string, to: string): void {
  fs.rmSync(to, { recursive: true, force: true });
  fs.mkdirSync(to, { recursive: true });
  for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
    const paths = [path.join(from, entry.name), path.join(to, entry.name)] as const;
    if (entry.isDirectory()) cloneFolder(...paths);
    else if (entry.name.endsWith(".sst")) fs.linkSync(...paths);
    else fs.copyFileSync(...paths);
  }
}

/** The folder appears only when it is complete, so an interrupted load is never reused. */
async function createOnce(dir: string, fill: (partialDir: string) => Promise<void>): Promise<void> {
  if (fs.existsSync(dir)) return;
  const partialDir = `${dir}.partial`;
  fs.rmSync(partialDir, { recursive: true, force: true });
  const release = removeOnExit({ kind: "folder", path: partialDir, parents: [] });
  await fill(partialDir);
  fs.renameSync(partialDir, dir);
  release();
}
