// A client on a network with connections routes around dead and frozen nodes, and probes them.

import { expect, test } from "vitest";
import type { ClientOptions } from "../../../cluster/client/options.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { Kind } from "../../../cluster/wire/message.ts";
import { encodeUtf8, FakeCluster, trackPromise } from "./fake-cluster.ts";

const KEY = encodeUtf8("key");
const STARTING = { code: "CLUSTER_CLOSED", text: "starting", fate: "not-done" } as const;
const TIMEOUT = { code: "CLUSTER_TIMEOUT", text: "no majority", fate: "not-done" } as const;

type Behaviour = "silent" | "starting" | "answers only probes" | "times out";

function createCluster(options: Partial<ClientOptions> = {}): FakeCluster {
  return new FakeCluster(undefined, options, 1, true);
}

/** Sends a get every 10 ms, and returns how many of them each node received. */
async function sendGets(cluster: FakeCluster, count: number, n2?: Behaviour) {
  const received: Record<string, number> = { n1: 0, n2: 0, n3: 0 };
  for (let i = 0; i < count; i++) {
    trackPromise(cluster.client.get("kv", KEY));
    await cluster.settle();
    for (const { node, message, respond, respondMany } of cluster.asked.splice(0)) {
      const behaviour = node === "n2" ? n2 : undefined;
      const fields = behaviour === "starting" ? { error: STARTING } : {};
      if (message.kind === Kind.get) received[node]!++;
      if (behaviour === "silent") continue;
      if (message.kind !== Kind.get) respondMany(fields);
      else if (behaviour === "times out") respond({ error: TIMEOUT });
      else if (behaviour !== "answers only probes") respond(fields);
    }
    await cluster.advance(10);
  }
  return received;
}

test("a dead node gets no request until it serves again, and then its full share", async () => {
  const cluster = createCluster();
  cluster.breakConnection("n2");
  expect(await sendGets(cluster, 3000, "silent")).toEqual({ n1: 1500, n2: 0, n3: 1500 });
  expect(await sendGets(cluster, 100, "starting")).toEqual({ n1: 50, n2: 0, n3: 50 });
  await sendGets(cluster, 12);
  expect(await sendGets(cluster, 30)).toEqual({ n1: 10, n2: 10, n3: 10 });
});

test("a frozen node gets only the requests of the first 100 ms", async () => {
  const cluster = createCluster();
  expect((await sendGets(cluster, 500, "silent")).n2).toBeLessThanOrEqual(4);
  await sendGets(cluster, 12);
  expect(await sendGets(cluster, 30)).toEqual({ n1: 10, n2: 10, n3: 10 });
});

test("a node that answers probes is avoided only after a request has timed out", async () => {
  const cluster = createCluster();
  expect((await sendGets(cluster, 90, "answers only probes")).n2).toBe(30);
  await sendGets(cluster, 20, "answers only probes");
  expect((await sendGets(cluster, 90, "answers only probes")).n2).toBe(0);
});

test("a node whose requests keep timing out gets one at a time, until one succeeds", async () => {
  const cluster = createCluster();
  await sendGets(cluster, 110, "answers only probes");
  expect((await sendGets(cluster, 2500, "times out")).n2).toBe(2);
  await sendGets(cluster, 1000);
  expect(await sendGets(cluster, 30)).toEqual({ n1: 10, n2: 10, n3: 10 });
});

test("a pause of the client does not count as silence of a node", async () => {
  const cluster = createCluster();
  await sendGets(cluster, 3, "silent");
  cluster.nowMs += 500;
  await cluster.advance(10);
  cluster.asked.length = 0;
  for (let i = 0; i < 3; i++) trackPromise(cluster.client.get("kv", KEY));
  await cluster.settle();
  expect(cluster.asked.map(({ node }) => node).sort()).toEqual(["n1", "n2", "n3"]);
});

const REGISTERS = createKeyspace({ name: "kv", replicas: { dc1: 3 }, conflicts: "linearizable" });

test.each([
  ["is retried at once", {}, 2],
  ["is not retried with attemptsMax 1", { attemptsMax: 1 }, 1],
  ["stays the only attempt in a linearizable keyspace", { keyspaces: [REGISTERS] }, 1],
])("a write whose connection breaks %s", async (_, options, attempts) => {
  const cluster = createCluster(options);
  trackPromise(cluster.client.put("kv", KEY, KEY));
  await cluster.settle();
  cluster.breakConnection(cluster.asked[0]!.node);
  await cluster.settle();
  expect(new Set(cluster.asked.map(({ node }) => node)).size).toBe(attempts);
});

test("with all nodes down, a request keeps its attempts for the first that returns", async () => {
  const cluster = createCluster();
  for (const node of ["n1", "n2", "n3"]) cluster.breakConnection(node);
  const outcome = trackPromise(cluster.client.get("kv", KEY));
  await cluster.advance(50);
  const { node: first } = cluster.asked[0]!;
  for (let i = 0; i < 5; i++) cluster.breakConnection(first);
  const probe = cluster.asked.find(({ node }) => node !== first)!;
  probe.respondMany();
  await cluster.settle();
  cluster.asked.at(-1)!.respond();
  await cluster.advance(20);
  expect(outcome.value).toMatchObject({ attempts: 2, coordinator: probe.node });
  expect(cluster.timers, "an idle client must not probe").toBe(0);
});
