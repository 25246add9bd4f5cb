import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, onTestFinished, test } from "vitest";
import { SQLITE_CRATE } from "../../../bench/drivers/recipes.ts";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Cursor, Engine, EngineOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { hasProgram } from "../../skips/skips.ts";
import { attachSession } from "./attach-session.ts";

const SYNCS_CHILD = fileURLToPath(new URL("./sqlite-syncs-child.ts", import.meta.url));
const MIB = 2 ** 20;
const PAGE_BYTES = 4096;
const hasStrace = hasProgram(process.env, ["strace"]);

async function open(options: Partial<EngineOptions> = {}, sessionCount = 0) {
  const all = { dir: newDir(), durability: "os", scratch: true, ...options } as const;
  const engine = await openEngine("sqlite-native", all);
  const sessions: ReturnType<typeof attachSession>[] = [];
  const attach = () => sessions[sessions.push(attachSession(engine)) - 1]!;
  for (let i = 0; i < sessionCount; i++) attach();
  onTestFinished(async () => {
    for (const session of sessions) session.close();
    await engine.close();
  });
  const file = path.join(all.dir, "data", "store.sqlite");
  return { engine, sessions, attach, file, measureLogBytes: () => fs.statSync(`${file}-wal`).size };
}

const toKey = (i: number) => String(i).padStart(8, "0");

function load(engine: Engine, count: number, value = "x".repeat(400)) {
  const batch = new WriteBatch();
  for (let i = 0; i < count; i++) batch.put(Buffer.from(toKey(i)), Buffer.from(value));
  return engine.batch(batch);
}

async function readValues(cursor: Cursor): Promise<string[]> {
  const values = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) values.push(Buffer.from(chunk.value(i)).toString());
  }
  return values;
}

/** Building the driver has left SQLite's header in Cargo's cache. */
function findHeaderDir(): string {
  const dir = path.join(newDir(), "fetch");
  execFileSync("cargo", ["new", "-q", "--lib", "--vcs", "none", dir]);
  const dependency = `${SQLITE_CRATE.name} = "=${SQLITE_CRATE.version}"\n`;
  fs.appendFileSync(path.join(dir, "Cargo.toml"), dependency);
  const args = ["metadata", "-q", "--format-version=1"];
  const metadata = execFileSync("cargo", args, { cwd: dir, encoding: "utf8" });
  const packages: { name: string; manifest_path: string }[] = JSON.parse(metadata).packages;
  const crate = packages.find(({ name }) => name === SQLITE_CRATE.name)!;
  return path.join(crate.manifest_path, "..", "sqlite3");
}

const hasDrivers = !!process.env.RINGBENCH_DRIVERS;

describe.skipIf(!hasDrivers)("connections of sqlite-native (RINGBENCH_DRIVERS)", () => {
  test("one client gets the cache of the first session, and further ones share it", async () => {
    const { engine, attach } = await open({ cacheBytes: 2 * MIB });
    await load(engine, 8000);
    for (let count = 1; count <= 16; count++) {
      const session = attach();
      for (let i = 0; i < 8000; i += 8) session.get(toKey(i));
      const { cache } = engine.stats().memoryBytes!;
      expect(cache).toBeLessThanOrEqual(2 * MIB);
      expect(cache).toBeGreaterThan(1.5 * MIB);
    }
  });

  test("a thousand sessions see each other's writes, and keep within the cache", async () => {
    const { engine, sessions } = await open({ cacheBytes: 32 * MIB }, 1000);
    await load(engine, 1000);
    const seen = sessions.map((session, i) => {
      session.put("key", `${i}`);
      session.scan();
      return sessions[0]!.get("key");
    });
    expect(seen).toEqual(sessions.map((_, i) => `${i}`));
    for (const session of sessions) for (let i = 0; i < 1000; i += 50) session.get(toKey(i));
    expect(engine.stats().memoryBytes!.cache).toBeLessThan(32 * MIB);
  });

  test("short scans find the pages of their session's connection", async () => {
    const { engine, sessions } = await open({}, 1);
    await load(engine, 100);
    sessions[0]!.scan();
    const before = engine.stats();
    for (let i = 0; i < 10; i++) sessions[0]!.scan();
    expect(engine.stats().cacheMisses).toBe(before.cacheMisses);
    expect(engine.stats().cacheHits).toBeGreaterThan(before.cacheHits!);
  });

  test("cursors outlive their snapshot, later writes, and a compaction", async () => {
    const { engine } = await open();
    await load(engine, 3, "old");
    const snapshot = engine.snapshot();
    await load(engine, 4, "new");
    const cursors = [engine.scan({ snapshot }), engine.scan({ snapshot }), engine.scan()];
    snapshot.close();
    await load(engine, 5, "newest");
    await engine.compact();
    const old = Array(3).fill("old");
    const current = Array(4).fill("new");
    expect(await Promise.all(cursors.map(readValues))).toEqual([old, old, current]);
    expect(await readValues(engine.scan())).toEqual(Array(5).fill("newest"));
  });
});

