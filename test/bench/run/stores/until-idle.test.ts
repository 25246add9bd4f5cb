// Goal: the harness waits until an engine has nothing left to compact, as long as the engine makes
// progress.
// Method: an engine whose compaction debt, CPU time and written bytes are functions of virtual
// time.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { SideBySide } from "../../../../bench/methods/choose/race/trials.ts";
import { stopAfter } from "../../../../bench/run/scheduler.ts";
import { withSettling } from "../../../../bench/run/stores/settle.ts";
import { getDrainableDebtBytes, waitUntilIdle } from "../../../../bench/run/stores/until-idle.ts";
import { hashlogModule } from "../../../../engines/hashlog/hashlog.ts";
import { memoryModule } from "../../../../engines/memory/memory.ts";
import { createHost, withFlags } from "../../../support/side-by-side.ts";
import { VirtualTime } from "../../virtual-time.ts";

const MB = 1e6;
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-idle-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

/** The engine's metrics, as functions of the seconds since the wait began. */
interface Scenario {
  readonly debtBytes: (seconds: number) => number | undefined;
  readonly cpuSeconds?: (seconds: number) => number;
  readonly writtenBytes?: (seconds: number) => number | undefined;
  readonly stopAfterSeconds?: number;
  readonly isBrief?: boolean;
}

async function simulateWait(scenario: Scenario) {
  const { debtBytes, cpuSeconds = () => 0, writtenBytes = () => 0 } = scenario;
  const { stopAfterSeconds = Number.POSITIVE_INFINITY } = scenario;
  const time = new VirtualTime(0);
  const seconds = () => time.currentNs / 1e9;
  const reportedDebts: number[] = [];
  const activity = {
    clock: time,
    timer: time,
    cpuNs: () => 1e9 * cpuSeconds(seconds()),
    writtenBytes: () => writtenBytes(seconds()),
  };
  const { workNs, leftBytes } = await time.runUntil(
    waitUntilIdle(activity, {
      debtBytes: () => debtBytes(seconds()),
      shouldStop: () => seconds() > stopAfterSeconds,
      onDebt: (bytes) => reportedDebts.push(bytes),
      isBrief: scenario.isBrief ?? false,
    }),
  );
  return { waited: seconds(), worked: workNs / 1e9, leftBytes, reportedDebts };
}

describe("with an engine that reports its compaction debt, the wait", () => {
  test("lasts until the debt is zero, however long that takes", async () => {
    // A five-minute compaction writes slowly, and lowers the debt only when it finishes.
    const { waited, worked, leftBytes, reportedDebts } = await simulateWait({
      debtBytes: (seconds) => (seconds < 300 ? 1000 * MB : 0),
      writtenBytes: (seconds) => 1000 * Math.min(seconds, 300),
    });
    expect(leftBytes).toBe(0);
    expect(worked).toBeCloseTo(300, 0);
    expect(waited).toBeCloseTo(300, 0);
    expect(reportedDebts).toHaveLength(29);
  });

  test("ends without debt although polling costs some CPU time and bytes", async () => {
    const { waited, worked } = await simulateWait({
      debtBytes: () => 0,
      cpuSeconds: (seconds) => 0.15 * seconds,
      writtenBytes: (seconds) => 400 * seconds,
    });
    expect([worked, waited < 1]).toEqual([0, true]);
  });

  test("continues through pauses of less than ten seconds", async () => {
    const debtBytes = (seconds: number) => Math.max(0, 40 - 10 * Math.floor(seconds / 9)) * MB;
    expect(await simulateWait({ debtBytes })).toMatchObject({
      leftBytes: 0,
      reportedDebts: [30 * MB, 20 * MB, 10 * MB],
    });
  });

  test("ends after ten seconds without progress", async () => {
    const { waited, worked, leftBytes } = await simulateWait({
      debtBytes: (seconds) => (seconds < 5 ? 9 * MB : 7 * MB),
    });
    expect(leftBytes).toBe(7 * MB);
    expect(worked).toBeCloseTo(5, 0);
    expect(waited).toBeCloseTo(15, 0);
  });

  test("allows two minutes of CPU use without progress, but no endless loop", async () => {
    const cpuSeconds = (seconds: number) => seconds;
    const reading = (seconds: number) => (seconds < 100 ? 9 * MB : 0);
    const done = await simulateWait({ debtBytes: reading, cpuSeconds: (s) => Math.min(s, 100) });
    expect(done.leftBytes).toBe(0);
    const looping = await simulateWait({ debtBytes: () => 9 * MB, cpuSeconds });
    expect(looping).toMatchObject({ leftBytes: 9 * MB, worked: 0 });
    expect(looping.waited).toBeCloseTo(120, 0);
  });

  test("allows half an hour of writing without progress, but no more", async () => {
    const writtenBytes = (seconds: number) => MB * seconds;
    const done = await simulateWait({ debtBytes: (s) => (s < 1700 ? 9 * MB : 0), writtenBytes });
    expect(done).toMatchObject({ leftBytes: 0 });
    // These compactions create as much debt as they clear.
    const debtBytes = (seconds: number) => (9 + (Math.floor(seconds) % 3)) * MB;
    const endless = await simulateWait({ debtBytes, writtenBytes, stopAfterSeconds: 7200 });
    expect(endless.leftBytes).toBeGreaterThan(0);
    expect(endless.worked).toBe(0);
    expect(endless.waited).toBeCloseTo(1800, 0);
  });

  test("counts its ten-second timeout from when the debt appears", async () => {
    const { leftBytes, waited } = await simulateWait({
      // The engine does other work for a minute, and the output of that work needs compacting.
      debtBytes: (seconds) => (seconds > 60 && seconds < 68 ? MB : 0),
      cpuSeconds: (seconds) => Math.min(seconds, 61),
    });
    expect(leftBytes).toBe(0);
    expect(waited).toBeCloseTo(68, 0);
  });

  test("ends when it is interrupted", async () => {
    const scenario = { debtBytes: () => MB, cpuSeconds: (seconds: number) => seconds };
    const { leftBytes, waited } = await simulateWait({ ...scenario, stopAfterSeconds: 3 });
    expect(leftBytes).toBe(MB);
    expect(waited).toBeCloseTo(3, 0);
  });
});

