// A client that was idle while the ring changed must learn the new ring during its first request.
// `cluster.asked` lists the requests that the fake nodes have received.

import { expect, test } from "vitest";
import {
  DEFAULT_CLUSTER_NAME,
  foundingOwnership,
  type Ownership,
} from "../../../cluster/ownership/ownership.ts";
import { Ring } from "../../../cluster/ring/ring.ts";
import { encodeUtf8, FakeCluster, planTestRing, trackPromise } from "./fake-cluster.ts";

const KEY = encodeUtf8("key");
const OLD_NODES = ["n1", "n2", "n3", "n4", "n5", "n6"].map((id) => ({ id }));

/** Returns an ownership (a ring and its voters) whose ring has the given nodes and epoch. */
function createOwnership(ids: readonly string[], epoch: number): Ownership {
  const { strategy, nodes, tokens, owners } = planTestRing(ids.map((id) => ({ id })));
  const ring = new Ring({ epoch, strategy, nodes, tokens, owners });
  return foundingOwnership(DEFAULT_CLUSTER_NAME, ring, ids.slice(0, 3));
}

test.each([2, 4])(
  "finds the new ring if only a non-replica responds (%i attempts)",
  async (max) => {
    const limits = { attemptTimeoutMs: 100, timeoutMs: 1000, attemptsMax: max };
    const cluster = new FakeCluster(OLD_NODES, limits);
    const outcome = trackPromise(cluster.client.get("kv", KEY));
    await cluster.settle();
    // Only n6 responds. It is not a replica of the key in the old ring, but it has the new ring.
    cluster.ownershipByNode.set("n6", createOwnership(["n4", "n5", "n6"], 9));
    await cluster.advance(500);
    expect(cluster.asked.at(-1)!.message.epoch).toBe(9);
    cluster.asked.at(-1)!.respond();
    await cluster.settle();
    expect(outcome.value).toBeDefined();
  },
);

test("retries beyond attemptsMax as long as each attempt finds a newer ring", async () => {
  const cluster = new FakeCluster(OLD_NODES, { attemptsMax: 2, backoffMs: 10 });
  const outcome = trackPromise(cluster.client.get("kv", KEY));
  for (let epoch = 2; epoch < 12; epoch++) {
    await cluster.settle();
    const { node, respond, message } = cluster.asked.at(-1)!;
    expect(message.epoch).toBe(epoch - 1);
    cluster.ownershipByNode.set(node, createOwnership(["n1", "n2", "n3"], epoch));
    respond({ error: { code: "CLUSTER_EPOCH", text: "stale ring epoch", fate: "not-done" } });
    await cluster.advance(20);
  }
  cluster.asked.at(-1)!.respond();
  await cluster.settle();
  expect(outcome.value).toMatchObject({ attempts: 11 });
});

test("makes at most attemptsMax attempts if no node has a newer ring", async () => {
  const cluster = new FakeCluster(OLD_NODES, {
    attemptTimeoutMs: 100,
    timeoutMs: 1000,
    attemptsMax: 2,
  });
  const outcome = trackPromise(cluster.client.get("kv", KEY));
  await cluster.advance(1100);
  expect(outcome.error).toMatchObject({ code: "CLUSTER_TIMEOUT" });
  expect(cluster.asked).toHaveLength(2);
  expect(new Set(cluster.ringRequests).size).toBe(OLD_NODES.length);
  expect(cluster.timers).toBe(0);
});
