// Nodes forget the id of a write once its client's `openFrom` has passed it, so that must never
// happen to a write that may have been applied twice.

import { expect, it } from "vitest";
import type { AnswerMessage, PutMessage } from "../../../cluster/wire/message.ts";
import { encodeUtf8, FakeCluster, trackPromise } from "./fake-cluster.ts";

const KEY = encodeUtf8("k");
const OPTIONS = { timeoutMs: 1000, attemptTimeoutMs: 300 };

async function startPut(cluster: FakeCluster): Promise<PutMessage> {
  trackPromise(cluster.client.put("kv", KEY, KEY));
  await cluster.settle();
  return cluster.asked.at(-1)!.message as PutMessage;
}

const failWith = (fate: "unknown" | "not-done"): Partial<AnswerMessage> => {
  return { error: { code: "CLUSTER_QUORUM", text: "failed", fate } };
};

it.each([
  { outcome: "succeeds at once", delayMs: 0, answer: {}, isRetried: false },
  { outcome: "is refused", delayMs: 0, answer: failWith("not-done"), isRetried: false },
  { outcome: "succeeds after a retry", delayMs: 320, answer: {}, isRetried: true },
  { outcome: "has an unknown fate", delayMs: 0, answer: failWith("unknown"), isRetried: true },
  { outcome: "reached two actors", delayMs: 0, answer: { isSwapped: false }, isRetried: true },
])("a write that $outcome retires the client id: $isRetried", async (test) => {
  const cluster = new FakeCluster(undefined, OPTIONS);
  const first = await startPut(cluster);
  await cluster.advance(test.delayMs);
  cluster.asked.at(-1)!.respond(test.answer);
  await cluster.settle();
  const second = await startPut(cluster);
  expect(second.openFrom).toBe(1);
  expect(second.id.client !== first.id.client).toBe(test.isRetried);
  expect(cluster.reports.length > 0).toBe(test.isRetried);
});

it("a retired id is reported with its retried writes, once they have all ended", async () => {
  const cluster = new FakeCluster(undefined, OPTIONS);
  const { id } = await startPut(cluster);
  await startPut(cluster);
  cluster.asked[1]!.respond(failWith("unknown"));
  await cluster.settle();
  expect(cluster.reports).toEqual([]);
  cluster.asked[0]!.respond();
  await cluster.settle();
  expect(cluster.reports[0]).toMatchObject({ client: id.client, below: 2, retried: [1] });
});
