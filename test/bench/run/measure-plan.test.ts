import path from "node:path";
import { expect, test } from "vitest";
import type { ExperimentPlan } from "../../../bench/plan/plan.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import type { ExecuteRun } from "../../../bench/run/execute-run.ts";
import type { ExecuteSteps } from "../../../bench/run/executor.ts";
import { Journal } from "../../../bench/run/journal/journal.ts";
import { measurePlan } from "../../../bench/run/measure-plan.ts";
import { Scheduler } from "../../../bench/run/scheduler.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import type { Row } from "../../../reports/model/result.ts";
import { fuzz } from "../../support/fuzz.ts";
import { planYamlLines } from "../plan/plans.ts";

const DIR = "/out";
const EXPERIMENT_LINES = [
  "repeat: 2",
  "workload: [workloada, workloadc]",
  "load: {clients: [1, 8]}",
];
/** An experiment whose runs execute one at a time. */
const SEQUENTIAL_LINES = [...EXPERIMENT_LINES, "target: process"];

/** Creates the row of a run, with the run's seed as its throughput. `offer` is the load model. */
function createRow({ workload, repeat, clients, offer, seed }: PlannedRun, p99Ns = 1e6): Row {
  const loop =
    offer.kind === "closed"
      ? ({ kind: "closed", clients } as const)
      : ({ ...offer, clients, invalid: false } as const);
  return {
    engine: "fake",
    engineVersion: "1",
    benchmark: workload.name,
    run: repeat,
    loop,
    durability: "os",
    records: 1,
    operations: 10,
    concurrency: clients,
    valueBytes: 1,
    cacheBytes: 0,
    elapsedNs: 1e9,
    opsPerSec: seed,
    errors: 0,
    partial: false,
    notes: [],
    warmup: { operations: 0, ms: 0 },
    perOperation: [],
    intervals: [],
    stats: {},
    latencyNs: { mean: 1, p50: 1, p95: 1, p99: p99Ns, p999: p99Ns, max: p99Ns },
  };
}

interface InvocationOptions {
  readonly plan: ExperimentPlan;
  readonly disk: MemoryDisk;
  readonly execute: ExecuteRun;
  readonly controller?: AbortController;
}

/** Simulates one invocation of the program. However it ends, its process is killed afterwards. */
async function runExperiment({ plan, disk, execute, ...options }: InvocationOptions) {
  const { controller = new AbortController() } = options;
  const fileSystem = disk.mount();
  fileSystem.makeDirSync(DIR);
  const journal = Journal.open(fileSystem, DIR, plan)!;
  const { signal } = controller;
  try {
    const scheduler = new Scheduler({
      journal,
      signal,
      clock: { now: () => 0 },
      emit: () => {},
      probe: execute,
      parallelSimulations: 2,
      findCapacityBytes: () => 2 ** 30,
    });
    const executeRuns: ExecuteSteps = async function* ({ runs }, observer) {
      for (const run of runs) yield execute(run, observer);
    };
    const executor = Object.assign(executeRuns, { prepare: async () => {} });
    return await measurePlan(plan, scheduler, { execute: executor });
  } finally {
    disk.kill();
  }
}

test("rows are in the order of the file, each with its distinguishing factors", async () => {
  const { rows, partial } = await runExperiment({
    plan: await planYamlLines(...EXPERIMENT_LINES),
    disk: new MemoryDisk(),
    execute: async (run) => createRow(run),
  });
  expect(partial).toBe(false);
  expect(rows.map(({ run, factors }) => [run, factors])).toEqual(
    ["workloada", "workloadc"].flatMap((workload) =>
      [1, 8].flatMap((clients) => [1, 2].map((run) => [run, { workload, clients }])),
    ),
  );
});

test("an interrupted and resumed experiment yields the rows of an uninterrupted one", async () => {
  const plan = await planYamlLines(...SEQUENTIAL_LINES);
  const uninterrupted = await runExperiment({
    plan,
    disk: new MemoryDisk(),
    execute: async (run) => createRow(run),
  });
  for (let stopAt = 0; stopAt <= plan.runs.length; stopAt++) {
    const disk = new MemoryDisk();
    const controller = new AbortController();
    const ran: number[] = [];
    const execute: ExecuteRun = async (run) => {
      if (ran.length === stopAt) {
        controller.abort();
        return { ...createRow(run), operations: 5, partial: true };
      }
      ran.push(run.index);
      return createRow(run);
    };
    const first = await runExperiment({ plan, disk, execute, controller });
    expect(first.partial).toBe(stopAt < plan.runs.length);
    expect(first.rows.length).toBe(Math.min(stopAt + 1, plan.runs.length));
    const again: number[] = [];
    const second = await runExperiment({
      plan,
      disk,
      execute: async (run) => {
        again.push(run.index);
        return createRow(run);
      },
    });
    expect(second).toEqual(uninterrupted);
    expect([...ran, ...again]).toEqual(plan.runs.map(({ index }) => index));
  }
});

