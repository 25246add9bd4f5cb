import assert from "node:assert";
import { expect, test } from "vitest";
import { VoterFile } from "../../../cluster/consensus/voter-eligibility.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

function openVoterFile(disk: MemoryDisk): VoterFile {
  const files = disk.mount();
  return new VoterFile({ files, dir: "/voter", node: "a", random: new Random(1), nowWallMs: 0 });
}

/**
 * Records the disk of node b, and crashes at the given disk operation, counted from 1. Returns
 * false if the write finished before that operation.
 */
function recordDiskAndCrash(disk: MemoryDisk, operation: number): boolean {
  const file = openVoterFile(disk);
  disk.crashAt(operation);
  try {
    file.recordDisk("b", 7);
    return false;
  } catch {
    return true;
  } finally {
    disk.crashAt(Number.POSITIVE_INFINITY);
    disk.kill();
  }
}

test("the contents that a process finds after any crash also survive a power loss", () => {
  let recordedCount = 0;
  let crashes = 0;
  for (let operation = 1; ; operation++) {
    const disk = new MemoryDisk();
    openVoterFile(disk);
    disk.kill();
    if (!recordDiskAndCrash(disk, operation)) break;
    crashes++;
    const known = openVoterFile(disk).getPeer("b")?.disk;
    if (known !== undefined) recordedCount++;
    disk.losePower();
    expect(openVoterFile(disk).getPeer("b")?.disk, `crash at operation ${operation}`).toBe(known);
  }
  expect(crashes).toBeGreaterThan(3);
  expect(recordedCount).toBeGreaterThan(0);
});

test("a damaged file is treated as missing, and never yields a wrong disk id", () => {
  const disk = new MemoryDisk();
  const written = openVoterFile(disk);
  written.recordDisk("b", 7);
  const [name, sample] = [...disk.files()].find(([file]) => file.startsWith("/voter/"))!;
  fuzz({
    samples: [sample],
    rejectionCodes: [],
    accepts(input) {
      const file = openVoterFile(new MemoryDisk(new Map([[name, input]])));
      if (file.isNew) return false;
      assert.deepStrictEqual([file.disk, file.getPeer("b")], [written.disk, written.getPeer("b")]);
      return true;
    },
  });
});
