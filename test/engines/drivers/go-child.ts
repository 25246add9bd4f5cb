// The cases of go.test.ts. Each runs in a process of its own, because Go cannot be unloaded.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";

const [engineName, caseName, dir] = process.argv.slice(2) as [string, string, string];
const dataDir = path.join(dir, "data");
const MIB = 2 ** 20;

function open(options: Partial<EngineOptions> = {}): Promise<Engine> {
  return openEngine(engineName, { dir, durability: "os", scratch: true, ...options });
}

function createKey(record: number): Buffer {
  return Buffer.from(String(record).padStart(16, "0"));
}

function createBatch(records: number, valueBytes: number, fill = 0): WriteBatch {
  const batch = new WriteBatch();
  for (let i = 0; i < records; i++) batch.put(createKey(i), Buffer.alloc(valueBytes, fill));
  return batch;
}

function listFiles(extension: string): string[] {
  return fs.readdirSync(dataDir).filter((name) => name.endsWith(extension));
}

async function exportCode(options: Partial<EngineOptions>): Promise<string> {
  const engine = await open(options);
  const { text } = engine.exportSettings!()!;
  await engine.close();
  return text;
}

const CASES: Readonly<Record<string, () => Promise<void>>> = {
  /** Leaves a package for each variant of the code, which the test then compiles. */
  async export() {
    const profiles = (await loadEngine(engineName)).profiles!(32 * MIB);
    const ofBadger = { verifyChecksums: true, collectValueLog: false };
    const others = engineName === "badger" ? ofBadger : { pageBytes: 8192 };
    const variants: Partial<EngineOptions>[] = [
      {},
      { durability: "group" },
      ...[...profiles, { settings: others }].map(({ settings }) => ({ settings })),
    ];
    const texts = new Set<string>();
    for (const [i, options] of variants.entries()) {
      const text = await exportCode({ ...options, dir: path.join(dir, `.store-${i}`) });
      assert.ok(!texts.has(text), `the export omits ${JSON.stringify(options)}`);
      texts.add(text);
      fs.mkdirSync(path.join(dir, `code${i}`));
      fs.writeFileSync(path.join(dir, `code${i}`, "store.go"), text);
    }
  },

  async gomaxprocs() {
    const engine = await open();
    assert.equal(engine.stats().gomaxprocs, Number(process.env.GOMAXPROCS));
    await engine.close();
  },

  async budget() {
    for (const cacheBytes of [8 * MIB, 32 * MIB, 4096 * MIB]) {
      const text = await exportCode({ cacheBytes });
      const read = (name: string) => Number(new RegExp(`o.${name} = (\\d+)`).exec(text)![1]);
      const memtableBytes = (read("NumMemtables") + 2) * 1.3 * read("MemTableSize");
      const share = (memtableBytes + read("BlockCacheSize")) / cacheBytes;
      assert.ok(Math.abs(share - 1) < 0.001, `${share} of ${cacheBytes}`);
    }
    await assert.rejects(open({ settings: { memtableBytes: 16 * MIB } }), {
      code: "ENGINE_OPTION",
      message: /take up to 62 MiB, but the cache has 32 MiB/,
    });
  },

  async batches() {
    const engine = await open({ cacheBytes: MIB, writeGrouping: "tick" });
    const { guaranteedBatchWrites: count = 0, guaranteedBatchBytes: bytes = 0 } = engine.supports;
    await engine.batch(createBatch(count, Math.floor(bytes / count) - 16, 1));
    const value = Buffer.alloc(1000, 2);
    const puts = Array.from({ length: 1000 }, (_, i) => engine.put(createKey(i), value));
    await assert.rejects(async () => engine.batch(createBatch(1000, 1000, 3)), {
      code: "ENGINE_LIMIT",
      message: /here 153 KiB and 1636 writes; raise --cache/,
    });
    await Promise.all(puts);
    assert.deepEqual(
      [await engine.get(createKey(0)), await engine.get(createKey(999))],
      [value, value],
    );
    await engine.close();
  },

  async garbage() {
    const settings = { largeValueBytes: 64, valueLogFileBytes: MIB };
    const engine = await open({ cacheBytes: MIB, settings });
    // Badger learns of garbage in a compaction, which five full memtables cause.
    for (let round = 0; round < 120; round++) await engine.batch(createBatch(1000, 100, round));
    // The test's timeout ends this if nothing is collected.
    while (listFiles(".vlog").includes("000001.vlog") || engine.stats().compactionDebtBytes! > 0) {
      await engine.flush();
    }
    assert.ok(engine.stats().diskBytes! < 16 * MIB, "the length of sparse files is no usage");
    assert.deepEqual(await engine.get(createKey(0)), Buffer.alloc(100, 119));
    await engine.close();
  },

  async mappedBytes() {
    const readWrittenBytes = () =>
      Number(/^wchar: (\d+)/m.exec(fs.readFileSync("/proc/self/io", "utf8"))![1]);
    const engine = await open();
    const before = readWrittenBytes();
    await engine.batch(createBatch(100, 1000));
    assert.ok(readWrittenBytes() - before > 100_000);
    await engine.close();
  },

  async leaveLog() {
    const engine = await open({ cacheBytes: 64 * MIB });
    for (let round = 1; round <= 5; round++) await engine.batch(createBatch(1000, 1000, round));
    for (const name of ["00099.mem", "000099.vlog"]) fs.writeFileSync(path.join(dataDir, name), "");
    process.exit();
  },

  async recoverLog() {
    const engine = await open({ cacheBytes: MIB });
    assert.deepEqual(await engine.get(createKey(999)), Buffer.alloc(1000, 5));
    await engine.close();
  },

  async freelist() {
    const engine = await open();
    await engine.batch(createBatch(100, 100));
    await engine.close();
    // Each of the two meta pages has the page of the list at byte 48, and its transaction at 64.
    const bytes = fs.readFileSync(path.join(dataDir, "store.db"));
    const metas = [0, bytes.readUInt32LE(24)].map((at) => bytes.subarray(at));
    const [newest] = metas.sort((a, b) => Number(b.readBigInt64LE(64) - a.readBigInt64LE(64)));
    assert.notEqual(newest!.readBigInt64LE(48), -1n);
  },

  async manyStores() {
    const engines = [];
    for (let i = 0; i < 24; i++) engines.push(await open({ dir: path.join(dir, String(i)) }));
    // V8 reserves several gigabytes of addresses for it, and throws if they are taken.
    new (Reflect.get(globalThis, "WebAssembly").Memory)({ initial: 1 });
    for (const engine of engines) {
      await engine.batch(createBatch(100, 1000));
      assert.equal((await engine.get(createKey(99)))?.length, 1000);
      await engine.close();
    }
  },

  /** The test watches the syncs. */
  async growthSyncs() {
    const variants = { scratch: {}, kept: { scratch: false }, synced: { durability: "group" } };
    for (const [name, options] of Object.entries(variants)) {
      const engine = await open({ ...(options as Partial<EngineOptions>), dir: `${dir}/${name}` });
      await engine.put(createKey(0), Buffer.alloc(20 * MIB));
      assert.doesNotMatch(engine.exportSettings!()!.text, /NoGrowSync/);
      await engine.close();
    }
  },

  async growth() {
    const engine = await open({ settings: { storeBytesMax: 64 * MIB } });
    await engine.put(createKey(0), Buffer.from("first"));
    const snapshot = await engine.snapshot();
    const fill = async () => {
      for (let i = 0; i < 100; i++) await engine.put(createKey(i), Buffer.alloc(MIB));
    };
    await assert.rejects(fill, {
      code: "ENGINE_LIMIT",
      message: /raise the setting storeBytesMax/,
    });
    assert.equal(String(await engine.get(createKey(0), snapshot)), "first");
    assert.equal((await engine.get(createKey(5)))?.length, MIB);
    await engine.close();
  },
};

await CASES[caseName]!();
