// Tests the request numbers that a client assigns to its attempts. `cluster.asked` lists the
// requests that the fake nodes have received.

import { describe, expect, test } from "vitest";
import { getRequestSequence, SLOTS } from "../../../cluster/replication/request-table.ts";
import { Kind } from "../../../cluster/wire/message.ts";
import { encodeUtf8, FakeCluster, trackPromise } from "./fake-cluster.ts";

const KEY = encodeUtf8("key");
const VALUE = encodeUtf8("value");

describe("a retry", () => {
  test("gets a higher sequence number than all attempts sent before it", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, attemptsMax: 3 });
    const put = cluster.client.put("kv", KEY, VALUE);
    await cluster.advance(90);
    const otherGets = Array.from({ length: 50 }, () => trackPromise(cluster.client.get("kv", KEY)));
    await cluster.advance(120);
    const numbers = cluster.asked.map(({ message }) => message.attempt);
    expect(cluster.asked.filter(({ message }) => message.kind === Kind.put)).toHaveLength(3);
    expect(numbers.map(getRequestSequence)).toEqual(
      [...numbers.map(getRequestSequence)].sort((a, b) => a - b),
    );
    expect(new Set(numbers.map(getRequestSequence)).size).toBe(numbers.length);
    expect(cluster.client.pending).toBe(51);
    // A response to any attempt completes the request, and releases all of its attempts.
    cluster.asked[51]!.respond();
    expect(await put).toMatchObject({ attempts: 3 });
    expect(cluster.client.pending).toBe(50);
    for (const { respond } of cluster.asked) respond();
    await cluster.settle();
    expect(cluster.client.pending).toBe(0);
    expect(otherGets.every(({ value }) => value !== undefined)).toBe(true);
  });

  test("is not sent before reading responses that arrived during a stall", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, timeoutMs: 2000 });
    const result = cluster.client.get("kv", KEY);
    await cluster.settle();
    cluster.nowMs += 3000;
    await cluster.advance(0);
    cluster.asked[0]!.respond();
    expect(await result).toMatchObject({ attempts: 1 });
  });

  test("is delayed until a request slot is free", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100 });
    const put = trackPromise(cluster.client.put("kv", KEY, VALUE));
    const gets = Array.from({ length: SLOTS - 1 }, () =>
      trackPromise(cluster.client.get("kv", KEY)),
    );
    await expect(cluster.client.get("kv", KEY)).rejects.toMatchObject({
      code: "CLUSTER_OVERLOADED",
    });
    await cluster.advance(160);
    const sentWhileFull = cluster.asked.length;
    expect(cluster.asked.filter(({ message }) => message.kind === Kind.put)).toHaveLength(1);
    for (let next = 1; put.value === undefined; await cluster.advance(10)) {
      for (; next < cluster.asked.length; next++) cluster.asked[next]!.respond();
    }
    expect(
      cluster.asked.slice(sentWhileFull).some(({ message }) => message.kind === Kind.put),
    ).toBe(true);
    expect(put.value).toMatchObject({ attempts: 2 });
    cluster.client.close();
    await cluster.settle();
    expect(gets.every(({ value, error }) => (value ?? error) !== undefined)).toBe(true);
  });
});
