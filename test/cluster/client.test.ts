import { describe, expect, test, vi } from "vitest";
import type { ClusterErrorCode, WriteFate } from "../../cluster/errors.ts";
import { createKeyspace } from "../../cluster/keyspace.ts";
import { foundingOwnership } from "../../cluster/ownership/ownership.ts";
import { getRequestSequence } from "../../cluster/replication/request-table.ts";
import { Ring } from "../../cluster/ring/ring.ts";
import { type AnswerMessage, Kind, type PutMessage } from "../../cluster/wire/message.ts";
import { encodeUtf8, FakeCluster, KV, trackPromise } from "./client/fake-cluster.ts";

// In these tests, `cluster.asked` lists the requests that the fake nodes have received, in order.
const decodeText = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);
const KEY = encodeUtf8("key");
const VALUE = encodeUtf8("value");

/** The `fate` of a failed write is "not-done" if it never takes effect, or "unknown" if it may. */
const createErrorResponse = (
  code: ClusterErrorCode,
  fate: WriteFate = "not-done",
): Partial<AnswerMessage> => ({
  error: { code, text: "injected error", fate },
});

describe("a request that gets a response", () => {
  test("get returns all siblings, the context, and the replicas that responded", async () => {
    const cluster = new FakeCluster();
    const result = cluster.client.get("kv", KEY, { consistency: { count: 2 } });
    await cluster.settle();
    expect(cluster.asked).toHaveLength(1);
    const [{ node, message, respond }] = cluster.asked as [(typeof cluster.asked)[0]];
    expect(message).toMatchObject({ keyspace: "kv", epoch: 1, timeoutMs: 5000 });
    expect(message).toMatchObject({ consistency: { count: 2 } });
    const answeredBy = { primaries: ["n1", "n3"], fallbacks: ["n9"], dcs: ["dc1", "dc2"] };
    respond({ values: [encodeUtf8("a"), encodeUtf8("b")], context: encodeUtf8("ctx"), answeredBy });
    const { values, context, ...rest } = await result;
    expect(values.map(decodeText)).toEqual(["a", "b"]);
    expect(decodeText(context)).toBe("ctx");
    expect(rest).toEqual({ answeredBy, coordinator: node, attempts: 1 });
    expect(cluster.client.pending).toBe(0);
  });

  test("put and delete send the context, and each has a new request id", async () => {
    const cluster = new FakeCluster();
    const put = cluster.client.put("kv", KEY, VALUE, { context: encodeUtf8("ctx") });
    const deletion = cluster.client.delete("kv", KEY, { wantsValues: true, blind: true });
    await cluster.settle();
    const [first, second] = cluster.asked.map(({ message }) => message as PutMessage);
    expect(decodeText(first!.value)).toBe("value");
    expect(decodeText(first!.context)).toBe("ctx");
    expect(second!.value).toBeUndefined();
    expect(second!.context).toBeUndefined();
    expect([first!.wantsValues, second!.wantsValues]).toEqual([false, true]);
    expect(first!.id.client).toBe(second!.id.client);
    expect(first!.id.number).not.toBe(second!.id.number);
    for (const { respond } of cluster.asked) respond({ context: encodeUtf8("new") });
    expect(decodeText((await put).context)).toBe("new");
    expect((await deletion).attempts).toBe(1);
  });

  test.each([
    [{ level: "ANY" }, { level: "ONE" }],
    [{ count: 3 }, { count: 3 }],
  ] as const)("a delete at %j without a context first reads at %j", async (consistency, read) => {
    const cluster = new FakeCluster();
    const key = Buffer.from(KEY);
    const deletion = cluster.client.delete("kv", key, { consistency });
    key.fill(0);
    await cluster.settle();
    expect(cluster.asked.map(({ message }) => message)).toMatchObject([
      { kind: Kind.get, consistency: read },
    ]);
    cluster.asked[0]!.respond({ values: [VALUE], context: encodeUtf8("seen") });
    await vi.waitFor(async () => {
      await cluster.settle();
      expect(cluster.asked).toHaveLength(2);
    });
    const write = cluster.asked[1]!.message as PutMessage;
    expect(decodeText(write.key), "the key must survive reuse of the caller's buffer").toBe("key");
    expect([write.value, decodeText(write.context), write.consistency]).toEqual([
      undefined,
      "seen",
      consistency,
    ]);
    cluster.asked[1]!.respond({});
    await deletion;
  });

  test("a delete with the context of an empty read does not read again", async () => {
    const cluster = new FakeCluster();
    void cluster.client.delete("kv", KEY, { context: undefined });
    await cluster.settle();
    expect(cluster.asked.map(({ message }) => message)).toMatchObject([
      { kind: Kind.put, value: undefined, context: undefined },
    ]);
  });

  test("clients with different seeds get different client ids", async () => {
    const ids = new Set<number>();
    for (let seed = 1; seed <= 20; seed++) {
      const cluster = new FakeCluster(undefined, {}, seed);
      void cluster.client.put("kv", KEY, VALUE);
      await cluster.settle();
      const { client } = (cluster.asked[0]!.message as PutMessage).id;
      expect(Number.isSafeInteger(client) && client >= 1).toBe(true);
      ids.add(client);
    }
    expect(ids.size).toBe(20);
  });

  test("a compare-and-set that does not match returns the current value", async () => {
    const keyspace = createKeyspace({ ...KV, conflicts: "linearizable" });
    const cluster = new FakeCluster(undefined, { keyspaces: [keyspace] });
    const swapped = cluster.client.compareAndSet("kv", KEY, undefined, VALUE);
    const refused = cluster.client.compareAndSet("kv", KEY, encodeUtf8("old"), undefined);
    await cluster.settle();
    const [first, second] = cluster.asked;
    expect(first!.message).toMatchObject({ expected: undefined });
    expect(second!.message).toMatchObject({ value: undefined });
    first!.respond({ isSwapped: true });
    second!.respond({ isSwapped: false, values: [encodeUtf8("other")] });
    expect(await swapped).toMatchObject({ isSwapped: true, found: undefined });
    const { isSwapped, found } = await refused;
    expect([isSwapped, decodeText(found)]).toEqual([false, "other"]);
  });

  test("getMany returns either the values or an error for each key", async () => {
    const cluster = new FakeCluster();
    const result = cluster.client.getMany("kv", [encodeUtf8("a"), encodeUtf8("b")]);
    await cluster.settle();
    const error = { code: "CLUSTER_QUORUM", text: "down" } as const;
    cluster.asked[0]!.respondMany({
      entries: [
        { key: encodeUtf8("a"), values: [VALUE], context: undefined },
        { key: encodeUtf8("b"), values: [], context: undefined, error },
      ],
    });
    const { entries } = await result;
    expect(entries.map(({ key }) => decodeText(key))).toEqual(["a", "b"]);
    expect(entries[1]!.error).toEqual(error);
  });

  test("a scan continues where each page ended, and can be resumed after an error", async () => {
    const cluster = new FakeCluster();
    const pages = cluster.client.scan("kv", { to: encodeUtf8("z"), pageKeys: 2 });
    const createEntry = (key: string) => ({
      key: encodeUtf8(key),
      values: [VALUE],
      context: undefined,
    });
    const first = pages.next();
    await cluster.settle();
    expect(cluster.asked[0]!.message).toMatchObject({ from: new Uint8Array(0), limit: 2 });
    cluster.asked[0]!.respondMany({
      entries: [createEntry("a"), createEntry("b")],
      next: encodeUtf8("c"),
    });
    expect((await first).value!.entries.map(({ key }) => decodeText(key))).toEqual(["a", "b"]);
    const second = pages.next();
    await cluster.settle();
    expect(decodeText((cluster.asked[1]!.message as { from: Uint8Array }).from)).toBe("c");
    cluster.asked[1]!.respond(createErrorResponse("CLUSTER_QUORUM"));
    await expect(second).rejects.toMatchObject({ code: "CLUSTER_QUORUM" });
    const resumed = cluster.client.scan("kv", { from: encodeUtf8("c"), to: encodeUtf8("z") });
    const third = resumed.next();
    await cluster.settle();
    cluster.asked[2]!.respondMany({ entries: [createEntry("c")] });
    expect((await third).value!.next).toBeUndefined();
    expect((await resumed.next()).done).toBe(true);
  });

  test("ignores malformed, mismatched and duplicate responses", async () => {
    const cluster = new FakeCluster();
    const outcome = trackPromise(cluster.client.get("kv", KEY));
    await cluster.settle();
    const [{ sendRaw, respond, respondMany, message }] = cluster.asked as [
      (typeof cluster.asked)[0],
    ];
    sendRaw(encodeUtf8("nonsense"));
    sendRaw(new Uint8Array(0));
    respondMany({});
    respond({ attempt: message.attempt + 1 });
    respond({ attempt: message.attempt + 16 });
    respond({ attempt: 3 });
    await cluster.settle();
    expect(outcome).toEqual({});
    respond({ values: [VALUE] });
    respond(createErrorResponse("CLUSTER_QUORUM"));
    await cluster.settle();
    expect(decodeText(outcome.value!.values[0])).toBe("value");
  });
});

