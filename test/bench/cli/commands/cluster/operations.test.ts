// Operates real nodes: with a full disk, with TLS, with a memory budget, and across restarts.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { findNodePid } from "../../../../../bench/stores/cluster/process-cluster.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../../../../support/cluster.ts";
import { cli } from "../../run-cli.ts";
import { POLLING, writeKeys } from "./operator.ts";

let root = "";
let dir = "";

beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-operations-"));
  dir = path.join(root, "cluster");
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopAllClusters();
  fs.rmSync(root, { recursive: true, force: true });
});

const run = (...args: string[]) => cli(...args, "--dir", dir);
const getSettingsPath = (id: string) => path.join(dir, id, "node.yaml");

/**
 * Returns the flags for an engine whose puts fail on a node while the file `full-ID` exists, and
 * which appends the cache size of each store to the file `caches`.
 */
function useProbedEngine(): string[] {
  const errors = JSON.stringify(path.resolve("engines/errors.ts"));
  const changes = `{ async open(options) {
    const [fs, { EngineError }] = [await import("node:fs"), await import(${errors})];
    const root = ${JSON.stringify(root)};
    const node = /cluster.(n\\d)/.exec(options.dir)?.[1];
    if (node) fs.appendFileSync(root + "/caches", options.cacheBytes + "\\n");
    const engine = await memoryModule.open(options);
    const put = engine.put.bind(engine);
    engine.put = (key, value) => {
      if (fs.existsSync(root + "/full-" + node)) throw new EngineError("ENGINE_NO_SPACE", "full");
      return put(key, value);
    };
    return engine;
  } }`;
  return ["--engine", writeEngineVariant(root, "probed", changes)];
}

test("a node serves although it cannot write its log", async () => {
  await clusterUp(dir, "--nodes", "1");
  await clusterDown(dir);
  const output = fs.existsSync("/dev/full") ? fs.openSync("/dev/full", "w") : "pipe";
  const args = [path.resolve("bench/cli/main.ts"), "node", "--config", "node.yaml"];
  const stdio = ["ignore", output, output] as const;
  const node = spawn(process.execPath, args, { cwd: path.join(dir, "n1"), stdio: [...stdio] });
  for (const stream of [node.stdout, node.stderr]) stream?.destroy();
  if (typeof output === "number") fs.closeSync(output);
  const exited = once(node, "exit");
  try {
    const isSettled = async () => node.exitCode !== null || (await run("put", "k", "v")).exit === 0;
    await expect.poll(isSettled, POLLING).toBe(true);
    expect((await run("get", "k")).out).toBe("v\n");
  } finally {
    node.kill();
  }
  expect(await exited).toEqual([0, null]);
});

test("the headlines name a node that cannot write, and `repair --wait` refills it", async () => {
  vi.stubEnv("RINGBENCH_NODE_HINTS", "false");
  const { page, address } = await clusterUp(dir, ...useProbedEngine());
  const readHeadline = async () => (await run("cluster", "status")).out.split("\n")[0];
  fs.writeFileSync(path.join(root, "full-n3"), "");
  await writeKeys(address);
  const writeAndRead = async (read: () => Promise<unknown>) => {
    await run("put", "k", "v");
    return read();
  };
  await expect
    .poll(() => writeAndRead(readHeadline), POLLING)
    .toContain("DEGRADED, 3 of 3 nodes up, n3 cannot write");
  await expect
    .poll(() => writeAndRead(async () => (await fetch(`${page}view.json`)).text()), POLLING)
    .toContain("but n3 cannot write");
  const readReplicas = async () => (await run("get", "key10", "--replicas")).out;
  expect((await readReplicas()).match(/of-key10/g)).toHaveLength(2);

  fs.rmSync(path.join(root, "full-n3"));
  const repair = await run("cluster", "repair", "--wait");
  expect(repair.out, repair.err).toContain("n3 has repaired its replicas");
  expect((await readReplicas()).match(/of-key10/g)).toHaveLength(3);
  await expect.poll(readHeadline, POLLING).not.toContain("DEGRADED");
});

test("`repair --wait` names a replica that dies meanwhile", async () => {
  const { address, nodes } = await clusterUp(dir);
  await writeKeys(address);
  process.kill(findNodePid(dir, "n3")!, "SIGKILL");
  const { exit, out } = await cli("cluster", "repair", "--wait", "--cluster", nodes[0]!.address);
  expect({ exit, out }).toMatchObject({
    exit: 2,
    out: expect.stringContaining("does not reach n3"),
  });
});

test("the stores of a node share `--node-cache-bytes`", async () => {
  await clusterUp(dir, "--nodes", "1", "--node-cache-bytes", "32MiB", ...useProbedEngine());
  const lines = fs.readFileSync(path.join(root, "caches"), "utf8").trim().split("\n");
  expect(lines.map((bytes) => Number(bytes) / 2 ** 20).sort((a, b) => a - b)).toEqual([
    2, 2, 2, 26,
  ]);
});

test("the page keeps its port, and `status` prints it", async () => {
  const { page } = await clusterUp(dir, "--nodes", "1");
  expect((await run("cluster", "status")).out).toContain(`page: ${page}\n`);
  await clusterDown(dir);
  // Another process may have taken the port meanwhile.
  const isTaken = await fetch(page!).then(Boolean, () => false);
  expect((await clusterUp(dir)).page === page || isTaken).toBe(true);
});

test("a cluster with TLS becomes ready", async () => {
  await clusterUp(dir, "--nodes", "2");
  await clusterDown(dir);
  const certs = path.join(root, "certs");
  await cli("certs", "cluster", "--nodes", "n1,n2", "--clients", "alice", "--dir", certs);
  const listFiles = (name: string) => ["ca", name, `${name}-key`].map((it) => `${certs}/${it}.pem`);
  for (const id of ["n1", "n2"]) {
    const [ca, cert, key] = listFiles(id);
    fs.appendFileSync(getSettingsPath(id), `tls: ${JSON.stringify({ ca, cert, key })}\n`);
  }
  const { exit, err, address } = await clusterUp(dir);
  expect(exit, err).toBeUndefined();
  expect(findNodePid(dir, "n2")).toBeDefined();
  const tls = ["--cluster", address, "--tls", listFiles("alice").join()];
  expect(await cli("put", "k", "v", "--consistency", "ALL", ...tls)).toMatchObject({ exit: 0 });
});
