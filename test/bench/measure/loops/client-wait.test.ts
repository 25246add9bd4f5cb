// A client's latency starts when it is ready. By Little's law, the rate times the mean latency of a
// closed loop without think time is then the number of clients, however the store responds.

import { describe, expect, test } from "vitest";
import { ClosedLoop } from "../../../../bench/measure/loops/closed-loop.ts";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import { Recorder, type Recording } from "../../../../bench/measure/record/recorder.ts";
import { Outcome } from "../../../../bench/measure/target.ts";
import type { Timer } from "../../../../bench/measure/time/timer.ts";
import { PausableTime } from "../../../../bench/methods/gate/slices/pausable-time.ts";
import type { Engine, MaybePromise } from "../../../../engines/engine.ts";
import { nullModule } from "../../../../engines/null/null.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../workloads/db-bench/db-bench-workload.ts";
import { StepWorkload } from "../../../../workloads/steps/step-workload.ts";
import type { Operation } from "../../../../workloads/workload.ts";
import { type Behaviour, createCountingClients, FakeTarget } from "../../fake-target.ts";
import { drainAllMicrotasks, VirtualTime } from "../../virtual-time.ts";
import { simulate } from "../simulate.ts";

const CALL_NS = 20_000;
const VALUE = new Uint8Array(1);

/** A whole time slice may run in microtasks, and the time must not jump to a timer meanwhile. */
function complete<T>(time: VirtualTime, running: Promise<T>): Promise<T> {
  return time.runUntil(running, drainAllMicrotasks);
}

type Respond = <T>(value: T) => MaybePromise<T>;

/** The ways in which a call can take `callNs`. */
function createResponders(time: VirtualTime, callNs: number) {
  const blocks = <T>(value: T): T => {
    time.spend(callNs);
    return value;
  };
  const waitForTick = () => new Promise<void>((resolve) => time.nextTurn(resolve));
  const gather = (wait: () => Promise<void>): Respond => {
    let commit: Promise<undefined> | undefined;
    return <T>() => {
      commit ??= wait().then(() => {
        commit = undefined;
        return blocks(undefined);
      });
      return commit as Promise<T>;
    };
  };
  return {
    blocks,
    "blocks, then resolves": (value) => Promise.resolve(blocks(value)),
    "blocks in a later tick": (value) => waitForTick().then(() => blocks(value)),
    "waits for a device": (value) => time.promiseAt(time.currentNs + 10 * callNs, value),
    "commits in a microtask": gather(() => Promise.resolve()),
    "commits in a later tick": gather(waitForTick),
  } satisfies Record<string, Respond>;
}

type Style = keyof ReturnType<typeof createResponders>;

function createEngine(time: VirtualTime, get: Style, put: Style, callNs = CALL_NS): Engine {
  const responders: Record<Style, Respond> = createResponders(time, callNs);
  const write = () => responders[put](undefined);
  const { supports } = nullModule;
  const engine = { supports, get: () => responders[get](VALUE), put: write, batch: write };
  return engine as unknown as Engine;
}

function createRunOptions(time: VirtualTime, engine: Engine, clients: number): RunOptions {
  const operations = 100 * clients;
  const sizes = { records: 100, operations, valueBytes: 10, seed: 1, clients };
  let operationsLeft = operations;
  return {
    engine,
    workload: createWorkloadByName("workloada", sizes),
    phase: "run",
    offer: { kind: "closed" },
    clients,
    operations,
    // With equal quotas, some clients would finish early.
    take: () => (operationsLeft-- > 0 ? 1 : 0),
    warmupOperations: 0,
    latency: true,
    notFoundFails: false,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
  };
}

/** @param clients the mean number of clients that wait for a response, at most */
function expectWaitingClients(
  run: Pick<Recording, "operations" | "elapsedNs"> & Partial<Pick<Recording, "latencyNs">>,
  clients: number,
): void {
  const share = ((run.operations / run.elapsedNs) * run.latencyNs!.mean) / clients;
  expect(share).toBeGreaterThan(0.93);
  expect(share).toBeLessThan(1.01);
}

const ENGINES: [get: Style, put: Style][] = [
  ["blocks", "blocks"],
  ["blocks", "blocks, then resolves"],
  ["blocks", "waits for a device"],
  ["blocks", "commits in a microtask"],
  ["blocks", "commits in a later tick"],
  ["blocks, then resolves", "blocks"],
  ["blocks in a later tick", "blocks in a later tick"],
  ["waits for a device", "blocks"],
  ["waits for a device", "waits for a device"],
];

