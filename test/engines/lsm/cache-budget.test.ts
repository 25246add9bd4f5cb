// Checks that the table images (tables unpacked in memory), the blocks shared between threads and
// the per-thread caches together never exceed the store's cache size. Tables, images and threads
// are added and removed at random.

import { expect, it } from "vitest";
import { BlockCache } from "../../../engines/lsm/cache/block-cache.ts";
import { CacheBudget } from "../../../engines/lsm/cache-budget.ts";
import { runJob } from "../../../engines/lsm/compaction/compaction.ts";
import { readLsmSettings } from "../../../engines/lsm/settings.ts";
import type { Table } from "../../../engines/lsm/table/table.ts";
import {
  sumImageBufferBytes,
  type TableImageBuffers,
} from "../../../engines/lsm/table/table-image.ts";
import { completeOptions } from "../../../engines/options.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import { openTable, put, writeTable } from "./entries.ts";

const CACHE_BYTES = 256 * 1024;

it("table images, shared blocks and per-thread caches together stay within the budget", () => {
  let stepsWithImages = 0;
  let stepsWithSharedBlocks = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const random = createXorshift(seed);
    const fileSystem = new MemoryFileSystem();
    const settings = readLsmSettings(
      completeOptions({ dir: STORE_DIR, fileSystem, cacheBytes: CACHE_BYTES + 2 * 64 * 1024 }),
    );
    const cache = new BlockCache(settings.blockCacheBytes);
    const budget = new CacheBudget(cache, settings);
    const tables: Table[] = [];
    let threads = 1;
    for (let step = 1; step <= 150; step++) {
      const table = tables[random(tables.length + 1)];
      const kind = random(10);
      if (kind === 0) threads = 1 + random(4);
      else if (table === undefined) {
        const value = bytes("v".repeat(1 + random(80)));
        const entries = Array.from({ length: 1 + random(600) }, (_, i) =>
          put(bytes(String(i).padStart(6, "0")), i + 1, value),
        );
        tables.push(openTable(fileSystem, writeTable(fileSystem, step, entries), cache));
      } else if (kind < 3) tables.splice(tables.indexOf(table), 1)[0]!.close();
      else if (table.image === undefined && budget.fits(tables)) {
        const image = unpackImage(fileSystem, table.metadata.id);
        if (budget.canAddImage(tables, sumImageBufferBytes(image))) table.installImage(image);
      }
      budget.divide(tables, threads);
      const images = tables.flatMap(({ image }) => (image === undefined ? [] : [image]));
      const imagesBytes = images.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
      const sharedBytes = cache.shared?.sizeBytes ?? 0;
      const totalBytes = imagesBytes + sharedBytes + threads * cache.capacityBytes;
      const label = `seed ${seed}, step ${step}, ${threads} threads`;
      expect(totalBytes, label).toBeLessThanOrEqual(settings.blockCacheBytes);
      // The lower bound allows for rounding: the shared cache holds only complete sets of block
      // slots.
      expect(totalBytes, label).toBeGreaterThan(0.8 * settings.blockCacheBytes);
      expect(cache.usedBytes, label).toBeLessThanOrEqual(cache.capacityBytes);
      if (threads > 1 && images.length > 1) stepsWithImages++;
      if (sharedBytes > 0) stepsWithSharedBlocks++;
    }
  }
  expect(stepsWithImages, "steps with several images and several threads").toBeGreaterThan(100);
  expect(stepsWithSharedBlocks, "steps with shared blocks").toBeGreaterThan(100);
});

function unpackImage(fileSystem: MemoryFileSystem, tableId: number): TableImageBuffers {
  const steps = runJob({ kind: "unpack", dir: STORE_DIR, tableId }, fileSystem);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value.image!;
  }
}
