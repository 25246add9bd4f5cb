// Goal: a custom compaction policy decides which tables are merged. A policy that violates a rule
// loses no records, and writes succeed until level 0 is full. Method: policy modules in temp files,
// and in-memory stores.
//
// The rules (engines/lsm/policy.ts): a plan selects distinct tables of one level (P1); merged level
// 0 tables are adjacent in age (P2); compaction terminates (P3); and level 0 has at most `runs`
// tables when no compaction is due (P4).

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, it, vi } from "vitest";
import type { Engine } from "../../../../engines/engine.ts";
import { InlineBackground } from "../../../../engines/lsm/compaction/background.ts";
import { lsmModule } from "../../../../engines/lsm/lsm.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes } from "../../support/stores.ts";
import { drainBackgroundWork, expectSettled, openTinyLsm } from "../tiny-levels.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-policies-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));
let files = 0;

function writeModule(code: string): string {
  const file = path.join(dir, `policy${++files}.mjs`);
  fs.writeFileSync(file, code);
  return file;
}

const writePolicyModule = (plan: string, runs = 4): string =>
  writeModule(`export const policy = { name: "mine", runs: ${runs}, ${plan} };`);

const VALUE = Buffer.alloc(1000, "v");
const createKey = (i: number) => bytes(String((i * 7) % 1000).padStart(4, "0"));

/** Fills the given number of memtables, with keys chosen so that all tables overlap. */
async function fill(engine: Engine, memtables: number): Promise<void> {
  for (let i = 0; i < memtables * 62; i++)
    await expectSettled(engine.put(createKey(i), VALUE), `put ${i}`);
  await drainBackgroundWork();
}

function countKeys(engine: Engine): number {
  return Array.from({ length: 1000 }, (_, i) => engine.get(createKey(i))).filter(Boolean).length;
}