test("a journal line that was torn by power loss does not count as a run", async () => {
  const plan = await planYamlLines(...EXPERIMENT_LINES);
  const execute: ExecuteRun = async (run) => createRow(run);
  const disk = new MemoryDisk();
  const uninterrupted = await runExperiment({ plan, disk, execute });
  const name = path.join(DIR, "runs.jsonl");
  const bytes = disk.mount().readFileSync(name);
  const lastLine = bytes.lastIndexOf(10, bytes.length - 2) + 1;
  for (const sizeBytes of [lastLine, lastLine + 1, bytes.length - 1]) {
    const torn = new MemoryDisk(new Map([[name, bytes.slice(0, sizeBytes)]]));
    let ran = 0;
    const countingExecute: ExecuteRun = async (run) => {
      ran++;
      return createRow(run);
    };
    expect(await runExperiment({ plan, disk: torn, execute: countingExecute })).toEqual(
      uninterrupted,
    );
    expect(ran).toBe(1);
    expect(torn.mount().readFileSync(name)).toEqual(bytes);
  }
});

test("a failed run gets a row with the reason, and only that run is retried later", async () => {
  const plan = await planYamlLines(...EXPERIMENT_LINES);
  const disk = new MemoryDisk();
  const bad = plan.runs[2]!.index;
  const { rows, partial } = await runExperiment({
    plan,
    disk,
    execute: async (run) => {
      if (run.index === bad) throw new Error("no port\nis free");
      return createRow(run);
    },
  });
  expect(partial).toBe(false);
  expect(rows.map(({ failure }) => failure)).toEqual(
    rows.map((_, i) => (i === bad ? "no port; is free" : undefined)),
  );
  expect(rows[bad]).toMatchObject({ operations: 0, factors: plan.runs[2]!.factors });
  const ran: number[] = [];
  const again = await runExperiment({
    plan,
    disk,
    execute: async (run) => {
      ran.push(run.index);
      return createRow(run);
    },
  });
  expect(ran).toEqual([bad]);
  expect(again.rows.every(({ failure }) => failure === undefined)).toBe(true);
});

test("simulated runs come last, run concurrently, and can be interrupted", async () => {
  const plan = await planYamlLines("target: [sim, engine]", "repeat: 3", "workload: workloada");
  for (const stopAt of [Number.POSITIVE_INFINITY, 4]) {
    const controller = new AbortController();
    const open = new Set<string>();
    const seen: string[] = [];
    const execute: ExecuteRun = async (run) => {
      open.add(`${run.target} ${run.repeat}`);
      await new Promise<void>((resolve) => queueMicrotask(resolve));
      seen.push([...open].join());
      if (seen.length === stopAt) controller.abort();
      open.delete(`${run.target} ${run.repeat}`);
      return { ...createRow(run), partial: controller.signal.aborted };
    };
    const { rows, partial } = await runExperiment({
      plan,
      disk: new MemoryDisk(),
      execute,
      controller,
    });
    expect(seen.slice(0, 3)).toEqual(["engine 1", "engine 2", "engine 3"]);
    expect(seen[3]).toBe("sim 1,sim 2");
    expect(partial).toBe(stopAt === 4);
    expect(rows.length).toBe(stopAt === 4 ? 5 : 6);
  }
});

test("each engine has the machine to itself", async () => {
  const plan = await planYamlLines("engine: [lsm, memory]", "workload: workloada");
  let openCount = 0;
  let openCountMax = 0;
  const execute: ExecuteRun = async (run) => {
    openCountMax = Math.max(openCountMax, ++openCount);
    await yieldToEventLoop();
    openCount--;
    return createRow(run);
  };
  await runExperiment({ plan, disk: new MemoryDisk(), execute });
  expect(openCountMax).toBe(1);
});

test("a row that cannot be saved ends the experiment with the error", async () => {
  const disk = new MemoryDisk();
  const plan = await planYamlLines(...EXPERIMENT_LINES);
  let ran = 0;
  const { rows, partial, failure } = await runExperiment({
    plan,
    disk,
    execute: async (run) => {
      if (++ran === 2) disk.capacityBytes = 0;
      return createRow(run);
    },
  });
  expect([ran, rows.length, partial]).toEqual([2, 2, true]);
  expect(failure).toMatchObject({ code: "ENGINE_NO_SPACE" });
});