describe("with an engine that does not report its compaction debt, the wait", () => {
  const debtBytes = () => undefined;

  test("lasts until the engine uses neither CPU nor disk", async () => {
    expect((await simulateWait({ debtBytes })).waited).toBeCloseTo(0.08);
    const busy = await simulateWait({ debtBytes, writtenBytes: (seconds) => Math.min(seconds, 7) });
    expect(busy.worked).toBeCloseTo(7, 1);
    expect(busy.waited).toBeCloseTo(7.08, 1);
  });

  test("ends after two minutes", async () => {
    const { waited } = await simulateWait({ debtBytes, cpuSeconds: (seconds) => seconds });
    expect(waited).toBeCloseTo(120, 0);
  });
});

test("a brief wait ends at the first check, unless the engine is busy then", async () => {
  const wait = (busySeconds: number, isBrief: boolean) => {
    const cpuSeconds = (seconds: number) => Math.min(seconds, busySeconds);
    return simulateWait({ debtBytes: () => undefined, cpuSeconds, isBrief });
  };
  expect((await wait(0, true)).waited).toBeCloseTo(0.02);
  expect((await wait(0, false)).waited).toBeCloseTo(0.08);
  expect(await wait(1, true)).toEqual(await wait(1, false));
});

test("debt that only further writes can reduce is not waited for", () => {
  const stats = () => ({ compactionDebtBytes: 5 });
  expect(getDrainableDebtBytes({ supports: hashlogModule.supports, stats })).toBeUndefined();
  expect(getDrainableDebtBytes({ supports: memoryModule.supports, stats })).toBe(5);
});

test("the wait for compactions ends when the engine reports zero compaction debt", async () => {
  let debtBytes = 20;
  const engine = {
    supports: memoryModule.supports,
    stats: () => ({ compactionDebtBytes: Math.max(0, debtBytes--) }),
  };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const { settle } = withSettling(observer, dir, false);
  const settling = await settle({ ...engine, durability: "os", flush: () => {} });
  expect(settling!.leftBytes).toBe(0);
  expect(engine.stats().compactionDebtBytes).toBe(0);
});

test("measurement waits for the compactions that follow a load or a recovery", async () => {
  const file = path.join(dir, "lazy.mjs");
  fs.writeFileSync(
    file,
    `import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
     export const engine = { ...memoryModule, name: "lazy", version: () => "1",
       open: async (options) => {
         const engine = await memoryModule.open(options);
         // Each call of stats() reduces the debt a little.
         let debt = 20;
         const { get, batch, stats } = engine;
         engine.batch = (...args) => { debt = 20; return batch.apply(engine, args); };
         engine.stats = () => {
           debt = Math.max(0, debt - 1);
           return { ...stats.call(engine), compactionDebtBytes: debt };
         };
         engine.get = (...args) => {
           if (debt > 0) throw new Error("measured with a debt of " + debt);
           return get.apply(engine, args);
         };
         return engine;
       } };`,
  );
  const run = new SideBySide({
    engines: [{ name: "lazy", engine: file, settings: {} }],
    workloads: [{ name: "workloadc", records: 500, valueBytes: 100, properties: {} }],
    shape: { warmupSeconds: 0, seconds: 0.05 },
    ...withFlags({ clients: 1 }),
    durability: "os",
    cacheBytes: 2 ** 20,
    seed: 1,
    dir,
    ...createHost(),
  });
  try {
    await run.load();
    await run.runRounds(stopAfter(1));
  } finally {
    run.close();
  }
  // `starts` holds the engine's trials.
  const [{ failure, starts }] = run.records as [(typeof run.records)[0]];
  expect(failure).toBeUndefined();
  expect(starts[0]!.rows.get("workloadc")).toMatchObject({ errors: 0, notes: [] });
});
