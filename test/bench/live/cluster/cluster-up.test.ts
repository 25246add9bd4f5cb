// The page of `cluster up`, on three node processes. The tests run in order, on one cluster.

import fs from "node:fs";
import http from "node:http";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  clusterDown,
  clusterUp,
  type ProcessCluster,
  stopAllClusters,
} from "../../../support/cluster.ts";
import { cli } from "../../cli/run-cli.ts";

let dir = "";
let cluster: ProcessCluster;

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-page-"));
  cluster = await clusterUp(dir);
});

afterAll(async () => {
  await stopAllClusters();
  fs.rmSync(dir, { recursive: true, force: true });
});

async function readText(route: string): Promise<string> {
  const text = await (await fetch(`${cluster.page}${route}`)).text();
  return text.replace(/(<[^>]*>|\\n|\s)+/g, " ");
}

const pollView = () => expect.poll(() => readText("view.json"), { interval: 500 });

test("the page is on loopback, and refuses other hosts and methods", async () => {
  const url = cluster.page!;
  expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/);
  const response = await new Promise<http.IncomingMessage>((resolve) => {
    http.get(url, { headers: { host: "example.org" } }, resolve);
  });
  expect(response.resume().statusCode).toBe(403);
  expect((await fetch(url, { method: "POST" })).status).toBe(405);
  await pollView().toContain("All 3 nodes are up");
});

test("the hints for a killed node appear, and drain after its restart", async () => {
  process.kill(cluster.nodes[0]!.pid, "SIGKILL");
  await pollView().toContain("2 of 3 nodes are up: n1 is down");
  await cli("put", "<i>k", "secret", "--dir", dir);
  await pollView().toMatch(/Pending hints 1 without n1 .* held by n1 1 0 n[23]: 1/);
  const lookup = await readText("key.json?key=<i>k");
  expect(lookup).toMatch(/&lt;i&gt;k is at .* n1 dc1 primary unreachable/);
  expect(lookup).not.toContain("secret");
  await cli("cluster", "start", "n1", "--dir", dir);
  await pollView().toContain("Pending hints 0 on all nodes");
});

test("a node that joins is shown with the ring that has it", async () => {
  await cli("cluster", "add", "--dir", dir);
  let text = "";
  await expect.poll(async () => (text = await readText("view.json"))).not.toMatch(/ 1 127\./);
  expect(text).not.toContain("version 1, ownership epoch 1");
  await pollView().toMatch(/All 4 nodes are up .* n4 in dc1 replicates/);
});

test("the page ends with the cluster, and --no-page starts none", async () => {
  await clusterDown(dir);
  await expect(fetch(cluster.page!)).rejects.toThrow();
  const plain = await clusterUp(path.join(dir, "plain"), "--nodes", "1", "--no-page");
  expect(plain).toMatchObject({ exit: undefined, page: undefined });
});
