import { describe, expect, test } from "vitest";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import type { Engine } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { createNote } from "../../../../reports/model/row/row-notes.ts";
import type { Store, Workload } from "../../../../workloads/steps/public.ts";
import { StepWorkload } from "../../../../workloads/steps/step-workload.ts";
import { MapEngine } from "../../map-engine.ts";
import { VirtualTime } from "../../virtual-time.ts";

const MS = 1e6;

function run(time: VirtualTime, definition: Workload, overrides: Partial<RunOptions> = {}) {
  const sizes = { records: 10, operations: 100, valueBytes: 8, seed: 1, clients: 8 };
  const phase = runPhase({
    engine: new MapEngine({ promises: false }).asEngine(),
    workload: new StepWorkload("./a.ts", definition, sizes),
    phase: "run",
    offer: { kind: "closed" },
    clients: 1,
    operations: 100,
    warmupOperations: 0,
    latency: true,
    notFoundFails: false,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
    ...overrides,
  });
  return time.runUntil(phase);
}

/** Returns an engine whose reads take 1 ms, and whose writes take 10 ms. */
function createSlowEngine(time: VirtualTime): Engine {
  const after = (delayNs: number) => () => time.promiseAt(time.currentNs + delayNs, undefined);
  return { get: after(MS), put: after(10 * MS) } as unknown as Engine;
}

function createFailingEngine(error: Error): Engine {
  const before = () => {
    throw error;
  };
  return new MapEngine({ promises: false, before }).asEngine();
}

const READ_AND_WRITE: Workload["steps"] = {
  read: { run: (store) => store.get("a") },
  update: {
    async run(store) {
      await store.get("a");
      await store.put("a", "b");
    },
  },
};

test.each([
  [{ kind: "closed" }, 1],
  [{ kind: "closed" }, 4],
  [{ kind: "open", ratePerSec: 50, arrivals: "even", schedule: "shared" }, 4],
] as const)("each step has its own latency in %o with %i clients", async (offer, clients) => {
  const time = new VirtualTime();
  const options = { engine: createSlowEngine(time), offer, clients, warmupOperations: 20 };
  const outcome = await run(time, { steps: READ_AND_WRITE }, options as Partial<RunOptions>);
  const [read, update] = outcome.perOperation;
  expect([read!.operation, update!.operation]).toEqual(["read", "update"]);
  expect(read!.count + update!.count).toBe(100);
  expect(read!.service!.p50 / MS).toBeCloseTo(1, 1);
  expect(update!.service!.p50 / MS).toBeCloseTo(11, 0);
  // The calls of the warm-up are not counted.
  expect(outcome.storeCalls).toMatchObject({ get: 100, put: update!.count, keysFound: 0 });
  expect(outcome.notes).toEqual([createNote("workload", "workload file: no read found its key")]);
});

test("the outcome has the mean size of the values that the steps have written", async () => {
  const time = new VirtualTime();
  const write: Workload["steps"][string] = {
    async run(store) {
      await store.put("a", "1234567");
      await store.batch([{ type: "put", key: "b", value: "123" }]);
    },
  };
  const engine = { ...createSlowEngine(time), batch: () => {} };
  const outcome = await run(time, { steps: { write } }, { engine });
  expect(outcome.meanValueBytes).toBe(5);
});

test("a call that the step does not await is part of its latency", async () => {
  const time = new VirtualTime();
  const steps: Workload["steps"] = { write: { run: async (store) => void store.put("a", "b") } };
  const { latencyNs } = await run(time, { steps }, { engine: createSlowEngine(time) });
  expect(latencyNs!.p50 / MS).toBeCloseTo(10, 0);
});

test.each([false, true])("reads return Buffers on any engine (promises: %s)", async (promises) => {
  const engine = new MapEngine({ promises });
  for (const length of [2, 200]) engine.data.set(`${length}`, new Uint8Array(length).fill(97));
  const texts = new Set<string>();
  const read: Workload["steps"][string] = {
    async run({ get }) {
      texts.add(`${await get("2")} ${await get("200")}`);
    },
  };
  await run(new VirtualTime(), { steps: { read } }, { engine: engine.asEngine() });
  expect([...texts]).toEqual([`aa ${"a".repeat(200)}`]);
});

test("string keys of any length and alphabet reach the engine as UTF-8", async () => {
  const keys = [
    "",
    "ab",
    "a",
    "aé",
    "a\u0080",
    "a\u0161",
    ...[127, 128, 129].map((n) => "k".repeat(n)),
  ];
  const received: Buffer[] = [];
  const engine = { get: (key: Uint8Array) => void received.push(Buffer.from(key)) };
  const steps: Workload["steps"] = { read: { run: ({ get }) => Promise.all(keys.map(get)) } };
  await run(new VirtualTime(), { steps }, { engine: engine as unknown as Engine, operations: 1 });
  expect(received).toEqual(keys.map((key) => Buffer.from(key)));
});

