import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { prepareYcsb } from "../../../../bench/addons/ycsb/method/method.ts";
import { planYcsb } from "../../../../bench/addons/ycsb/method/plan.ts";
import type { PhaseName } from "../../../../bench/addons/ycsb/method/spec.ts";
import { estimateFixedMs } from "../../../../bench/addons/ycsb/method/trials.ts";
import type { Method } from "../../../../bench/run/benchmark.ts";
import type { BenchEvent } from "../../../../bench/run/events.ts";
import { runBenchmark } from "../../../../bench/run/lifecycle.ts";
import type { Spec } from "../../../../bench/spec/fields.ts";
import { VirtualTime } from "../../virtual-time.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-ycsb-method-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

/**
 * The virtual time that each clock reading takes. It makes any engine far slower than the plan
 * expects.
 */
const CLOCK_READ_NS = 5e6;

type Observe = (event: BenchEvent, interrupt: () => void) => void;

/**
 * Runs a YCSB phase in virtual time, and returns each estimate of the remaining time
 * (`remainingMs`) together with the time that actually remained (`leftMs`). `spec.p` holds YCSB's
 * `-p` properties.
 */
async function measure(phase: PhaseName, spec: Spec, observe: Observe = () => {}) {
  const time = new VirtualTime(CLOCK_READ_NS);
  const controller = new AbortController();
  const emitted: { readonly atMs: number; readonly remainingMs: number }[] = [];
  const plan = planYcsb(phase, { engine: "null", preset: "workloadc", ...spec });
  const options = { program: "ringbench", connect: () => Promise.reject(new Error("no cluster")) };
  const method: Method<unknown> = async (session) => {
    const benchmark = await prepareYcsb(plan, options, session);
    return { ...benchmark, measure: (scheduler) => time.runUntil(benchmark.measure(scheduler)) };
  };
  const outcome = await runBenchmark(method, {
    clock: time,
    timer: time,
    signal: controller.signal,
    argv: [],
    allowMemoryLimits: async () => {},
    emit: (event) => {
      if (event.type === "estimate") emitted.push({ ...event, atMs: time.currentNs / 1e6 });
      observe(event, () => controller.abort());
    },
  });
  const endMs = time.currentNs / 1e6;
  const estimates = emitted.map(({ atMs, remainingMs }) => ({ remainingMs, leftMs: endMs - atMs }));
  return { ...outcome, estimates };
}

test.each<[PhaseName, string, Spec]>([
  ["load", "ignores operationcount", { p: ["recordcount=6000", "operationcount=0"] }],
  ["run", "excludes the load phase", { p: ["recordcount=1000000", "operationcount=6000"] }],
  ["run", "covers all runs", { p: ["operationcount=3000"], cache: "8MiB,16MiB" }],
  ["run", "follows a time limit", { p: ["operationcount=0", "maxexecutiontime=60"] }],
])("the time estimate of ycsb %s %s", async (phase, _, spec) => {
  const { estimates } = await measure(phase, spec);
  const early = estimates.filter(({ leftMs }) => leftMs > 10_000);
  expect(early.length).toBeGreaterThan(10);
  for (const { remainingMs, leftMs } of early) {
    expect(Math.abs(remainingMs / leftMs - 1), `${leftMs} ms left`).toBeLessThan(0.2);
  }
});

test("an unbounded run has no estimate, and an interrupt keeps its partial row", async () => {
  const spec = { p: ["operationcount=0"], threads: "1,2" };
  const { result, estimates, isInterrupted } = await measure("run", spec, (event, interrupt) => {
    if (event.type === "phase-progress" && event.progress.elapsedNs > 20e9) interrupt();
  });
  expect({ estimates, isInterrupted }).toEqual({ estimates: [], isInterrupted: true });
  expect(result).toMatchObject({ partial: true, rows: [{ partial: true, concurrency: 1 }] });
});

test("an interrupt before the first run yields a partial result and closes the store", async () => {
  const spec = { engine: "hashlog", dir, p: ["recordcount=10"] };
  const interruptAtOnce: Observe = (event, interrupt) => {
    if (event.type === "plan") interrupt();
  };
  const { result } = await measure("load", spec, interruptAtOnce);
  expect(result).toMatchObject({ partial: true, rows: [], config: { phase: "load" } });
  // If the store were still open, it would be locked, and this second call would fail.
  await expect(measure("load", spec, interruptAtOnce)).resolves.toMatchObject({ failures: [] });
});

test.each<[string, Spec, number | undefined]>([
  ["time limits", { p: ["operationcount=0", "maxexecutiontime=60"], cache: "8MiB,16MiB" }, 120],
  ["a rate", { p: ["operationcount=3000", "target=100"] }, 30],
  ["the speed of the store", { p: ["operationcount=10000000"] }, undefined],
])("the total is known only if settings decide it: %s", (_, spec, seconds) => {
  const totalMs = estimateFixedMs(
    planYcsb("run", { engine: "null", preset: "workloadc", ...spec }),
  );
  expect(totalMs && Math.round(totalMs / 1000)).toBe(seconds);
});
