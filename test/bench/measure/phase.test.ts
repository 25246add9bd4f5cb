import { describe, expect, test } from "vitest";
import { divideOperations } from "../../../bench/measure/loops/loop.ts";
import { type RunOptions, runPhase } from "../../../bench/measure/phase.ts";
import { corruption, EngineError } from "../../../engines/errors.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";
import { MapEngine } from "../map-engine.ts";
import { VirtualTime } from "../virtual-time.ts";

function createCoreWorkload(letter: string, ...more: string[]): CoreWorkload {
  const preset = toPresetOverrides(findPreset(`workload${letter}`));
  const sizes = ["recordcount=200", "operationcount=1000"];
  return new CoreWorkload(resolveProperties([], [...preset, ...sizes, ...more]), { name: letter });
}

interface OptionOverrides extends Partial<RunOptions> {
  readonly workload: CoreWorkload;
  readonly engine: RunOptions["engine"];
}

function createRunOptions(time: VirtualTime, overrides: OptionOverrides): RunOptions {
  return {
    phase: "run",
    // The load model.
    offer: { kind: "closed" },
    clients: 1,
    operations: 1000,
    warmupOperations: 0,
    latency: true,
    notFoundFails: true,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
    ...overrides,
  };
}

async function loadThenRun(letter: string, promises: boolean, clients: number, ...more: string[]) {
  const time = new VirtualTime();
  const map = new MapEngine({ promises });
  const engine = map.asEngine();
  const workload = createCoreWorkload(letter, ...more);
  const loading = runPhase(createRunOptions(time, { workload, engine, phase: "load", clients }));
  const load = await time.runUntil(loading);
  const running = runPhase(createRunOptions(time, { workload, engine, clients }));
  return { map, load, run: await time.runUntil(running), workload };
}

function countByOperation(outcome: {
  perOperation: readonly { operation: string; count: number }[];
}) {
  return Object.fromEntries(outcome.perOperation.map((entry) => [entry.operation, entry.count]));
}

test.each([1, 2])(
  "%i clients pause between operations, and the outcome records the think time",
  async (clients) => {
    const time = new VirtualTime();
    const sentNs: number[] = [];
    const before = () => {
      sentNs.push(time.currentNs);
      time.spend(1e6);
    };
    const engine = new MapEngine({ promises: false, before }).asEngine();
    const offer = { kind: "closed", thinkMs: 5 } as const;
    const overrides = { workload: createCoreWorkload("c"), engine, offer, clients };
    const running = runPhase(createRunOptions(time, { ...overrides, operations: 3 * clients }));
    const { loop, elapsedNs } = await time.runUntil(running);
    expect(loop).toEqual({ ...offer, clients });
    const gapsNs = sentNs.slice(clients).map((ns, i) => ns - sentNs[i]!);
    expect(Math.min(...gapsNs)).toBeGreaterThanOrEqual(6e6);
    // There is no pause after the last response.
    expect(elapsedNs).toBeLessThan(17e6);
  },
);