describe("a call after its step has returned", () => {
  const writeMany = async (store: Store) => {
    for (let i = 0; i < 50; i++) await store.put("a", "b");
  };

  test("ends the run, instead of slowing down other steps", async () => {
    const steps: Workload["steps"] = { write: { run: async (store) => void writeMany(store) } };
    await expect(run(new VirtualTime(), { steps })).rejects.toThrow(
      /after it had returned \(at .*step-target\.test\.ts:\d+/,
    );
  });

  test("is dropped if the step has failed, as with Promise.all", async () => {
    const fail = () => Promise.reject(new Error("planted"));
    const steps: Workload["steps"] = { write: { run: (s) => Promise.all([writeMany(s), fail()]) } };
    expect((await run(new VirtualTime(), { steps })).errors).toBe(100);
  });
});

describe("a failure", () => {
  test("of one step counts for that step, and is shown with its line", async () => {
    const steps: Workload["steps"] = {
      good: { run: (store) => store.get("a") },
      bad: { run: (store) => store.get(1 as never) },
    };
    const outcome = await run(new VirtualTime(), { steps });
    const [good, bad] = outcome.perOperation;
    expect(good!.returns).toEqual({ OK: good!.count });
    expect(bad!.returns).toEqual({ ERROR: outcome.errors });
    expect(outcome.errorSamples).toEqual([
      expect.stringMatching(
        /^step bad failed: TypeError: a key .* got 1 \(at .*step-target\.test\.ts:\d+:\d+\)$/,
      ),
    ]);
  });

  const catching: Workload["steps"] = { read: { run: (store) => store.get("a").catch(() => {}) } };

  test("of the store fails the step, even if the step catches it", async () => {
    const engine = createFailingEngine(new EngineError("ENGINE_LIMIT", "too long"));
    const outcome = await run(new VirtualTime(), { steps: catching }, { engine });
    expect(outcome.errors).toBe(100);
    expect(outcome.errorSamples[0]).toContain("step read failed: ENGINE_LIMIT: too long");
  });

  test("after which the store is unusable ends the run", async () => {
    const error = new EngineError("ENGINE_CLOSED", "closed");
    const engine = createFailingEngine(error);
    await expect(run(new VirtualTime(), { steps: catching }, { engine })).rejects.toBe(error);
  });

  test("in the load phase ends the run, and names the record", async () => {
    const load: Workload["load"] = async (_, record) => {
      if (record === 3) throw new RangeError("no such item");
    };
    const loading = run(new VirtualTime(), { load, steps: catching }, { phase: "load" });
    await expect(loading).rejects.toMatchObject({
      code: "WORKLOAD_STEP",
      message: expect.stringContaining("the load of record 3 failed: RangeError: no such item"),
    });
  });
});

describe("a step that never returns", () => {
  const steps: Workload["steps"] = {
    good: { weight: 9, run: (store) => store.get("a") },
    stuck: { run: () => new Promise(() => {}) },
  };

  test("ends the run after its time limit", async () => {
    const time = new VirtualTime();
    const running = run(time, { steps, timeoutMs: 2000 }, { clients: 4 });
    await expect(running).rejects.toThrow("./a.ts: step stuck did not finish within 2 s");
    expect(time.currentNs / 1e9).toBeCloseTo(2.1, 0);
  });

  test("is abandoned soon after an interrupt", async () => {
    const time = new VirtualTime();
    const interrupt = new AbortController();
    time.at(100 * MS, () => interrupt.abort());
    const outcome = await run(time, { steps }, { signal: interrupt.signal });
    expect(outcome.partial).toBe(true);
    expect(time.currentNs).toBeLessThan(2000 * MS);
  });
});

test("the time limit applies to each step, not to the run", async () => {
  const time = new VirtualTime();
  const definition = { steps: READ_AND_WRITE, timeoutMs: 150 };
  const { elapsedNs } = await run(time, definition, { engine: createSlowEngine(time) });
  expect(elapsedNs).toBeGreaterThan(400 * MS);
});

test("a scan that the workload has not declared ends the run", async () => {
  const steps: Workload["steps"] = { list: { run: (store) => store.scan("a", 1) } };
  await expect(run(new VirtualTime(), { steps })).rejects.toThrow('add requires: ["scan"]');
  expect((await run(new VirtualTime(), { steps, requires: ["scan"] })).errors).toBe(0);
});
