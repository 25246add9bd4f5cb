import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Slicer } from "../../../../bench/run/slices/slicer.ts";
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
    slicer.begin(() => 0);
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
    slicer.begin(() => 0);
    await vi.advanceTimersByTimeAsync(300);
    stopTracking();
    slicer.end();
    const { supports } = memoryModule;
    await slicer.settle({ supports, durability: "os", stats: () => ({}), flush: () => {} }, true);
    compaction.resolve();
    await first;

    // The runner may suspend the process at any point after a row, and requests the next row later.
    vi.advanceTimersByTime(20);
    await Promise.resolve();
    void slicer.run(new Promise(() => {}), true);
    await vi.advanceTimersByTimeAsync(10_000);
    const beforeNs = slicer.time.now();
    for (const startNs = systemClock.now(); systemClock.now() === startNs;);
    expect(slicer.time.now()).toBeGreaterThan(beforeNs);
  });
});
