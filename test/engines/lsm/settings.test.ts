// Goal: the size settings of lsm stay consistent with each other, and within `cacheBytes`, the
// memory budget that applies to every engine.

import { describe, expect, it } from "vitest";
import { completeLsmSettings } from "../../../engines/lsm/settings.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { openTinyLsm } from "./tiny-levels.ts";

const KIB = 1024;

describe("the lsm setting memtableBytes", () => {
  const openAndClose = async (memtableBytes: number, cacheBytes: number) => {
    const settings = { memtableBytes };
    const engine = await openTinyLsm(new MemoryFileSystem(), { cacheBytes, settings });
    await engine.close();
  };

  it("is rejected, with both values and advice, if two memtables exceed cacheBytes", async () => {
    await expect(openAndClose(256 * KIB, 512 * KIB - 1)).rejects.toMatchObject({
      code: "ENGINE_OPTION",
      message: expect.stringMatching(/262144.*\(524287\); raise cacheBytes or lower/),
    });
  });

  it("is accepted up to half of cacheBytes, and at its minimum for any cacheBytes", async () => {
    await openAndClose(256 * KIB, 512 * KIB);
    await openAndClose(64 * KIB, 0);
  });
});

describe("the lsm setting tableBytes", () => {
  it("raises the default of levelBaseBytes if it exceeds that default", () => {
    const defaults = { memtableBytes: 1024 * KIB, tableBytes: 32 * 1024 * KIB };
    const cacheBytes = 32 * 1024 * KIB;
    for (const settings of [defaults, { memtableBytes: "1048576", tableBytes: "33554432" }]) {
      const { levelBaseBytes } = completeLsmSettings({ cacheBytes, settings });
      expect(levelBaseBytes).toBe(32 * 1024 * KIB);
    }
  });
});
