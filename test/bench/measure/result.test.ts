import { expect, test } from "vitest";
import type { RunOutcome } from "../../../bench/measure/phase.ts";
import { makeRow } from "../../../bench/measure/result.ts";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";

const OUTCOME: RunOutcome = {
  elapsedNs: 1,
  operations: 1,
  errors: 0,
  errorSamples: [],
  partial: false,
  notes: [],
  loop: { kind: "closed", clients: 1 },
  warmup: { operations: 0, ms: 0 },
  latencyNs: undefined,
  perOperation: [],
  intervals: [],
};

async function createRowMetadata(name: string, durability: Durability) {
  const module = await loadEngine(name);
  const engine = { supports: module.supports, stats: () => ({}) };
  const sizes = { records: 1, concurrency: 1, valueBytes: 1, cacheBytes: 1 };
  return { module, engine, benchmark: "b", run: 1, durability, ...sizes, notes: [] };
}

async function getDurabilityNote(
  name: string,
  durability: Durability,
  platform: string,
  operation = "UPDATE",
): Promise<string | undefined> {
  const outcome = { ...OUTCOME, perOperation: [{ operation, count: 1, returns: {} }] };
  return makeRow(await createRowMetadata(name, durability), outcome, platform).durabilityNote;
}

test("a disconnected agent still counts in `cores`, the number of load generators", async () => {
  const generators = [{ agent: "a:1", opsPerSec: 1, busy: 1, isBottleneck: false }];
  const metadata = await createRowMetadata("memory", "os");
  const row = makeRow(metadata, { ...OUTCOME, generators, lostAgents: ["b:1"] });
  expect(row).toMatchObject({ cores: 2, generators, lostAgents: ["b:1"] });
  expect(makeRow(metadata, { ...OUTCOME, generators, lostAgents: [] })).not.toHaveProperty(
    "lostAgents",
  );
});

test("a row notes pending compaction, both at the start and at the end of a run", async () => {
  const metadata = await createRowMetadata("lsm", "os");
  const settling = { syncNs: 0, compactionNs: 0, leftBytes: 3 * 2 ** 20, costs: { cpuNs: 0 } };
  for (const pending of [{ leftBytes: 3 * 2 ** 20 }, { settling }]) {
    const row = makeRow({ ...metadata, ...pending }, OUTCOME);
    expect(row).toMatchObject({
      compactionLeftBytes: 3 * 2 ** 20,
      notes: ["3.00\u202fMiB of compaction pending"],
    });
  }
  const settledRow = makeRow({ ...metadata, settling: { ...settling, leftBytes: 0 } }, OUTCOME);
  expect(settledRow).not.toHaveProperty("compactionLeftBytes");
  expect(settledRow.notes).toEqual([]);
});

test("a row notes when a durability level means something else for its engine", async () => {
  expect(await getDurabilityNote("lmdb", "os", "linux")).toContain("a power loss may destroy");
  expect(await getDurabilityNote("leveldb", "group", "linux")).toBeUndefined();
  expect(await getDurabilityNote("leveldb", "os", "darwin")).toBeUndefined();
  expect(await getDurabilityNote("leveldb", "sync", "darwin")).toContain("the drive's cache");
  for (const name of ["hashlog", "sqlite"]) {
    expect(await getDurabilityNote(name, "sync", "darwin")).toBeUndefined();
  }
});

test("a row without writes has no note on durability", async () => {
  expect(await getDurabilityNote("lmdb", "os", "linux", "READ")).toBeUndefined();
  expect(await getDurabilityNote("leveldb", "sync", "darwin", "READ")).toBeUndefined();
});

test("the puts of a concurrent writer get the note on durability", async () => {
  const outcome = { ...OUTCOME, watched: { costs: { cpuNs: 1, userBytesWritten: 100 } } };
  const row = makeRow(await createRowMetadata("lmdb", "os"), outcome);
  expect(row.durabilityNote).toContain("did not sync");
});
