// Tests which ports and folders `cluster up` uses, and that clients reach only the intended
// cluster.

import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  findNodePid,
  readSharedSettings,
} from "../../../../../bench/stores/cluster/process-cluster.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import {
  clusterDown,
  clusterUp,
  clusterUpUnreserved,
  type ProcessCluster,
  reserveClusterPorts,
  stopAllClusters,
} from "../../../../support/cluster.ts";
import { cli } from "../../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const HOST = "127.0.0.1";

let dir = "";
/** The folders of two clusters. */
let dirA = "";
let dirB = "";
const servers: net.Server[] = [];

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-up-"));
  dirA = path.join(dir, "a");
  dirB = path.join(dir, "b");
});

afterEach(async () => {
  await stopAllClusters();
  await closeServers();
  fs.rmSync(dir, { recursive: true, force: true });
});

async function closeServers(): Promise<void> {
  for (const server of servers.splice(0)) await new Promise((resolve) => server.close(resolve));
}

/** Listens on the port, unless another process does, which serves the tests equally well. */
function occupyPort(port: number): Promise<void> {
  return new Promise((resolve) => {
    const server = net.createServer().once("error", () => resolve());
    server.listen(port, HOST, () => {
      servers.push(server);
      resolve();
    });
  });
}

/** Compares fields of a command's result, and shows its error output if they differ. */
function expectResult(result: { readonly err: string }, expected: object): void {
  expect(result, result.err).toMatchObject(expected);
}

async function startCluster(folder: string, ...args: string[]): Promise<ProcessCluster> {
  const cluster = await clusterUp(folder, ...args);
  expectResult(cluster, { exit: undefined });
  return cluster;
}

function listPorts({ nodes }: Pick<ProcessCluster, "nodes">): number[] {
  return nodes.map(({ address }) => Number(address.split(":").at(-1)));
}

/** Runs `cluster up` in a child process, as a user would, until `interrupt` sends Ctrl-C. */
async function upInChildProcess(folder: string, ...args: string[]) {
  const argv = ["cluster", "up", "--engine", "memory", "--dir", folder, ...args, "--json"];
  const child = spawn(process.execPath, [MAIN, ...argv], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  const line = new Promise<string>((resolve) => child.stdout.once("data", resolve));
  const first = await Promise.race([line, ended.then((exit) => `{"exit":${exit},"nodes":[]}`)]);
  const interrupt = (): Promise<number | null> => {
    child.kill("SIGINT");
    return ended;
  };
  return { nodes: JSON.parse(String(first)).nodes as ProcessCluster["nodes"], interrupt };
}

describe("port selection", () => {
  test("fails and names the busy port if a port requested by --port is in use", async () => {
    const taken = (await reserveClusterPorts()) + 1;
    await occupyPort(taken);
    const { exit, err } = await clusterUp(dirA, "--nodes", "2", "--port", String(taken - 1));
    expect(exit, err).toBe(64);
    expect(err).toContain(`in use: ${taken};`);
    expect(fs.existsSync(dirA)).toBe(false);
  });

  test("uses the next free ports by default, even if two clusters start at once", async () => {
    await occupyPort(7101);
    const [inProcess, inChild] = await Promise.all([
      clusterUpUnreserved(dirA, "--nodes", "2"),
      upInChildProcess(dirB, "--nodes", "2"),
    ]);
    const ports = listPorts(inProcess);
    expectResult(inProcess, { exit: undefined });
    expect(Math.min(...ports)).toBeGreaterThan(7101);
    expect(inProcess.err).toContain(
      `some ports from 7101 upwards are in use: using ports ${ports.join(", ")}`,
    );
    expect(inProcess.address).toMatch(
      new RegExp(`^(.+)@${HOST}:${ports[0]},\\1@${HOST}:${ports[1]}$`),
    );
    expect(new Set([...ports, ...listPorts(inChild)]).size).toBe(4);
    expect(await inChild.interrupt()).toBe(0);
    expect(inChild.nodes.filter(({ id }) => findNodePid(dirB, id) !== undefined)).toEqual([]);
  });

  test("a test's cluster restarts, even if other clusters started while it was down", async () => {
    const { address } = await startCluster(dirA, "--nodes", "1");
    await clusterDown(dirA);
    for (const other of [
      await clusterUpUnreserved(dirB, "--nodes", "1"),
      await clusterUp(path.join(dir, "c"), "--nodes", "1"),
    ]) {
      expectResult(other, { exit: undefined });
    }
    expectResult(await clusterUp(dirA), { exit: undefined, address });
  });
});

test("--dc alone sets the number of nodes, and each node keeps the delay of --wan", async () => {
  const { nodes, err } = await clusterUp(dirA, "--dc", "eu:1,us:1", "--wan", "5ms");
  expect(nodes, err).toMatchObject([{ dc: "eu" }, { dc: "us" }]);
  for (const { id } of nodes) {
    expect(fs.readFileSync(path.join(dirA, id, "node.yaml"), "utf8")).toMatch(/^wanMs: 5$/m);
  }
  await clusterDown(dirA);
  expect(readSharedSettings(dirA).keyspaces).toMatchObject([{ durability: "group" }]);
  const again = await clusterUp(dirA, "--wan", "9ms", "--durability", "os");
  expect(again.nodes, again.err).toHaveLength(2);
  expect(readSharedSettings(dirA)).toMatchObject({ wanMs: 9, keyspaces: [{ durability: "os" }] });
});

test("cluster up rejects the folder of a store, and leaves it unchanged", async () => {
  fs.mkdirSync(dirA);
  fs.writeFileSync(path.join(dirA, "ENGINE"), "");
  const { exit, err } = await clusterUp(dirA, "--nodes", "1");
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("choose another") });
  expect(fs.readdirSync(dirA)).toEqual(["ENGINE"]);
});