describe.each([
  ["that responds synchronously", false],
  ["that responds with promises", true],
])("YCSB on a store %s", (_name, promises) => {
  test.each(["a", "b", "c", "d", "e", "f"])(
    "workload %s with 3 clients finds every record",
    async (letter) => {
      const { map, load, run } = await loadThenRun(letter, promises, 3);
      expect(load.operations).toBe(200);
      expect(run.operations).toBe(1000);
      expect(run.errors).toBe(0);
      expect(run.partial).toBe(false);
      for (const entry of run.perOperation) expect(Object.keys(entry.returns)).toEqual(["OK"]);
      const inserts = countByOperation(run).INSERT ?? 0;
      expect(map.data.size).toBe(200 + inserts);
      expect(inserts > 0).toBe(letter === "d" || letter === "e");
    },
  );

  test("workload f counts READ, UPDATE and READ-MODIFY-WRITE", async () => {
    const counts = countByOperation((await loadThenRun("f", promises, 2)).run);
    expect(counts.READ).toBe(1000);
    expect(counts.UPDATE).toBe(counts["READ-MODIFY-WRITE"]);
    expect(counts.UPDATE).toBeGreaterThan(400);
  });

  test("an update of one field leaves the other fields unchanged", async () => {
    const size = ["fieldcount=4", "fieldlength=8", "readproportion=0", "updateproportion=1"];
    const time = new VirtualTime();
    const map = new MapEngine({ promises });
    const engine = map.asEngine();
    const workload = createCoreWorkload("a", ...size);
    await time.runUntil(runPhase(createRunOptions(time, { workload, engine, phase: "load" })));
    const before = new Map([...map.data].map(([key, value]) => [key, value.slice()]));
    await time.runUntil(runPhase(createRunOptions(time, { workload, engine, operations: 1 })));
    const changed = [...map.data].filter(
      ([key, value]) => !before.get(key)!.every((b, i) => b === value[i]),
    );
    expect(changed).toHaveLength(1);
    const [key, value] = changed[0]!;
    const fields = [0, 1, 2, 3].filter((field) =>
      value
        .subarray(8 * field, 8 * field + 8)
        .some((b, i) => b !== before.get(key)![8 * field + i]),
    );
    expect(fields).toHaveLength(1);
    expect(value).toHaveLength(32);
  });

  test("dataintegrity verifies values, and detects a wrong byte", async () => {
    const good = await loadThenRun("c", promises, 2, "dataintegrity=true");
    expect(countByOperation(good.run).VERIFY).toBe(1000);
    expect(good.run.errors).toBe(0);
    for (const value of good.map.data.values()) value[5] = value[5]! ^ 1;
    const time = new VirtualTime();
    const bad = await time.runUntil(
      runPhase(createRunOptions(time, { workload: good.workload, engine: good.map.asEngine() })),
    );
    const verify = bad.perOperation.find((entry) => entry.operation === "VERIFY");
    expect(verify!.returns).toEqual({ UNEXPECTED_STATE: 1000 });
    expect(bad.errors).toBe(1000);
  });

  test("a damaged record counts as an error with a sample, and the run continues", async () => {
    let reads = 0;
    const map = new MapEngine({
      promises,
      before: (operation) => {
        if (operation === "get" && reads++ === 10) throw corruption("/d/1.log", 77, "checksum");
      },
    });
    const time = new VirtualTime();
    const engine = map.asEngine();
    const workload = createCoreWorkload("c");
    await time.runUntil(runPhase(createRunOptions(time, { workload, engine, phase: "load" })));
    const run = await time.runUntil(runPhase(createRunOptions(time, { workload, engine })));
    expect(run.operations).toBe(1000);
    expect(run.errors).toBe(1);
    expect(run.errorSamples[0]).toContain("ENGINE_CORRUPTION: /d/1.log is damaged at offset 77");
  });

  test("a closed engine ends the run", async () => {
    const map = new MapEngine({
      promises,
      before: () => {
        throw new EngineError("ENGINE_CLOSED", "closed");
      },
    });
    const time = new VirtualTime();
    const options = createRunOptions(time, {
      workload: createCoreWorkload("c"),
      engine: map.asEngine(),
    });
    await expect(time.runUntil(runPhase(options))).rejects.toThrow("closed");
  });
});

describe("a load whose inserts fail", () => {
  function createFailingEngine(times: number) {
    let failures = 0;
    return new MapEngine({
      promises: false,
      before: (operation) => {
        if (operation === "put" && failures++ < times) throw new EngineError("ENGINE_IO", "no");
      },
    });
  }

  test("retries after the delay, up to the retry limit", async () => {
    const time = new VirtualTime();
    const map = createFailingEngine(2);
    const insertRetry = { limit: 2, delayNs: () => 3e9, keepGoing: false };
    const workload = createCoreWorkload("a");
    const overrides = { workload, engine: map.asEngine(), phase: "load", insertRetry } as const;
    const load = await time.runUntil(runPhase(createRunOptions(time, overrides)));
    expect(map.data.size).toBe(200);
    expect(load.errors).toBe(2);
    expect(time.currentNs).toBeGreaterThan(6e9);
  });

  test("fails once the retries are used up", async () => {
    const time = new VirtualTime();
    const insertRetry = { limit: 1, delayNs: () => 1, keepGoing: false };
    const engine = createFailingEngine(2).asEngine();
    const overrides = {
      workload: createCoreWorkload("a"),
      engine,
      phase: "load",
      insertRetry,
    } as const;
    await expect(time.runUntil(runPhase(createRunOptions(time, overrides)))).rejects.toThrow("no");
  });

  test("continues with the next record if keepGoing is set", async () => {
    const time = new VirtualTime();
    const map = createFailingEngine(2);
    const insertRetry = { limit: 0, delayNs: () => 1, keepGoing: true };
    const workload = createCoreWorkload("a");
    const overrides = { workload, engine: map.asEngine(), phase: "load", insertRetry } as const;
    await time.runUntil(runPhase(createRunOptions(time, overrides)));
    expect(map.data.size).toBe(198);
  });
});

