// Tests the sequence of actor epochs across restarts, crashes and corruption, on a disk that loses
// unsynced data. An actor epoch is the incarnation number under which a replica appears in version
// vectors. `start` reports the state in which the epoch file was found at startup.

import { describe, expect, it } from "vitest";
import { ActorEpochs } from "../../../cluster/versioning/replica-versions.ts";
import type { EngineError } from "../../../engines/errors.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

const DIR = "/replica/epochs";
const FILE = `${DIR}/EPOCHS`;
/** The number of epochs that one write of the file reserves. */
const LEASE_EPOCHS = 65_536;

function open(
  files: FileSystem,
  options: { node?: string; seed?: number; nowWallMs?: number } = {},
) {
  return new ActorEpochs({
    files,
    dir: DIR,
    node: options.node ?? "a",
    random: new Random(options.seed ?? 1),
    nowWallMs: options.nowWallMs ?? 1000,
  });
}

function takeEpochs(epochs: ActorEpochs, count: number): number[] {
  return Array.from({ length: count }, () => epochs.next());
}

function getErrorCode(run: () => unknown): string | undefined {
  try {
    run();
  } catch (error) {
    return (error as EngineError).code;
  }
  return undefined;
}

describe("ActorEpochs", () => {
  it("never issues an epoch twice, however the process ends", () => {
    const disk = new MemoryDisk();
    const random = new Random(7);
    const seen = new Set<number>();
    let count = 0;
    for (let incarnation = 0; incarnation < 60; incarnation++) {
      const epochs = open(disk.mount(), { seed: incarnation });
      expect(epochs.start).not.toBe("damaged");
      for (const epoch of takeEpochs(epochs, random.nextBelow(5))) {
        expect(epochs.isCurrent(epoch)).toBe(true);
        seen.add(epoch);
        count++;
      }
      const end = random.nextBelow(4);
      if (end === 0) disk.kill();
      else if (end === 1) disk.losePower();
      else if (end === 2) disk.losePower(random);
      else {
        epochs.close({ dataIsDurable: random.nextBelow(2) === 0 });
        disk.losePower();
      }
    }
    expect(seen.size).toBe(count);
  });

  it("keeps earlier epochs current only after a close with durable data", () => {
    const disk = new MemoryDisk();
    const first = open(disk.mount());
    expect(first.start).toBe("new");
    const old = first.next();
    first.close({ dataIsDurable: true });
    disk.losePower();

    const second = open(disk.mount());
    expect(second.start).toBe("clean");
    expect(second.isCurrent(old)).toBe(true);
    expect(second.next()).toBe(old + 1);
    disk.kill();

    const third = open(disk.mount());
    expect(third.start).toBe("crashed");
    expect(third.isCurrent(old)).toBe(false);
    const newer = third.next();
    expect(newer).toBeGreaterThan(old + 1);
    third.close({ dataIsDurable: false });
    disk.kill();

    const fourth = open(disk.mount());
    expect(fourth.start).toBe("crashed");
    expect(fourth.isCurrent(newer)).toBe(false);
    expect(fourth.isCurrent(fourth.next() + 1)).toBe(false);
  });

  it("writes its file once per lease of epochs, before issuing the first of them", () => {
    const disk = new MemoryDisk();
    const epochs = open(disk.mount());
    const opened = disk.operations;
    const first = epochs.next();
    takeEpochs(epochs, LEASE_EPOCHS - 1);
    expect(disk.operations).toBe(opened);
    const last = epochs.next();
    expect(disk.operations).toBeGreaterThan(opened);
    expect(last).toBe(first + LEASE_EPOCHS);
    disk.losePower();
    expect(open(disk.mount()).next()).toBeGreaterThan(last);
  });

  it("starts in a distant range after losing its file, even if only the time differs", () => {
    const disk = new MemoryDisk();
    const incarnations = [
      { seed: 1, nowWallMs: 1000 },
      { seed: 2, nowWallMs: 1000 },
      { seed: 1, nowWallMs: 1001 },
    ];
    const firstEpochs = incarnations.map((incarnation) => {
      const epochs = open(disk.mount(), incarnation);
      expect(epochs.start).toBe("new");
      const epoch = epochs.next();
      disk.wipe();
      return epoch;
    });
    for (const [i, a] of firstEpochs.entries()) {
      expect(Number.isSafeInteger(a)).toBe(true);
      for (const b of firstEpochs.slice(i + 1)) {
        expect(Math.abs(a - b)).toBeGreaterThanOrEqual(LEASE_EPOCHS);
      }
    }
  });

  it("treats a corrupted or truncated file, or another node's file, as damaged", () => {
    const disk = new MemoryDisk();
    const epochs = open(disk.mount());
    const old = epochs.next();
    epochs.close({ dataIsDurable: true });
    disk.kill();
    const intact = disk.mount().readFileSync(FILE);
    disk.kill();
    const damagedFiles = [
      ...Array.from(intact, (byte, at) => intact.map((b, i) => (i === at ? byte ^ 0x10 : b))),
      ...Array.from(intact, (_, length) => intact.slice(0, length)),
      new Uint8Array([...intact, 0]),
    ];
    for (const bytes of damagedFiles) {
      const copy = new MemoryDisk(new Map([[FILE, bytes]]));
      const reopened = open(copy.mount(), { seed: 99 });
      expect(reopened.start).toBe("damaged");
      expect(reopened.isCurrent(old)).toBe(false);
    }
    const moved = new MemoryDisk(new Map([[FILE, intact]]));
    expect(open(moved.mount(), { node: "b", seed: 99 }).start).toBe("damaged");
    expect(open(new MemoryDisk(new Map([[FILE, intact]])).mount()).start).toBe("clean");
  });

  it("issues no epoch after a failed write, whichever disk operation failed", () => {
    const probe = new MemoryDisk();
    open(probe.mount());
    for (let at = 1; at <= probe.operations; at++) {
      const disk = new MemoryDisk();
      const epochs = open(disk.mount());
      const last = takeEpochs(epochs, LEASE_EPOCHS).at(-1)!;
      disk.failAt(at);
      const code = getErrorCode(() => epochs.next());
      if (code === undefined) continue;
      expect(["ENGINE_IO", "ENGINE_READ_ONLY"]).toContain(code);
      expect(getErrorCode(() => epochs.next())).toBe(code);
      disk.losePower();
      expect(open(disk.mount()).next()).toBeGreaterThan(last);
    }
  });

  it("issues no epoch while the disk is full, or after it is closed", () => {
    const disk = new MemoryDisk();
    disk.capacityBytes = 10;
    expect(getErrorCode(() => open(disk.mount()))).toBe("ENGINE_NO_SPACE");
    const other = new MemoryDisk();
    const epochs = open(other.mount());
    takeEpochs(epochs, LEASE_EPOCHS);
    other.capacityBytes = 60;
    expect(getErrorCode(() => epochs.next())).toBe("ENGINE_NO_SPACE");
    other.capacityBytes = Number.POSITIVE_INFINITY;
    expect(getErrorCode(() => epochs.next())).toBeUndefined();
    epochs.close({ dataIsDurable: true });
    expect(getErrorCode(() => epochs.next())).toBe("ENGINE_CLOSED");
  });
});

it("reads a fuzzed file either as the original or as damaged", () => {
  const samples = [true, false].map((dataIsDurable) => {
    const disk = new MemoryDisk();
    const epochs = open(disk.mount());
    takeEpochs(epochs, 3);
    epochs.close({ dataIsDurable });
    return disk.files().get(FILE)!;
  });
  const readFrom = (bytes: Uint8Array): string => {
    const epochs = open(new MemoryDisk(new Map([[FILE, bytes]])).mount(), { seed: 2 });
    return `${epochs.start} ${epochs.next()}`;
  };
  const written = samples.map(readFrom);
  expect(written.map((text) => text.split(" ")[0])).toEqual(["clean", "crashed"]);
  fuzz({
    samples,
    rejectionCodes: [],
    accepts(input) {
      const found = readFrom(input);
      if (found.startsWith("damaged ")) return false;
      if (!written.includes(found)) throw new Error(`expected one of ${written}, got ${found}`);
      return true;
    },
  });
});
