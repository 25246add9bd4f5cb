// Checks reads that must not wait for the device, on real files.

import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { evictFromPageCache } from "../../../bench/run/stores/cold.ts";
import { openCached } from "../../../engines/storage/file-cache.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { canReadCached, ProbeSchedule } from "../../../engines/storage/page-cache.ts";
import { findDiskFolder } from "../../skips/skips.ts";
import { inTempDir } from "../support/stores.ts";

const disk = findDiskFolder(process.env);

function createFile(dir: string, sizeBytes: number) {
  const name = path.join(dir, "file");
  const contents = Buffer.from(Uint32Array.from({ length: sizeBytes / 4 }, (_, i) => i).buffer);
  fs.writeFileSync(name, contents);
  const file = openCached(nodeFileSystem, name, "read");
  onTestFinished(() => file.closeSync());
  return { file, contents };
}

test("a cached range is read into its part of a view, and a short read fails", () =>
  inTempDir(async (dir) => {
    const { file, contents } = createFile(dir, 10_000);
    const memory = Buffer.alloc(200);
    expect(file.tryReadSync!(memory.subarray(50), 7, 100, 4090)).toBe(true);
    const expected = [Buffer.alloc(57), contents.subarray(4090, 4190), Buffer.alloc(43)];
    expect(memory).toEqual(Buffer.concat(expected));
    expect(file.tryReadSync!(memory, 0, 100, 9950)).toBe(false);
    expect(() => file.tryReadSync!(memory, 150, 100, 0)).toThrow(RangeError);
  }));

test.skipIf(disk === undefined)("an evicted range is left to readSync (needs a disk)", () => {
  const dir = fs.mkdtempSync(path.join(disk!, "ringbench-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const { file, contents } = createFile(dir, 16 << 20);
  const buffer = Buffer.alloc(5000);
  // After these hits, only a sample of the reads can notice the eviction.
  for (let i = 0; i < 1000; i++) file.tryReadSync!(buffer, 0, buffer.length, 0);
  evictFromPageCache(dir);
  let deferredCount = 0;
  for (let position = contents.length - 7000; position > 0; position -= 1 << 15) {
    if (!file.tryReadSync!(buffer, 0, buffer.length, position)) {
      deferredCount++;
      file.readSync(buffer, 0, buffer.length, position);
    }
    expect(buffer.equals(contents.subarray(position, position + buffer.length))).toBe(true);
  }
  const fd = fs.openSync(file.path, "r");
  onTestFinished(() => fs.closeSync(fd));
  expect(deferredCount > 0).toBe(canReadCached(fd));
});

test("under 1 % of reads probe while they hit, and all of them soon after a miss", () => {
  const probes = new ProbeSchedule();
  const listProbes = (reads: number) => {
    return Array.from({ length: reads }, (_, i) => i).filter(() => probes.advance());
  };
  listProbes(1000);
  const sample = listProbes(10_000);
  expect(sample.length).toBeGreaterThan(50);
  expect(sample.length).toBeLessThan(100);
  // A get of a large value reads a block and then the value, and only the value may be cold.
  expect(new Set(sample.map((i) => i % 2)).size).toBe(2);
  probes.noteMiss();
  expect(listProbes(200)).toHaveLength(200);
});
