// Ten times as many requests as nodes can answer, in virtual time.

import { expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import { LoadLimit } from "../../../cluster/replication/request-table.ts";
import { type Asked, bytes, FakeCluster } from "./fake-cluster.ts";

const NODES = ["n1", "n2", "n3"];
/** A request is read, and then has so many turns more, each behind all that came before. */
const READ_MS = 0.2;
const TURNS = 3;
const TURN_MS = 0.6;
const CAPACITY = (NODES.length * 1000) / (READ_MS + TURNS * TURN_MS);

const TIMEOUT_MS = 5000;

interface Task {
  readonly asked: Asked;
  readonly sinceMs: number;
  /** Left until the answer. */
  readonly turns: number;
}

/** One event loop, and the limit of a real node. */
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

/** What became of the requests that ended in a second. */
class Count {
  done = 0;
  refused = 0;
  other = 0;
  slowestRefusalMs = 0;
}

test("ten times as many requests as nodes can answer leave them as quick as before", async () => {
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
  // Little of it has reached the nodes.
  const shed = [...nodes.values()].reduce((sum, { limit }) => sum + limit.refused, 0);
  expect(shed).toBeLessThan(CAPACITY);
  for (let i = 0; i < 4; i++) await second(CAPACITY / 2);
  const calm = await second(CAPACITY / 2);
  expect(calm).toMatchObject({ refused: 0, other: 0 });
});