describe.each([2, 32])("rate times mean latency is the number of clients, %i", (clients) => {
  test.each(ENGINES)("if a get %s and a put %s", async (get, put) => {
    const time = new VirtualTime();
    const options = createRunOptions(time, createEngine(time, get, put), clients);
    expectWaitingClients(await complete(time, runPhase(options)), clients);
  });

  test.each(ENGINES)("in a workload file, if a get %s and a put %s", async (get, put) => {
    const time = new VirtualTime();
    const options = createRunOptions(time, createEngine(time, get, put), clients);
    const sizes = { records: 1, operations: options.operations, valueBytes: 1, seed: 1, clients };
    const workload = new StepWorkload(
      "steps.ts",
      {
        steps: {
          read: { run: (store) => store.get("a") },
          copy: { run: async (store) => store.put("b", (await store.get("a"))!) },
        },
      },
      sizes,
    );
    expectWaitingClients(await complete(time, runPhase({ ...options, workload })), clients);
  });

  test.each([...new Set(ENGINES.map(([, put]) => put))])("if a batch %s", async (put) => {
    const time = new VirtualTime();
    const options = createRunOptions(time, createEngine(time, "blocks", put, 1e6), clients);
    const expected = 200 * clients;
    const sizes = { records: expected, operations: expected, seed: 1 };
    const workload = new DbBenchWorkload({ benchmark: "fillbatch", batch: 2, ...sizes });
    const pass = runPhase({ ...options, workload, operations: expected / 2 });
    expectWaitingClients(await complete(time, pass), 2 * clients);
  });

  test("on a cluster", async () => {
    const row = await simulate({ clients, workload: { records: 100, operations: 40 * clients } });
    expectWaitingClients({ ...row, elapsedNs: row.rateNs ?? row.elapsedNs }, clients);
  });
});

test("the time between warm-up and measurement is not latency", async () => {
  const time = new VirtualTime();
  const options = createRunOptions(time, createEngine(time, "blocks", "blocks"), 8);
  const warmupFinished = async () => time.spend(1e9);
  const run = await complete(time, runPhase({ ...options, warmupOperations: 80, warmupFinished }));
  expectWaitingClients(run, 8);
  expect(run.latencyNs!.max).toBeLessThan(17 * CALL_NS);
});

interface LoopSetup {
  readonly clients: number;
  readonly quota: number;
  readonly behaviour: Behaviour;
  readonly thinkNs?: number;
  readonly timer?: Timer;
  readonly pausable?: PausableTime;
  readonly isElsewhere?: boolean;
  /** The time that it takes to generate an operation, and again to record it. */
  readonly generatorNs?: number;
  readonly retryAfterNs?: number;
  readonly readIdleNs?: () => number;
}

async function runLoop(time: VirtualTime, setup: LoopSetup): Promise<Recording> {
  const { pausable, generatorNs = 0, thinkNs = 0, retryAfterNs } = setup;
  const clock = pausable ?? time;
  const target = Object.assign(new FakeTarget(setup.behaviour), {
    isElsewhere: setup.isElsewhere === true,
    finishFromKind: 0,
    finish: () => time.spend(generatorNs),
    ...(retryAfterNs && { retries: Number.POSITIVE_INFINITY, retryAfterNs }),
  });
  const clients = createCountingClients(setup.clients).map(() => ({
    next: () => time.spend(generatorNs),
  }));
  const options = { latency: true, openLoop: false, startNs: 0, notFoundFails: true };
  const recorder = new Recorder(options);
  const quotas = clients.map(() => setup.quota);
  const timer = pausable ?? setup.timer ?? time;
  const parts = { clock, timer, target, recorder, clients, quotas };
  const loop = new ClosedLoop({ ...parts, thinkNs, readIdleNs: setup.readIdleNs });
  pausable?.trackInFlight(() => loop.outstanding);
  await complete(time, loop.run());
  return recorder.finish(clock.now());
}

function block(time: VirtualTime, durationNs: number): Outcome {
  time.spend(durationNs);
  return Outcome.ok;
}

describe("a client does not wait", () => {
  test.each([false, true])("for the generator (promises: %s)", async (promises) => {
    const time = new VirtualTime(0);
    let response: Promise<Outcome> | undefined;
    const behaviour = (client: number) => {
      const outcome = block(time, CALL_NS);
      if (client === 0) response = Promise.resolve(outcome);
      return promises ? response! : outcome;
    };
    const { latencyNs } = await runLoop(time, {
      clients: 8,
      quota: 50,
      behaviour,
      generatorNs: 1e5,
    });
    expect(latencyNs!.p50 / (8 * CALL_NS)).toBeCloseTo(1, 2);
    expect(latencyNs!.max / (8 * CALL_NS)).toBeCloseTo(1, 2);
  });

  test("for other clients' sends to a store in another process", async () => {
    const time = new VirtualTime(0);
    const behaviour = () => block(time, CALL_NS);
    const run = await runLoop(time, { clients: 8, quota: 50, behaviour, isElsewhere: true });
    expect(run.latencyNs!.max / CALL_NS).toBeCloseTo(1, 2);
  });

  test("for a timer that ends the think times of many clients late, and at once", async () => {
    const time = new VirtualTime(0);
    const timer: Timer = {
      microtask: (callback) => time.microtask(callback),
      nextTurn: (callback) => time.nextTurn(callback),
      after: (ns, callback) => time.at(1e6 * Math.ceil((time.currentNs + ns) / 1e6), callback),
    };
    const behaviour = () => block(time, CALL_NS);
    const run = await runLoop(time, { clients: 8, quota: 50, behaviour, timer, thinkNs: 1e7 });
    // Only the first round has a queue.
    expect(run.latencyNs!.mean / CALL_NS).toBeLessThan(1.1);
  });

  test("for a machine that is slow to wake the idle event loop", async () => {
    const time = new VirtualTime(0);
    let idleNs = 0;
    time.at(1e6, () => {
      time.spend(1e8);
      idleNs = time.currentNs - 4 * CALL_NS;
    });
    const behaviour = () => block(time, CALL_NS);
    const setup = { clients: 4, quota: 10, behaviour, thinkNs: 1e7, readIdleNs: () => idleNs };
    const { latencyNs } = await runLoop(time, setup);
    expect(latencyNs!.max).toBeLessThan(5 * CALL_NS);
  });

  test.each([0, 5e6])("for a pause, with a think time of %i ns", async (thinkNs) => {
    const time = new VirtualTime(0);
    const pausable = new PausableTime(time, time);
    let isSlow = true;
    // The pause takes 200 ms to begin, because it waits for the first request of client 0.
    const behaviour = (client: number) => {
      if (client > 0 || !isSlow) return block(time, CALL_NS);
      isSlow = false;
      return time.promiseAt(2e8, undefined);
    };
    time.at(1e6, () => void pausable.pause());
    time.at(1e9, () => pausable.resume());
    const run = await runLoop(time, { clients: 4, quota: 50, behaviour, pausable, thinkNs });
    expect(run.elapsedNs).toBeGreaterThan(2e8);
    expect(run.latencyNs!.p99).toBeLessThan(10 * CALL_NS);
  });
});

