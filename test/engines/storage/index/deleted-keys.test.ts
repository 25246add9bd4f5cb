// A scan removes the deleted keys that it skips from the ordered index, so that the next is fast.

import { afterEach, describe, expect, it, vi } from "vitest";
import type { Engine, ScanOptions } from "../../../../engines/engine.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { VersionedIndex } from "../../../../engines/storage/index/versioned-index.ts";
import { bytes, inTempDir, open, text } from "../../support/stores.ts";

const KEY_COUNT = 3000;
const DELETED_COUNT = 1400;
const formatKey = (i: number) => `key${String(i).padStart(4, "0")}`;

async function findFirstKey(engine: Engine, options: ScanOptions = {}) {
  const cursor = engine.scan({ ...options, limit: 1 });
  return text((await cursor.next())?.key(0));
}

afterEach(() => void vi.restoreAllMocks());

describe.each(["memory", "hashlog"])("%s", (name) => {
  it("skips deleted keys once, unless a snapshot needs them, and finds them when rewritten", () =>
    inTempDir(async (dir) => {
      const engine = await open(await loadEngine(name), dir);
      for (let i = 0; i < KEY_COUNT; i++) await engine.put(bytes(formatKey(i)), bytes("value"));
      const snapshot = engine.snapshot();
      for (let i = 0; i < DELETED_COUNT; i++) await engine.delete(bytes(formatKey(i)));
      expect(await findFirstKey(engine)).toBe(formatKey(DELETED_COUNT));
      expect(await findFirstKey(engine, { snapshot })).toBe(formatKey(0));
      snapshot.close();
      await findFirstKey(engine);
      const readEntry = vi.spyOn(VersionedIndex.prototype, "read");
      expect(await findFirstKey(engine)).toBe(formatKey(DELETED_COUNT));
      expect(readEntry).toHaveBeenCalledOnce();
      await engine.put(bytes(formatKey(700)), bytes("again"));
      expect(await findFirstKey(engine)).toBe(formatKey(700));
      await engine.close();
    }));
});
