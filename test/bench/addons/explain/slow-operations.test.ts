import fs from "node:fs";
import { expect, test } from "vitest";
import {
  type PauseListener,
  startPauseProbes,
} from "../../../../bench/addons/explain/pause-probes.ts";
import { SlowOperations } from "../../../../bench/addons/explain/slow-operations.ts";
import type { MeasuredStore } from "../../../../bench/measure/store.ts";
import {
  describeTail,
  describeUnmeasuredCauses,
} from "../../../../reports/text/explanation/tail-text.ts";
import { OperationKind } from "../../../../workloads/workload.ts";

const MS = 1e6;

/** Starts a run in virtual time, with 1,000 operations of 1 ns. */
function startRun(store: object = {}, keptMax = 100, hasScheduler = true) {
  const machine = { reads: 0, nowNs: 0, waitedNs: 0, idleNs: 0, endTurn: () => {} };
  let listener!: PauseListener;
  const slow = new SlowOperations({
    clock: { now: () => machine.nowNs },
    store: { durability: "os", stats: () => ({ stalls: 0 }), ...store } as MeasuredStore,
    keptMax,
    startProbes: (_, given) => {
      listener = given;
      return {
        readCoreWaitNs: () => {
          machine.reads++;
          return hasScheduler ? machine.waitedNs : undefined;
        },
        readIdleNs: () => machine.idleNs,
        afterTurn: (callback) => Object.assign(machine, { endTurn: callback }),
        stop: async () => {},
      };
    },
  });
  const complete = (intendedMs: number, sentMs: number, doneMs: number, kind?: OperationKind) => {
    machine.nowNs = doneMs * MS;
    slow.onOperation(intendedMs * MS, sentMs * MS, doneMs * MS, kind);
  };
  const emit = (kind: "stall" | "flush", fromMs: number, toMs: number) => {
    machine.nowNs = fromMs * MS;
    slow.onEvent({ kind, phase: "begin", id: 1 });
    machine.nowNs = toMs * MS;
    slow.onEvent({ kind, phase: "end", id: 1 });
  };
  const stopInMs = async () => {
    const causes = Object.entries((await slow.stop()).tail!.causeNs);
    const rounded = causes.map(([cause, ns]) => [cause, Math.round(ns / MS)]);
    return Object.fromEntries(rounded.filter(([, ms]) => ms !== 0));
  };
  slow.onOperation(-100 * MS, -100 * MS, 0);
  slow.beginMeasurement();
  for (let ns = 0; ns < 1000; ns++) slow.onOperation(ns, ns, ns + 1);
  return { slow, machine, listener, complete, emit, stopInMs };
}

test("overlapping pauses are counted once, also while an operation is queued", async () => {
  const run = startRun();
  run.emit("stall", 8, 14);
  run.listener.onBlockingSync(13 * MS, 17 * MS);
  run.listener.onCollection(16 * MS, 19 * MS);
  run.complete(10, 24, 30);
  expect(await run.stopInMs()).toEqual({ stall: 4, sync: 3, gc: 2, queue: 5, unexplained: 6 });
});

test("every write gets a shared stall, but a read does not", async () => {
  const run = startRun();
  run.emit("stall", 10, 20);
  for (const kind of [OperationKind.update, OperationKind.insert, OperationKind.read]) {
    run.complete(10, 10, 20, kind);
  }
  expect(await run.stopInMs()).toEqual({ stall: 20, unexplained: 10 });
});

test("a wait for a core is charged only if it cannot lie outside the operation", async () => {
  const run = startRun();
  run.machine.waitedNs += 9 * MS;
  run.complete(10, 10, 20);
  run.machine.waitedNs += 7 * MS;
  run.complete(22, 22, 30);
  expect(await run.stopInMs()).toEqual({ core: 5, unexplained: 13 });
});

test.each([
  ["counts if the write waits for it", true, true, { sync: 8, unexplained: 2 }],
  ["does not count in the background", true, false, { unexplained: 10 }],
  ["does not count while the thread is busy", false, true, { unexplained: 10 }],
])("an asynchronous sync %s", async (_, isIdle, releasesWrite, expected) => {
  const run = startRun();
  run.machine.nowNs = 11 * MS;
  const end = run.listener.onAsyncSync();
  run.machine.nowNs = 19 * MS;
  if (isIdle) run.machine.idleNs += 8 * MS;
  end();
  if (!releasesWrite) run.machine.endTurn();
  run.complete(10, 10, 20);
  expect(await run.stopInMs()).toEqual(expected);
});