describe("a custom compaction policy", () => {
  it("receives plain data, and its chosen tables are merged into the target level", async () => {
    const compaction = writePolicyModule(`plan: ({ levels, ...settings }) => {
      globalThis.seen = JSON.parse(JSON.stringify({ table: levels[0][0], settings }));
      const tables = levels[0].map(({ id }) => id);
      return tables.length > 4 ? { tables, toLevel: 3 } : undefined;
    }`);
    const engine = await openTinyLsm(new MemoryFileSystem(), { settings: { compaction } });
    await fill(engine, 12);
    const { levels = [] } = engine.stats();
    expect(levels.flatMap(({ files }, level) => (files > 0 ? [level] : []))).toEqual([0, 3]);
    expect(countKeys(engine)).toBe(744);
    const { seen } = globalThis as unknown as { seen: Record<string, object> };
    expect(seen.settings).toEqual({
      sizeRatio: 10,
      memtableBytes: 65_536,
      level0Trigger: 2,
      levelBaseBytes: 4096,
    });
    expect(seen.table).toMatchObject({ keys: 63, deletes: 0, age: 0 });
    await engine.close();
  });

  it("can modify the keys that it receives without harming the store", async () => {
    const fileSystem = new MemoryFileSystem();
    const compaction = writePolicyModule(`plan: ({ levels }) => {
      for (const { smallest, largest } of levels.flat()) smallest.fill(255), largest.reverse();
      const tables = levels[0].map(({ id }) => id);
      return tables.length > 4 ? { tables, toLevel: 1 } : undefined;
    }`);
    const engine = await openTinyLsm(fileSystem, { settings: { compaction } });
    await fill(engine, 24);
    expect(engine.stats().recovery?.backgroundFailure).toBeUndefined();
    expect(countKeys(engine)).toBe(1000);
    await engine.close();
    const reopened = await openTinyLsm(fileSystem);
    expect((await reopened.verify()).problems).toEqual([]);
    await reopened.close();
  });

  it.each([
    ["failed: no idea", 'plan: () => { throw new Error("no idea"); }'],
    ["violates rule P1: the plan is a promise", 'plan: async () => { throw new Error("later"); }'],
    ["violates rule P1: the plan lists no tables", "plan: () => ({ toLevel: 1 })"],
    ["twice", "plan: ({levels: [[t]]}) => t && { tables: [t.id, t.id], toLevel: 1 }"],
    ["violates rule P1: table 999 is not in", "plan: () => ({ tables: [999], toLevel: 1 })"],
    ["to level 7", "plan: ({levels: [[t]]}) => t && { tables: [t.id], toLevel: 7 }"],
    [
      "violates rule P2: the plan omits table",
      "plan: ({levels: [[t, older]]}) => older && { tables: [t.id], toLevel: 1 }",
    ],
    [
      "violates rule P2: the plan skips table",
      "plan: ({levels: [[t, , older]]}) => older && { tables: [t.id, older.id], toLevel: 0 }",
    ],
    ["violates rule P4", "plan: () => undefined"],
    ["violates rule P3", "plan: ({levels: [[t]]}) => t && { tables: [t.id], toLevel: 0 }"],
  ])("with a bug is reported, and the store stays intact: %s", async (message, plan) => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openTinyLsm(fileSystem, {
      settings: { compaction: writePolicyModule(plan) },
    });
    await fill(engine, 8);
    expect(engine.stats().recovery?.backgroundFailure).toContain(message);
    expect(engine.stats().compactionDebtBytes).toBe(0);
    expect(countKeys(engine)).toBe(496);
    await expect(fill(engine, 40), "once level 0 is full").rejects.toMatchObject({
      code: "ENGINE_UNAVAILABLE",
      message: expect.stringContaining("compaction policy mine"),
    });
    await engine.compact();
    await fill(engine, 4);
    await engine.close();
    const reopened = await openTinyLsm(fileSystem);
    expect(countKeys(reopened)).toBe(1000);
    await drainBackgroundWork();
    expect((await reopened.verify()).problems).toEqual([]);
    await reopened.close();
  });

  it("that plans endlessly during a long merge is stopped", async () => {
    const compaction = writePolicyModule(`plan: ({ levels: [runs, below] }) => {
      const tables = runs.map(({ id }) => id);
      if (runs.length > 1) return { tables, toLevel: 1 };
      return below.length > 1 && runs.length > 0 ? { tables: [tables[0]], toLevel: 0 } : undefined;
    }`);
    let open = () => {};
    const gate = new Promise<void>((resolve) => {
      open = resolve;
    });
    const { run } = InlineBackground.prototype;
    const spy = vi.spyOn(InlineBackground.prototype, "run");
    spy.mockImplementation(async function (this: InlineBackground, job, onProgress) {
      if (job.kind === "compaction" && job.range !== undefined) await gate;
      return run.call(this, job, onProgress);
    });
    let merges = 0;
    const engine = await openTinyLsm(new MemoryFileSystem(), {
      settings: { compaction, tableBytes: 64 * 1024, levelBaseBytes: 64 * 1024 },
      onEvent: ({ kind, phase }) => {
        if (kind === "flush") merges = 0;
        else if (kind === "compaction" && phase === "begin") merges++;
      },
    });
    await fill(engine, 6);
    for (let i = 0; i < 100; i++) await drainBackgroundWork();
    const before = merges;
    expect(before, "merges since the last flush").toBeGreaterThan(10);
    await drainBackgroundWork();
    expect(merges).toBe(before);
    expect(engine.stats().recovery?.backgroundFailure).toContain("violates rule P3");
    open();
    await drainBackgroundWork();
    expect(countKeys(engine)).toBe(372);
    await engine.close();
    spy.mockRestore();
  });

  it("is imported by `prepare`, so opening no longer needs its file", async () => {
    const compaction = writePolicyModule("plan: () => undefined");
    await lsmModule.prepare!({ compaction });
    fs.rmSync(compaction);
    const engine = await openTinyLsm(new MemoryFileSystem(), { settings: { compaction } });
    await engine.close();
  });

  it("that is missing fails a new store, but an existing one falls back to leveled", async () => {
    const fileSystem = new MemoryFileSystem();
    const compaction = writePolicyModule("plan: () => undefined");
    const missingFile = `${compaction}.gone.mjs`;
    const opened = (name: string) => openTinyLsm(fileSystem, { settings: { compaction: name } });
    await expect(opened(missingFile)).rejects.toMatchObject({
      code: "ENGINE_OPTION",
      message: expect.stringContaining(`no such file: ${missingFile}`),
    });
    const engine = await opened(compaction);
    await fill(engine, 3);
    await engine.close();
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const reopened = await opened(missingFile);
    expect(warn.mock.calls.join()).toContain("with leveled instead");
    warn.mockRestore();
    expect(countKeys(reopened)).toBe(186);
    await reopened.close();
  });

  it.each([
    ["`plan` is not a function", "export const policy = { name: 'a', runs: 4 };"],
    ["`runs` must be", "export default { name: 'a', runs: 21, plan() {} };"],
    ["`plan` is not a function", "export const other = 1;"],
    ["cannot load compaction policy", "export const ="],
  ])("that is invalid is rejected at open: %s", async (message, code) => {
    const settings = { compaction: writeModule(code) };
    const opened = openTinyLsm(new MemoryFileSystem(), { settings });
    await expect(opened).rejects.toThrow(message);
  });

  it("must not contradict `tiered`, and sizeRatio must fit spacePercentMax", async () => {
    const opened = (settings: object) =>
      openTinyLsm(new MemoryFileSystem(), { settings: { ...settings } });
    await expect(opened({ tiered: true, compaction: "leveled" })).rejects.toThrow("remove tiered");
    await expect(opened({ sizeRatio: 4, spacePercentMax: 130 })).rejects.toThrow(
      "requires spacePercentMax of at least 156",
    );
    for (const settings of [{ tiered: true, compaction: "tiered" }, { sizeRatio: 4 }]) {
      await (await opened(settings)).close();
    }
  });
});
