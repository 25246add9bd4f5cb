// Goal: an engine is waited for until it has nothing left to compact, as long as it gets on.
// Method: an engine whose debt and signs of work are functions of a virtual time.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { SideBySide } from "../../../bench/methods/choose/trials.ts";
import { stopAfter } from "../../../bench/run/scheduler.ts";
import { settle } from "../../../bench/run/settle.ts";
import { getDrainableDebtBytes, waitUntilIdle } from "../../../bench/run/until-idle.ts";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { memoryModule } from "../../../engines/memory/memory.ts";
import { createHost } from "../../support/side-by-side.ts";
import { VirtualTime } from "../virtual-time.ts";

const MB = 1e6;
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-idle-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

/** Each figure by the seconds since the wait began. */
interface Course {
  readonly debtBytes: (seconds: number) => number | undefined;
  readonly cpuSeconds?: (seconds: number) => number;
  readonly writtenBytes?: (seconds: number) => number | undefined;
  readonly overAfter?: number;
}

async function waitFor(course: Course) {
  const { debtBytes, cpuSeconds = () => 0, writtenBytes = () => 0 } = course;
  const { overAfter = Number.POSITIVE_INFINITY } = course;
  const time = new VirtualTime(0);
  const seconds = () => time.currentNs / 1e9;
  const told: number[] = [];
  const signs = {
    clock: time,
    timer: time,
    cpuNs: () => 1e9 * cpuSeconds(seconds()),
    writtenBytes: () => writtenBytes(seconds()),
  };
  const { workNs, leftBytes } = await time.runUntil(
    waitUntilIdle(signs, {
      debtBytes: () => debtBytes(seconds()),
      shouldStop: () => seconds() > overAfter,
      onDebt: (bytes) => told.push(bytes),
    }),
  );
  return { waited: seconds(), worked: workNs / 1e9, leftBytes, told };
}

describe("an engine that tells its debt", () => {
  test("is waited for until nothing is due, however long that takes", async () => {
    // A compaction of five minutes lowers the debt at its end, and writes slowly until then.
    const { waited, worked, leftBytes, told } = await waitFor({
      debtBytes: (seconds) => (seconds < 300 ? 1000 * MB : 0),
      writtenBytes: (seconds) => 1000 * Math.min(seconds, 300),
    });
    expect(leftBytes).toBe(0);
    expect(worked).toBeCloseTo(300, 0);
    expect(waited).toBeCloseTo(300, 0);
    expect(told).toHaveLength(29);
  });

  test("is waited for through pauses of less than ten seconds", async () => {
    const debtBytes = (seconds: number) => Math.max(0, 40 - 10 * Math.floor(seconds / 9)) * MB;
    expect(await waitFor({ debtBytes })).toMatchObject({
      leftBytes: 0,
      told: [30 * MB, 20 * MB, 10 * MB],
    });
  });

  test("is not waited for when it does nothing about it for ten seconds", async () => {
    const { waited, worked, leftBytes } = await waitFor({
      debtBytes: (seconds) => (seconds < 5 ? 9 * MB : 7 * MB),
    });
    expect(leftBytes).toBe(7 * MB);
    expect(worked).toBeCloseTo(5, 0);
    expect(waited).toBeCloseTo(15, 0);
  });

  test("may read for two minutes without a result, but not wait in a loop for ever", async () => {
    const cpuSeconds = (seconds: number) => seconds;
    const reading = (seconds: number) => (seconds < 100 ? 9 * MB : 0);
    const done = await waitFor({ debtBytes: reading, cpuSeconds: (s) => Math.min(s, 100) });
    expect(done.leftBytes).toBe(0);
    const looping = await waitFor({ debtBytes: () => 9 * MB, cpuSeconds });
    expect(looping).toMatchObject({ leftBytes: 9 * MB, worked: 0 });
    expect(looping.waited).toBeCloseTo(120, 0);
  });

  test("may write for half an hour without a result, but not for ever", async () => {
    const writtenBytes = (seconds: number) => MB * seconds;
    const done = await waitFor({ debtBytes: (s) => (s < 1700 ? 9 * MB : 0), writtenBytes });
    expect(done).toMatchObject({ leftBytes: 0 });
    // Compactions that make as much work as they do.
    const debtBytes = (seconds: number) => (9 + (Math.floor(seconds) % 3)) * MB;
    const endless = await waitFor({ debtBytes, writtenBytes, overAfter: 7200 });
    expect(endless.leftBytes).toBeGreaterThan(0);
    expect(endless.worked).toBe(0);
    expect(endless.waited).toBeCloseTo(1800, 0);
  });

  test("has ten seconds from when a debt appears, not from the begin", async () => {
    const { leftBytes, waited } = await waitFor({
      // It works on something else for a minute, whose result has to be compacted.
      debtBytes: (seconds) => (seconds > 60 && seconds < 68 ? MB : 0),
      cpuSeconds: (seconds) => Math.min(seconds, 61),
    });
    expect(leftBytes).toBe(0);
    expect(waited).toBeCloseTo(68, 0);
  });

  test("is left when the wait is interrupted", async () => {
    const course = { debtBytes: () => MB, cpuSeconds: (seconds: number) => seconds };
    const { leftBytes, waited } = await waitFor({ ...course, overAfter: 3 });
    expect(leftBytes).toBe(MB);
    expect(waited).toBeCloseTo(3, 0);
  });
});

