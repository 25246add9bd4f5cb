// A client that was idle while the ring changed must learn the new ring during its first request.

import { expect, test } from "vitest";
import {
  DEFAULT_CLUSTER_NAME,
  foundingOwnership,
  type Ownership,
} from "../../../cluster/ownership/ownership.ts";
import { Ring } from "../../../cluster/ring/ring.ts";
import { bytes, ended, FakeCluster, ringOf } from "./fake-cluster.ts";

const KEY = bytes("key");
const OLD = ["n1", "n2", "n3", "n4", "n5", "n6"].map((id) => ({ id }));

function ownershipOf(ids: readonly string[], epoch: number): Ownership {
  const { strategy, nodes, tokens, owners } = ringOf(ids.map((id) => ({ id })));
  const ring = new Ring({ epoch, strategy, nodes, tokens, owners });
  return foundingOwnership(DEFAULT_CLUSTER_NAME, ring, ids.slice(0, 3));
}

test.each([2, 4])(
  "finds the new ring if only a non-replica responds (%i attempts)",
  async (max) => {
    const limits = { attemptTimeoutMs: 100, timeoutMs: 1000, attemptsMax: max };
    const cluster = new FakeCluster(OLD, limits);
    const got = ended(cluster.client.get("kv", KEY));
    await cluster.settle();
    // Only n6 responds. It is not a replica of the key in the old ring, but it has the new ring.
    cluster.told.set("n6", ownershipOf(["n4", "n5", "n6"], 9));
    await cluster.advance(500);
    expect(cluster.asked.at(-1)!.message.epoch).toBe(9);
    cluster.asked.at(-1)!.answer();
    await cluster.settle();
    expect(got.value).toBeDefined();
  },
);

test("retries beyond attemptsMax as long as each attempt finds a newer ring", async () => {
  const cluster = new FakeCluster(OLD, { attemptsMax: 2, backoffMs: 10 });
  const got = ended(cluster.client.get("kv", KEY));
  for (let epoch = 2; epoch < 12; epoch++) {
    await cluster.settle();
    const { node, answer, message } = cluster.asked.at(-1)!;
    expect(message.epoch).toBe(epoch - 1);
    cluster.told.set(node, ownershipOf(["n1", "n2", "n3"], epoch));
    answer({ error: { code: "CLUSTER_EPOCH", text: "stale ring epoch", fate: "not-done" } });
    await cluster.advance(20);
  }
  cluster.asked.at(-1)!.answer();
  await cluster.settle();
  expect(got.value).toMatchObject({ attempts: 11 });
});

test("makes at most attemptsMax attempts if no node has a newer ring", async () => {
  const cluster = new FakeCluster(OLD, { attemptTimeoutMs: 100, timeoutMs: 1000, attemptsMax: 2 });
  const got = ended(cluster.client.get("kv", KEY));
  await cluster.advance(1100);
  expect(got.error).toMatchObject({ code: "CLUSTER_TIMEOUT" });
  expect(cluster.asked).toHaveLength(2);
  expect(new Set(cluster.ringAsked).size).toBe(OLD.length);
  expect(cluster.timers).toBe(0);
});
