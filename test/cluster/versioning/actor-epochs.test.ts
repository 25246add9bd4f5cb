// Tests actor epochs across restarts, crashes, restores and corruption, on a disk that loses
// unsynced data. An actor epoch is the incarnation number of a replica in version vectors.

import { expect, it } from "vitest";
import { ActorEpochs } from "../../../cluster/versioning/actor-epochs.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

const DIR = "/replica/epochs";
const FILE = `${DIR}/EPOCHS`;
const OWNER = "store";

interface OpenOptions {
  readonly node?: string;
  readonly owner?: string;
  readonly nowWallMs?: number;
  readonly isConfirmed?: boolean;
}

function open(disk: MemoryDisk, seed: number, options: OpenOptions = {}) {
  const { node = "a", owner = OWNER, nowWallMs = 1000, isConfirmed = true } = options;
  const files = disk.mount();
  const random = new Random(seed);
  const epochs = new ActorEpochs({ files, dir: DIR, node, random, nowWallMs });
  return { epochs, wasClosed: epochs.load(owner, () => isConfirmed) };
}

/** Returns the file after a clean stop, and an epoch of that run. */
function createClosedFile() {
  const disk = new MemoryDisk();
  const { epochs } = open(disk, 1);
  const old = epochs.next();
  epochs.close(OWNER);
  return { bytes: disk.files().get(FILE)!, old };
}

const openFile = (bytes: Uint8Array, options?: OpenOptions) =>
  open(new MemoryDisk(new Map([[FILE, bytes]])), 99, options);

it("never issues an epoch twice, however the process ends, and whatever is restored", () => {
  const disk = new MemoryDisk();
  const random = new Random(7);
  const issued: number[] = [];
  let copy = disk.files();
  for (let run = 0; run < 200; run++) {
    const { epochs } = open(disk, run);
    for (let i = random.nextBelow(5); i > 0; i--) issued.push(epochs.next());
    if (random.nextBelow(2) === 0) epochs.close(OWNER);
    if (random.nextBelow(4) === 0) copy = disk.files();
    if (random.nextBelow(4) === 0) disk.wipe(copy);
    else disk.losePower(random);
  }
  expect(new Set(issued).size).toBe(issued.length);
});

it("starts in a distant range even if only the time differs", () => {
  const [a, b] = [1000, 1001].map((nowWallMs) => open(new MemoryDisk(), 1, { nowWallMs }));
  expect(Math.abs(a!.epochs.next() - b!.epochs.next())).toBeGreaterThanOrEqual(65_536);
});

it("resumes all epochs through thousands of clean stops, and none after a crash", () => {
  const disk = new MemoryDisk();
  const issued: number[] = [];
  for (let run = 0; run < 2000; run++) {
    const { epochs, wasClosed } = open(disk, run);
    expect(wasClosed).toBe(run > 0);
    issued.push(epochs.next());
    epochs.close(OWNER);
    disk.wipe(disk.files());
  }
  const { epochs } = open(disk, 2000);
  expect(issued.every((epoch) => epochs.isCurrent(epoch))).toBe(true);
  expect(issued.some((epoch) => epochs.isCurrent(epoch + 1))).toBe(false);
  disk.losePower();
  const crashed = open(disk, 2001);
  expect(crashed.wasClosed).toBe(false);
  expect(issued.some((epoch) => crashed.epochs.isCurrent(epoch))).toBe(false);
});

it("resumes no epoch without confirmation, or from the file of another node or store", () => {
  const { bytes, old } = createClosedFile();
  expect(openFile(bytes).epochs.isCurrent(old)).toBe(true);
  for (const options of [{ isConfirmed: false }, { node: "b" }, { owner: "other" }]) {
    const { epochs } = openFile(bytes, options);
    expect(epochs.isCurrent(old)).toBe(false);
    expect(epochs.isCurrent(epochs.next())).toBe(true);
  }
});

it("saves nothing after a write has failed", () => {
  const disk = new MemoryDisk();
  const { epochs } = open(disk, 1);
  epochs.preventResume();
  epochs.close(OWNER);
  expect(disk.files().size).toBe(0);
});

it("ignores a fuzzed file, unless it is the original", () => {
  const { bytes } = createClosedFile();
  fuzz({
    samples: [bytes],
    rejectionCodes: [],
    accepts(input) {
      const { wasClosed } = openFile(input);
      expect(wasClosed).toBe(Buffer.compare(input, bytes) === 0);
      return wasClosed;
    },
  });
});
