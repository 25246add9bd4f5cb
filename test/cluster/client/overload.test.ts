// Overloads the nodes with ten times the requests that they can serve, in virtual time.
// `cluster.asked` lists the requests that the fake nodes have received.

import { expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import { LoadLimit } from "../../../cluster/replication/request-table.ts";
import { encodeUtf8, FakeCluster, type ReceivedRequest } from "./fake-cluster.ts";

const NODES = ["n1", "n2", "n3"];
/**
 * A node first reads a request, and then processes it in STEPS steps. Each step is queued behind
 * all earlier work.
 */
const READ_MS = 0.2;
const STEPS = 3;
const STEP_MS = 0.6;
const CAPACITY_PER_SECOND = (NODES.length * 1000) / (READ_MS + STEPS * STEP_MS);

const TIMEOUT_MS = 5000;

interface Task {
  readonly request: ReceivedRequest;
  readonly sinceMs: number;
  /** The number of steps that remain before the response, including the initial read. */
  readonly stepsLeft: number;
}

/** Models a node as one event loop with the load limit of a real node. */
class BusyNode {
  readonly limit = new LoadLimit(4096);
  #tasks: Task[] = [];
  #head = 0;
  #busyUntilMs = 0;

  enqueue(request: ReceivedRequest, nowMs: number): void {
    this.#tasks.push({ request, sinceMs: nowMs, stepsLeft: STEPS + 1 });
  }

  run(nowMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs - 1);
    while (this.#head < this.#tasks.length && this.#busyUntilMs < nowMs) {
      const { request, sinceMs, stepsLeft } = this.#tasks[this.#head++]!;
      const isNew = stepsLeft > STEPS;
      this.#busyUntilMs += isNew ? READ_MS : STEP_MS;
      if (isNew) {
        this.limit.recordQueueDelay(nowMs - sinceMs, nowMs);
        if (!this.limit.tryEnter()) {
          request.respond({
            error: { code: "CLUSTER_OVERLOADED", text: "busy", fate: "not-done" },
          });
          continue;
        }
      }
      if (stepsLeft > 1) this.#tasks.push({ request, sinceMs, stepsLeft: stepsLeft - 1 });
      else {
        this.limit.leave();
        request.respond();
      }
    }
  }
}

/** Counts the outcomes of the requests that completed in one second. */
class OutcomeCounts {
  done = 0;
  refused = 0;
  other = 0;
  slowestRefusalMs = 0;
}

test("nodes keep their throughput under a tenfold overload, and recover afterwards", async () => {
  const cluster = new FakeCluster(undefined, { timeoutMs: TIMEOUT_MS });
  const nodes = new Map(NODES.map((id) => [id, new BusyNode()]));
  let counts = new OutcomeCounts();
  let deliveredCount = 0;
  let sentCount = 0;
  const sendRequest = (): void => {
    const sinceMs = cluster.nowMs;
    cluster.client.get("kv", encodeUtf8(`k${sentCount++}`)).then(
      () => counts.done++,
      ({ code }: ClusterError) => {
        if (code !== "CLUSTER_OVERLOADED") counts.other++;
        else {
          counts.refused++;
          counts.slowestRefusalMs = Math.max(counts.slowestRefusalMs, cluster.nowMs - sinceMs);
        }
      },
    );
  };
  const runOneSecond = async (requests: number): Promise<OutcomeCounts> => {
    counts = new OutcomeCounts();
    for (let ms = 0; ms < 1000; ms++) {
      for (let i = 0; i < requests / 1000; i++) sendRequest();
      await cluster.advance(1);
      for (; deliveredCount < cluster.asked.length; deliveredCount++) {
        nodes
          .get(cluster.asked[deliveredCount]!.node)!
          .enqueue(cluster.asked[deliveredCount]!, cluster.nowMs);
      }
      for (const node of nodes.values()) node.run(cluster.nowMs);
    }
    return counts;
  };
  for (let i = 0; i < 2; i++) await runOneSecond(10 * CAPACITY_PER_SECOND);
  const busy = [
    await runOneSecond(10 * CAPACITY_PER_SECOND),
    await runOneSecond(10 * CAPACITY_PER_SECOND),
  ];
  const done = busy.reduce((sum, outcomes) => sum + outcomes.done, 0);
  expect(done).toBeGreaterThan(busy.length * 0.8 * CAPACITY_PER_SECOND);
  for (const { refused, other, slowestRefusalMs } of busy) {
    expect(refused).toBeGreaterThan(8 * CAPACITY_PER_SECOND);
    expect(other).toBe(0);
    expect(slowestRefusalMs).toBeLessThan(TIMEOUT_MS * 0.6);
  }
  // The client sheds most of the excess load before it reaches the nodes.
  const shed = [...nodes.values()].reduce((sum, { limit }) => sum + limit.refused, 0);
  expect(shed).toBeLessThan(CAPACITY_PER_SECOND);
  for (let i = 0; i < 4; i++) await runOneSecond(CAPACITY_PER_SECOND / 2);
  const recovered = await runOneSecond(CAPACITY_PER_SECOND / 2);
  expect(recovered).toMatchObject({ refused: 0, other: 0 });
});
