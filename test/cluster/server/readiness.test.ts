// Tests what probes and `cluster status --wait` learn about nodes.

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { cli, runCliWithListener } from "../../bench/cli/run-cli.ts";
import { reservePort } from "../../support/free-port.ts";
import { startSingleNode } from "./single-node.ts";

let dir = "";
let running: NodeProcess[] = [];
let warnings: string[] = [];

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-ready-"));
  running = [];
  warnings = [];
});

afterEach(async () => {
  for (const node of running) await node.stop();
  fs.rmSync(dir, { recursive: true });
});

async function start(id: string, settings: object, signal?: AbortSignal): Promise<NodeProcess> {
  const warn = (text: string) => void warnings.push(text);
  const node = await startSingleNode(path.join(dir, id), { id, ...settings }, signal, warn);
  running.push(node);
  return node;
}

const findAddress = async () => `127.0.0.1:${await reservePort()}`;

async function probe(address: string, route = "/ready"): Promise<string> {
  const response = await fetch(`http://${address}${route}`);
  return `${response.status} ${await response.text()}`;
}

test("a node that waits for its seeds is not ready", async () => {
  const readiness = await findAddress();
  const seed = await findAddress();
  const abort = new AbortController();
  const starting = start("n2", { readiness, nodes: [], seeds: [seed] }, abort.signal);
  await expect.poll(() => warnings.join()).toContain("no seed has responded");
  expect(await probe(readiness)).toMatch(/^503 .* starting/);
  abort.abort();
  await expect(starting).rejects.toMatchObject({ code: "CLUSTER_CLOSED" });
});

test("a node is ready only once it is in the ring, and says how to add it", async () => {
  const { address } = await start("n1", {});
  const readiness = await findAddress();
  const added = await start("n2", { readiness, nodes: [], seeds: [address] });
  expect(await probe(readiness)).toMatch(/^503 .* `ringbench cluster join ID`/);
  expect(warnings).toEqual([expect.stringContaining("`ringbench cluster join n2 --dc dc1`")]);
  const wait = (time: string) =>
    cli("cluster", "status", "--cluster", `${address},${added.address}`, "--wait", time);
  expect((await wait("0s")).err).toContain("n2 is not in the ring");

  expect(await cli("cluster", "join", "n2", "--cluster", address)).toMatchObject({ exit: 0 });
  expect(await wait("5min")).toMatchObject({ exit: 0 });
  expect(await probe(readiness)).toBe("200 ready\n");
  for (const route of ["/", "/metrics"]) expect(await probe(readiness, route)).toMatch(/^404 /);
});

test("the first node is ready alone, but --wait returns only when all serve", async () => {
  const first = await findAddress();
  const second = await findAddress();
  const readiness = await findAddress();
  const nodes = [first, second].map((address, i) => ({ id: `n${i + 1}`, address }));
  await start("n1", { nodes, listen: first, readiness });
  expect(await probe(readiness)).toBe("200 ready\n");
  const argv = ["cluster", "status", "--cluster", first, "--json", "--wait"];
  const { exit, err } = await cli(...argv, "0s");
  expect(exit).toBe(70);
  expect(err).toMatch(/CLUSTER_TIMEOUT: not all nodes serve after 0 s: n2 does not respond/);

  const isWaiting = Promise.withResolvers<void>();
  const waiting = runCliWithListener(() => isWaiting.resolve(), argv);
  await isWaiting.promise;
  await start("n2", { nodes, listen: second });
  expect(JSON.parse((await waiting).out).members).toMatchObject([{ isUp: true }, { isUp: true }]);
});

test("a TCP probe of a port with TLS is not logged, but a failed handshake is", async () => {
  const authority = await createAuthority("c", 0, 1);
  const own = await signCredential(authority, { name: "n1", role: "node", hosts: [] }, 0, 1);
  // The settings hold the PEM text itself, as when it comes from a variable.
  const { address } = await start("n1", { tls: { ca: authority.cert, ...own } });
  for (const text of ["", "GET / HTTP/1.1\r\n\r\n"]) {
    const socket = net.connect(Number(address.split(":")[1]), "127.0.0.1");
    await once(socket.resume().end(text), "close");
  }
  await expect.poll(() => warnings.join()).toContain("http request");
  expect(warnings).toHaveLength(1);
});
