// Goal: the thread of the first flush has started before the flush needs it, and a store that never
// flushes has none. Method: writes with a turn of the event loop after each, in which Node reports
// a new thread.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { nodeFileSystem, turn } from "../../../engines/storage/machine.ts";
import { bytes, inTempDir } from "../support/stores.ts";
import { openTiny } from "./tiny-levels.ts";

/** The memtable takes about 60 of these. */
const VALUE = new Uint8Array(1000);

/** Returns after how many writes a thread and a flush began; undefined if they did not. */
async function beginnings(dir: string, writes: number) {
  const began: { thread?: number; flush?: number } = {};
  let written = 0;
  const onThread = (): void => {
    began.thread ??= written;
  };
  process.on("worker", onThread);
  const engine = await openTiny(nodeFileSystem, {
    dir,
    background: "worker",
    onEvent: ({ kind }) => {
      if (kind === "flush") began.flush ??= written;
    },
  });
  try {
    for (; written < writes; written++) {
      await engine.put(bytes(`key ${written}`), VALUE);
      await turn();
    }
  } finally {
    await engine.close();
    process.off("worker", onThread);
  }
  return began;
}

/** The threads of this process that are nicer than this one. */
function nicerThreads(): string[] {
  return fs.readdirSync("/proc/self/task").filter((thread) => {
    try {
      return os.getPriority(Number(thread)) > os.getPriority();
    } catch {
      return false; // It has ended.
    }
  });
}

describe("the thread of lsm", () => {
  it("starts before the first memtable is full", async () => {
    await inTempDir(async (dir) => {
      const { thread, flush } = await beginnings(path.join(dir, "store"), 100);
      expect(thread).toBeGreaterThan(30);
      expect(thread).toBeLessThan(flush! - 5);
    });
  });

  it.each(["normal", "low"] as const)("has the priority %s", async (backgroundPriority) => {
    if (process.platform !== "linux") return;
    await inTempDir(async (dir) => {
      const before = os.getPriority();
      const options = { dir: path.join(dir, "store"), backgroundPriority };
      const engine = await openTiny(nodeFileSystem, { ...options, background: "worker" });
      try {
        await engine.put(bytes("key"), VALUE);
        await engine.compact?.();
        const isLower = backgroundPriority === "low" && before < os.constants.priority.PRIORITY_LOW;
        expect(nicerThreads().length > 0).toBe(isLower);
        expect(os.getPriority()).toBe(before);
      } finally {
        await engine.close();
      }
    });
  });

  it("does not start for a store that stays small", async () => {
    await inTempDir(async (dir) => {
      expect(await beginnings(path.join(dir, "store"), 30)).toEqual({});
    });
  });
});
