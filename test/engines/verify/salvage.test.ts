// Goal: salvaging finds the intact records on a damaged disk, and never returns a record that was
// not written. Method: a store of several files, with one random bit flipped in each run.

import { describe, expect, test } from "vitest";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { salvageRecords } from "../../../engines/verify/salvage.ts";
import { Random } from "../../../workloads/random.ts";
import {
  bytes,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
  text,
} from "../support/stores.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 500 : 12;
const DIR = "/store";
const KEYS = 150;
/** The number of records that may be lost: a single record, or one table block. */
const LOST_MAX = 4;

const valueAt = (key: number, round: number): string => `${key} ${round} ${"v".repeat(300)}`;

/** Builds a store by writing each key three times and deleting every tenth. */
async function buildStore(module: (typeof OWN_ENGINES)[number]) {
  const disk = new MemoryDisk();
  const fileSystem = disk.mount();
  const settings = getSmallFileSettings(module);
  const engine = await open(module, DIR, { fileSystem, durability: "group", settings });
  for (let round = 0; round < 3; round++) {
    const writes = Array.from({ length: KEYS }, (_, i) =>
      engine.put(bytes(`k${i}`), bytes(valueAt(i, round))),
    );
    await Promise.all(writes);
  }
  for (let i = 0; i < KEYS; i += 10) await engine.delete(bytes(`k${i}`));
  const expected = await readContents(engine);
  await engine.close();
  return { disk, expected };
}

function collectSalvaged(fileSystem: Parameters<typeof salvageRecords>[0]): Map<string, string> {
  const found = new Map<string, string>();
  for (const record of salvageRecords(fileSystem, DIR)) {
    if (record === undefined) continue;
    const key = text(record.key)!;
    expect(found.has(key), `${key} must be returned only once`).toBe(false);
    found.set(key, text(record.value)!);
  }
  return found;
}

describe.each(OWN_ENGINES)("$name", (module) => {
  test("salvages every record when nothing is damaged", async () => {
    const { disk, expected } = await buildStore(module);
    expect(collectSalvaged(new MemoryDisk(disk.files()).mount())).toEqual(expected);
  });

  test("loses only the record or block that contains a flipped bit", async () => {
    let lost = 0;
    const { disk: intact, expected } = await buildStore(module);
    for (let seed = 1; seed <= SEEDS; seed++) {
      const disk = new MemoryDisk(intact.files());
      const [bit] = disk.rot(new Random(seed), 1, DIR, (file, sizeBytes) =>
        // Spare the second half of a table: its index is at the end, and is needed to locate
        // blocks.
        file.endsWith(".sst") ? sizeBytes / 2 : sizeBytes,
      );
      const found = collectSalvaged(disk.mount());
      const wrong = [...expected.keys()].filter((key) => found.get(key) !== expected.get(key));
      expect(wrong.length, `${JSON.stringify(bit)}: ${wrong}`).toBeLessThanOrEqual(LOST_MAX);
      lost += wrong.length;
      for (const [key, value] of found) {
        const i = Number(key.slice(1));
        expect([0, 1, 2].map((round) => valueAt(i, round))).toContain(value);
      }
    }
    expect(lost).toBeGreaterThan(0);
  });
});
