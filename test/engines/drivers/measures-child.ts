// The cases of measures.test.ts. Each runs in a process of its own, since Go cannot be unloaded.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";

type Settings = EngineOptions["settings"];

const [engineName, caseName, parent] = process.argv.slice(2) as [string, string, string];
const MIB = 2 ** 20;
let dir = "";

/** Opens a new store. */
function create(settings: Settings = {}, cacheBytes = 32 * MIB): Promise<Engine> {
  dir = fs.mkdtempSync(path.join(parent, "store-"));
  return openEngine(engineName, { dir, durability: "os", scratch: true, settings, cacheBytes });
}

function createKey(record: number): Buffer {
  return Buffer.from(String(record).padStart(16, "0"));
}

async function fill(engine: Engine, records: number, valueBytes: number, byte = 0) {
  const batch = new WriteBatch();
  for (let i = 0; i < records; i++) batch.put(createKey(i), Buffer.alloc(valueBytes, byte));
  await engine.batch(batch);
}

/** Overwrites the records of `fill`, with a commit for each. */
async function overwrite(engine: Engine, commits: number, byte: number) {
  for (let i = 0; i < commits; i++) await engine.put(createKey(i % 1000), Buffer.alloc(100, byte));
}

function listFiles(ending: string): string[] {
  const data = path.join(dir, "data");
  const names = fs.readdirSync(data).filter((name) => name.endsWith(ending));
  return names.map((name) => path.join(data, name));
}

function sumFileBytes(ending: string): number {
  const sizes = listFiles(ending).map((file) => fs.statSync(file, { throwIfNoEntry: false })?.size);
  return sizes.reduce<number>((sum, bytes = 0) => sum + bytes, 0);
}

/** The timeout of the test ends a wait in vain. */
function waitUntil(isDone: () => boolean): void {
  while (!isDone());
}

/** Lets Badger's collector, whose period is 50 ms, run several times. */
function waitForCollector(): void {
  const endNs = systemClock.now() + 200e6;
  waitUntil(() => systemClock.now() > endNs);
}

function assertMeasures(engine: Engine, ...settings: string[]): void {
  const { measures } = engine.stats();
  if (settings.length === 0) assert.equal(measures, undefined);
  assert.deepEqual(Object.keys(measures ?? {}).sort(), settings.sort());
}

/** Runs a case with a measure, and then without it. */
function onAndOff(run: (isOn: boolean) => Promise<void>) {
  return async () => {
    await run(true);
    await run(false);
  };
}

const WAITING = "waitingCheckpoints=false";

