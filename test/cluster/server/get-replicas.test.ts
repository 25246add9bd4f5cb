// Runs `get --replicas` against four nodes in the test's process. The tests share the cluster, and
// the last ones stop a node.

import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { inspectKey } from "../../../cluster/inspection/inspect-key.ts";
import type { KeyReport } from "../../../cluster/inspection/key-report.ts";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import type { Engine } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { reservePortRange } from "../../support/free-port.ts";
import { createClientRuntime, startSingleNode } from "./single-node.ts";

const IDS = ["n1", "n2", "n3", "n4"];
const MODES = ["dvv", "vector-clock", "lww", "linearizable"];
const TOKEN = "token-of-a-writer";
const PATIENCE = { timeout: 30_000 };
const nodes = new Map<string, NodeProcess>();
/** The engine of each keyspace on each node, by its folder. */
const engines = new Map<string, Engine>();
let dir = "";
let ports: Awaited<ReturnType<typeof reservePortRange>>;

const getAddress = (id: string): string => `127.0.0.1:${ports.first + IDS.indexOf(id)}`;
const run = (...args: string[]) => cli(...args, "--cluster", IDS.map(getAddress).join());
const listStates = (report: KeyReport): string => report.replicas.map((it) => it.state).join(" ");

async function inspect(key: string, keyspace = "dvv"): Promise<KeyReport & { exit: number }> {
  const { out, exit } = await run("get", key, "--replicas", "--json", "--keyspace", keyspace);
  return { ...JSON.parse(out), exit };
}

/** Writes a key, and waits until all replicas have it. */
async function put(key: string, value: string, keyspace = "dvv"): Promise<KeyReport> {
  await expect
    .poll(() => run("put", key, value, "--keyspace", keyspace), PATIENCE)
    .toMatchObject({ exit: 0 });
  const read = async () => listStates(await inspect(key, keyspace));
  await expect.poll(read, PATIENCE).toBe("current current current");
  return inspect(key, keyspace);
}

function getEngine(id: string, keyspace = "dvv"): Engine {
  const prefix = path.join(dir, id, "keyspaces", keyspace, "data");
  return engines.get(prefix)!;
}

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-replicas-"));
  ports = await reservePortRange();
  const tokens = path.join(dir, "tokens");
  fs.writeFileSync(tokens, `${TOKEN} write\ntoken-of-an-admin admin\n`);
  vi.stubEnv("RINGBENCH_TOKEN", TOKEN);
  const replicas = { dc1: 3 };
  const keyspaces = [
    ...MODES.map((conflicts) => ({ name: conflicts, conflicts, replicas })),
    { name: "sloppy", quorum: "sloppy", replicas },
  ];
  const memory = await loadEngine("memory");
  const open: typeof memory.open = async (options) => {
    const engine = await memory.open(options);
    engines.set(options.dir, engine);
    return engine;
  };
  const founders = IDS.map((id) => ({ id, address: getAddress(id) }));
  const starts = founders.map(async ({ id, address }) => {
    const settings = { id, listen: address, nodes: founders, keyspaces, tokens };
    const engine = { ...memory, open };
    nodes.set(
      id,
      await startSingleNode(path.join(dir, id), settings, undefined, undefined, engine),
    );
  });
  await Promise.all(starts);
}, 60_000);

afterAll(async () => {
  vi.unstubAllEnvs();
  await Promise.all([...nodes.values()].map((node) => node.stop()));
  await ports.release();
  fs.rmSync(dir, { recursive: true, force: true });
});