test("a failed cluster up leaves no settings behind that would affect a retry", async () => {
  const port = ["--port", String(await reserveClusterPorts())];
  const unknown = await clusterUp(dirA, "--nodes", "1", "--engine", "lsmm", ...port);
  expectResult(unknown, {
    exit: 64,
    err: expect.stringContaining('unknown engine "lsmm"'),
  });
  const empty = await clusterUp(dirA, "--nodes", "1", "--engine", "null", ...port);
  expect(empty.err).toContain(
    "engine null cannot be used for cluster nodes, which require persistence and scans",
  );
  const changes = '{ open: async () => { throw new Error("the store does not open"); } }';
  const broken = ["--engine", writeEngineVariant(path.dirname(dirA), "broken", changes)];
  const { exit, err } = await clusterUp(dirA, "--nodes", "1", ...broken, ...port);
  expect(exit, err).toBe(70);
  expect(err).toContain("the store does not open");
  expect(fs.readdirSync(dirA)).toEqual([]);
  expectResult(await clusterUp(dirA, "--nodes", "1", ...port), { exit: undefined });
});

test("a cluster folder works with a relative path, and keeps its data when moved", async () => {
  const spaced = path.relative("", `${dirA} of mine`);
  const { address } = await startCluster(spaced, "--nodes", "1", "--engine", "lsm");
  expectResult(await cli("put", "k", "kept", "--cluster", address), { exit: 0 });
  // The suggested command quotes the folder name for the shell.
  const { exit, err } = await clusterUp(spaced);
  expect(exit, err).toBe(64);
  const suggestedCommand = /stop them with `ringbench (cluster down --dir .*)`/.exec(err)![1];
  const args = execFileSync("sh", ["-c", `printf '%s\\n' ${suggestedCommand}`], {
    encoding: "utf8",
  });
  expect(args).toBe(`cluster\ndown\n--dir\n${spaced}\n`);
  await clusterDown(spaced);
  fs.renameSync(spaced, dirB);
  expectResult(await clusterUp(dirB), { address });
  expectResult(await cli("get", "k", "--cluster", address), { out: "kept\n" });
  expect(fs.existsSync(spaced)).toBe(false);
});

test("a folder created before clusters had unique names still starts", async () => {
  const port = await reserveClusterPorts();
  const address = `${HOST}:${port}`;
  const nodes = [{ id: "n1", address, dc: "dc1" }];
  const settings = {
    id: "n1",
    listen: address,
    advertise: address,
    dir: path.join(dirA, "n1", "data"),
    dc: "dc1",
    cluster: "ringbench",
    engine: "memory",
    replicaCalls: "stream",
    nodes,
    keyspaces: [{ name: "data", replicas: { dc1: 1 }, durability: "os", conflicts: "dvv" }],
  };
  fs.mkdirSync(path.join(dirA, "n1"), { recursive: true });
  fs.writeFileSync(path.join(dirA, "n1", "node.yaml"), JSON.stringify(settings));
  fs.writeFileSync(path.join(dirA, "cluster.json"), JSON.stringify({ nodes }));
  expectResult(await clusterUp(dirA), { address: `ringbench@${address}` });
  expectResult(await cli("put", "k", "v", "--cluster", address), { exit: 0 });
  expect(readSharedSettings(dirA).keyspaces).toMatchObject([{ durability: "group" }]);
});

test("a cluster that reuses another cluster's address rejects that cluster's clients", async () => {
  const port = await reserveClusterPorts();
  const first = await startCluster(dirA, "--nodes", "1", "--port", String(port));
  expectResult(await cli("put", "k", "of a", "--cluster", first.address), { exit: 0 });
  await clusterDown(dirA);
  const second = await startCluster(dirB, "--nodes", "1", "--port", String(port));
  const [firstName, secondName] = [first, second].map(({ address }) => address.split("@")[0]!);
  expect(secondName).not.toBe(firstName);
  for (const args of [
    ["put", "k", "v"],
    ["get", "k"],
    ["cluster", "status"],
  ]) {
    const { exit, err } = await cli(...args, "--cluster", first.address);
    expect(exit, err).toBe(70);
    expect(err).toMatch(/^ringbench: CLUSTER_REFUSED: /);
    expect(err).toContain(`this address belongs to cluster ${secondName}, not ${firstName}: `);
  }
  // An address without a cluster name reaches whichever cluster listens there.
  expectResult(await cli("get", "k", "--cluster", `${HOST}:${port}`), { exit: 1, out: "" });
  expectResult(await cli("put", "k", "of b", "--cluster", second.address), { exit: 0 });
  // The first cluster reports that its port is in use, and keeps its name on another port.
  const { exit, err } = await clusterUp(dirA);
  expect(exit, err).toBe(64);
  expect(err).toContain(`are in use: ${port} (n1);`);
  const other = await reserveClusterPorts();
  const moved = await clusterUp(dirA, "--port", String(other));
  expectResult(moved, { address: `${firstName}@${HOST}:${other}` });
  expect(listPorts(moved)).toEqual([other]);
  expectResult(await cli("get", "k", "--cluster", moved.address), { out: "of a\n" });
});