const CASES: Readonly<Record<string, () => Promise<void>>> = {
  async snapshot() {
    const engine = await create();
    await fill(engine, 1000, 100, 1);
    const snapshot = engine.snapshot();
    const slowPuts: number[] = [];
    for (let i = 0; i < 3000; i++) {
      const startNs = systemClock.now();
      // SQLite would not write a value that is unchanged.
      await engine.put(createKey(i % 1000), Buffer.alloc(100, 2 + Math.floor(i / 1000)));
      if (systemClock.now() - startNs >= 1e6) slowPuts.push(i);
    }
    // SQLite's shortest wait takes 1 ms, and would affect every put after the first 1,000.
    assert.ok(slowPuts.length < 1000, `${slowPuts.length} puts took 1 ms or more`);
    for (let i = 0; i < 1000; i++) {
      assert.deepEqual(await engine.get(createKey(i), snapshot), Buffer.alloc(100, 1));
      assert.deepEqual(await engine.get(createKey(i)), Buffer.alloc(100, 4));
    }
    snapshot.close();
    await engine.close();
  },

  async freelist() {
    const measureGrowth = async (settings: Settings, ...measures: string[]) => {
      const engine = await create(settings);
      assertMeasures(engine);
      await fill(engine, 1000, 100);
      assertMeasures(engine, ...measures);
      const snapshot = engine.snapshot();
      await overwrite(engine, 1000, 1);
      const { diskBytes } = engine.stats();
      snapshot.close();
      await engine.close();
      return diskBytes!;
    };
    const unstored = await measureGrowth({}, "syncFreelist=true", "freelist=array");
    const stored = await measureGrowth({ syncFreelist: true }, "freelist=array");
    assert.ok(stored > 2 * unstored, `${stored} and ${unstored}`);
    await measureGrowth({ syncFreelist: true, freelist: "array" });
  },

  collector: onAndOff(async (collectValueLog) => {
    const settings = { largeValueBytes: 64, valueLogFileBytes: MIB, collectValueLog };
    const engine = await create(settings, MIB);
    await fill(engine, 1000, 100);
    waitForCollector();
    assertMeasures(engine);
    // Badger learns of garbage in a compaction, which five full memtables cause.
    for (let round = 0; round < 120; round++) await fill(engine, 1000, 100, round);
    waitUntil(() => engine.stats().compactionDebtBytes === 0);
    if (collectValueLog) {
      waitUntil(() => listFiles("000001.vlog").length === 0 && "measures" in engine.stats());
      assertMeasures(engine, "collectValueLog=false", "valueLogFileBytes=1073741823");
    } else {
      waitForCollector();
      assert.equal(listFiles("000001.vlog").length, 1);
      assertMeasures(engine);
    }
    assert.equal(engine.exportSettings!()!.text.includes("RunValueLogGC"), collectValueLog);
    await engine.close();
  }),

  youngBlobs: onAndOff(async (forceCompact) => {
    const engine = await create({ largeValueBytes: 512, compression: false, forceCompact });
    await fill(engine, 1000, 1000);
    await engine.compact();
    assertMeasures(engine);
    await fill(engine, 500, 1000, 1);
    await engine.compact();
    if (forceCompact) waitUntil(() => sumFileBytes(".blob") < 1.1e6);
    else assert.ok(sumFileBytes(".blob") > 1.4e6);
    assertMeasures(engine, ...(forceCompact ? ["forceCompact=false"] : []));
    await engine.close();
  }),

  lastLevel: onAndOff(async (forceCompact) => {
    const engine = await create({ forceCompact });
    await fill(engine, 1000, 1000);
    assertMeasures(engine);
    await engine.compact();
    const tables = listFiles(".sst");
    await engine.compact();
    assert.equal(listFiles(".sst").join() !== tables.join(), forceCompact);
    assertMeasures(engine, ...(forceCompact ? ["forceCompact=false"] : []));
    await engine.close();
  }),

  blobCollection: onAndOff(async (isOn) => {
    const off = "enable_blob_garbage_collection=false";
    const options = isOn ? "" : off;
    const engine = await create({ largeValueBytes: 512, statistics: true, options });
    await fill(engine, 1000, 1000);
    assertMeasures(engine);
    await engine.compact();
    const [first] = listFiles(".blob");
    await fill(engine, 500, 1000, 1);
    await engine.compact();
    assert.equal(fs.existsSync(first!), !isOn);
    assertMeasures(engine, "forceCompact=false", ...(isOn ? [`options=${off}`] : []));
    await engine.close();
  }),

  hiddenCompact: onAndOff(async (hiddenCompact) => {
    const engine = await create({ hiddenCompact });
    await fill(engine, 1000, 100);
    assertMeasures(engine);
    assert.equal(engine.supports.compact, hiddenCompact);
    if (hiddenCompact) await engine.compact();
    else await assert.rejects(engine.compact(), { code: "ENGINE_UNSUPPORTED" });
    assertMeasures(engine, ...(hiddenCompact ? ["hiddenCompact=false"] : []));
    await engine.close();
  }),

  checkpoints: onAndOff(async (waitingCheckpoints) => {
    const engine = await create({ waitingCheckpoints, limitLog: false });
    await fill(engine, 1000, 100);
    assertMeasures(engine);
    const snapshot = engine.snapshot();
    await overwrite(engine, 1200, 1);
    snapshot.close();
    const heldBytes = sumFileBytes("-wal");
    await overwrite(engine, 100, 2);
    // Only the driver's checkpoint lets the log double after it has waited in vain.
    assert.equal(sumFileBytes("-wal") > heldBytes + 100_000, waitingCheckpoints);
    assertMeasures(engine, ...(waitingCheckpoints ? [WAITING] : []));
    const { text } = engine.exportSettings!()!;
    assert.equal(text.includes("checkpoint_if_due"), waitingCheckpoints);
    assert.equal(text.includes("sqlite3_wal_autocheckpoint"), !waitingCheckpoints);
    await engine.close();
  }),

  logLimit: onAndOff(async (limitLog) => {
    const engine = await create({ limitLog, checkpointBytes: 65536 });
    await overwrite(engine, 100, 1);
    await fill(engine, 10_000, 100);
    assertMeasures(engine, WAITING);
    await overwrite(engine, 1, 2);
    assert.equal(sumFileBytes("-wal") === 4 * 65536, limitLog);
    assertMeasures(engine, WAITING, ...(limitLog ? ["limitLog=false"] : []));
    assert.equal(engine.exportSettings!()!.text.includes("journal_size_limit = -1"), !limitLog);
    await engine.close();
  }),

  truncation: onAndOff(async (truncateLog) => {
    const engine = await create({ truncateLog, checkpointBytes: 65536 });
    await fill(engine, 1000, 100);
    assertMeasures(engine, WAITING);
    await engine.compact();
    assert.equal(sumFileBytes("-wal") === 0, truncateLog);
    assertMeasures(engine, WAITING, ...(truncateLog ? ["truncateLog=false"] : []));
    await engine.close();
  }),
};

await CASES[caseName]!();