test.each(MODES)(
  "in %s, a replica that lacks a key stays behind",
  async (keyspace) => {
    // A new node counts as rebuilding until it has heard from the other replicas.
    const missing = { exit: 1, values: [], context: null };
    await expect.poll(() => inspect("k", keyspace), PATIENCE).toMatchObject(missing);
    const { replicas, values } = await put("k", "secret", keyspace);
    expect(values).toEqual(["secret"]);
    await getEngine(replicas[2]!.node, keyspace).delete(Buffer.from("k"));
    const countRequests = () =>
      [...nodes.values()].map(({ node }) => node.getActivity()!.clientRequests);
    const before = countRequests();
    expect(listStates(await inspect("k", keyspace))).toBe("current current behind");
    const options = { addresses: [getAddress("n1")], token: TOKEN, key: "k", keyspace };
    const hidden = await inspectKey(createClientRuntime("page"), { ...options, omitsValues: true });
    expect(listStates(hidden)).toBe("current current behind");
    expect(hidden).toMatchObject({ exists: true, values: [] });
    expect(hidden.replicas[0]!.versions[0]).not.toHaveProperty("value");
    expect(countRequests()).toEqual(before);
    const request = { keyspace, key: Buffer.from("k"), omitsValues: true };
    const { record } = await nodes.get(replicas[0]!.node)!.node.inspectKey(request);
    expect(Buffer.from(record).includes("secret")).toBe(false);

    await run("delete", "k", "--keyspace", keyspace);
    const deleted = await inspect("k", keyspace);
    expect(deleted).toMatchObject({ exit: 1, exists: false });
    expect(deleted.notes[0]).toMatch(/^The key is deleted/);
  },
  60_000,
);

test("a read at ALL repairs a stale replica, and has the same values and context", async () => {
  const { replicas, values, context } = await put("stale", "v");
  await getEngine(replicas[0]!.node).delete(Buffer.from("stale"));
  const { out } = await run("get", "stale", "--consistency", "ALL", "--json");
  expect(JSON.parse(out)).toMatchObject({ values, context });
  const read = async () => listStates(await inspect("stale"));
  await expect.poll(read, PATIENCE).toBe("current current current");
}, 60_000);

test("the table escapes control characters, and shortens long values", async () => {
  const key = "a\u001b[2J\nb";
  await put(key, `\u009b\u202e${"x".repeat(500)}`);
  const { out } = await run("get", key, "--replicas");
  expect(out).toMatch(/^"a\\u001b\[2J\\nb" in keyspace dvv/);
  expect(out).toMatch(
    /^n\d +dc1 +primary +current +n\d:1 +n\d:1 +"\\u009b\\u202ex+"\.\.\. 505 B$/m,
  );
  expect(out).toMatch(/^[ -~\n]*$/);
  expect(Math.max(...out.split("\n").map((line) => line.length))).toBeLessThanOrEqual(100);
}, 60_000);

test("a write in flight does not make a replica stale", async () => {
  const { node } = nodes.get((await put("busy", "v")).replicas[1]!.node)!;
  const copy = await node.inspectKey({
    keyspace: "dvv",
    key: Buffer.from("-"),
    omitsValues: false,
  });
  const spy = vi.spyOn(node, "inspectKey").mockResolvedValueOnce(copy);
  onTestFinished(() => spy.mockRestore());
  expect(listStates(await inspect("busy"))).toBe("current current current");
  expect(spy).toHaveBeenCalledTimes(2);
}, 60_000);

test("a replica that cannot read the key is unreadable", async () => {
  const { node } = (await put("damaged", "v")).replicas[0]!;
  await getEngine(node).put(Buffer.from("damaged"), Buffer.from([0, 255, 255]));
  const report = await inspect("damaged");
  expect(listStates(report)).toBe("unreadable current current");
  expect(report.notCompared).toEqual([node]);
}, 60_000);

