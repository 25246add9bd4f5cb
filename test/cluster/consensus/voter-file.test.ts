import assert from "node:assert";
import { expect, test } from "vitest";
import { VoterFile } from "../../../cluster/consensus/voter-eligibility.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

function open(disk: MemoryDisk): VoterFile {
  const files = disk.mount();
  return new VoterFile({ files, dir: "/voter", node: "a", random: new Random(1), nowWallMs: 0 });
}

/**
 * Records the disk of node b, and crashes at the given disk operation, counted from 1. Returns
 * false if the write finished before that operation.
 */
function learnAndDie(disk: MemoryDisk, change: number): boolean {
  const file = open(disk);
  disk.crashAt(change);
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
  let found = 0;
  let deaths = 0;
  for (let change = 1; ; change++) {
    const disk = new MemoryDisk();
    open(disk);
    disk.kill();
    if (!learnAndDie(disk, change)) break;
    deaths++;
    const known = open(disk).getPeer("b")?.disk;
    if (known !== undefined) found++;
    disk.losePower();
    expect(open(disk).getPeer("b")?.disk, `crash at operation ${change}`).toBe(known);
  }
  expect(deaths).toBeGreaterThan(3);
  expect(found).toBeGreaterThan(0);
});

test("a damaged file is treated as missing, and never yields a wrong disk id", () => {
  const disk = new MemoryDisk();
  const written = open(disk);
  written.recordDisk("b", 7);
  const [name, sample] = [...disk.files()].find(([file]) => file.startsWith("/voter/"))!;
  fuzz({
    samples: [sample],
    refusals: [],
    takes(input) {
      const file = open(new MemoryDisk(new Map([[name, input]])));
      if (file.isNew) return false;
      assert.deepStrictEqual([file.disk, file.getPeer("b")], [written.disk, written.getPeer("b")]);
      return true;
    },
  });
});
