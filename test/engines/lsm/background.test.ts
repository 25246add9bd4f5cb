// Goal: the thread of the first flush has started before the flush needs it, and a store that never
// flushes has none. Method: writes with a turn of the event loop after each, in which Node reports
// a new thread.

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

describe("the thread of lsm", () => {
  it("starts before the first memtable is full", async () => {
    await inTempDir(async (dir) => {
      const { thread, flush } = await beginnings(path.join(dir, "store"), 100);
      expect(thread).toBeGreaterThan(30);
      expect(thread).toBeLessThan(flush! - 5);
    });
  });

  it("does not start for a store that stays small", async () => {
    await inTempDir(async (dir) => {
      expect(await beginnings(path.join(dir, "store"), 30)).toEqual({});
    });
  });
});