describe.skipIf(!hasDrivers)("files of sqlite-native (RINGBENCH_DRIVERS)", () => {
  test("the log grows only while a snapshot is open, and shrinks afterwards", async () => {
    const checkpointBytes = 20 * PAGE_BYTES;
    const { engine, sessions, measureLogBytes } = await open({ settings: { checkpointBytes } }, 1);
    const write = (count: number) => {
      for (let i = 0; i < count; i++) sessions[0]!.put("key", `${i}`);
    };
    write(200);
    expect(measureLogBytes()).toBeLessThan(1.1 * checkpointBytes);
    const snapshot = engine.snapshot();
    write(200);
    expect(measureLogBytes()).toBeGreaterThan(200 * PAGE_BYTES);
    snapshot.close();
    write(250);
    expect(measureLogBytes()).toBeLessThanOrEqual(4 * checkpointBytes);
  });

  test("a flush pays for the rest of the log, and a compaction frees its space", async () => {
    const { engine, file } = await open();
    await load(engine, 2000);
    expect(fs.statSync(file).size).toBeLessThan(20_000);
    await engine.flush();
    expect(fs.statSync(file).size).toBeGreaterThan(800_000);
    expect(engine.stats().diskBytes).toBeGreaterThan(1_600_000);
    await load(engine, 2000, "");
    await engine.compact();
    expect(engine.stats().diskBytes).toBeLessThan(100_000);
  });

  test.skipIf(!hasStrace)("at os, checkpoints sync unless the store is scratch (strace)", () => {
    const log = path.join(newDir(), "syncs");
    const trace = ["-f", "--seccomp-bpf", "-y", "-o", log, "-e", "trace=/^(fdatasync|mkdir)"];
    execFileSync("strace", [...trace, process.execPath, SYNCS_CHILD, newDir()]);
    const phases = fs.readFileSync(log, "utf8").split("/phase-");
    const countSyncs = (phase: string, file: string) =>
      phases.find((text) => text.startsWith(phase))!.split(`/${file}>`).length - 1;
    expect(countSyncs("kept-puts", "store.sqlite")).toBe(4);
    expect(countSyncs("kept-puts", "store.sqlite-wal")).toBe(8);
    expect(countSyncs("scratch-puts", "store.sqlite")).toBe(0);
    expect(countSyncs("scratch-puts", "store.sqlite-wal")).toBe(0);
    expect(countSyncs("kept-flush", "store.sqlite-wal")).toBe(1);
    expect(countSyncs("kept-unchanged", "store.sqlite-wal")).toBe(1);
  });

  test("a damaged page is ENGINE_CORRUPTION, and an odd page size ENGINE_OPTION", async () => {
    const dir = newDir();
    const { engine, file } = await open({ dir });
    await load(engine, 100);
    await engine.close();
    fs.writeFileSync(file, fs.readFileSync(file).fill(0xff, PAGE_BYTES, 2 * PAGE_BYTES));
    const damaged = (await open({ dir })).engine;
    const corruption = expect.objectContaining({ code: "ENGINE_CORRUPTION" });
    expect(() => damaged.get(Buffer.from(toKey(0)))).toThrow(corruption);
    expect(() => damaged.scan()).toThrow(corruption);
    const refused = open({ settings: { pageBytes: 5000 } });
    await expect(refused).rejects.toMatchObject({ code: "ENGINE_OPTION" });
  });
});

describe.skipIf(!hasDrivers)("the export of sqlite-native (RINGBENCH_DRIVERS)", () => {
  test("compiles, and has the level and the settings", async () => {
    const settings = { exclusive: true, mmapBytes: MIB, checkpointBytes: 20 * PAGE_BYTES };
    const cases: [Partial<EngineOptions>, RegExp][] = [
      [{}, /destroy the whole store.*synchronous = OFF;.*WITHOUT ROWID/s],
      [{ scratch: false }, /synchronous = NORMAL;/],
      [{ settings: { syncCheckpoints: true } }, /synchronous = NORMAL;/],
      [{ settings: { waitingCheckpoints: false } }, /sqlite3_wal_autocheckpoint/],
      [{ durability: "group", settings }, /PAGES = 20 .*= FULL;.*size = 1048576;.*"unix-excl"/s],
    ];
    const flags = ["-Wall", "-Wextra", "-Werror", "-fsyntax-only", `-I${findHeaderDir()}`];
    for (const [options, pattern] of cases) {
      const { text } = (await open(options)).engine.exportSettings!()!;
      expect(text).toMatch(pattern);
      execFileSync("cc", [...flags, "-xc", "-"], { input: text });
    }
  });

  test.each([
    [900, "auto", true],
    [1000, "auto", false],
    [1000, "off", true],
  ])("has the table that values of %i bytes get with rowid=%s", async (bytes, rowid, isWithout) => {
    const { engine, attach } = await open({ settings: { rowid } });
    const session = attach();
    const value = "x".repeat(bytes);
    await engine.put(Buffer.from("first"), Buffer.from(value));
    expect(session.get("first")).toBe(value);
    const before = await engine.scan();
    await load(engine, 300, value);
    expect(/NOT NULL\) WITHOUT ROWID/.test(engine.exportSettings!()!.text)).toBe(isWithout);
    expect([session.get("first"), session.get(toKey(299))]).toEqual([value, value]);
    expect(await readValues(before)).toEqual([value]);
  });

  test("has the table and the pages of an existing store, not those of the settings", async () => {
    const dir = newDir();
    await (await open({ dir, settings: { rowid: "on", pageBytes: 8192 } })).engine.close();
    const { text } = (await open({ dir })).engine.exportSettings!()!;
    expect(text).toMatch(/ON CONFLICT.*page_size = 8192;.*NOT NULL\);/s);
  });
});
