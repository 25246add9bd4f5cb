// The cases of pebble.test.ts. Each runs in a process of its own, because Go cannot be unloaded.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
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
    const engine = await fill(await open(SMALL_MEMTABLES), 10);
    const [cursor, snapshot] = [engine.scan(), engine.snapshot()];
    fs.renameSync(dataDir, `${dataDir}.away`);
    await assert.rejects(fill(engine, 1000), /Pebble has stopped.*no such file/);
    fs.renameSync(`${dataDir}.away`, dataDir);
    await assert.rejects(async () => cursor.next(), /Pebble has stopped/);
    snapshot.close();
    await assert.rejects(engine.close(), /Pebble has stopped/);
    const reopened = await open();
    assert.deepEqual(await reopened.get(createKey(9)), Buffer.alloc(1000, 9));
    await reopened.close();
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