test("clients that write batches wait neither for the generator nor for a pause", async () => {
  const time = new VirtualTime(0);
  const pausable = new PausableTime(time, time);
  let batches = 0;
  const batch = () => (batches++ === 0 ? time.promiseAt(5e8, undefined) : time.spend(CALL_NS));
  const engine = { batch, supports: { persistent: true } } as unknown as Engine;
  const options = createRunOptions(time, engine, 4);
  const sizes = { records: 800, operations: 800, seed: 1 };
  const workload = new DbBenchWorkload({ benchmark: "fillbatch", batch: 2, ...sizes });
  const source = workload.runClient(0, 1);
  const next = (operation: Operation) => {
    time.spend(1e6);
    source.next(operation);
  };
  const runClients = new Array(4).fill({ next });
  time.at(1e6, () => void pausable.pause());
  time.at(1e9, () => pausable.resume());
  const pass = { ...options, clock: pausable, timer: pausable, workload, runClients };
  const run = await complete(time, runPhase({ ...pass, operations: 400 }));
  expect(run.elapsedNs).toBeGreaterThan(5e8);
  expect(run.latencyNs!.p99).toBeLessThan(10 * CALL_NS);
});

describe("a client waits", () => {
  test.each<Style>(["blocks", "blocks in a later tick"])(
    "across pauses, if a get %s",
    async (get) => {
      const time = new VirtualTime();
      const pausable = new PausableTime(time, time);
      const pause = async () => {
        await pausable.pause();
        time.spend(1e9);
        pausable.resume();
        time.after(7e6, pause);
      };
      time.after(7e6, pause);
      const options = createRunOptions(time, createEngine(time, get, "blocks", 2e6), 16);
      const running = runPhase({ ...options, clock: pausable, timer: pausable });
      expectWaitingClients(await complete(time, running), 16);
    },
  );

  test.each<Style>(["blocks", "blocks, then resolves"])(
    "from the end of its think time, if a call %s",
    async (style) => {
      const time = new VirtualTime();
      const options = createRunOptions(time, createEngine(time, style, style, 1e7), 16);
      const offer = { kind: "closed", thinkMs: 50 } as const;
      const run = await complete(time, runPhase({ ...options, offer }));
      expectWaitingClients(run, 16 - (run.operations * 5e7) / run.elapsedNs);
    },
  );

  test("from the end of its delay before a retry", async () => {
    const time = new VirtualTime(0);
    let hasFailed = false;
    const behaviour = (client: number) => {
      if (client === 1) return block(time, 1e7);
      if (hasFailed) return Outcome.ok;
      hasFailed = true;
      return Outcome.error;
    };
    const run = await runLoop(time, { clients: 2, quota: 1, behaviour, retryAfterNs: 3e6 });
    // The retry is due after 3 of the 10 ms for which client 1 holds the thread.
    expect(run.latencyNs!.mean / ((7e6 + 1e7) / 2)).toBeCloseTo(1, 2);
  });

  test.each([0, 1e7])("for the store's background work (think time: %i ns)", async (thinkNs) => {
    const time = new VirtualTime();
    time.at(1e6, () => time.spend(1e8));
    const behaviour = () => block(time, CALL_NS);
    const { latencyNs } = await runLoop(time, { clients: 4, quota: 100, behaviour, thinkNs });
    expect(latencyNs!.max).toBeGreaterThan(0.95 * (1e8 - thinkNs));
    expect(latencyNs!.max).toBeLessThan(1.02 * (1e8 - thinkNs));
  });
});
