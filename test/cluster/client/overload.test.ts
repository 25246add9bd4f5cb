// Overloads the nodes with ten times the requests that they can serve, in virtual time.

import { expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import { LoadLimit } from "../../../cluster/replication/request-table.ts";
import { type Asked, bytes, FakeCluster } from "./fake-cluster.ts";

const NODES = ["n1", "n2", "n3"];
/**
 * A node first reads a request, and then processes it in STEPS steps. Each step is queued behind
 * all earlier work.
 */
const READ_MS = 0.2;
const TURNS = 3;
const TURN_MS = 0.6;
const CAPACITY = (NODES.length * 1000) / (READ_MS + TURNS * TURN_MS);

const TIMEOUT_MS = 5000;

interface Task {
  readonly asked: Asked;
  readonly sinceMs: number;
  /** The number of steps that remain before the response, including the initial read. */
  readonly turns: number;
}

/** Models a node as one event loop with the load limit of a real node. */
class BusyNode {
  readonly limit = new LoadLimit(4096);
  #tasks: Task[] = [];
  #head = 0;
  #freeMs = 0;

  take(asked: Asked, nowMs: number): void {
    this.#tasks.push({ asked, sinceMs: nowMs, turns: TURNS + 1 });
  }

  run(nowMs: number): void {
    this.#freeMs = Math.max(this.#freeMs, nowMs - 1);
    while (this.#head < this.#tasks.length && this.#freeMs < nowMs) {
      const { asked, sinceMs, turns } = this.#tasks[this.#head++]!;
      const isNew = turns > TURNS;
      this.#freeMs += isNew ? READ_MS : TURN_MS;
      if (isNew) {
        this.limit.recordQueueDelay(nowMs - sinceMs, nowMs);
        if (!this.limit.tryEnter()) {
          asked.answer({ error: { code: "CLUSTER_OVERLOADED", text: "busy", fate: "not-done" } });
          continue;
        }
      }
      if (turns > 1) this.#tasks.push({ asked, sinceMs, turns: turns - 1 });
      else {
        this.limit.leave();
        asked.answer();
      }
    }
  }
}

/** Counts the outcomes of the requests that completed in one second. */
class Count {
  done = 0;
  refused = 0;
  other = 0;
  slowestRefusalMs = 0;
}

test("nodes keep their throughput under a tenfold overload, and recover afterwards", async () => {
  const cluster = new FakeCluster(undefined, { timeoutMs: TIMEOUT_MS });
  const nodes = new Map(NODES.map((id) => [id, new BusyNode()]));
  let count = new Count();
  let read = 0;
  let asked = 0;
  const ask = (): void => {
    const sinceMs = cluster.nowMs;
    cluster.client.get("kv", bytes(`k${asked++}`)).then(
      () => count.done++,
      ({ code }: ClusterError) => {
        if (code !== "CLUSTER_OVERLOADED") count.other++;
        else {
          count.refused++;
          count.slowestRefusalMs = Math.max(count.slowestRefusalMs, cluster.nowMs - sinceMs);
        }
      },
    );
  };
  const second = async (requests: number): Promise<Count> => {
    count = new Count();
    for (let ms = 0; ms < 1000; ms++) {
      for (let i = 0; i < requests / 1000; i++) ask();
      await cluster.advance(1);
      for (; read < cluster.asked.length; read++) {
        nodes.get(cluster.asked[read]!.node)!.take(cluster.asked[read]!, cluster.nowMs);
      }
      for (const node of nodes.values()) node.run(cluster.nowMs);
    }
    return count;
  };
  for (let i = 0; i < 2; i++) await second(10 * CAPACITY);
  const busy = [await second(10 * CAPACITY), await second(10 * CAPACITY)];
  const done = busy.reduce((sum, each) => sum + each.done, 0);
  expect(done).toBeGreaterThan(busy.length * 0.8 * CAPACITY);
  for (const { refused, other, slowestRefusalMs } of busy) {
    expect(refused).toBeGreaterThan(8 * CAPACITY);
    expect(other).toBe(0);
    expect(slowestRefusalMs).toBeLessThan(TIMEOUT_MS * 0.6);
  }
  // The client sheds most of the excess load before it reaches the nodes.
  const shed = [...nodes.values()].reduce((sum, { limit }) => sum + limit.refused, 0);
  expect(shed).toBeLessThan(CAPACITY);
  for (let i = 0; i < 4; i++) await second(CAPACITY / 2);
  const calm = await second(CAPACITY / 2);
  expect(calm).toMatchObject({ refused: 0, other: 0 });
});