test("the directory of another experiment is left unchanged", async () => {
  const fileSystem = new MemoryDisk().mount();
  fileSystem.makeDirSync(DIR);
  Journal.open(fileSystem, DIR, await planYamlLines(...EXPERIMENT_LINES))!.close();
  const before = fileSystem.readFileSync(path.join(DIR, "runs.jsonl"));
  expect(
    Journal.open(fileSystem, DIR, await planYamlLines("seed: 2", ...EXPERIMENT_LINES)),
  ).toBeUndefined();
  expect(fileSystem.readFileSync(path.join(DIR, "runs.jsonl"))).toEqual(before);
});

test("a changed experiment keeps the runs that it still contains", async () => {
  const disk = new MemoryDisk();
  const ran: string[] = [];
  const execute: ExecuteRun = async (run) => {
    ran.push(`${run.engine} ${run.workload.name}`);
    return createRow(run);
  };
  const firstPlan = await planYamlLines("engine: lsm", "workload: {name: [workloada, workloadb]}");
  await runExperiment({ plan: firstPlan, disk, execute });
  const changedPlan = await planYamlLines("engine: [memory, lsm]", "workload: {name: workloada}");
  const { rows } = await runExperiment({ plan: changedPlan, disk, execute });
  expect(ran.slice(0, 2).toSorted()).toEqual(["lsm workloada", "lsm workloadb"]);
  expect(ran.slice(2)).toEqual(["memory workloada"]);
  expect(rows.map(({ factors }) => factors!.engine).toSorted()).toEqual(["lsm", "memory"]);
  const again = await runExperiment({ plan: firstPlan, disk, execute });
  expect(ran).toHaveLength(3);
  expect(again.rows).toHaveLength(2);
});

test("fuzzing: a journal is accepted, attributed to another experiment, or rejected", async () => {
  const plan = await planYamlLines(...EXPERIMENT_LINES);
  const disk = new MemoryDisk();
  await runExperiment({ plan, disk, execute: async (run) => createRow(run) });
  const name = path.join(DIR, "runs.jsonl");
  const written = disk.files().get(name)!;
  fuzz({
    samples: [written],
    rejectionCodes: ["ENGINE_IO"],
    accepts(input) {
      const fileSystem = new MemoryDisk(new Map([[name, input]])).mount();
      const journal = Journal.open(fileSystem, DIR, plan);
      journal?.close();
      return journal !== undefined;
    },
  });
});

test("only one process at a time can open a directory's journal", async () => {
  const fileSystem = new MemoryDisk().mount();
  fileSystem.makeDirSync(DIR);
  const plan = await planYamlLines(...EXPERIMENT_LINES);
  const journal = Journal.open(fileSystem, DIR, plan)!;
  expect(() => Journal.open(fileSystem, DIR, plan)).toThrow("is in use");
  journal.close();
  Journal.open(fileSystem, DIR, plan)!.close();
});

// Each case lists the position of the highest sustainable rate relative to the initial rate, the
// initial rate, and the highest rate that meets the latency limit.
test.each([
  ["above", 100, 5300],
  ["below", 40_000, 5300],
  ["nowhere", 100, 0],
])("searches for the highest rate under a latency limit (found: %s)", async (where, from, knee) => {
  const tried: number[] = [];
  const { rows } = await runExperiment({
    plan: await planYamlLines(
      "workload: workloadc",
      `load: {highest: {p99: 10ms, from: ${from}, tries: 20}}`,
    ),
    disk: new MemoryDisk(),
    execute: async (run) => {
      if (run.offer.kind !== "open") throw new Error("not an open loop");
      tried.push(run.offer.ratePerSec);
      return createRow(run, run.offer.ratePerSec <= knee ? 9e6 : 11e6);
    },
  });
  const [{ loop, failure, notes }] = rows as [Row];
  if (where === "nowhere") {
    expect(failure).toContain("no rate achieved p99 under 10 ms; tried 100");
    expect(tried.length).toBe(20);
    return;
  }
  if (loop.kind !== "open") throw new Error("not an open loop");
  expect(loop.ratePerSec).toBeLessThanOrEqual(knee);
  expect(loop.ratePerSec).toBeGreaterThan(knee / 1.1);
  expect(notes.at(-1)).toContain("highest rate with p99 under 10 ms");
  expect(tried.length).toBeLessThan(14);
});