describe("retrying with another coordinator", () => {
  test("a retry after an attempt timeout has the same id and the remaining time", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 300, timeoutMs: 1000 });
    const put = cluster.client.put("kv", KEY, VALUE);
    await cluster.advance(290);
    expect(cluster.asked).toHaveLength(1);
    await cluster.advance(20);
    expect(cluster.asked).toHaveLength(2);
    const [first, second] = cluster.asked;
    expect(second!.node).not.toBe(first!.node);
    expect((second!.message as PutMessage).id).toEqual((first!.message as PutMessage).id);
    expect(getRequestSequence(second!.message.attempt)).toBeGreaterThan(
      getRequestSequence(first!.message.attempt),
    );
    // `openFrom` is the client's lowest unfinished request number. `aloneMs` is the time for which
    // the client promises not to send a retry, and is 0 in a retry.
    expect(first!.message).toMatchObject({ openFrom: 0, aloneMs: 300 });
    expect(second!.message).toMatchObject({ openFrom: 0, aloneMs: 0 });
    expect(second!.message.timeoutMs).toBeLessThanOrEqual(700);
    expect(second!.message.timeoutMs).toBeGreaterThan(680);
    // The first coordinator was only slow, and responds after all.
    first!.respond({ context: encodeUtf8("late") });
    expect(await put).toMatchObject({ attempts: 2 });
    second!.respond(createErrorResponse("CLUSTER_QUORUM"));
    await cluster.advance(5000);
    expect(cluster.asked).toHaveLength(2);
    expect(cluster.timers).toBe(0);
  });

  test.each(["CLUSTER_OVERLOADED", "CLUSTER_EPOCH", "CLUSTER_CLOSED"] as const)(
    "retries after %s with exponential backoff, up to attemptsMax",
    async (code) => {
      const cluster = new FakeCluster(undefined, { attemptsMax: 3, backoffMs: 100 });
      const outcome = trackPromise(cluster.client.put("kv", KEY, VALUE));
      await cluster.settle();
      const times = [cluster.nowMs];
      for (let attempt = 1; attempt <= 2; attempt++) {
        cluster.asked.at(-1)!.respond(createErrorResponse(code));
        while (cluster.asked.length === attempt) await cluster.advance(1);
        times.push(cluster.nowMs);
      }
      expect(new Set(cluster.asked.map(({ node }) => node)).size).toBe(3);
      const first = times[1]! - times[0]!;
      const second = times[2]! - times[1]!;
      expect(first).toBeGreaterThanOrEqual(50);
      expect(first).toBeLessThanOrEqual(111);
      expect(second).toBeGreaterThanOrEqual(100);
      expect(second).toBeLessThanOrEqual(211);
      expect(outcome).toEqual({});
      cluster.asked.at(-1)!.respond(createErrorResponse(code));
      await cluster.advance(1000);
      expect(outcome.error).toMatchObject({ code, fate: "not-done", message: "injected error" });
      expect(cluster.asked).toHaveLength(3);
      const refused = cluster.asked.map(({ node }) => node);
      expect(cluster.ringRequests).toEqual(code === "CLUSTER_EPOCH" ? refused : []);
    },
  );

  test("does not retry an error that any coordinator would return", async () => {
    for (const code of ["CLUSTER_QUORUM", "CLUSTER_UNAVAILABLE", "CLUSTER_SIBLINGS"] as const) {
      const cluster = new FakeCluster();
      const outcome = trackPromise(cluster.client.put("kv", KEY, VALUE));
      await cluster.settle();
      cluster.asked[0]!.respond(createErrorResponse(code, "unknown"));
      await cluster.settle();
      expect(outcome.error).toMatchObject({ code, fate: "unknown" });
      await cluster.advance(6000);
      expect(cluster.asked).toHaveLength(1);
    }
  });

  test("does not retry if the backoff would exceed the deadline", async () => {
    const cluster = new FakeCluster(undefined, { timeoutMs: 50, backoffMs: 200 });
    const outcome = trackPromise(cluster.client.get("kv", KEY));
    await cluster.settle();
    cluster.asked[0]!.respond(createErrorResponse("CLUSTER_OVERLOADED"));
    await cluster.settle();
    expect(outcome.error).toMatchObject({ code: "CLUSTER_OVERLOADED" });
  });

  test("a late error for an earlier attempt does not fail the current attempt", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100 });
    const put = cluster.client.put("kv", KEY, VALUE);
    await cluster.advance(120);
    expect(cluster.asked).toHaveLength(2);
    cluster.asked[0]!.respond(createErrorResponse("CLUSTER_QUORUM", "unknown"));
    await cluster.settle();
    cluster.asked[1]!.respond();
    expect(await put).toMatchObject({ attempts: 2 });
  });

  test("a retry uses the current ring", async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100 });
    void cluster.client.get("kv", KEY);
    await cluster.settle();
    const { strategy, nodes, tokens, owners } = cluster.ring;
    // An "ownership" is the ring with its epoch. This call gives the client a ring of epoch 7.
    cluster.client.useOwnership(
      foundingOwnership("any", new Ring({ epoch: 7, strategy, nodes, tokens, owners }), []),
    );
    await cluster.advance(120);
    expect(cluster.asked.map(({ message }) => message.epoch)).toEqual([1, 7]);
  });
});

