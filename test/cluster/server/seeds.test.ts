// Tests how members find each other after the nodes in their settings have left the ring.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { POLLING } from "../../bench/cli/commands/cluster/operator.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { reservePort } from "../../support/free-port.ts";
import { startSingleNode } from "./single-node.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-seeds-"));
const addresses: Record<string, string> = {};
const running: NodeProcess[] = [];
const warnings: string[] = [];

async function start(id: string, settings: object = {}, folder = id): Promise<NodeProcess> {
  const own = { id, listen: addresses[id], nodes: [], seeds: [addresses.n1], ...settings };
  const warn = (text: string) => void warnings.push(text);
  const node = await startSingleNode(path.join(dir, folder), own, undefined, warn);
  running.push(node);
  return node;
}

async function stopAll(): Promise<void> {
  await Promise.all(running.splice(0).map((node) => node.stop()));
  warnings.length = 0;
}

const expectConnected = (node: NodeProcess) => {
  return expect.poll(() => node.reportActivity().unreached, POLLING).toEqual([]);
};

// n2 and n3 join through n1, which then leaves.
beforeAll(async () => {
  for (const id of ["n1", "n2", "n3", "other"]) addresses[id] = `127.0.0.1:${await reservePort()}`;
  await start("n1", { nodes: [{ id: "n1", address: addresses.n1 }], seeds: [] });
  const joined = await Promise.all([start("n2"), start("n3")]);
  const join = ["n2", "n3"].map((id) => ({ id, dataCentre: "dc1", rack: id, capacity: 1 }));
  const admin = new AdminClient(addresses.n1!, wallClockMs);
  await admin.change({ join, leave: ["n1"] }).finally(() => admin.close());
  const listRings = () => joined.map(({ node }) => node.ownership.ring.nodes.map(({ id }) => id));
  await vi.waitFor(() => expect(listRings().join(" ")).toBe("n2,n3 n2,n3"), POLLING);
  await stopAll();
});
afterEach(stopAll);
afterAll(() => fs.rmSync(dir, { recursive: true }));

test("members restart and connect, although another cluster has their seed's address", async () => {
  await start("n1", { cluster: "other", nodes: [{ id: "n1", address: addresses.n1 }] }, "other");
  await start("n2");
  await expectConnected(await start("n3"));
  expect(await cli("put", "k", "v", "--cluster", addresses.n2!)).toMatchObject({ exit: 0 });
});

test("a copy at another address ignores the saved addresses, and asks for a seed", async () => {
  fs.cpSync(path.join(dir, "n3"), path.join(dir, "copy"), { recursive: true });
  await start("n3", { listen: addresses.other }, "copy");
  expect(warnings.join()).toContain("has no address of n2: unless they connect to this node");
  await stopAll();

  // The seed starts later, and does not know the new address either.
  fs.cpSync(path.join(dir, "n2"), path.join(dir, "seed"), { recursive: true });
  const moved = await start("n3", { listen: addresses.other, seeds: [addresses.n2] }, "copy");
  await start("n2", {}, "seed");
  await expectConnected(moved);
});
