// Goal: a policy of the user decides what is merged, and one that breaks a rule harms neither the
// records nor writes for which there is room. Method: modules in files, and stores in memory.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, it, vi } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { InlineBackground } from "../../../engines/lsm/background.ts";
import { lsmModule } from "../../../engines/lsm/lsm.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes } from "../support/stores.ts";
import { openTiny, settle, settled } from "./tiny-levels.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-policies-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));
let files = 0;

function moduleWith(code: string): string {
  const file = path.join(dir, `policy${++files}.mjs`);
  fs.writeFileSync(file, code);
  return file;
}

const policyOf = (plan: string, runs = 4): string =>
  moduleWith(`export const policy = { name: "mine", runs: ${runs}, ${plan} };`);

const VALUE = Buffer.alloc(1000, "v");
const keyOf = (i: number) => bytes(String((i * 7) % 1000).padStart(4, "0"));

/** Fills so many memtables with keys that all tables have in common. */
async function fill(engine: Engine, memtables: number): Promise<void> {
  for (let i = 0; i < memtables * 62; i++) await settled(engine.put(keyOf(i), VALUE), `put ${i}`);
  await settle();
}

function countOf(engine: Engine): number {
  return Array.from({ length: 1000 }, (_, i) => engine.get(keyOf(i))).filter(Boolean).length;
}

