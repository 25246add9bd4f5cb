import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { Slicer } from "../../../../bench/run/worker/slicer.ts";
import { lsmModule } from "../../../../engines/lsm/lsm.ts";
import { memoryModule } from "../../../../engines/memory/memory.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { inTempDir } from "../../../engines/support/stores.ts";

// A `Slicer` divides a worker's measurement into time slices, so that several workers can alternate
// on one machine. Settling is the syncing and compacting that a store does after a run.

const SYNC_NS = 5e7;

test("syncs between slices count towards the store's settling time", async () => {
  await inTempDir(async (dir) => {
    const slicer = new Slicer(dir, AbortSignal.abort());
    const slice = slicer.run(new Promise(() => {}), false);
    slicer.wrapProgress(SILENT_PROGRESS).begin("run", true);
    fs.writeFileSync(path.join(dir, "log"), new Uint8Array(8192));
    const sync = vi.spyOn(fs, "fdatasyncSync").mockImplementationOnce(() => {
      const endNs = systemClock.now() + SYNC_NS;
      while (systemClock.now() < endNs);
    });
    expect(await slice).toBeUndefined();
    expect(sync).toHaveBeenCalledOnce();
    sync.mockRestore();
    const { supports } = memoryModule;
    const settling = await slicer.settle({
      supports,
      durability: "os",
      stats: () => ({}),
      flush: () => {},
    });
    expect(settling!.syncNs).toBeGreaterThanOrEqual(SYNC_NS);
  });
});

test("a slice that expires in a compaction does not stop the next run's clock", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate"] });
  onTestFinished(() => void vi.useRealTimers());
  await inTempDir(async (dir) => {
    const slicer = new Slicer(dir, AbortSignal.abort());
    const compaction = Promise.withResolvers<void>();
    const first = slicer.run(compaction.promise, false);
    const stopTracking = slicer.time.trackInFlight(() => Number.POSITIVE_INFINITY);
    slicer.wrapProgress(SILENT_PROGRESS).begin("compact", true);
    await vi.advanceTimersByTimeAsync(100);
    stopTracking();
    const { supports } = memoryModule;
    await slicer.settle({ supports, durability: "os", stats: () => ({}), flush: () => {} }, true);
    compaction.resolve();
    await first;

    // The runner may suspend the process at any point after a row, and requests the next row later.
    vi.advanceTimersByTime(20);
    await Promise.resolve();
    void slicer.run(new Promise(() => {}), true);
    await vi.runAllTimersAsync();
    const beforeNs = slicer.time.now();
    for (const startNs = systemClock.now(); systemClock.now() === startNs; );
    expect(slicer.time.now()).toBeGreaterThan(beforeNs);
  });
});

test("the compactions that a run waited for are charged by the next settling", async () => {
  await inTempDir(async (dir) => {
    const slicer = new Slicer(dir, new AbortController().signal);
    let polls = 0;
    const stats = () => ({ compactionDebtBytes: ++polls < 6 ? 1000 - polls : 0 });
    const engine = { supports: lsmModule.supports, durability: "os", stats, flush() {} } as const;
    await slicer.drain(engine);
    expect(polls).toBeGreaterThanOrEqual(6);
    expect(await slicer.settle(engine, true)).toBeUndefined();
    expect((await slicer.settle(engine))!.compactionNs).toBeGreaterThan(0);
    await slicer.drain(engine);
    expect(await slicer.settle(engine)).toBeUndefined();
  });
});

test.each([
  { isAlone: false, blocksRead: 0, isShort: true },
  { isAlone: false, blocksRead: 8, isShort: false },
  { isAlone: true, blocksRead: 0, isShort: false },
])("slices get short only beside others, and without the device: %j", async (each) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate"] });
  const usage = { ...process.resourceUsage() };
  const spy = vi.spyOn(process, "resourceUsage").mockImplementation(() => ({ ...usage }));
  onTestFinished(() => void [vi.useRealTimers(), spy.mockRestore()]);
  const slicer = new Slicer("", AbortSignal.abort());
  const work = new Promise(() => {});
  void slicer.run(work, each.isAlone);
  slicer.wrapProgress(SILENT_PROGRESS).begin("run", true);
  usage.fsRead += each.blocksRead;
  expect(slicer.shortenSlices()).toBe(each.isShort);
  await vi.advanceTimersByTimeAsync(5);
  let hasEnded = false;
  void slicer.run(work, each.isAlone).then(() => (hasEnded = true));
  await vi.advanceTimersByTimeAsync(100);
  expect(hasEnded).toBe(each.isShort);
});
