// The cases of pebble.test.ts. Each runs in a process of its own, because Go cannot be unloaded.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import type { Durability, Engine, EngineOptions } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";

const [name, dir] = process.argv.slice(2) as [string, string];
const dataDir = path.join(dir, "data");
const SMALL_MEMTABLES = { settings: { memtableBytes: 65_536 } };

function open(options: Partial<EngineOptions> = {}): Promise<Engine> {
  return openEngine("pebble", { dir, durability: "os", ...options });
}

/** These are the keys of the native loop. */
function createKey(record: number): Buffer {
  const key = Buffer.alloc(16, "0");
  key.writeBigUInt64BE(BigInt(record));
  return key;
}

async function fill(engine: Engine, records: number): Promise<Engine> {
  for (let i = 0; i < records; i++) await engine.put(createKey(i), Buffer.alloc(1000, i));
  return engine;
}

function findFile(pattern: RegExp): string {
  const names = fs.readdirSync(dataDir).filter((each) => pattern.test(each));
  return path.join(dataDir, names.sort().at(-1)!);
}

function sumFileBytes(extension: string): number {
  const names = fs.readdirSync(dataDir).filter((each) => each.endsWith(extension));
  return names.reduce((sum, each) => {
    return sum + (fs.statSync(path.join(dataDir, each), { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}

/** Pebble works on its own threads, and has no events. */
function waitUntil(isDone: () => boolean): void {
  while (!isDone());
}

async function haltInRotation(durability: Durability): Promise<void> {
  const engine = await fill(await open({ ...SMALL_MEMTABLES, durability }), 10);
  await engine.flush();
  const cursor = engine.scan();
  const snapshot = engine.snapshot();
  fs.renameSync(dataDir, `${dataDir}.away`);
  await assert.rejects(fill(engine, 1000), /Pebble has stopped.*no such file/);
  fs.renameSync(`${dataDir}.away`, dataDir);
  await assert.rejects(async () => cursor.next(), /Pebble has stopped/);
  snapshot.close();
  // At `memory` the files may lack acknowledged writes, so they must not serve reads.
  const read = async () => engine.get(createKey(9));
  if (durability === "memory") await assert.rejects(read, /Pebble has stopped/);
  else assert.deepEqual(await read(), Buffer.alloc(1000, 9));
  await assert.rejects(engine.close(), /Pebble has stopped/);
  const reopened = await open();
  assert.deepEqual(await reopened.get(createKey(9)), Buffer.alloc(1000, 9));
  await reopened.close();
}

function countWaits(): number {
  const status = fs.readFileSync("/proc/thread-self/status", "utf8");
  return Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)![1]);
}

const CASES: Readonly<Record<string, () => Promise<void>>> = {
  async hole() {
    // The first log of a store has an old format, in which Pebble detects no holes.
    await (await open()).close();
    await (await fill(await open(), 150)).close();
    const log = findFile(/\.log$/);
    fs.writeFileSync(log, fs.readFileSync(log).fill(0, 40_960, 45_056));
    await assert.rejects(open({ strictRecovery: true }), { code: "ENGINE_CORRUPTION" });
    await assert.rejects(open({ durability: "sync" }), { code: "ENGINE_CORRUPTION" });
    const engine = await open();
    assert.deepEqual(await engine.get(createKey(30)), Buffer.alloc(1000, 30));
    assert.equal(await engine.get(createKey(149)), undefined);
    await engine.close();
  },

  async rotation() {
    await haltInRotation("os");
    await haltInRotation("memory");
  },

  /** Runs with a limit on the size of files, within the first block of the log. */
  async fileLimit() {
    const engine = await open();
    await assert.rejects(fill(engine, 20), /Pebble has stopped.*file too large/);
    assert.deepEqual(await engine.get(createKey(0)), Buffer.alloc(1000, 0));
    assert.equal(await engine.get(createKey(19)), undefined);
    await assert.rejects(fill(engine, 1), /Pebble has stopped/);
    await assert.rejects(engine.close(), /Pebble has stopped/);
  },

  async waits() {
    for (const durability of ["os", "memory"] as const) {
      const engine = await open({ durability });
      const before = countWaits();
      for (let i = 0; i < 5000; i++) await engine.put(createKey(i), Buffer.alloc(10));
      assert.ok(countWaits() - before < 1000, `${countWaits() - before} waits at ${durability}`);
      await engine.close();
    }
  },

  async buffered() {
    const engine = await fill(await open({ durability: "memory" }), 10);
    assert.ok(sumFileBytes(".log") < 10_000);
    await engine.flush();
    assert.ok(sumFileBytes(".log") > 10_000);
    await engine.close();
  },

  /** Runs under strace, for which the names of missing files mark the steps. */
  async fullLogs() {
    for (const scratch of [false, true]) {
      const engine = await open({ ...SMALL_MEMTABLES, scratch });
      fs.existsSync("STEP");
      await fill(engine, 200);
      fs.existsSync("STEP");
      await engine.close();
    }
  },

  async spareLogs() {
    const engine = await fill(await open(SMALL_MEMTABLES), 200);
    waitUntil(() => engine.stats().compactionDebtBytes === 0);
    const { reservedDiskBytes = 0 } = engine.stats();
    assert.ok(reservedDiskBytes > 0 && reservedDiskBytes < sumFileBytes(".log"));
    await engine.close();
    const reopened = await open(SMALL_MEMTABLES);
    assert.equal(reopened.stats().reservedDiskBytes, 0);
    await reopened.close();
  },

  async blobs() {
    const engine = await open({ settings: { largeValueBytes: 512, compression: false } });
    await (await fill(engine, 1000)).compact!();
    const { bytesWritten, levels } = engine.stats();
    assert.ok(sumFileBytes(".blob") > 1e6 && sumFileBytes(".sst") < 1e5);
    assert.ok(bytesWritten!.table! > 1e6 && bytesWritten!.merge! < 1e5);
    assert.ok(levels!.at(-1)!.bytes > 1e6);
    // This is less garbage than Pebble would collect by itself.
    await (await fill(engine, 100)).compact!();
    assert.ok(engine.stats().levels!.at(-1)!.bytes < 1.06e6);
    waitUntil(() => engine.stats().bytesWritten!.merge! > 9e5);
    waitUntil(() => sumFileBytes(".blob") < 1.06e6);
    assert.equal(engine.stats().compactionDebtBytes, 0);
    await engine.close();
    const plain = await open();
    assert.deepEqual(await plain.get(createKey(200)), Buffer.alloc(1000, 200));
    await plain.close();
  },

  async oldGarbage() {
    const settings = { largeValueBytes: 512, compression: false };
    let engine = await fill(await open({ settings }), 1000);
    await engine.compact!();
    // Each opening flushes the log to level 0, until Pebble compacts that level by itself.
    do {
      await (await fill(engine, 50)).close();
      engine = await open({ settings });
      waitUntil(() => engine.stats().compactionDebtBytes === 0);
    } while (engine.stats().levels![0]!.files > 0);
    await engine.close();
    engine = await open({ settings });
    await engine.compact!();
    waitUntil(() => engine.stats().bytesWritten!.merge! > 9e5);
    await engine.close();
  },

  async youngGarbage() {
    const settings = { largeValueBytes: 512, compression: false };
    let engine = await fill(await open({ settings }), 1000);
    await engine.compact!();
    // This makes half of the first blob file garbage, once Pebble compacts level 0.
    do {
      await (await fill(engine, 500)).close();
      engine = await open({ settings });
      waitUntil(() => engine.stats().compactionDebtBytes === 0);
    } while (engine.stats().levels![0]!.files > 0);
    assert.ok(engine.stats().bytesWritten!.merge! < 1e5);
    assert.match(engine.exportSettings!()!.text, /"time".*RewriteMinimumAge: 5 \* time.Minute/s);
    await engine.compact!();
    waitUntil(() => sumFileBytes(".blob") < 1.06e6);
    await engine.close();
  },

  async export() {
    const exportText = async (options: Partial<EngineOptions>) => {
      const engine = await open(options);
      const { text } = engine.exportSettings!()!;
      await engine.close();
      return text;
    };
    const specs = Object.entries((await loadEngine("pebble")).settings!(1 << 20));
    // `forceCompact` changes what a call does, and no option of the store.
    for (const [setting, spec] of specs.filter(([name]) => name !== "forceCompact")) {
      const value = spec.kind === "integer" ? Math.min(spec.max, 123_456) : false;
      const line = spec.kind === "integer" ? new RegExp(`\\b${value}\\b`) : /NoCompression/;
      assert.match(await exportText({ settings: { [setting]: value } }), line, setting);
    }
    const text = await exportText({ cacheBytes: 7_654_321, durability: "memory" });
    assert.match(text, /Write with pebble.NoSync.*CacheSize = 7654321/s);
    assert.doesNotMatch(text, /logFS/);
    assert.match(await exportText({ durability: "os" }), /o\.FS = logFS.*type logFS struct/s);
  },

  async marker() {
    await (await fill(await open(), 10)).close();
    const log = findFile(/\.log$/);
    fs.rmSync(findFile(/^marker\.manifest/));
    await assert.rejects(open(), { code: "ENGINE_CORRUPTION" });
    assert.ok(fs.statSync(log).size > 10_000);
  },

  async debt() {
    const engine = await fill(await open(SMALL_MEMTABLES), 500);
    // A write of half a memtable starts a flush at once.
    do await engine.put(createKey(0), Buffer.alloc(1 << 20));
    while (engine.stats().compactionDebtBytes === 0);
    while (engine.stats().compactionDebtBytes !== 0) await engine.flush();
    const { bytesWritten, levels } = engine.stats();
    assert.ok(bytesWritten!.log! > 500_000 && bytesWritten!.table! > 0);
    assert.ok(levels!.some(({ files }) => files > 0));
    await engine.close();
  },

  async lastLevel() {
    // Up to a ninth beyond LBaseMaxBytes, the last level is the only one, and counts as too full.
    const engine = await open();
    const random = new Random(1);
    const incompressible = Buffer.from(
      Uint8Array.from({ length: 1 << 20 }, () => random.nextBelow(256)),
    );
    for (let i = 0; i < 67; i++) await engine.put(createKey(i), incompressible);
    await engine.compact!();
    assert.ok(engine.stats().levels!.at(-1)!.bytes > 64 << 20);
    while (engine.stats().compactionDebtBytes !== 0) await engine.flush();
    await engine.close();
  },

  async loop() {
    const engine = (await fill(await open(), 100)) as DriverEngine;
    const { functions, handle } = engine.session;
    const run = (operation: number, count: number, records: number) => {
      return functions.loop!(handle, operation, count, records, 1);
    };
    assert.deepEqual([run(0, 20, 100), run(2, 2, 50), run(3, 2, 100)], [20, 100, 200]);
    assert.ok(run(0, 20, 1000) < 20);
    assert.deepEqual([run(1, 20, 1000), run(0, 20, 1000)], [20, 20]);
    await engine.close();
  },
};

await CASES[name]!();
