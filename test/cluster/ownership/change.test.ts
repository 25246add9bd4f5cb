// Tests a ring change under load, step by step. The test notifies the real nodes of each step one
// after another, so that some are always a step behind. The steps are "transfer" (keys are copied),
// "switch" (the new ring takes over) and "stable". Each has its own ownership: the ring, the change
// in progress, and an epoch.

import { describe, expect, test } from "vitest";
import type { ClusterClient } from "../../../cluster/client.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import {
  beginChange,
  completeRingChange,
  foundingOwnership,
  type Ownership,
  switchOver,
} from "../../../cluster/ownership/ownership.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { Random } from "../../../workloads/random.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 2000, confirmMs: 100 };

/** Begins a change to a ring of the first `members` nodes: from three nodes to four, or back. */
function beginResize(cluster: SmallCluster, from: Ownership, members: number): Ownership {
  const rules = { replicas: cluster.keyspace.replicas };
  const nodes = cluster.ringNodes.slice(0, members);
  const planned = plan(from.ring, nodes, rules, fixedPartitions(16), new Random(2));
  const voters = ["n1", "n2", "n3"];
  return beginChange(from, { ring: planned.ring, voters, gone: [] });
}

/**
 * Retries a request until it succeeds. Between attempts it calls `wait`, during which the client
 * can learn the newest ring.
 */
async function retryRequest<T>(send: () => Promise<T>, wait: () => Promise<void>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      return await send();
    } catch (error) {
      const isRetryable = error instanceof ClusterError && RETRYABLE_CODES.has(error.code);
      if (!isRetryable || tries === 50) throw error;
      await wait();
    }
  }
}

/** With these options, a read of any single replica must return the latest write. */
const ONE = { consistency: { count: 1 }, mode: { fanOut: "r", repair: "off" } } as const;
const ALL = { consistency: { count: 3 } };
const RETRYABLE_CODES = new Set(["CLUSTER_EPOCH", "CLUSTER_QUORUM", "CLUSTER_TIMEOUT"]);

class ChangeDriver {
  readonly cluster: SmallCluster;
  readonly client: ClusterClient;
  newest: Ownership;
  #writes = 0;
  /** The last acknowledged value of each key. */
  readonly written = new Map<string, string>();

  constructor(cluster: SmallCluster, founding: Ownership) {
    this.cluster = cluster;
    this.client = cluster.client({ timeoutMs: 400 });
    this.newest = founding;
  }

  /** Notifies the nodes of a step one after another, while reads and writes continue. */
  async step(ownership: Ownership): Promise<void> {
    this.newest = ownership;
    let notified = 0;
    for (const node of this.cluster.nodes.values()) {
      this.cluster.world.scheduler.schedule(150_000 * notified++, () => node.learn(ownership));
    }
    await this.runRequests(25);
    await this.cluster.sleep(150 * notified);
  }

