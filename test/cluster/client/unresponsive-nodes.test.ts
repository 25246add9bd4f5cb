// A client temporarily avoids nodes that do not respond. `cluster.asked` lists the requests that
// the fake nodes have received.

import { expect, test } from "vitest";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { encodeUtf8, FakeCluster } from "./fake-cluster.ts";

const NODES = ["n1", "n2", "n3"];

/**
 * Sends six gets, and returns the nodes that received them. All nodes except those in `silent`
 * respond immediately.
 */
async function listContactedNodes(
  cluster: FakeCluster,
  silent: readonly string[],
): Promise<string[]> {
  const contacted: string[] = [];
  for (let i = 0; i < 6; i++) {
    const before = cluster.asked.length;
    const result = cluster.client.get("kv", encodeUtf8("key"));
    await cluster.settle();
    while (cluster.client.pending > 0) {
      const last = cluster.asked.at(-1)!;
      if (!silent.includes(last.node)) last.respond();
      await cluster.advance(10);
    }
    await result;
    contacted.push(...cluster.asked.slice(before).map(({ node }) => node));
  }
  return contacted;
}

test("an unresponsive node delays only one request, and is probed again later", async () => {
  const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, route: "any" });
  expect(new Set(await listContactedNodes(cluster, []))).toEqual(new Set(NODES));
  const contacted = await listContactedNodes(cluster, ["n2"]);
  expect(contacted.filter((node) => node === "n2")).toHaveLength(1);
  expect(contacted).toHaveLength(7);
  await cluster.advance(1100);
  expect(await listContactedNodes(cluster, [])).toContain("n2");
});

test("a node that reports that it is shutting down is avoided too", async () => {
  const cluster = new FakeCluster(undefined, { backoffMs: 10, route: "any" });
  const result = cluster.client.get("kv", encodeUtf8("key"));
  await cluster.settle();
  const [{ node, respond }] = cluster.asked as [(typeof cluster.asked)[0]];
  respond({ error: { code: "CLUSTER_CLOSED", text: "shutting down", fate: "not-done" } });
  await cluster.advance(20);
  cluster.asked.at(-1)!.respond();
  expect(await result).toMatchObject({ attempts: 2 });
  expect(await listContactedNodes(cluster, [])).not.toContain(node);
});

test("if all nodes are unresponsive, attempts rotate among them", async () => {
  const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, timeoutMs: 1000 });
  for (let round = 0; round < 2; round++) {
    const before = cluster.asked.length;
    const result = cluster.client.get("kv", encodeUtf8("key"));
    const failed = expect(result).rejects.toMatchObject({ code: "CLUSTER_TIMEOUT" });
    await cluster.advance(1100);
    await failed;
    const contacted = cluster.asked.slice(before).map(({ node }) => node);
    expect(contacted).toHaveLength(4);
    expect(new Set(contacted)).toEqual(new Set(NODES));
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
  const sendOneGet = async (): Promise<string> => {
    const before = cluster.asked.length;
    const result = cluster.client.get("kv", encodeUtf8("key"), { consistency: { level: "ONE" } });
    for (let seen = before; cluster.client.pending > 0; await cluster.advance(10)) {
      for (; seen < cluster.asked.length; seen++) {
        const { node, respond } = cluster.asked[seen]!;
        respond(node.startsWith("w") && cluster.nowMs < startedMs ? { error } : {});
      }
    }
    await result;
    return cluster.asked
      .slice(before)
      .map(({ node }) => node[0])
      .join("");
  };
  expect(await sendOneGet()).toBe("wwe");
  // Until the next probe, only remote nodes are used: another rejection would just add a backoff
  // delay.
  expect(await sendOneGet()).toBe("e");
  await cluster.advance(100);
  expect(await sendOneGet()).toBe("we");
  await cluster.advance(300);
  for (let i = 0; i < 5; i++) expect(await sendOneGet()).toBe("w");
});