describe("a phase", () => {
  const createSlowEngine = (time: VirtualTime) => {
    const map = new MapEngine({ promises: false, before: () => time.spend(1e6) });
    return map.asEngine();
  };

  test("runs the warm-up operations before the measured ones", async () => {
    const time = new VirtualTime();
    const overrides = {
      workload: createCoreWorkload("c"),
      engine: createSlowEngine(time),
      warmupOperations: 150,
    };
    const run = await time.runUntil(
      runPhase(createRunOptions(time, { ...overrides, operations: 500 })),
    );
    expect(run.warmup.operations).toBe(150);
    expect(run.operations).toBe(500);
    expect(run.elapsedNs / 1e6).toBeCloseTo(500, -1);
  });

  test("ends at its time limit, and is not partial", async () => {
    const time = new VirtualTime();
    const overrides = {
      workload: createCoreWorkload("c"),
      engine: createSlowEngine(time),
      maxSeconds: 2,
      operations: 0,
    };
    const run = await time.runUntil(runPhase(createRunOptions(time, overrides)));
    expect(run.operations).toBeGreaterThan(1950);
    expect(run.operations).toBeLessThan(2150);
    expect(run.partial).toBe(false);
    // `cutShortOf` is the planned number of operations, if the time limit ended the run early.
    expect(run.cutShortOf, "only a duration was requested, not an operation count").toBeUndefined();
    expect(run.intervals.length).toBeGreaterThanOrEqual(2);
  });

  test.each([400, 1900, 9000])(
    "starts its time limit after a warm-up of %i ms",
    async (warmupMs) => {
      const time = new VirtualTime();
      const overrides = {
        workload: createCoreWorkload("c"),
        engine: createSlowEngine(time),
        maxSeconds: 2,
        operations: 0,
      };
      const options = { ...overrides, warmupOperations: warmupMs };
      const run = await time.runUntil(runPhase(createRunOptions(time, options)));
      expect(run.operations).toBeGreaterThan(1950);
      expect(run.operations).toBeLessThan(2150);
    },
  );

  test("shortens a warm-up whose schedule is longer than the time limit", async () => {
    const time = new VirtualTime();
    const overrides = {
      workload: createCoreWorkload("c"),
      engine: createSlowEngine(time),
      offer: { kind: "open", arrivals: "constant", schedule: "shared", ratePerSec: 100 } as const,
      maxSeconds: 2,
      operations: 1e9,
      warmupOperations: 20_000,
    };
    const run = await time.runUntil(runPhase(createRunOptions(time, overrides)));
    expect(run.warmup.operations).toBe(20);
    expect(run.operations).toBeGreaterThan(190);
  });

  test("reports when the time limit cut its operations short", async () => {
    const time = new VirtualTime();
    const engine = createSlowEngine(time);
    const overrides = {
      workload: createCoreWorkload("c"),
      engine,
      maxSeconds: 2,
      operations: 5000,
    };
    const run = await time.runUntil(runPhase(createRunOptions(time, overrides)));
    expect(run.operations).toBeLessThan(5000);
    expect(run.cutShortOf).toBe(5000);
    expect(run.notes.join()).toContain("of 5000");
  });

  test.each([true, false])(
    "in an open loop with spin %s, sets timers per operation only if not spinning",
    async (spin) => {
      let timers = 0;
      class CountingTime extends VirtualTime {
        override after(delayNs: number, callback: () => void): () => void {
          timers++;
          return super.after(delayNs, callback);
        }
      }
      const time = new CountingTime(5000);
      const offer = {
        kind: "open",
        arrivals: "constant",
        ratePerSec: 100,
        schedule: "client",
      } as const;
      const engine = new MapEngine({ promises: false }).asEngine();
      const overrides = { workload: createCoreWorkload("c"), engine, offer, spin, operations: 100 };
      const run = await time.runUntil(runPhase(createRunOptions(time, overrides)));
      expect(run.operations).toBe(100);
      // The store takes no time at all, so all measured latency comes from the generator.
      expect(run.loop).toMatchObject({ invalid: false });
      expect(run.notes.join()).toContain("the load generator's own p99 lateness");
      if (spin) expect(timers).toBeLessThan(15);
      else expect(timers).toBeGreaterThan(90);
    },
  );

  test("keeps its measurements when interrupted, and is partial", async () => {
    const time = new VirtualTime();
    const controller = new AbortController();
    time.at(5e8, () => controller.abort());
    const overrides = {
      workload: createCoreWorkload("c"),
      engine: createSlowEngine(time),
      signal: controller.signal,
    };
    const run = await time.runUntil(
      runPhase(createRunOptions(time, { ...overrides, operations: 5000 })),
    );
    expect(run.partial).toBe(true);
    expect(run.operations).toBeGreaterThan(400);
    expect(run.operations).toBeLessThan(600);
  });

  test("in an open loop, ends the warm-up by count and reports lateness", async () => {
    const time = new VirtualTime();
    const map = new MapEngine({ promises: false, before: () => time.spend(1e5) });
    const offer = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 1000,
      schedule: "shared",
    } as const;
    const overrides = {
      workload: createCoreWorkload("c"),
      engine: map.asEngine(),
      offer,
      clients: 4,
    };
    const run = await time.runUntil(
      runPhase(createRunOptions(time, { ...overrides, warmupOperations: 500, operations: 3000 })),
    );
    expect(run.warmup.operations).toBe(500);
    expect(run.operations).toBe(3000);
    expect(run.loop.kind === "open" && run.loop.latenessNs!.max).toBeGreaterThan(0);
    expect(run.loop).toMatchObject({ kind: "open", ratePerSec: 1000, clients: 4, invalid: false });
    expect((run.operations * 1e9) / run.elapsedNs).toBeGreaterThan(900);
  });
});

test("operations are divided among clients as in YCSB", () => {
  expect(divideOperations(10, 4)).toEqual([3, 3, 2, 2]);
  expect(divideOperations(2, 4)).toEqual([1, 1, 0, 0]);
});
