// Allocating filter bits per sorted run, as in Monkey (Dayan et al., SIGMOD 2017), uses the same
// memory as a uniform allocation, and gives fewer false positives.

import { describe, expect, it, test } from "vitest";
import { computeRunFilterBits } from "../../../../engines/lsm/compaction/filter-bits.ts";
import { lsmModule } from "../../../../engines/lsm/lsm.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, open } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";

const KEYS = 20_000;

describe("the filter bits per key of each run", () => {
  const runs = [2 ** 14, 2 ** 17, 2 ** 20];

  it("match the Monkey allocation for a tree of three levels", () => {
    // The size ratio is 8, with 10 bits per key on average. False-positive rates are proportional
    // to the run sizes.
    const bits = runs.map((_, at) => computeRunFilterBits(runs, at, 10, "bloom"));
    expect(bits).toEqual([18, 14, 9]);
    const totalKeys = runs.reduce((sum, keys) => sum + keys, 0);
    const totalBits = runs.reduce((sum, keys, at) => sum + keys * bits[at]!, 0);
    expect(Math.abs(totalBits / totalKeys - 10)).toBeLessThan(0.6);
  });

  it("are equal for runs of equal size, and zero for a run that is too large", () => {
    expect([0, 1, 2].map((at) => computeRunFilterBits([9, 9, 9], at, 10, "fuse"))).toEqual([
      10, 10, 10,
    ]);
    expect(computeRunFilterBits([1, 1e9], 1, 0, "bloom")).toBe(0);
    expect([0, 1].map((at) => computeRunFilterBits([10, 1000], at, 0.05, "bloom"))).toEqual([5, 0]);
    expect(computeRunFilterBits([1000, 0, 0], 0, 10, "bloom")).toBe(10);
  });
});

/** Reads absent keys between existing ones, and returns the false positives per get. */
async function measureFalsePositives(settings: Record<string, string | boolean>) {
  const fileSystem = new MemoryFileSystem();
  const sizes = { tiered: true, memtableBytes: 65_536, level0Trigger: 6 };
  const cacheBytes = 1024 * 1024;
  const options = { fileSystem, cacheBytes, settings: { ...sizes, ...settings } };
  const engine = await open(lsmModule, STORE_DIR, options);
  const makeKey = (i: number) => bytes(String(i).padStart(8, "0"));
  // A permutation, so that each run covers the whole range.
  for (let i = 0; i < KEYS; i++) await engine.put(makeKey(((i * 7919) % KEYS) * 10), bytes("v"));
  const before = engine.stats();
  for (let i = 0; i < KEYS; i++) expect(engine.get(makeKey(i * 10 + 1))).toBeUndefined();
  const after = engine.stats();
  const runs = after.levels!.reduce(
    (sum, { files }, i) => sum + (i === 0 ? files : +(files > 0)),
    0,
  );
  const positives = after.filterFalsePositives! - before.filterFalsePositives!;
  await engine.close();
  return { perGet: positives / KEYS, runs };
}

test("fuse filters and per-run filter bits each reduce a store's false positives", async () => {
  const plain = await measureFalsePositives({});
  const fuse = await measureFalsePositives({ filter: "fuse" });
  const byRun = await measureFalsePositives({ filter: "fuse", filterBitsByRun: true });
  expect([plain.runs, fuse.runs, byRun.runs]).toEqual([4, 4, 4]);
  expect(fuse.perGet).toBeLessThan(plain.perGet / 2);
  expect(byRun.perGet).toBeLessThan(plain.perGet / 4);
});
