import { expect, test } from "vitest";
import {
  addHintCounters,
  type HintCounters,
  ZERO_HINT_COUNTERS,
} from "../../../cluster/replication/backlog.ts";
import {
  decodeHint,
  encodeHint,
  encodeHintName,
  type Hint,
} from "../../../cluster/replication/hint-entry.ts";
import {
  type HintLimits,
  HintStore,
  type PendingHint,
  resolveHintLimits,
} from "../../../cluster/replication/hint-store.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { fuzz } from "../../support/fuzz.ts";
import { bytes } from "./small-cluster.ts";

const clock = { now: 0, nowMs: () => clock.now, wallMs: () => 1e12 + clock.now };
const probes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
/** Replaces the callback of `add` that would store the hinted write's data. */
const storeNothing = (): void => {};

async function open(disk: MemoryDisk, settings: Partial<HintLimits> = {}): Promise<HintStore> {
  const module = await loadEngine("memory");
  const engine = await module.open(completeOptions({ dir: "/hints", fileSystem: disk.mount() }));
  const hints = new HintStore({ engine, clock, probes, limits: resolveHintLimits(settings) });
  await hints.load();
  return hints;
}

const createHint = (key: string, target = "n2"): Hint => ({
  target,
  keyspace: "data",
  key: bytes(key),
});
const listPending = (hints: HintStore, target = "n2"): PendingHint[] =>
  [...hints.iteratePending(target)].filter((hint) => hint !== undefined);
const listKeys = (found: readonly PendingHint[]): string[] =>
  found.map(({ key }) => Buffer.from(key).toString());

test("hints are listed oldest first, even after being stored again or a restart", async () => {
  const disk = new MemoryDisk();
  const first = await open(disk, { windowMs: 100 });
  for (const key of ["c", "a", "/b", "a"]) {
    clock.now += 10;
    await first.add(createHint(key), 7, storeNothing);
  }
  expect(listKeys(listPending(first))).toEqual(["c", "a", "/b"]);
  const totalBytes = "n2data/".length * 3 + "ca/b".length + 3 * 7;
  const counters = { stored: 4, superseded: 1, pending: 3, bytes: totalBytes };
  expect(first.sumCounters()).toEqual({ ...ZERO_HINT_COUNTERS, ...counters });
  disk.kill();
  const hints = await open(disk, { windowMs: 100 });
  expect(listKeys(listPending(hints))).toEqual(["c", "a", "/b"]);
  expect(hints.sumCounters()).toEqual({
    ...ZERO_HINT_COUNTERS,
    stored: 3,
    pending: 3,
    bytes: totalBytes,
  });
  // The window of each hint began when the hint was first stored.
  expect(hints.isOverdue("n2")).toBe(false);
  clock.now += 75;
  expect(hints.isOverdue("n2")).toBe(true);
  expect(listPending(hints).map(({ isOverdue }) => isOverdue)).toEqual([true, false, false]);
});

test("a hint that is stored again during its delivery is not removed", async () => {
  const disk = new MemoryDisk();
  const hints = await open(disk);
  await hints.add(createHint("a"), 0, storeNothing);
  await hints.add(createHint("b"), 0, storeNothing);
  const [a, b] = listPending(hints);
  await hints.add(createHint("a"), 0, storeNothing);
  expect(hints.remove(a!, "delivered")).toBe(false);
  expect(hints.remove(b!, "delivered")).toBe(true);
  expect(hints.hasHintForKey(b!)).toBe(false);
  await hints.add(createHint("b"), 0, storeNothing);
  await hints.erase(b!);
  expect(hints.sumCounters()).toMatchObject({ stored: 4, delivered: 1, superseded: 1, pending: 2 });
  disk.kill();
  expect(listKeys(listPending(await open(disk))).sort()).toEqual(["a", "b"]);
});

test("a hint becomes pending only after its data has been stored", async () => {
  const hints = await open(new MemoryDisk());
  let store: (() => void) | undefined;
  const stored = new Promise<string>((resolve) => {
    store = () => resolve("stored");
  });
  const adding = hints.add(createHint("a"), 0, () => stored);
  expect(listPending(hints)).toEqual([]);
  expect(hints.hasHintForKey(createHint("a"))).toBe(true);
  store!();
  expect(await adding).toBe("stored");
  expect(listKeys(listPending(hints))).toEqual(["a"]);
  const failing = hints.add(createHint("b"), 0, () => Promise.reject(new Error("no space left")));
  await expect(failing).rejects.toThrow("no space left");
});

test("the count and byte limits apply to each target node separately", async () => {
  const hints = await open(new MemoryDisk(), { countMax: 2, bytesMax: 100 });
  const tryAdd = async (key: string, copyBytes: number, target?: string): Promise<boolean> => {
    const isAdmitted = hints.admits(createHint(key, target), copyBytes);
    if (isAdmitted) await hints.add(createHint(key, target), copyBytes, storeNothing);
    return isAdmitted;
  };
  expect(await tryAdd("a", 93)).toBe(false);
  expect(await tryAdd("a", 92)).toBe(true);
  expect(await tryAdd("b", 0)).toBe(false);
  expect(await tryAdd("a", 10)).toBe(true);
  expect(await tryAdd("b", 0)).toBe(true);
  expect(await tryAdd("c", 0)).toBe(false);
  expect(await tryAdd("c", 0, "n3")).toBe(true);
  expect(hints.sumCounters()).toMatchObject({ refused: 3, pending: 3 });
  expect(hints.takeEvents().map(({ node, refused }) => [node, refused])).toEqual([
    ["n2", 3],
    ["n3", 0],
  ]);
  expect(hints.takeEvents()).toEqual([]);
});

test("hint counters can be summed, and a negative limit is rejected", () => {
  const counters: HintCounters = {
    ...ZERO_HINT_COUNTERS,
    stored: 2,
    pending: 1,
    delivered: 1,
    bytes: 5,
  };
  expect(addHintCounters(counters, counters)).toEqual({
    ...counters,
    stored: 4,
    pending: 2,
    delivered: 2,
    bytes: 10,
  });
  expect(() => resolveHintLimits({ countMax: -1 })).toThrow(
    "countMax must be a non-negative integer, got -1",
  );
});

test("a fuzzed hint name is either rejected or re-encodes to the same bytes", () => {
  fuzz({
    samples: [createHint("key"), createHint("", "n12")].map((hint) => encodeHintName(hint)),
    rejectionCodes: ["CLUSTER_MESSAGE"],
    accepts(input) {
      const again = encodeHintName(decodeHint(input, encodeHint(0, 0)).hint);
      if (Buffer.compare(again, input) !== 0) throw new Error("one hint has two encodings");
      return true;
    },
  });
});
