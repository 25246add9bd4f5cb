import { describe, expect, test } from "vitest";
import { runPhase } from "../../../../bench/measure/phase.ts";
import type { Found, StoreClient } from "../../../../bench/measure/store-client.ts";
import { fitToTrace } from "../../../../bench/plan/trace-timing.ts";
import { createExternalMeasuredStore } from "../../../../bench/stores/external-store.ts";
import { nullModule } from "../../../../engines/null/null.ts";
import { getNoteText } from "../../../../reports/model/row/row-notes.ts";
import { TraceWorkload } from "../../../../workloads/patterns/trace.ts";
import { Random } from "../../../../workloads/random.ts";
import { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { decodeLatin1, takeClientOperations } from "../../../workloads/operation.ts";
import { VirtualTime } from "../../virtual-time.ts";

const KINDS = { get: OperationKind.read, set: OperationKind.update, del: OperationKind.delete };
type Line = readonly [atMs: number, command: keyof typeof KINDS, key: string, ttlMs?: number];

function createTrace(lines: readonly Line[]): OperationTrace {
  const trace = new OperationTrace();
  for (const [, command, key] of lines) trace.add(KINDS[command], trace.addKey(key, 0, 1), 10, 1);
  trace.finish();
  trace.timeProblem = undefined;
  trace.timesUs = Float64Array.from(lines, ([atMs]) => 1000 * atMs);
  if (lines.every(([, , , ttlMs]) => ttlMs === undefined)) return trace;
  trace.expiresUs = Float64Array.from(lines, ([atMs, , , ttlMs]) => {
    return ttlMs === undefined ? 0 : 1000 * (atMs + ttlMs);
  });
  return trace;
}

function createOffer(speed: number) {
  return { kind: "open", arrivals: "constant", schedule: "shared", ratePerSec: 1, speed } as const;
}

interface ReplayOptions {
  readonly speed?: number;
  readonly clients?: number;
  readonly expires?: boolean;
  readonly getServiceMs?: (key: string) => number;
}

/** Replays a trace in virtual time, and lists the requests as `MS COMMAND KEY [TTL]`. */
async function replay(trace: OperationTrace, options: ReplayOptions = {}) {
  const { speed = 1, clients = 4, expires = false, getServiceMs = () => 0.1 } = options;
  const time = new VirtualTime();
  const sent: string[] = [];
  const send = (command: string, bytes: Uint8Array, ...ttl: number[]) => {
    const key = Buffer.from(bytes).toString();
    sent.push([Math.round(time.currentNs / 1e6), command, key, ...ttl].join(" "));
    const found: Found = { values: [], attempts: 1 };
    return time.promiseAt(time.currentNs + 1e6 * getServiceMs(key), found);
  };
  const client = {
    wantsContext: false,
    expires,
    get: (key) => send("get", key),
    put: (key, _value, _context, ttl) => (ttl ? send("set", key, ttl) : send("set", key)),
    delete: (key) => send("del", key),
  } as StoreClient;
  const engine = createExternalMeasuredStore({
    supports: nullModule.supports,
    clients: () => [client],
    close: async () => {},
  });
  const sizes = { operations: 0, valueBytes: 10, seed: 1, clients };
  const running = runPhase({
    engine,
    workload: new TraceWorkload({ trace, ...sizes, isTimed: true }, new Map()),
    phase: "run",
    offer: createOffer(speed),
    clients,
    operations: trace.length,
    warmupOperations: 0,
    latency: true,
    notFoundFails: false,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
  });
  return { sent, outcome: await time.runUntil(running) };
}

test("the gaps are divided by the speed, and a pause leaves empty intervals", async () => {
  const trace = createTrace([
    [0, "set", "a"],
    [100, "get", "a"],
    [10_000, "get", "b"],
  ]);
  const { sent, outcome } = await replay(trace, { speed: 10 });
  expect(sent).toEqual(["0 set a", "10 get a", "1000 get b"]);
  expect(outcome.loop).toMatchObject({ kind: "open", speed: 10, invalid: false });
  expect(outcome.intervals.filter(({ operations }) => operations === 0).length).toBeGreaterThan(7);
});

test("an operation waits only for its own key, and the generator is not blamed", async () => {
  const trace = createTrace([
    [0, "set", "slow"],
    [1, "get", "slow"],
    [2, "del", "slow"],
    [30, "get", "b"],
  ]);
  const getServiceMs = (key: string) => (key === "slow" ? 50 : 1);
  const { sent, outcome } = await replay(trace, { clients: 2, getServiceMs });
  expect(sent).toEqual(["0 set slow", "30 get b", "50 get slow", "100 del slow"]);
  expect(outcome.latencyNs!.max / 1e6).toBeCloseTo(148, 0);
  expect(outcome.loop.kind === "open" && outcome.loop.latenessNs!.max).toBeLessThan(1e6);
  expect(outcome.notes).toEqual([]);
});

test.each([1, 3, 64])("%i clients keep the order on every key", async (clients) => {
  const random = new Random(clients);
  const commands = ["get", "set", "del"] as const;
  const lines = Array.from({ length: 500 }, (_, i): Line => {
    return [i >> 3, commands[random.nextBelow(3)]!, `k${random.nextBelow(9)}`];
  });
  const busyUntil = new Map<string, number>();
  const getServiceMs = () => 1 + random.nextBelow(9);
  const services: number[] = [];
  const { sent } = await replay(createTrace(lines), {
    clients,
    getServiceMs: () => services[services.push(getServiceMs()) - 1]!,
  });
  const requests = sent.map((line) => line.split(" ") as [string, string, string]);
  for (const [i, [atMs, , key]] of requests.entries()) {
    expect(Number(atMs)).toBeGreaterThanOrEqual(busyUntil.get(key) ?? 0);
    busyUntil.set(key, Number(atMs) + services[i]!);
  }
  const sortByKey = (all: readonly (readonly [unknown, string, string, unknown?])[]) =>
    all.toSorted((a, b) => a[2].localeCompare(b[2])).map(([, command, key]) => command + key);
  expect(sortByKey(requests)).toEqual(sortByKey(lines));
});

test("too few clients for the recorded concurrency get a note", async () => {
  const trace = createTrace([..."abcd"].map((key) => [0, "get", key]));
  const note = expect.objectContaining({
    text: expect.stringContaining("waited for a free client"),
    fix: "more-clients",
  });
  expect((await replay(trace, { clients: 1 })).outcome.notes).toContainEqual(note);
  expect((await replay(trace, { clients: 4 })).outcome.notes).not.toContainEqual(note);
});

describe("TTLs", () => {
  const lines: Line[] = [
    [0, "set", "expires", 1000],
    [10, "set", "rewritten", 1000],
    [20, "set", "deleted", 1000],
    [30, "set", "outlives", 60_000],
    [500, "set", "rewritten"],
    [600, "del", "deleted"],
    [1000, "get", "expires"],
    [3000, "get", "outlives"],
  ];

  test("become deletes on a store without expiry, which are not operations", async () => {
    const { sent, outcome } = await replay(createTrace(lines));
    expect(sent.slice(6)).toEqual(["1000 del expires", "1000 get expires", "3000 get outlives"]);
    expect(outcome.operations).toBe(lines.length);
    expect(outcome.latencies!.totalCount).toBe(lines.length);
    const counts = outcome.perOperation.map(({ operation, count }) => `${operation} ${count}`);
    expect(counts).toEqual(["READ 2", "UPDATE 5", "DELETE 1", "EXPIRE 1"]);
    expect(outcome.notes.map(getNoteText).join()).toMatch(
      /trace: on stores without expiry.*\(1 of them\)/,
    );
  });

  test("are carried by the writes on a store with expiry, divided by the speed", async () => {
    const { sent } = await replay(createTrace(lines), { expires: true, speed: 0.5 });
    // The store's own TTL starts a moment late, so a read at the time of the expiry needs a delete.
    expect(sent.slice(6)).toEqual(["2000 del expires", "2000 get expires", "6000 get outlives"]);
    const readLater = lines.with(6, [1200, "get", "expires"]);
    const later = await replay(createTrace(readLater), { expires: true, speed: 0.5 });
    expect(later.sent).toHaveLength(lines.length);
    expect(sent.slice(3, 5)).toEqual(["60 set outlives 120", "1000 set rewritten"]);
  });

  test("become deletes too where whole seconds would distort", async () => {
    const trace = createTrace([
      [0, "get", "loaded"],
      [0, "set", "short", 200],
      [0, "set", "read", 9500],
      [0, "set", "unread", 9500],
      [9700, "get", "read"],
      [11_000, "get", "unread"],
    ]);
    const { sent } = await replay(trace, { expires: true });
    const deletes = sent.filter((line) => line.includes("del"));
    expect(deletes).toEqual(["200 del short", "9500 del read"]);
  });

  test("of zero delete the record after its write", async () => {
    const trace = createTrace([
      [0, "get", "b"],
      [5, "set", "a", 0],
      [5, "get", "a"],
    ]);
    expect((await replay(trace)).sent.slice(1)).toEqual(["5 set a", "5 del a", "5 get a"]);
  });

  test("become deletes in the same order if the trace is not replayed in time", async () => {
    const trace = createTrace([
      ...lines,
      [3010, "set", "b", 20],
      [3020, "set", "a", 50],
      [4000, "get", "b"],
    ]);
    const workload = new TraceWorkload(
      { trace, operations: 0, valueBytes: 10, seed: 1 },
      new Map(),
    );
    const operations = takeClientOperations(workload.runClient(0, 1), workload.operationCount);
    const commands = new Map<number, string>(Object.entries(KINDS).map(([a, b]) => [b, a]));
    const sent = operations.map(({ kind, key }) => `${commands.get(kind)} ${decodeLatin1(key)}`);
    expect(sent).toEqual((await replay(trace)).sent.map((line) => line.replace(/^\d+ /, "")));
    expect(workload.notes.join()).toContain("TTLs are replayed as deletes (3 of them)");
  });
});

test("a plan has one pass over the trace, at a mean rate that gives its duration", () => {
  const trace = createTrace([0, 1000, 2000, 20_000].map((atMs) => [atMs, "get", "a"]));
  const plan = (limits: { operations: number; seconds?: number }) => {
    const sizes = { name: "trace", records: 1, valueBytes: 1, warmupOperations: 0, properties: {} };
    const run = { workload: { ...sizes, ...limits }, offer: createOffer(2) };
    const { workload, offer } = fitToTrace(run, trace);
    return [workload.operations, offer.ratePerSec];
  };
  expect(plan({ operations: 100 })).toEqual([4, 0.4]);
  expect(plan({ operations: 3 })).toEqual([3, 3]);
  expect(plan({ operations: 0, seconds: 60 })).toEqual([4, 0.4]);
  expect(plan({ operations: 4, seconds: 3 })).toEqual([0, 1]);
});
