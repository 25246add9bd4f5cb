// The status page and Prometheus metrics of a node, as seen by a browser and a scraper.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { renderClusterDocument } from "../../../bench/live/cluster/document.ts";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { connect } from "../../../cluster/transport/grpc/connect.ts";
import { findChromium, openChromium } from "../../reports/page/browser.ts";
import { reservePort } from "../../support/free-port.ts";
import { createClientRuntime, startSingleNode } from "./single-node.ts";

const executable = findChromium();

let dir = "";
let node: NodeProcess;
let url = "";

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-page-"));
  const http = `127.0.0.1:${await reservePort()}`;
  url = `http://${http}`;
  node = await startSingleNode(path.join(dir, "data"), { http });
  const { client, close } = await connect(createClientRuntime("writer"), {
    addresses: [node.address],
  });
  const bytes = new TextEncoder().encode("k");
  await client.put("data", bytes, bytes);
  close();
});

afterAll(async () => {
  await node.stop();
  fs.rmSync(dir, { recursive: true, force: true });
});

describe("over HTTP", () => {
  test("/metrics reports the node's activity under conventional metric names", async () => {
    const response = await fetch(`${url}/metrics`);
    const text = await response.text();
    expect(response.headers.get("content-type")).toContain("text/plain");
    expect(text).toMatch(/^ringbench_requests_total\{.*node="n1".*\} [1-9]/m);
    expect(text).toMatch(/^ringbench_members_up\{.*\} 1$/m);
    expect(text).toMatch(/^ringbench_client_requests_total\{.*\} [1-9]/m);
    expect(text).toMatch(/^ringbench_target_hints_pending\{.*target="n1".*\} 0$/m);
    expect(text).toMatch(/^ringbench_read_repairs_total\{.*target="n1".*\} 0$/m);
    expect(text).toMatch(/^process_cpu_seconds_total/m);
  });

  test("/status.json has the node's status and the ranges of the ring", async () => {
    const status = await (await fetch(`${url}/status.json`)).json();
    const ring = expect.arrayContaining([{ until: expect.any(Number), node: "n1" }]);
    expect(status).toMatchObject({ node: "n1", pendingHints: 0, ring });
  });

  test("with tokens, a lookup needs the visitor's token, and not the process's", async () => {
    const token = "a-token-of-a-reader";
    const tokens = path.join(dir, "tokens");
    fs.writeFileSync(tokens, `${token} read\na-token-of-an-admin admin\n`);
    const http = `127.0.0.1:${await reservePort()}`;
    const guarded = await startSingleNode(path.join(dir, "guarded"), { http, tokens });
    const lookUp = async (headers: Record<string, string>) =>
      (await fetch(`http://${http}/key.json?key=k`, { headers })).text();
    vi.stubEnv("RINGBENCH_TOKEN", token);
    try {
      expect(await lookUp({})).toContain("enter a token");
      expect(await lookUp({ authorization: "Bearer wrong" })).toContain("refuse this token");
      expect(await lookUp({ authorization: `Bearer ${token}` })).toContain("No node has the key");
    } finally {
      vi.unstubAllEnvs();
      await guarded.stop();
    }
  });

  test("the server is read-only, and serves no files from disk", async () => {
    expect((await fetch(`${url}/`, { method: "POST" })).status).toBe(405);
    expect((await fetch(`${url}/..%2f..%2fpackage.json`)).status).toBe(404);
    expect((await fetch(`${url}/data`)).status).toBe(404);
  });
});

test("the page is served when the program's path contains a space", async () => {
  const home = path.join(dir, "my programs");
  for (const name of ["bench", "cluster", "engines", "reports", "workloads", "package.json"]) {
    fs.cpSync(name, path.join(home, name), { recursive: true });
  }
  fs.symlinkSync(path.resolve("node_modules"), path.join(home, "node_modules"));
  const http = `127.0.0.1:${await reservePort()}`;
  const config = path.join(home, "n1.json");
  const settings = {
    id: "n1",
    listen: "127.0.0.1:0",
    http,
    dir: path.join(dir, "n1"),
    engine: "memory",
    nodes: [{ id: "n1", address: "127.0.0.1:1" }],
    keyspaces: [{ name: "data", replicas: { dc1: 1 }, durability: "os" }],
  };
  fs.writeFileSync(config, JSON.stringify(settings));
  const main = path.join(home, "bench", "cli", "main.ts");
  const child = spawn(process.execPath, [main, "node", "--config", config]);
  const ended = new Promise((resolve) => child.once("exit", resolve));
  try {
    await new Promise((resolve) => child.stdout.once("data", resolve));
    const response = await fetch(`http://${http}/`);
    expect({ status: response.status, text: await response.text() }).toEqual({
      status: 200,
      text: renderClusterDocument(false),
    });
  } finally {
    child.kill("SIGTERM");
    await ended;
  }
});

describe.skipIf(!executable)("in Chromium (skipped where it is not installed)", () => {
  test("the page shows the ring and the members, and reports an unreachable node", async () => {
    const browser = await openChromium(executable!);
    try {
      await browser.context.setOffline(false);
      const page = await browser.context.newPage();
      const pageErrors: string[] = [];
      page.on("pageerror", (error) => pageErrors.push(error.message));
      await page.goto(`${url}/?key=k`);
      const members = page.locator("#nodes tbody tr");
      await expect.poll(() => members.count()).toBe(1);
      expect(await members.first().textContent()).toContain("up");
      expect(await page.locator("#ring path").count()).toBeGreaterThan(1);
      expect(await page.locator("#pending-hints").textContent()).toBe("0");
      const readReplicas = () => page.locator("#replicas").textContent();
      await expect.poll(readReplicas).toContain("1 of 1 replicas is current");
      expect(await page.locator("#mark circle").count()).toBe(1);
      await page.fill("#key", "<b>absent</b>");
      await expect.poll(readReplicas).toContain("<b>absent</b> is at");
      await browser.context.setOffline(true);
      await expect.poll(() => page.locator("#note").textContent()).toContain("is not responding");
      expect(pageErrors).toEqual([]);
    } finally {
      await browser.close();
    }
  });
});
