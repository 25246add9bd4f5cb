// Goal: the built-in engines detect or recover from every kind of damage, and the checker catches a
// store that returns wrong data. The acceptable outcomes are "detected" (the engine reports an
// error), "recovered" (all writes are present) and "prefix" (only the latest writes are missing,
// where the fault permits that).

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { FaultCases } from "../../../bench/fault-suite/cases.ts";
import { checkStoreState } from "../../../bench/fault-suite/check-store.ts";
import {
  countDamageCases,
  createDamage,
  DAMAGES,
  type DamageName,
} from "../../../bench/fault-suite/damage.ts";
import { applyWrite, computeExpectedStates, KEY_BYTES } from "../../../bench/fault-suite/writes.ts";
import type { Durability, EngineModule } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { FAULT_NAMES, type FaultName } from "../../../reports/model/fault-kinds.ts";
import { Random } from "../../../workloads/random.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const SEED = 7;
/** Every fault except "kill -9", which needs a separate process and is tested in suite.test.ts. */
const IN_PROCESS_FAULTS = FAULT_NAMES.filter((name) => name !== "kill -9");

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-faults-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

function prepareCases(
  module: EngineModule,
  durability: Durability,
  seed: number,
): Promise<FaultCases> {
  const dir = fs.mkdtempSync(path.join(root, "case-"));
  const record = () => expect.fail("the built-in engines must not need a system call recording");
  return FaultCases.prepare({ module, durability, settings: {}, dir, record, seed: seed });
}

/**
 * `sync` writes the same files as `group`, only with more syncs, so it is tested only in the
 * nightly run.
 */
const LEVELS = isNightly ? (["os", "group", "sync"] as const) : (["os", "group"] as const);
/**
 * The number of cases per fault in the nightly run. Each durability level runs half of this number.
 * Regular runs try only a few cases.
 */
const NIGHTLY_CASE_COUNTS: Partial<Record<FaultName, number>> = {
  "changed byte": 300_000,
  "crash point": 10_000,
  "power loss": 100_000,
};

describe.each(["hashlog", "lsm", "memory"])("%s", (name) => {
  describe.each(LEVELS)("at durability %s", (durability) => {
    test.each(IN_PROCESS_FAULTS)("never returns wrong data after: %s", async (fault) => {
      const module = await loadEngine(name);
      const targetCases = isNightly ? (NIGHTLY_CASE_COUNTS[fault] ?? 10_000) / 2 : 25;
      let tried = 0;
      // Once every position has been tried, the next seed damages each position in a different way.
      // `possible` is the number of cases for one seed, and `what` describes a case.
      for (let seed = SEED; tried < targetCases; seed++) {
        const cases = await prepareCases(module, durability, seed);
        const { possible } = cases.getScope(fault);
        const before = tried;
        const step = Math.max(1, Math.floor(Math.min(possible, 100_000) / (targetCases - tried)));
        for (let n = 0; n < possible && tried < targetCases; n += step) {
          const result = await cases.run(fault, n);
          if (result === undefined) continue;
          tried++;
          const label = `seed ${seed}, ${fault} ${n}: ${result.what}`;
          expect(["detected", "recovered", "prefix"], label).toContain(result.outcome);
        }
        expect(tried, fault).toBeGreaterThan(before);
        if (!isNightly || !(fault in NIGHTLY_CASE_COUNTS)) break;
      }
    });
  });
});

describe("damage", () => {
  const files = new Map([
    ["large", Uint8Array.from({ length: 3000 }, (_, i) => i % 251)],
    ["small", Uint8Array.from([1, 2, 3])],
    ["LOCK", new Uint8Array(0)],
  ]);

  test.each(Object.keys(DAMAGES) as DamageName[])(
    "%s: the cases cover every position once",
    (kind) => {
      const older = new Map([["small", Uint8Array.from([9])]]);
      const seen = new Set<string>();
      const count = countDamageCases(kind, files);
      for (let n = 0; n < count; n++) {
        const damage = createDamage(kind, n, { files, older, random: new Random(n) });
        if (damage === undefined) continue;
        expect(damage.files.get(damage.file)).not.toEqual(files.get(damage.file));
        seen.add(`${damage.file} ${damage.from}`);
      }
      const expectedCounts = {
        "changed byte": 3003,
        "cut file": 3003,
        "older file": 1,
        "missing file": 2,
      };
      expect(seen.size).toBe((expectedCounts as Record<string, number>)[kind] ?? seen.size);
      expect(createDamage(kind, count, { files, older, random: new Random(1) })).toBeUndefined();
    },
  );
});

describe("checkStoreState", () => {
  const states = computeExpectedStates(20, true);
  const allowNoPrefix = () => false;

  async function openWithWrites(writes: number) {
    const module = await loadEngine("memory");
    const options = { dir: "/store", fileSystem: new MemoryDisk().mount() };
    const engine = await module.open(completeOptions(options));
    for (let n = 1; n <= writes; n++) await applyWrite(engine, n);
    return engine;
  }

  test("accepts a store with all writes, or with a prefix where that is allowed", async () => {
    expect(await checkStoreState(await openWithWrites(20), states, allowNoPrefix)).toEqual({
      outcome: "recovered",
    });
    const engine = await openWithWrites(19);
    expect(await checkStoreState(engine, states, (n) => n >= 19)).toEqual({ outcome: "prefix" });
    expect((await checkStoreState(engine, states, allowNoPrefix)).outcome).not.toBe("prefix");
  });

  test("detects a value that was never written, a missing key and a resurrected key", async () => {
    const engine = await openWithWrites(20);
    const presentIndex = states.at(-1)!.findIndex((write) => write > 0);
    const deletedIndex = states.at(-1)!.indexOf(0);
    const key = KEY_BYTES[presentIndex]!;
    const absent = KEY_BYTES[deletedIndex]!;
    const value = (await engine.get(key))!;
    const wrong = value.slice();
    wrong[wrong.length - 1]! ^= 1;
    await engine.put(key, wrong);
    const invented = { outcome: "wrongValue", hasUnwrittenValue: true };
    expect(await checkStoreState(engine, states, allowNoPrefix)).toMatchObject(invented);
    await engine.delete(key);
    expect(await checkStoreState(engine, states, allowNoPrefix)).toMatchObject({
      outcome: "missingKey",
    });
    await engine.put(key, value);
    await engine.put(absent, value);
    expect(await checkStoreState(engine, states, allowNoPrefix)).toMatchObject({
      outcome: "resurrected",
    });
  });
});
