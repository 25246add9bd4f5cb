// Tests the advice for nodes that were started from their own settings, as on separate hosts.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { Planning } from "../../../../../cluster/ownership/planning.ts";
import type { NodeProcess } from "../../../../../cluster/server/node-process.ts";
import { Serving } from "../../../../../cluster/serving.ts";
import { startSingleNode } from "../../../../cluster/server/single-node.ts";
import { reserveClusterPorts, stopAllClusters } from "../../../../support/cluster.ts";
import { type CliOutcome, cli } from "../../run-cli.ts";
import { expectKeys, POLLING, paste, writeKeys } from "./operator.ts";

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const keyspaces = [{ name: "data", replicas: { dc1: 3 }, durability: "os" }];
const hosts = new Map<string, NodeProcess>();
let dir = "";
let address = "";

const run = (...args: string[]) => cli("cluster", ...args, "--cluster", address);
const waitForStep = (step: string) =>
  expect.poll(() => hosts.get("n2")!.node.ownership.step, POLLING).toBe(step);

async function start(id: string, settings: object): Promise<void> {
  hosts.set(
    id,
    await startSingleNode(path.join(dir, id), { id, keyspaces, nodes: [], ...settings }),
  );
}

async function stop(id: string): Promise<void> {
  await hosts.get(id)!.stop();
  hosts.delete(id);
}

function startAsAdvised({ out, err }: CliOutcome): Promise<void> {
  const [, id, seeds] = /"id: (\S+)".*"(seeds: .*?)"/.exec(out + err)!;
  return start(id!, parse(seeds!));
}

async function expectMembers(ids: readonly string[]): Promise<void> {
  await waitForStep("stable");
  const { members } = JSON.parse((await run("status", "--wait", "--json")).out);
  expect(members).toMatchObject(ids.map((id) => ({ id })));
  await expectKeys(address);
}

/** Requests a change, and stops n1 while the change is held in the step `switch`. */
async function loseDuringSwitch(...args: string[]): Promise<void> {
  const { findBusyReason } = Serving.prototype;
  const hold = vi.spyOn(Serving.prototype, "findBusyReason");
  hold.mockImplementation(function (this: Serving, ownership) {
    return ownership.step === "switch" ? "held" : findBusyReason.call(this, ownership);
  });
  await run(...args);
  await waitForStep("switch");
  await stop("n1");
  hold.mockRestore();
}

beforeEach(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-hosts-"));
  const port = await reserveClusterPorts();
  const nodes = [0, 1, 2].map((i) => ({ id: `n${i + 1}`, address: `127.0.0.1:${port + i}` }));
  await Promise.all(nodes.map((node) => start(node.id, { nodes, listen: node.address })));
  address = nodes[1]!.address;
  await run("status", "--wait");
  await writeKeys(address);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all([...hosts.keys()].map(stop));
  await stopAllClusters();
  fs.rmSync(dir, { recursive: true, force: true });
});

test("the messages lead from a join that waits for a lost host to its replacement", async () => {
  await stop("n1");
  expect(await run("repair")).toMatchObject({
    exit: 2,
    out: expect.stringMatching(/skipped .* n1/),
  });
  expect((await run("replace", "n1", "--gone")).err).toContain("cluster replace n1 n4 --gone");
  await startAsAdvised(await run("replace", "n1", "n4", "--gone"));
  expect((await run("join", "n4")).err).toContain("cluster abandon");
  expect((await run("declare-gone", "n1")).err).toContain("cluster abandon");
  const abandoned = await paste(await run("replace", "n1", "n4", "--gone"), "abandon");
  const hold = vi.spyOn(Planning.prototype, "greetNextVoters");
  hold.mockImplementation(({ step }) => step !== "transfer");
  await paste(abandoned, "replace");
  await expect.poll(async () => (await run("status", "--json")).out, POLLING).toContain("voters");
  const { out } = await run("status");
  expect(out).not.toContain("voters");
  expect(out).toMatch(/still connecting to the nodes that decide ring changes.*\n.*wait/s);
  hold.mockRestore();
  await expectMembers(["n2", "n3", "n4"]);
  expect(await run("replace", "n1", "n4", "--gone")).toMatchObject({
    exit: 64,
    err: expect.stringContaining("already been replaced"),
  });
});

test("declare-gone ends a change that lost a member when it was too late to abandon", async () => {
  await start("n4", { seeds: [address] });
  await loseDuringSwitch("join", "n4");
  expect((await run("declare-gone", "n3")).err).toContain("still responds");
  expect((await run("abandon")).err).toContain("cluster declare-gone n1");
  const declared = await paste(await run("status"), "declare-gone");
  await startAsAdvised(declared);
  await paste(declared, "replace");
  await expectMembers(["n2", "n3", "n4", "n5"]);
});
