// Goal: background work is throttled (`Pace.spread`) only if the `spreadsWork` option is set, and
// runs at full speed (`Pace.full`) as soon as a caller could be blocked by it.

import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { Engine } from "../../../../engines/engine.ts";
import { BackPressure } from "../../../../engines/lsm/compaction/back-pressure.ts";
import { WorkerBackground } from "../../../../engines/lsm/compaction/background.ts";
import { Pace } from "../../../../engines/lsm/compaction/job.ts";
import { nodeFileSystem, yieldToEventLoop } from "../../../../engines/storage/machine.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, inTempDir } from "../../support/stores.ts";
import { drainBackgroundWork, openTinyLsm } from "../tiny-levels.ts";

/** A memtable holds about 60 values of this size. */
const VALUE = new Uint8Array(1000);

/**
 * Writes until the first flush starts, then calls `use`. The flush cannot finish before the next
 * event-loop tick.
 */
async function runDuringFlush(
  spreadsWork: boolean,
  use: (engine: Engine, pace: () => Pace | undefined) => unknown,
): Promise<void> {
  const setPace = vi.spyOn(WorkerBackground.prototype, "setPace");
  onTestFinished(() => setPace.mockRestore());
  await inTempDir(async (dir) => {
    let isFlushing = false;
    const onEvent = () => {
      isFlushing = true;
    };
    const engine = await openTinyLsm(nodeFileSystem, {
      dir,
      background: "worker",
      spreadsWork,
      onEvent,
    });
    for (let i = 0; !isFlushing; i++) engine.put(bytes(`key ${i}`), VALUE);
    try {
      await use(engine, () => setPace.mock.lastCall?.[0]);
    } finally {
      await engine.close();
    }
  });
}

describe("the pace of lsm background work", () => {
  it("is full speed by default", async () => {
    await runDuringFlush(false, (_, pace) => expect(pace()).toBe(Pace.full));
  });

  it("is throttled until the next memtable is nearly full", async () => {
    await runDuringFlush(true, async (engine, pace) => {
      for (let i = 0; i < 44; i++) expect(engine.put(bytes(`more ${i}`), VALUE)).toBeUndefined();
      expect(pace()).toBe(Pace.spread);
      const last = Array.from({ length: 8 }, (_, i) => engine.put(bytes(`last ${i}`), VALUE));
      expect(pace()).toBe(Pace.full);
      await Promise.all(last);
    });
  });

  it("returns to full speed when the flush has finished", async () => {
    await runDuringFlush(true, async (engine, pace) => {
      while (engine.stats().levels![0]!.files === 0) await yieldToEventLoop();
      expect(pace()).toBe(Pace.full);
    });
  });

  it.each<[string, (engine: Engine) => unknown]>([
    ["a stalled write", (engine) => engine.put(bytes("large"), new Uint8Array(70_000))],
    ["compact", (engine) => engine.compact()],
    ["close", (engine) => engine.close()],
  ])("switches to full speed for %s", async (_name, call) => {
    await runDuringFlush(true, async (engine, pace) => {
      expect(pace()).toBe(Pace.spread);
      const done = call(engine);
      expect(pace()).toBe(Pace.full);
      await done;
    });
  });
});

it("a flush gives paced writers credit for each of its steps", async () => {
  const credit = vi.spyOn(BackPressure.prototype, "credit");
  onTestFinished(() => credit.mockRestore());
  await inTempDir(async (dir) => {
    const settings = { memtableBytes: 2 ** 20 };
    const options = { dir, background: "worker", cacheBytes: 2 ** 22, settings } as const;
    const engine = await openTinyLsm(nodeFileSystem, options);
    for (let i = 0; i < 1100; i++) await engine.put(bytes(`key ${i}`), VALUE);
    while (engine.stats().bytesWritten!.table === 0) await yieldToEventLoop();
    expect(credit.mock.calls.length, "about one step per 64 KiB").toBeGreaterThanOrEqual(14);
    await engine.close();
  });
});

it.each([2000, 10])(
  "the end of a memtable fills in step with the previous flush: %i keys",
  async (keys) => {
    const phases: string[] = [];
    const engine = await openTinyLsm(new MemoryFileSystem(), {
      cacheBytes: 2 ** 22,
      settings: { memtableBytes: 2 ** 20 },
      onEvent: ({ kind, phase }) => void (kind === "flush" && phases.push(phase)),
    });
    /** The numbers of writes between two waits, during the first flush. */
    const bursts = [0];
    for (let i = 0; !phases.includes("end"); i++) {
      const written = engine.put(bytes(`key ${i % keys}`), VALUE);
      if (phases.length > 0) bursts[bursts.length - 1]!++;
      if (written === undefined) continue;
      await written;
      bursts.push(0);
    }
    await engine.close();
    // A memtable holds about 1,020 writes, and its flush has 15 steps.
    expect(bursts[0]).toBeGreaterThan(750);
    expect(bursts[0]).toBeLessThan(780);
    expect(bursts.length).toBeGreaterThan(4);
    expect(Math.max(...bursts.slice(1))).toBeLessThan(100);
  },
);

it.each([
  [1, [4, 8, 12]],
  [0.25, [1, 5, 9]],
])("with firstMemtableFraction %d, flushes begin after %j quarters", async (fraction, expected) => {
  const quarters: number[] = [];
  let writes = 0;
  const engine = await openTinyLsm(new MemoryFileSystem(), {
    firstMemtableFraction: fraction,
    onEvent: ({ kind, phase }) => {
      if (kind === "flush" && phase === "begin") quarters.push(Math.round(writes / 16));
    },
  });
  for (; quarters.length < 3; writes++) {
    await engine.put(bytes(`key ${writes}`), VALUE);
    await drainBackgroundWork();
  }
  await engine.close();
  expect(quarters).toEqual(expected);
});