describe("the reported outcome (fate) of a failed request", () => {
  test('a timed-out write is reported as "unknown", and a read as "not-done"', async () => {
    const cluster = new FakeCluster(undefined, { timeoutMs: 500, attemptTimeoutMs: 200 });
    const put = trackPromise(cluster.client.put("kv", KEY, VALUE));
    const get = trackPromise(cluster.client.get("kv", KEY, { timeoutMs: 200 }));
    await cluster.advance(190);
    expect(get).toEqual({});
    await cluster.advance(30);
    expect(get.error).toMatchObject({ code: "CLUSTER_TIMEOUT", fate: "not-done" });
    await cluster.advance(270);
    expect(put).toEqual({});
    await cluster.advance(30);
    expect(put.error).toMatchObject({ code: "CLUSTER_TIMEOUT", fate: "unknown" });
    expect(put.error!.message).toContain("after 3 attempts");
  });

  test('a write is "not-done" only if no attempt can have been applied', async () => {
    const cluster = new FakeCluster(undefined, { attemptTimeoutMs: 100, attemptsMax: 2 });
    const firstPut = trackPromise(cluster.client.put("kv", KEY, VALUE));
    await cluster.advance(120);
    cluster.asked[1]!.respond(createErrorResponse("CLUSTER_OVERLOADED"));
    await cluster.settle();
    expect(firstPut.error).toMatchObject({ code: "CLUSTER_OVERLOADED", fate: "unknown" });
    const secondPut = trackPromise(cluster.client.put("kv", KEY, VALUE));
    await cluster.advance(120);
    cluster.asked[2]!.respond(createErrorResponse("CLUSTER_QUORUM"));
    await cluster.settle();
    cluster.asked[3]!.respond(createErrorResponse("CLUSTER_SIBLINGS"));
    await cluster.settle();
    expect(secondPut.error).toMatchObject({ code: "CLUSTER_SIBLINGS", fate: "not-done" });
  });

  test("close fails pending requests, and rejects new ones", async () => {
    const cluster = new FakeCluster();
    const put = trackPromise(cluster.client.put("kv", KEY, VALUE));
    const get = trackPromise(cluster.client.get("kv", KEY));
    await cluster.settle();
    cluster.client.close();
    cluster.client.close();
    await cluster.settle();
    expect(put.error).toMatchObject({ code: "CLUSTER_CLOSED", fate: "unknown" });
    expect(get.error).toMatchObject({ code: "CLUSTER_CLOSED", fate: "not-done" });
    expect(cluster.timers).toBe(0);
    for (const { respond } of cluster.asked) respond();
    await cluster.settle();
    const later = cluster.client.put("kv", KEY, VALUE);
    await expect(later).rejects.toMatchObject({ code: "CLUSTER_CLOSED", fate: "not-done" });
  });
});

test("rejects a key, value or context that is not bytes, without sending anything", async () => {
  const cluster = new FakeCluster();
  const { client } = cluster;
  const notBytes = "text" as never;
  const calls = [
    client.get("kv", notBytes),
    client.getMany("kv", [KEY, notBytes]),
    client.put("kv", notBytes, VALUE),
    client.put("kv", KEY, notBytes),
    client.put("kv", KEY, undefined as never),
    client.put("kv", KEY, VALUE, { context: notBytes }),
    client.delete("kv", notBytes),
    client.compareAndSet("kv", KEY, notBytes, VALUE),
    client.scanPage("kv", { from: notBytes }),
    client.scanPage("kv", { to: notBytes }),
  ].map((call) => call.catch((error: unknown) => error));
  await cluster.settle();
  expect(cluster.asked).toEqual([]);
  const refused = { code: "CLUSTER_SETTINGS", message: expect.stringContaining("Buffer.from") };
  for (const error of await Promise.all(calls)) expect(error).toMatchObject(refused);
});
