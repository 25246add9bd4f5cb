// Goal: data that fits in the cache of a single thread still fits when several threads share the
// store.

import { expect, test } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";
import { inTempDir } from "../support/stores.ts";
import { attachIdle } from "./idle-thread.ts";

const KEYS = 2000;
const createKey = (i: number) => Buffer.from(`key${i}`);

/** Reads every key, and returns the hit rate of the block cache. */
async function measureHitRate(engine: Engine): Promise<number> {
  const before = engine.stats();
  for (let i = 0; i < KEYS; i++) await engine.get(createKey(i));
  const { cacheHits, cacheMisses } = engine.stats();
  const hits = cacheHits! - before.cacheHits!;
  return hits / (hits + cacheMisses! - before.cacheMisses!);
}

test.each([100, 1000, 5000])("a shared lsm store caches values of %i bytes", async (valueBytes) => {
  await inTempDir(async (dir) => {
    const settings = { memtableBytes: 2 ** 20 };
    // All blocks fit in the shared cache, but would not fit in a per-thread part of it.
    const cacheBytes = 2 * settings.memtableBytes + 3.5 * KEYS * (valueBytes + 100);
    const engine = await openEngine("lsm", { dir, settings, cacheBytes });
    const random = new Random(1);
    for (let i = 0; i < KEYS; i++) {
      const words = new Int32Array(valueBytes / 4).map(() => random.nextInt32());
      await engine.put(createKey(i), new Uint8Array(words.buffer));
    }
    await engine.compact();
    const detach = await attachIdle(engine);
    await measureHitRate(engine);
    // A few misses remain, because the cache's sets do not fill evenly.
    expect(await measureHitRate(engine)).toBeGreaterThan(0.98);
    await detach();
    await engine.close();
  });
});