test("the newest ring counts, even if the first address has an older one", async () => {
  const { node } = nodes.get("n2")!;
  const copy = await node.inspectKey({
    keyspace: "dvv",
    key: Buffer.from("-"),
    omitsValues: false,
  });
  const { ownership } = node;
  const epoch = ownership.epoch + 3;
  const spies = [
    vi.spyOn(node, "ownership", "get").mockReturnValue({ ...ownership, epoch }),
    vi.spyOn(node, "inspectKey").mockResolvedValue({ ...copy, epoch }),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const { out } = await cli("get", "-", "--replicas", "--cluster", getAddress("n1"));
  expect(out).toContain(
    `ring of epoch ${ownership.epoch}; these are the replicas of epoch ${epoch}`,
  );
});

test("a node that may have lost its data is rebuilding until it hears from a replica", async () => {
  const founders = [4, 5].map((i) => ({ id: `m${i}`, address: `127.0.0.1:${ports.first + i}` }));
  const { id, address } = founders[0]!;
  const keyspaces = [{ name: "data", replicas: { dc1: 2 } }];
  const settings = { id, listen: address, nodes: founders, keyspaces };
  const alone = await startSingleNode(path.join(dir, id), settings);
  onTestFinished(() => alone.stop());
  const { out, exit } = await cli("get", "k", "--replicas", "--cluster", address);
  expect(exit).toBe(2);
  expect(out).toMatch(/^m4 +dc1 +primary +rebuilding/m);
}, 60_000);

test("wrong flags, keyspaces, keys and tokens are errors", async () => {
  const expectError = async (pattern: RegExp, ...args: string[]) => {
    const { exit, out, err } = await run("get", "--replicas", ...args);
    expect({ out, isError: exit >= 64 }).toEqual({ out: "", isError: true });
    expect(err).toMatch(pattern);
  };
  await expectError(/leave out --consistency/, "k", "--consistency", "ALL");
  await expectError(/unknown keyspace "none": use one of dvv/, "k", "--keyspace", "none");
  await expectError(/CLUSTER_LIMIT/, "k".repeat(70_000));
  vi.stubEnv("RINGBENCH_TOKEN", "wrong");
  onTestFinished(() => void vi.stubEnv("RINGBENCH_TOKEN", TOKEN));
  await expectError(/CLUSTER_REFUSED.*unknown token/, "k");
});

test("--schema describes the document of --replicas, in either order", async () => {
  expect((await cli("get", "--schema", "--replicas")).out).toContain('"standIns"');
  expect((await cli("get", "--schema")).out).not.toContain('"standIns"');
});

/** Returns the report of a key of which n1 is a replica. */
async function findKeyOfN1(keyspace: string): Promise<KeyReport> {
  for (let i = 0; ; i++) {
    const report = await inspect(`key${i}`, keyspace);
    if (report.replicas.some(({ node }) => node === "n1")) return report;
  }
}

const findN1 = ({ replicas }: KeyReport) => replicas.find(({ node }) => node === "n1");

test("a stopped replica is unreachable, and other nodes hold its hints", async () => {
  await nodes.get("n1")!.stop();
  nodes.delete("n1");
  const missing = await findKeyOfN1("sloppy");
  expect(missing).toMatchObject({ exit: 2, notCompared: ["n1"] });
  expect(findN1(missing)?.state).toBe("unreachable");
  const write = async (keyspace: string) => {
    const coordinator = missing.replicas.find(({ node }) => node !== "n1")!.node;
    await cli(
      "put",
      missing.key,
      "v",
      "--keyspace",
      keyspace,
      "--cluster",
      getAddress(coordinator),
    );
    return inspect(missing.key, keyspace);
  };
  const standIn = { standsInFor: ["n1"], hintsFor: ["n1"], versions: [{ value: "v" }] };
  await expect
    .poll(() => write("sloppy"), PATIENCE)
    .toMatchObject({ exit: 0, standIns: [standIn] });
  const listHints = async () => (await write("dvv")).replicas.flatMap(({ hintsFor }) => hintsFor);
  await expect.poll(listHints, PATIENCE).toContain("n1");
}, 90_000);

test("a starting node is unreachable", async () => {
  const server = new Server();
  onTestFinished(() => server.forceShutdown());
  const insecure = ServerCredentials.createInsecure();
  await new Promise((resolve) => server.bindAsync(getAddress("n1"), insecure, resolve));
  const starting = { state: "unreachable", reason: "it is still starting" };
  const report = await findKeyOfN1("dvv");
  expect(findN1(report)).toMatchObject(starting);
  expect(report.notes).toContain("n1 could not be compared, and may hold something newer.");
}, 60_000);

test("a frozen first address does not hang the command", async () => {
  const { key } = await findKeyOfN1("dvv");
  const sockets: net.Socket[] = [];
  const server = net.createServer((socket) => sockets.push(socket));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await new Promise<void>((resolve) => server.listen(ports.first, "127.0.0.1", resolve));
  expect(findN1(await inspect(key))).toMatchObject({ reason: "it did not respond within 3 s" });
}, 60_000);
