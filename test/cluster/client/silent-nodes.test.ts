// A client temporarily avoids nodes that do not respond.

import { expect, test } from "vitest";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { bytes, FakeCluster } from "./fake-cluster.ts";

const NODES = ["n1", "n2", "n3"];

/**
 * Sends six gets, and returns the nodes that received them. All nodes except those in `silent`
 * respond immediately.
 */
async function askedBy(cluster: FakeCluster, silent: readonly string[]): Promise<string[]> {
  const asked: string[] = [];
  for (let i = 0; i < 6; i++) {
    const before = cluster.asked.length;
    const got = cluster.client.get("kv", bytes("key"));
    await cluster.settle();
    while (cluster.client.pending > 0) {
      const last = cluster.asked.at(-1)!;
      if (!silent.includes(last.node)) last.answer();
      await cluster.advance(10);
    }
    await got;
    asked.push(...cluster.asked.slice(before).map(({ node }) => node));
  }
  return asked;
}

test("an unresponsive node delays only one request, and is probed again later", async () => {
  const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, route: "any" });
  expect(new Set(await askedBy(cluster, []))).toEqual(new Set(NODES));
  const asked = await askedBy(cluster, ["n2"]);
  expect(asked.filter((node) => node === "n2")).toHaveLength(1);
  expect(asked).toHaveLength(7);
  await cluster.advance(1100);
  expect(await askedBy(cluster, [])).toContain("n2");
});

test("a node that reports that it is shutting down is avoided too", async () => {
  const cluster = new FakeCluster(undefined, { backoffMs: 10, route: "any" });
  const got = cluster.client.get("kv", bytes("key"));
  await cluster.settle();
  const [{ node, answer }] = cluster.asked as [(typeof cluster.asked)[0]];
  answer({ error: { code: "CLUSTER_CLOSED", text: "shutting down", fate: "not-done" } });
  await cluster.advance(20);
  cluster.asked.at(-1)!.answer();
  expect(await got).toMatchObject({ attempts: 2 });
  expect(await askedBy(cluster, [])).not.toContain(node);
});

test("if all nodes are unresponsive, attempts rotate among them", async () => {
  const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, timeoutMs: 1000 });
  for (let round = 0; round < 2; round++) {
    const before = cluster.asked.length;
    const got = cluster.client.get("kv", bytes("key"));
    const failed = expect(got).rejects.toMatchObject({ code: "CLUSTER_TIMEOUT" });
    await cluster.advance(1100);
    await failed;
    const asked = cluster.asked.slice(before).map(({ node }) => node);
    expect(asked).toHaveLength(4);
    expect(new Set(asked)).toEqual(new Set(NODES));
  }
});

test("local nodes that were still starting are probed, and used once they are up", async () => {
  const keyspace = createKeyspace({ name: "kv", replicas: { east: 2, west: 2 } });
  const nodes = ["e1", "e2", "w1", "w2"].map((id) => {
    return { id, dc: id.startsWith("e") ? "east" : "west" };
  });
  const cluster = new FakeCluster(nodes, { keyspaces: [keyspace], dc: "west", backoffMs: 10 });
  const startedMs = cluster.nowMs + 300;
  const error = { code: "CLUSTER_CLOSED", text: "still starting", fate: "not-done" } as const;
  /**
   * Sends one get, and returns the initial of each contacted node's data centre. Local nodes reject
   * requests until they have started.
   */
  const askedByOne = async (): Promise<string> => {
    const before = cluster.asked.length;
    const got = cluster.client.get("kv", bytes("key"), { consistency: { level: "ONE" } });
    for (let seen = before; cluster.client.pending > 0; await cluster.advance(10)) {
      for (; seen < cluster.asked.length; seen++) {
        const { node, answer } = cluster.asked[seen]!;
        answer(node.startsWith("w") && cluster.nowMs < startedMs ? { error } : {});
      }
    }
    await got;
    return cluster.asked
      .slice(before)
      .map(({ node }) => node[0])
      .join("");
  };
  expect(await askedByOne()).toBe("wwe");
  // Until the next probe, only remote nodes are used: another rejection would just add a backoff
  // delay.
  expect(await askedByOne()).toBe("e");
  await cluster.advance(100);
  expect(await askedByOne()).toBe("we");
  await cluster.advance(300);
  for (let i = 0; i < 5; i++) expect(await askedByOne()).toBe("w");
});
