// The three cases of Riak's verify_aae test (active anti-entropy), without any reads: replicas
// converge through anti-entropy alone, and then nothing more is repaired. The schedule starts all
// exchanges.

import { describe, expect, test } from "vitest";
import type { Partition } from "../../../cluster/repair/index/key-index.ts";
import { Schedule } from "../../../cluster/repair/schedule.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { bytes, type EntropyNode, SmallNetwork } from "./small-network.ts";

const ENGINES = ["memory", "lsm", "hashlog"];
const KEYS = 600;
const INTERVAL_MS = 60_000;
const N = 3;
const IDS = ["a", "b", "c", "d"];

/** Four nodes; each partition is replicated on three of them. */
class Cluster {
  readonly network: SmallNetwork;
  readonly #schedules = new Map<string, Schedule>();

  private constructor(network: SmallNetwork) {
    this.network = network;
  }

  static async open(seed: number, engine: string): Promise<Cluster> {
    const cluster = new Cluster(new SmallNetwork({ seed, engine, loss: 0.05, duplication: 0.05 }));
    for (const id of IDS) await cluster.start(id);
    return cluster;
  }

  async start(id: string, disk = new MemoryDisk()): Promise<EntropyNode> {
    const node = await this.network.open(id, disk);
    await this.network.waitUntilReady(node);
    const keyspace = {
      name: "data",
      partitions: () => node.index.partitions,
      getReplicas: (partition: Partition) => this.listReplicaIds(partition),
      exchange: (peer: string, partition: Partition) =>
        node.entropy.compare("exchange", peer, partition),
    };
    const schedule = new Schedule(
      {
        runtime: node.runtime,
        keyspaces: [keyspace],
        isUp: (peer) => this.network.nodes.has(peer),
        watch: (work) => this.network.watch(work),
      },
      { intervalMs: INTERVAL_MS },
    );
    schedule.refresh();
    this.#schedules.set(id, schedule);
    return node;
  }

  async crash(id: string): Promise<MemoryDisk> {
    const node = this.network.nodes.get(id)!;
    this.#schedules.get(id)!.stop();
    node.entropy.stop();
    node.disk.kill();
    this.network.nodes.delete(id);
    return node.disk;
  }

  listReplicaIds(partition: Partition): string[] {
    const first = this.network.partitions.findIndex((candidate) => candidate.isSame(partition));
    return Array.from({ length: N }, (_, i) => IDS[(first + i) % IDS.length]!);
  }

  listReplicaNodes(key: string): EntropyNode[] {
    const partition = this.network.partitions.find((candidate) =>
      candidate.has(positionOf(bytes(key))),
    )!;
    return this.listReplicaIds(partition).map((id) => this.network.nodes.get(id)!);
  }

  /** Writes a key to the given number of its replicas. */
  async write(key: string, value: string, replicas: number): Promise<void> {
    const [first, ...others] = this.listReplicaNodes(key);
    await first!.put(key, value);
    const set = (await first!.read(bytes(key)))!;
    for (const other of others.slice(0, replicas - 1)) await other.merge(bytes(key), set);
  }

  async writeAll(value: string, getReplicaCount: (i: number) => number): Promise<void> {
    for (let i = 0; i < KEYS; i++) await this.write(`k${i}`, value, getReplicaCount(i));
  }

  /** Counts the keys that differ between their replicas, or are missing from a replica. */
  async countDivergentKeys(): Promise<number> {
    const contents = new Map<string, Map<string, string>>();
    for (const [id, node] of this.network.nodes) contents.set(id, await node.readContents());
    let divergent = 0;
    for (let i = 0; i < KEYS; i++) {
      const sets = this.listReplicaNodes(`k${i}`).map(({ id }) => contents.get(id)!.get(`k${i}`));
      if (sets[0] === undefined || sets.some((set) => set !== sets[0])) divergent++;
    }
    return divergent;
  }

  /** Runs the schedules until all replicas are equal, then expects two rounds without repairs. */
  async expectConvergence(): Promise<void> {
    const { network } = this;
    expect(await this.countDivergentKeys()).toBeGreaterThan(0);
    let rounds = 0;
    for (; (await this.countDivergentKeys()) > 0; rounds++) {
      expect(rounds).toBeLessThan(4);
      await network.runUntil(network.sleep(INTERVAL_MS));
    }
    await network.runUntil(network.sleep(INTERVAL_MS / 2));
    const first = network.events.length;
    const merges = this.#countMerges();
    await network.runUntil(network.sleep(2 * INTERVAL_MS));
    const later = network.events.slice(first);
    expect(later.length).toBeGreaterThan(10);
    // `end` is the outcome of an exchange.
    expect(later.filter(({ end }) => end !== "equal" && end !== "timeout")).toEqual([]);
    expect(later.reduce((sum, { keysCompared }) => sum + keysCompared, 0)).toBe(0);
    expect(this.#countMerges()).toBe(merges);
  }

  #countMerges(): number {
    return [...this.network.nodes.values()].reduce((sum, { merges }) => sum + merges, 0);
  }
}

describe.each(ENGINES)("verify_aae on the %s engine", (engine) => {
  test("replicas converge after a node loses all its data", async () => {
    const cluster = await Cluster.open(1, engine);
    await cluster.writeAll("v1", () => N);
    expect(await cluster.countDivergentKeys()).toBe(0);
    // The node restarts on an empty disk, without its data or its index.
    await cluster.crash("b");
    await cluster.start("b");
    await cluster.expectConvergence();
  });

  test("replicas converge after writes to fewer than N replicas", async () => {
    const cluster = await Cluster.open(2, engine);
    const random = new Random(2);
    await cluster.writeAll("v1", () => 1 + random.nextBelow(N));
    await cluster.expectConvergence();
  });

  test("replicas converge after updates to fewer than N replicas", async () => {
    const cluster = await Cluster.open(3, engine);
    const random = new Random(3);
    await cluster.writeAll("v1", () => N);
    expect(await cluster.countDivergentKeys()).toBe(0);
    await cluster.writeAll("v2", () => 1 + random.nextBelow(N));
    await cluster.expectConvergence();
  });

  test("a crashed node rebuilds its index, and receives the writes it missed", async () => {
    const cluster = await Cluster.open(4, engine);
    await cluster.writeAll("v1", () => N);
    const disk = await cluster.crash("c");
    for (let i = 0; i < 100; i++) {
      const nodes = cluster.listReplicaNodes(`k${i}`).filter((node) => node !== undefined);
      await nodes[0]!.put(`k${i}`, "v2");
    }
    await cluster.start("c", disk);
    await cluster.expectConvergence();
  });
});