describe("a policy of the user", () => {
  it("gets plain data, and has its choice merged with what overlaps there", async () => {
    const compaction = policyOf(`plan: ({ levels, ...settings }) => {
      globalThis.seen = JSON.parse(JSON.stringify({ table: levels[0][0], settings }));
      const tables = levels[0].map(({ id }) => id);
      return tables.length > 4 ? { tables, toLevel: 3 } : undefined;
    }`);
    const engine = await openTiny(new MemoryFileSystem(), { settings: { compaction } });
    await fill(engine, 12);
    const { levels = [] } = engine.stats();
    expect(levels.flatMap(({ files }, level) => (files > 0 ? [level] : []))).toEqual([0, 3]);
    expect(countOf(engine)).toBe(744);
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

  it("may write into the keys that it gets", async () => {
    const fileSystem = new MemoryFileSystem();
    const compaction = policyOf(`plan: ({ levels }) => {
      for (const { smallest, largest } of levels.flat()) smallest.fill(255), largest.reverse();
      const tables = levels[0].map(({ id }) => id);
      return tables.length > 4 ? { tables, toLevel: 1 } : undefined;
    }`);
    const engine = await openTiny(fileSystem, { settings: { compaction } });
    await fill(engine, 24);
    expect(engine.stats().recovery?.backgroundFailure).toBeUndefined();
    expect(countOf(engine)).toBe(1000);
    await engine.close();
    const again = await openTiny(fileSystem);
    expect((await again.verify()).problems).toEqual([]);
    await again.close();
  });

  it.each([
    ["fails: no idea", 'plan: () => { throw new Error("no idea"); }'],
    ["breaks P1: it is a promise", 'plan: async () => { throw new Error("later"); }'],
    ["breaks P1: it names no tables", "plan: () => ({ toLevel: 1 })"],
    ["twice", "plan: ({levels: [[t]]}) => t && { tables: [t.id, t.id], toLevel: 1 }"],
    ["breaks P1: table 999 is not in", "plan: () => ({ tables: [999], toLevel: 1 })"],
    ["to level 7", "plan: ({levels: [[t]]}) => t && { tables: [t.id], toLevel: 7 }"],
    [
      "breaks P2: it leaves out table",
      "plan: ({levels: [[t, older]]}) => older && { tables: [t.id], toLevel: 1 }",
    ],
    [
      "breaks P2: it leaves out table",
      "plan: ({levels: [[t, , older]]}) => older && { tables: [t.id, older.id], toLevel: 0 }",
    ],
    ["breaks P4", "plan: () => undefined"],
    ["breaks P3", "plan: ({levels: [[t]]}) => t && { tables: [t.id], toLevel: 0 }"],
  ])("that %s is named, and the store stays whole", async (message, plan) => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openTiny(fileSystem, { settings: { compaction: policyOf(plan) } });
    await fill(engine, 8);
    expect(engine.stats().recovery?.backgroundFailure).toContain(message);
    expect(engine.stats().compactionDebtBytes).toBe(0);
    expect(countOf(engine)).toBe(496);
    await expect(fill(engine, 40), "until there is no room").rejects.toMatchObject({
      code: "ENGINE_UNAVAILABLE",
      message: expect.stringContaining("compaction policy mine"),
    });
    await engine.compact();
    await fill(engine, 4);
    await engine.close();
    const again = await openTiny(fileSystem);
    expect(countOf(again)).toBe(1000);
    await settle();
    expect((await again.verify()).problems).toEqual([]);
    await again.close();
  });

  it("that never ends beside a long merge is stopped", async () => {
    const compaction = policyOf(`plan: ({ levels: [runs, below] }) => {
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
    const engine = await openTiny(new MemoryFileSystem(), {
      settings: { compaction, tableBytes: 64 * 1024, levelBaseBytes: 64 * 1024 },
      onEvent: ({ kind, phase }) => {
        if (kind === "flush") merges = 0;
        else if (kind === "compaction" && phase === "begin") merges++;
      },
    });
    await fill(engine, 6);
    for (let i = 0; i < 100; i++) await settle();
    const before = merges;
    expect(before, "merges since the last flush").toBeGreaterThan(10);
    await settle();
    expect(merges).toBe(before);
    expect(engine.stats().recovery?.backgroundFailure).toContain("breaks P3");
    open();
    await settle();
    expect(countOf(engine)).toBe(372);
    await engine.close();
    spy.mockRestore();
  });

  it("is imported by `prepare`, after which an open needs no real file", async () => {
    const compaction = policyOf("plan: () => undefined");
    await lsmModule.prepare!({ compaction });
    fs.rmSync(compaction);
    const engine = await openTiny(new MemoryFileSystem(), { settings: { compaction } });
    await engine.close();
  });

  it("that is missing is refused, but for a store that had it, which goes on", async () => {
    const fileSystem = new MemoryFileSystem();
    const compaction = policyOf("plan: () => undefined");
    const gone = `${compaction}.gone.mjs`;
    const opened = (name: string) => openTiny(fileSystem, { settings: { compaction: name } });
    await expect(opened(gone)).rejects.toMatchObject({
      code: "ENGINE_OPTION",
      message: expect.stringContaining(`no such file: ${gone}`),
    });
    const engine = await opened(compaction);
    await fill(engine, 3);
    await engine.close();
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const again = await opened(gone);
    expect(warn.mock.calls.join()).toContain("is opened with leveled");
    warn.mockRestore();
    expect(countOf(again)).toBe(186);
    await again.close();
  });

  it.each([
    ["`plan` is not a function", "export const policy = { name: 'a', runs: 4 };"],
    ["`runs` must be", "export default { name: 'a', runs: 21, plan() {} };"],
    ["`plan` is not a function", "export const other = 1;"],
    ["does not load", "export const ="],
  ])("is refused at the open: %s", async (message, code) => {
    const settings = { compaction: moduleWith(code) };
    const opened = openTiny(new MemoryFileSystem(), { settings });
    await expect(opened).rejects.toThrow(message);
  });

  it("contradicts `tiered`, and a ratio needs its space", async () => {
    const opened = (settings: object) =>
      openTiny(new MemoryFileSystem(), { settings: { ...settings } });
    await expect(opened({ tiered: true, compaction: "leveled" })).rejects.toThrow(
      "leave tiered out",
    );
    await expect(opened({ sizeRatio: 4, spacePercentMax: 130 })).rejects.toThrow(
      "need spacePercentMax 156",
    );
    for (const settings of [{ tiered: true, compaction: "tiered" }, { sizeRatio: 4 }]) {
      await (await opened(settings)).close();
    }
  });
});
