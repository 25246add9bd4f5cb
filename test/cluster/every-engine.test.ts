// Takes every engine that has persistence and scans through the life of a cluster of processes.
// Reads repair replicas, so what a node holds is checked in its folder, while it is stopped.
//
// Starting a process is most of the cost. So after the first stop of the cluster, only the node
// that is killed and the node that joins are processes, and the others run in the test's process.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, test, vi } from "vitest";
import { parse, stringify } from "yaml";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import { waitForClusterReady } from "../../bench/stores/cluster/cluster-ready.ts";
import { connectCluster } from "../../bench/stores/cluster/connect-cluster.ts";
import { readNodeConfig } from "../../bench/stores/cluster/node-settings.ts";
import { findNodePid, readNodeList } from "../../bench/stores/cluster/process-cluster.ts";
import { isRunning } from "../../bench/system/data-dir.ts";
import type { RequestOptions } from "../../cluster/client/options.ts";
import type { ClusterClient } from "../../cluster/client.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import type { Capabilities } from "../../engines/engine.ts";
import { engineNames, loadEngine, openEngine } from "../../engines/registry.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { ROCKSDB_PACKAGE } from "../skips/skips.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../support/cluster.ts";
import { selectCases } from "../support/nightly.ts";
import { startNodeInProcess } from "./server/single-node.ts";

const POLLING = { timeout: 300_000, interval: 250 };
const QUORUM = { consistency: { level: "QUORUM" } } as const;
const ALL = { consistency: { level: "ALL" } } as const;
const FROM_FILE = path.relative(
  ".",
  fileURLToPath(new URL("../support/minimal-engine.ts", import.meta.url)),
);

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-engines-"));
afterAll(async () => {
  await stopAllClusters();
  // After a failure, nodes may be left that no `cluster up` supervises.
  for (const name of fs.readdirSync(root)) await clusterDown(path.join(root, name));
  fs.rmSync(root, { recursive: true, force: true });
});

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const getAddress = (dir: string, id: string): string =>
  readNodeList(dir).find((it) => it.id === id)!.address;
const readLog = (dir: string, id: string): string =>
  fs.readFileSync(path.join(dir, id, "log"), "utf8");

function readEvents(dir: string, id: string): Record<string, unknown>[] {
  return (readLog(dir, id).match(/^\{.*\}$/gm) ?? []).map((line) => JSON.parse(line));
}

/** Returns 20 keys, of which the first is as long as a key can be. */
function createKeys(prefix: string, { maxKeyBytes }: Capabilities): string[] {
  const short = Array.from({ length: 19 }, (_, i) => `${prefix}${i}`);
  return [prefix.padEnd(Math.min(maxKeyBytes, 65_405), "x"), ...short];
}

async function withClient(
  dir: string,
  use: (client: ClusterClient) => Promise<unknown>,
): Promise<void> {
  const connection = await connectCluster(getAddress(dir, "n1"), { timeoutMs: 30_000 });
  await use(connection.client).finally(() => connection.close());
}

function withAdmin<T>(
  dir: string,
  id: string,
  use: (admin: AdminClient) => Promise<T>,
): Promise<T> {
  const admin = new AdminClient(getAddress(dir, id), wallClockMs);
  return use(admin).finally(() => admin.close());
}

function write(
  dir: string,
  keys: readonly string[],
  keyspace = "data",
  options: RequestOptions = QUORUM,
): Promise<void> {
  const all = keys.map((key) => Buffer.from(key));
  return withClient(dir, (client) =>
    Promise.all(all.map((key) => client.put(keyspace, key, key, options))),
  );
}

function expectReadable(dir: string, keys: readonly string[], keyspace = "data"): Promise<void> {
  const options = keyspace === "data" ? QUORUM : {};
  return withClient(dir, async (client) => {
    const found = await Promise.all(
      keys.map((key) => client.get(keyspace, Buffer.from(key), options)),
    );
    expect(found.map(({ values }) => values.map(toText).join())).toEqual(keys);
  });
}

/** Runs `use` while these nodes of the folder run in this process, and all nodes are connected. */
async function withNodesInProcess(
  dir: string,
  ids: readonly string[],
  use: () => Promise<void>,
): Promise<void> {
  const starting = ids.map((id) => {
    const config = readNodeConfig(dir, id);
    const onEvent = (event: object) =>
      fs.appendFileSync(path.join(dir, id, "log"), `${JSON.stringify({ node: id, ...event })}\n`);
    return startNodeInProcess(config, { onEvent });
  });
  try {
    await Promise.all(starting);
    const findProblems = () => waitForClusterReady(systemTimer, readNodeList(dir), () => false);
    await vi.waitFor(async () => expect(await findProblems()).toEqual([]), POLLING);
    await use();
  } finally {
    await Promise.all(starting.map(async (node) => (await node).stop()));
  }
}

async function run(dir: string, ...args: string[]): Promise<void> {
  const { exit, err } = await cli("cluster", ...args, "--dir", dir);
  expect(exit, err).toBe(0);
}

async function kill(dir: string, id: string): Promise<void> {
  const pid = findNodePid(dir, id)!;
  process.kill(pid, "SIGKILL");
  await vi.waitFor(() => expect(isRunning(pid)).toBe(false), POLLING);
}

async function countHints(dir: string): Promise<number> {
  const all = await Promise.all(["n1", "n2"].map((id) => withAdmin(dir, id, (it) => it.status())));
  return all.reduce((sum, { pendingHints }) => sum + pendingHints, 0);
}

/** Returns those of the keys that a stopped node holds. */
async function findHeld(
  dir: string,
  engine: string,
  id: string,
  keys: readonly string[],
): Promise<string[]> {
  const store = await openEngine(engine, { dir: path.join(dir, id, "data/keyspaces/data/data") });
  const found = await store.getMany(keys.map((key) => Buffer.from(key)));
  await store.close();
  return keys.filter((_, i) => found[i] !== undefined);
}

