import { describe, expect, test } from "vitest";
import { createComparisonCounts, type EndReason } from "../../../cluster/repair/events.ts";
import { type Partition, splitIntoPartitions } from "../../../cluster/repair/index/key-index.ts";
import { Schedule } from "../../../cluster/repair/schedule.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { SmallNetwork } from "./small-network.ts";

const INTERVAL_MS = 10_000;
const NODES = ["a", "b", "c"];

/** Runs the schedules of three nodes, with fake exchanges that take 50 ms and repair nothing. */
class ScheduleFixture {
  readonly network = new SmallNetwork({ seed: 1 });
  readonly started: { by: string; peer: string; partition: Partition; at: number }[] = [];
  readonly schedules = new Map<string, Schedule>();
  readonly down = new Set<string>();
  partitions = splitIntoPartitions({
    tokens: Uint32Array.from({ length: 16 }, (_, i) => i * 2 ** 28),
  });
  /** The outcome that every fake exchange reports. */
  end: EndReason = "equal";
  /** The peak number of concurrent exchanges, per node ("a") and per node and peer ("a b"). */
  readonly peakConcurrency = new Map<string, number>();
  readonly #running = new Map<string, number>();

  constructor(nodes: readonly string[] = NODES, concurrentPartitions = 1) {
    for (const id of nodes) {
      const runtime = this.network.runtime(id, new MemoryDisk());
      const keyspace = {
        name: "data",
        partitions: () => this.partitions,
        getReplicas: () => NODES,
        exchange: async (peer: string, partition: Partition) => {
          const { end } = this;
          this.started.push({ by: id, peer, partition, at: this.network.nowMs });
          this.#count(id, 1);
          this.#count(`${id} ${peer}`, 1);
          await this.network.sleep(50);
          this.#count(id, -1);
          this.#count(`${id} ${peer}`, -1);
          // `theirs` is the completeness state that the peer reported, which these tests do not
          // use.
          const otherFields = { theirs: undefined, durationMs: 50 };
          return {
            keyspace: "data",
            peer,
            partition,
            end,
            ...createComparisonCounts(),
            ...otherFields,
          };
        },
      };
      const schedule = new Schedule(
        {
          runtime,
          keyspaces: [keyspace],
          isUp: (node) => !this.down.has(node),
          watch: (work) => this.network.watch(work),
        },
        { intervalMs: INTERVAL_MS, retryMs: 1000, concurrentPartitions },
      );
      this.schedules.set(id, schedule);
      schedule.refresh();
    }
  }

  #count(name: string, delta: number): void {
    const running = (this.#running.get(name) ?? 0) + delta;
    this.#running.set(name, running);
    this.peakConcurrency.set(name, Math.max(running, this.peakConcurrency.get(name) ?? 0));
  }

  async run(ms: number): Promise<void> {
    await this.network.runUntil(this.network.sleep(ms));
  }

  /** Counts the exchanges of each pair of replicas and partition, whichever node started them. */
  countByPair(): Map<string, number> {
    const pairs = new Map<string, number>();
    for (const { by, peer, partition } of this.started) {
      const name = `${[by, peer].sort().join("-")} ${partition}`;
      pairs.set(name, (pairs.get(name) ?? 0) + 1);
    }
    return pairs;
  }
}

describe("the anti-entropy schedule", () => {
  test("compares each partition with each other replica once per interval", async () => {
    const fixture = new ScheduleFixture();
    await fixture.run(INTERVAL_MS * 1.2);
    expect(fixture.countByPair().size).toBe(16 * 3);
    fixture.started.length = 0;
    await fixture.run(INTERVAL_MS * 10);
    for (const [pair, times] of fixture.countByPair()) {
      expect(times, pair).toBeGreaterThanOrEqual(8);
      expect(times, pair).toBeLessThanOrEqual(12);
    }
    // Every node starts a share of the exchanges.
    for (const id of NODES) {
      expect(fixture.started.filter(({ by }) => by === id).length).toBeGreaterThan(100);
    }
    expect(fixture.peakConcurrency.get("a")).toBe(2);
    expect(fixture.peakConcurrency.get("a b")).toBe(1);
  });

  test("compares several partitions with a returning node at a time", async () => {
    const fixture = new ScheduleFixture(["a"], 4);
    fixture.schedules.get("a")!.expedite("b");
    await fixture.run((16 / 4) * 50 + 10);
    expect(fixture.started.filter(({ peer }) => peer === "b").length).toBeGreaterThanOrEqual(16);
    expect(fixture.peakConcurrency.get("a b")).toBe(4);
  });

  test("retries a failed exchange early, and skips peers that are down", async () => {
    const fixture = new ScheduleFixture();
    fixture.end = "timeout";
    await fixture.run(INTERVAL_MS * 2);
    expect(fixture.started.length).toBeGreaterThan(16 * 3 * 5);
    fixture.end = "equal";
    await fixture.run(INTERVAL_MS);
    fixture.started.length = 0;
    fixture.down.add("c");
    await fixture.run(INTERVAL_MS * 2);
    expect(fixture.started.filter(({ by, peer }) => by !== "c" && peer === "c")).toEqual([]);
    expect(fixture.started.length).toBeGreaterThan(20);
  });

  test("expedites all exchanges with a peer, even those the peer would start", async () => {
    const fixture = new ScheduleFixture();
    await fixture.run(INTERVAL_MS * 2);
    fixture.started.length = 0;
    fixture.schedules.get("a")!.expedite("c");
    await fixture.run(50 * 17);
    const expedited = fixture.started.filter(({ by, peer }) => by === "a" && peer === "c");
    expect(new Set(expedited.map(({ partition }) => String(partition))).size).toBe(16);
    await fixture.run(INTERVAL_MS * 5);
    const later = fixture.started.filter(({ by, peer, at }) => {
      return by === "a" && peer === "c" && at > INTERVAL_MS * 2 + 2000;
    });
    expect(new Set(later.map(({ partition }) => String(partition))).size).toBeLessThan(16);
  });

  test("follows a change of partitions, and starts no exchange after stop", async () => {
    const fixture = new ScheduleFixture(["a"]);
    await fixture.run(INTERVAL_MS);
    fixture.partitions = splitIntoPartitions({ tokens: Uint32Array.of(5, 7) });
    fixture.schedules.get("a")!.refresh();
    fixture.started.length = 0;
    await fixture.run(INTERVAL_MS * 3);
    const names = new Set(fixture.started.map(({ partition }) => String(partition)));
    expect([...names].every((name) => name === "(7, 5]" || name === "(5, 7]")).toBe(true);
    expect(names.size).toBeGreaterThan(0);
    fixture.schedules.get("a")!.stop();
    await fixture.run(1000);
    fixture.started.length = 0;
    await fixture.run(INTERVAL_MS * 3);
    expect(fixture.started).toEqual([]);
  });
});