  async runRequests(rounds: number): Promise<void> {
    for (let i = 0; i < rounds; i++) {
      const key = KEYS[this.#writes % KEYS.length]!;
      await this.write(key, `v${this.#writes++}`);
      await this.check(KEYS[(this.#writes * 7) % KEYS.length]!);
    }
  }

  async write(key: string, value: string): Promise<void> {
    await this.#withRetries(async () => {
      const { context } = await this.client.get("data", bytes(key), ONE);
      const seen = context === undefined ? {} : { context };
      await this.client.put("data", bytes(key), bytes(value), { ...ALL, ...seen });
    });
    this.written.set(key, value);
  }

  async check(key: string): Promise<void> {
    const { values } = await this.#withRetries(() => this.client.get("data", bytes(key), ONE));
    const expected = this.written.get(key);
    // A retried write may appear twice among the siblings.
    expect([...new Set(toSortedTexts(values))]).toEqual(expected === undefined ? [] : [expected]);
  }

  /** Counts the keys for which the node holds the latest value. */
  async countKeysHeldBy(node: string): Promise<number> {
    let held = 0;
    for (const [key, value] of this.written) {
      if ((await this.cluster.readStored(node, key)).includes(value)) held++;
    }
    return held;
  }

  #withRetries<T>(send: () => Promise<T>): Promise<T> {
    return retryRequest(send, () => this.cluster.sleep(20));
  }
}

describe("a node that joins", () => {
  const options = { nodes: { dc1: 4 }, members: 3, antiEntropy, client: { attemptsMax: 4 } };

  test("receives its keys while requests continue, and no read misses a write", async () => {
    await runInCluster(options, async (cluster) => {
      const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
      const change = new ChangeDriver(cluster, founding);
      for (const key of KEYS) await change.write(key, `first of ${key}`);
      const transfer = beginResize(cluster, founding, 4);
      await change.step(transfer);
      await cluster.sleep(8000);
      const switched = switchOver(transfer);
      await change.step(switched);
      await change.step(completeRingChange(switched));
      for (const key of KEYS) await change.check(key);
      expect(await change.countKeysHeldBy("n4")).toBeGreaterThan(KEYS.length / 2);
    });
  });

  test("is added by the nodes themselves, which all end up with the same ring", async () => {
    await runInCluster(options, async (cluster) => {
      const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
      const change = new ChangeDriver(cluster, founding);
      for (const key of KEYS) await change.write(key, `first of ${key}`);
      const begun = await cluster.nodes
        .get("n2")!
        .beginChange((current) => beginResize(cluster, current, 4).change!);
      expect(begun).toMatchObject({ epoch: 2, step: "transfer" });
      const second = cluster.nodes.get("n3")!.beginChange(() => begun.change!);
      await expect(second).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
      const statuses = (): string[] =>
        [...cluster.nodes.values()].map(({ ownership }) => `${ownership.epoch} ${ownership.step}`);
      for (let i = 0; i < 100 && new Set([...statuses(), "4 stable"]).size > 1; i++) {
        await change.runRequests(2);
        await cluster.sleep(200);
      }
      expect(statuses()).toEqual(Array.from({ length: 4 }, () => "4 stable"));
      for (const key of KEYS) await change.check(key);
      expect(await change.countKeysHeldBy("n4")).toBeGreaterThan(KEYS.length / 2);
    });
  });

  test("waits for a replica that is down, which may hold the only copy of a write", async () => {
    await runInCluster(options, async (cluster) => {
      const getStep = (): string => cluster.nodes.get("n2")!.ownership.step;
      cluster.setBelievedUp("n1", false);
      await cluster.nodes
        .get("n2")!
        .beginChange((current) => beginResize(cluster, current, 4).change!);
      await cluster.sleep(8000);
      expect(getStep()).toBe("transfer");
      cluster.setBelievedUp("n1", true);
      await cluster.sleep(8000);
      expect([getStep(), cluster.nodes.get("n4")!.ownership.epoch]).toEqual(["stable", 4]);
    });
  });

  test("is refused if anti-entropy, which moves the keys, is disabled", async () => {
    const begin = (cluster: SmallCluster): Promise<unknown> =>
      cluster.nodes.get("n1")!.beginChange((current) => beginResize(cluster, current, 4).change!);
    const refusal = { code: "CLUSTER_CHANGE", fate: "not-done" };
    await runInCluster({ nodes: { dc1: 4 }, members: 3 }, async (cluster) => {
      await expect(begin(cluster)).rejects.toMatchObject(refusal);
    });
  });

  test("causes requests with an older epoch to fail with CLUSTER_EPOCH", async () => {
    await runInCluster(options, async (cluster) => {
      const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
      const transfer = beginResize(cluster, founding, 4);
      for (const node of cluster.nodes.values()) node.learn(transfer);
      const client = cluster.client({ attemptsMax: 1 });
      await expect(client.get("data", bytes("x"))).rejects.toMatchObject({ code: "CLUSTER_EPOCH" });
      await cluster.sleep(30);
      await expect(client.get("data", bytes("x"))).resolves.toMatchObject({ values: [] });
      for (const node of cluster.nodes.values()) node.learn(founding);
      await expect(client.get("data", bytes("x"))).resolves.toMatchObject({ values: [] });
    });
  });
});

test("a coordinator with a stale ring fails, and learns the ring from the replicas", async () => {
  const options = { nodes: { dc1: 4 }, members: 3 };
  await runInCluster(options, async (cluster) => {
    const key = bytes("a");
    const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
    let next = beginResize(cluster, founding, 4);
    const node = cluster.nodes.get("n1")!;
    const senders = [
      (client: ClusterClient) => client.get("data", key),
      (client: ClusterClient) => client.put("data", key, bytes("b")),
      (client: ClusterClient) => client.getMany("data", [key, bytes("c")]),
      (client: ClusterClient) => client.scanPage("data", {}),
    ];
    for (const sendRequest of senders) {
      for (const id of ["n2", "n3"]) cluster.nodes.get(id)!.learn(next);
      const noRetryClient = cluster.client({ attemptsMax: 1, at: "n1" });
      noRetryClient.useOwnership(node.ownership);
      await expect(sendRequest(noRetryClient)).rejects.toMatchObject({ code: "CLUSTER_EPOCH" });
      await cluster.sleep(10);
      expect(node.ownership.epoch).toBe(next.epoch);
      await sendRequest(cluster.client({ attemptsMax: 4, at: "n1" }));
      next = { ...next, epoch: next.epoch + 1 };
    }
  });
});

test("a new epoch fails pending requests at once; only writes may have taken effect", async () => {
  const options = { nodes: { dc1: 4 }, members: 3 };
  await runInCluster(options, async (cluster) => {
    const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
    const client = cluster.client({ attemptsMax: 1, at: "n1" });
    for (const node of ["n2", "n3"]) cluster.silence(node, true);
    const statuses = [
      client.put("data", bytes("a"), bytes("b")),
      client.get("data", bytes("a")),
      client.scanPage("data", {}),
    ].map((request) =>
      request.then(
        () => "done",
        ({ code, fate }: ClusterError) => `${code} ${fate}`,
      ),
    );
    await cluster.sleep(30);
    cluster.nodes.get("n1")!.learn(beginResize(cluster, founding, 4));
    expect(await Promise.all(statuses)).toEqual([
      "CLUSTER_EPOCH unknown",
      "CLUSTER_EPOCH not-done",
      "CLUSTER_EPOCH not-done",
    ]);
    expect(cluster.nodes.get("n1")!.stats().openRequests).toBe(0);
  });
});
