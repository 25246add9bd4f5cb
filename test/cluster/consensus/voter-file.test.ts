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

/** Learns the disk of b, and dies in the change with that number, from 1; false: it did not die. */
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

test("I1: what the next process finds outlives a loss of power, wherever the last one died", () => {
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
    expect(open(disk).getPeer("b")?.disk, `death in change ${change}`).toBe(known);
  }
  expect(deaths).toBeGreaterThan(3);
  expect(found).toBeGreaterThan(0);
});

test("a damaged file counts as none, and never gives another disk", () => {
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
