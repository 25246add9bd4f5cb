// Checks that the worker thread starts before the first flush needs it, and that a store that never
// flushes starts no thread. Each write is followed by an event-loop tick, in which Node reports any
// new thread.

import path from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { File } from "../../../../engines/storage/filesystem.ts";
import { nodeFileSystem, yieldToEventLoop } from "../../../../engines/storage/machine.ts";
import { bytes, inTempDir } from "../../support/stores.ts";
import { openTinyLsm } from "../tiny-levels.ts";

/** The memtable holds about 60 of these values. */
const VALUE = new Uint8Array(1000);

/** Returns the number of writes after which the thread and the first flush started, if they did. */
async function measureStartPoints(dir: string, writes: number) {
  const startedAfter: { thread?: number; flush?: number } = {};
  let written = 0;
  const onThread = (): void => {
    startedAfter.thread ??= written;
  };
  process.on("worker", onThread);
  const engine = await openTinyLsm(nodeFileSystem, {
    dir,
    background: "worker",
    onEvent: ({ kind }) => {
      if (kind === "flush") startedAfter.flush ??= written;
    },
  });
  try {
    for (; written < writes; written++) {
      await engine.put(bytes(`key ${written}`), VALUE);
      await yieldToEventLoop();
    }
  } finally {
    await engine.close();
    process.off("worker", onThread);
  }
  return startedAfter;
}

describe("the worker thread of lsm", () => {
  it("starts when the first memtable is half full", async () => {
    await inTempDir(async (dir) => {
      const { thread, flush } = await measureStartPoints(path.join(dir, "store"), 100);
      expect(thread).toBeGreaterThan(30);
      expect(thread).toBeLessThan(0.6 * flush!);
    });
  });

  it("unlinks files while they are open, so that an async close frees their blocks", async () => {
    const open = new Set<File>();
    const removedWhileOpen = new Set<string>();
    const { openSync, removeSync } = nodeFileSystem;
    vi.spyOn(nodeFileSystem, "openSync").mockImplementation((name, mode) => {
      const file = openSync(name, mode);
      const close = file.close!.bind(file);
      const closeSync = file.closeSync.bind(file);
      open.add(file);
      file.close = () => close().then(() => void open.delete(file));
      file.closeSync = () => void (open.delete(file) && closeSync());
      return file;
    });
    vi.spyOn(nodeFileSystem, "removeSync").mockImplementation((name) => {
      if ([...open].some((file) => file.path === name)) removedWhileOpen.add(path.extname(name));
      removeSync(name);
    });
    onTestFinished(() => void vi.restoreAllMocks());
    await inTempDir(async (dir) => {
      const engine = await openTinyLsm(nodeFileSystem, { dir, background: "worker" });
      for (let i = 0; i < 200; i++) await engine.put(bytes(`key ${i % 70}`), VALUE);
      await engine.compact();
      await engine.close();
      expect([...open]).toEqual([]);
    });
    // A full memtable may also replace the manifest that a job is syncing.
    removedWhileOpen.delete(".tmp");
    expect([...removedWhileOpen].sort()).toEqual([".log", ".sst"]);
  });

  it("does not start for a store that stays small", async () => {
    await inTempDir(async (dir) => {
      expect(await measureStartPoints(path.join(dir, "store"), 30)).toEqual({});
    });
  });
});