test.each([{ isElsewhere: true }, { name: "rocksdb" }, { durability: "sync" }])(
  "causes that cannot be observed are absent for %o",
  async (store) => {
    const { tail, notes } = await startRun({ ...store, stats: () => ({}) }, 100, false).slow.stop();
    expect(describeUnmeasuredCauses(tail!)).toEqual([
      "Not measured: waiting for a core, syncs and write stalls.",
    ]);
    expect(notes.filter((note) => note.includes("not measured, because"))).toHaveLength(3);
  },
);

test.each([
  [200, [99, 99.9]],
  [50, [99.9]],
])("with room for %i operations, the percentiles are %j", async (keptMax, percentiles) => {
  const run = startRun({}, keptMax);
  for (let i = 0; i < 9000; i++) run.slow.onOperation(i * MS, i * MS, i * MS + ((i * 7) % 9000));
  const tail = (await run.slow.stop()).tail!;
  const levels = [tail, ...tail.higher];
  expect(levels.map(({ percentile }) => percentile)).toEqual(percentiles);
  expect(levels.at(-1)).toMatchObject({ count: 10, thresholdNs: 8990, totalNs: 89_945 });
  expect(tail.timeline.length).toBeGreaterThanOrEqual(100);
  expect(Math.max(...tail.timeline.map(({ durationNs }) => durationNs))).toBe(8999);
});

test.each([
  [90, "are concentrated in flushes: they overlap 100 % of the slow time and 10 % of the run."],
  [5, "are not concentrated in flushes: they overlap 100 % of the slow time and 95 % of the run."],
])("a flush from %i ms is compared with its base rate", async (fromMs, sentence) => {
  const run = startRun();
  run.emit("flush", fromMs, 100);
  run.listener.onCollection(90 * MS, 93 * MS);
  run.complete(90, 90, 100);
  const text = describeTail((await run.slow.stop()).tail!).join("\n");
  expect(text).toContain("30 % was garbage collection and 70 % unexplained.");
  expect(text).toContain(sentence);
});

test("the real probes see a sync that fails, and restore node:fs", async () => {
  const original = fs.fdatasyncSync;
  let syncCount = 0;
  const probes = startPauseProbes(
    { now: () => 0 },
    { onCollection: () => {}, onBlockingSync: () => syncCount++, onAsyncSync: () => () => {} },
  );
  expect(() => fs.fdatasyncSync(-1)).toThrow();
  await probes.stop();
  expect(syncCount).toBe(1);
  expect(fs.fdatasyncSync).toBe(original);
});

test("pauses count for a concurrent operation only beyond their share of the run", async () => {
  const run = startRun();
  for (let ms = 0; ms < 100; ms += 10) run.listener.onCollection(ms * MS, (ms + 5) * MS);
  // The first operation lies within a collection, and the second overlaps them like any other time.
  run.complete(90, 90, 95);
  run.complete(0, 0, 100);
  expect(await run.stopInMs()).toEqual({ gc: 5, unexplained: 100 });
});

test("rounding leaves no cause with a negative time, which no result could hold", async () => {
  for (let ms = 1; ms < 50; ms++) {
    const run = startRun();
    run.listener.onCollection(MS, (1 + ms / 7) * MS);
    run.complete(1, 1, 1 + ms / 9);
    run.complete(0, 0, 100);
    const { timeline } = (await run.slow.stop()).tail!;
    const times = timeline.flatMap(({ causeNs }) => Object.values(causeNs));
    expect(Math.min(...times), `${ms}`).toBe(0);
  }
});

test("syncs that the profile shows and the probe missed are not measured", async () => {
  const { tail, notes } = await startRun().slow.stop({ hasSampledSyncs: true });
  expect(tail!.causeNs.sync).toBeUndefined();
  expect(notes).toContain(
    "Syncs were not measured, because the store keeps its own reference to fsync.",
  );
});

test("pauses of the generator's thread are no cause of a native client's latency", async () => {
  const run = startRun({ name: "fjall" });
  run.listener.onCollection(10 * MS, 14 * MS);
  run.machine.waitedNs += 19 * MS;
  run.complete(8, 10, 20);
  const { tail, notes } = await run.slow.stop({ hasNativeClients: true });
  expect(tail!.causeNs).toEqual({ stall: 0, queue: 2 * MS, unexplained: 10 * MS + 9 });
  expect(notes).toEqual([expect.stringMatching(/^Syncs, garbage .* core were not measured/)]);
});

test("a late batch costs one reading of the scheduler, and is not in the warm-up", async () => {
  const { slow, machine } = startRun();
  Object.assign(machine, { nowNs: 50 * MS, reads: 0 });
  for (const ms of [10, 20, 30, -2, 15, 25]) slow.onOperation(ms * MS, ms * MS, (ms + 1) * MS);
  expect(machine.reads).toBe(1);
  const { tail } = await slow.stop({ hasNativeClients: true });
  expect(tail!.timeline[0]).toMatchObject({ startMs: 0, durationNs: MS });
});