describe("an engine that tells no debt", () => {
  const debtBytes = () => undefined;

  test("is waited for until it uses neither the processor nor the disk", async () => {
    expect((await waitFor({ debtBytes })).waited).toBeCloseTo(0.08);
    const busy = await waitFor({ debtBytes, writtenBytes: (seconds) => Math.min(seconds, 7) });
    expect(busy.worked).toBeCloseTo(7, 1);
    expect(busy.waited).toBeCloseTo(7.08, 1);
  });

  test("is left after two minutes", async () => {
    const { waited } = await waitFor({ debtBytes, cpuSeconds: (seconds) => seconds });
    expect(waited).toBeCloseTo(120, 0);
  });
});

test("a debt that only writes lower is not waited for", () => {
  const stats = () => ({ compactionDebtBytes: 5 });
  expect(getDrainableDebtBytes({ supports: hashlogModule.supports, stats })).toBeUndefined();
  expect(getDrainableDebtBytes({ supports: memoryModule.supports, stats })).toBe(5);
});

test("settling ends when the engine tells that nothing is due", async () => {
  let debtBytes = 20;
  const engine = {
    supports: memoryModule.supports,
    stats: () => ({ compactionDebtBytes: Math.max(0, debtBytes--) }),
  };
  const { leftBytes } = await settle({ dir, engine });
  expect(leftBytes).toBe(0);
  expect(engine.stats().compactionDebtBytes).toBe(0);
});

test("no engine is measured while it has to compact what it has loaded or recovered", async () => {
  const file = path.join(dir, "lazy.mjs");
  fs.writeFileSync(
    file,
    `import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
     export const engine = { ...memoryModule, name: "lazy", version: () => "1",
       open: async (options) => {
         const engine = await memoryModule.open(options);
         // It compacts a little whenever it is asked how far it is.
         let debt = 20;
         const { get, batch, stats } = engine;
         engine.batch = (...asked) => { debt = 20; return batch.apply(engine, asked); };
         engine.stats = () => {
           debt = Math.max(0, debt - 1);
           return { ...stats.call(engine), compactionDebtBytes: debt };
         };
         engine.get = (...asked) => {
           if (debt > 0) throw new Error("measured with a debt of " + debt);
           return get.apply(engine, asked);
         };
         return engine;
       } };`,
  );
  const run = new SideBySide({
    engines: [{ name: "lazy", engine: file, settings: {} }],
    workloads: [{ name: "workloadc", records: 500, valueBytes: 100, properties: {} }],
    shape: { warmupSeconds: 0, seconds: 0.05 },
    load: { clients: 1, offer: { kind: "closed" } },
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
  const [{ failure, starts }] = run.records as [(typeof run.records)[0]];
  expect(failure).toBeUndefined();
  expect(starts[0]!.rows.get("workloadc")).toMatchObject({ errors: 0, notes: [] });
});