async function checkLimits(dir: string, supports: Capabilities): Promise<void> {
  const tooLong = `${createKeys("a", supports)[0]}x`;
  for (const key of supports.minKeyBytes > 0 ? [tooLong, ""] : [tooLong]) {
    await expect(write(dir, [key])).rejects.toMatchObject({
      code: "CLUSTER_LIMIT",
      fate: "not-done",
    });
  }
  const snapshot = withAdmin(dir, "n1", (admin) => admin.snapshot("copy"));
  if (supports.checkpoint) await snapshot;
  else await expect(snapshot).rejects.toThrow("has no checkpoints");
}

async function checkHints(dir: string, keys: readonly string[]): Promise<void> {
  await kill(dir, "n3");
  await write(dir, keys);
  await expectReadable(dir, keys);
  await vi.waitFor(
    async () => expect(await countHints(dir)).toBeGreaterThanOrEqual(keys.length),
    POLLING,
  );
  await run(dir, "start", "n3");
  await vi.waitFor(async () => expect(await countHints(dir)).toBe(0), POLLING);
}

/** Removes the hints of a stopped cluster, and adds a linearizable keyspace if possible. */
function editNodes(dir: string, engine: string, hasRegisters: boolean): void {
  for (const { id } of readNodeList(dir)) {
    fs.rmSync(path.join(dir, id, "data/hints"), { recursive: true });
    const file = path.join(dir, id, "node.yaml");
    const settings = parse(fs.readFileSync(file, "utf8"));
    // A node may be restarted from another working directory.
    expect(settings.engine).toBe(engine === FROM_FILE ? path.resolve(engine) : engine);
    const registers = { name: "registers", replicas: { dc1: 3 }, conflicts: "linearizable" };
    if (hasRegisters) settings.keyspaces.push(registers);
    fs.writeFileSync(file, stringify({ ...settings, antiEntropySeconds: 5 }));
    expect(readLog(dir, id)).not.toContain("store-error");
    fs.truncateSync(path.join(dir, id, "log"));
  }
}

/** Waits until anti-entropy has found each of the 128 partitions equal on n3 and another node. */
async function waitForAntiEntropy(dir: string): Promise<void> {
  await vi.waitFor(() => {
    const equal = ["n1", "n2", "n3"]
      .flatMap((id) => readEvents(dir, id))
      .filter(({ end, node, peer }) => end === "equal" && (node === "n3" || peer === "n3"));
    expect(new Set(equal.map(({ partition }) => JSON.stringify(partition))).size).toBe(128);
  }, POLLING);
}

async function checkEngine(engine: string, supports: Capabilities): Promise<void> {
  const dir = path.join(root, path.basename(engine));
  const first = [...createKeys("a", supports), ...(supports.minKeyBytes === 0 ? [""] : [])];
  const hinted = createKeys("b", supports);
  const missed = createKeys("c", supports);
  const all = [...first, ...hinted, ...missed];
  const hasGroup = supports.durability.includes("group");
  const durability = hasGroup ? "group" : supports.durability.at(-1)!;
  const flags = ["--nodes", "3", "--engine", engine, "--durability", durability];
  const { exit, err } = await clusterUp(dir, ...flags);
  expect(exit, err).toBeUndefined();
  await checkLimits(dir, supports);
  // No write is in flight at the kill, so that only later keys have hints.
  await write(dir, first, "data", ALL);
  await checkHints(dir, hinted);

  await kill(dir, "n3");
  await write(dir, missed);
  await clusterDown(dir);
  expect(await findHeld(dir, engine, "n3", [...hinted, ...missed])).toEqual(hinted);
  editNodes(dir, engine, hasGroup);
  await run(dir, "start", "n3");
  await withNodesInProcess(dir, ["n1", "n2"], async () => {
    await waitForAntiEntropy(dir);
    await kill(dir, "n3");
    expect(await findHeld(dir, engine, "n3", all)).toEqual(all);
    await run(dir, "start", "n3");

    if (hasGroup) await write(dir, first, "registers", {});
    await run(dir, "add");
  });
  await clusterDown(dir);
  expect((await findHeld(dir, engine, "n4", all)).length).toBeGreaterThan(all.length / 2);
  await withNodesInProcess(dir, ["n1", "n2", "n3", "n4"], async () => {
    await expectReadable(dir, all);
    if (hasGroup) await expectReadable(dir, first, "registers");
  });
  for (const { id } of readNodeList(dir)) expect(readLog(dir, id)).not.toContain("store-error");
}

// The tests mostly wait for the timers of nodes. More at once would queue for the lock on ports.
vi.setConfig({ maxConcurrency: 2 });
for (const engine of [...selectCases(engineNames(), ["hashlog", "lsm", "memory"]), FROM_FILE]) {
  const { supports } = await loadEngine(engine);
  if (!supports.persistent || !supports.scan) continue;
  const name = `${engine} keeps all keys through a kill, hints, anti-entropy, a join and a restart`;
  const check = () => checkEngine(engine, supports);
  if (engine !== "rocksdb") test.concurrent(name, check);
  else test.skipIf(!fs.existsSync(ROCKSDB_PACKAGE)).concurrent(`${name} (needs rocksdb)`, check);
}

test("a durability that the engine lacks is refused before anything is created", async () => {
  const dir = path.join(root, "refused");
  const { err } = await clusterUp(dir, "--engine", "sqlite", "--durability", "memory");
  expect(err).toContain("does not support durability memory of keyspace data; use one of: os");
  expect(fs.existsSync(dir)).toBe(false);
});
