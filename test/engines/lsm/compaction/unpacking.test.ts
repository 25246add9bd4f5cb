// Goal: frequently read tables are unpacked (loaded into memory completely, and decompressed) only
// while the store fits in its cache, and unpacking never changes the result of a read. Method: the
// engine's counters show whether a read accessed a file.

import { expect, it } from "vitest";
import type { Engine, Snapshot } from "../../../../engines/engine.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, readContents, text, thrownBy } from "../../support/stores.ts";
import { drainBackgroundWork, listTableFiles, openTinyLsm } from "../tiny-levels.ts";

const KEYS = 2000;
const key = (i: number) => bytes(`key${String(i).padStart(5, "0")}`);
const formatValue = (i: number) => `${i}:${"v".repeat(60)}`;
const value = (i: number) => bytes(formatValue(i));
/** Options that produce one table of many blocks, which fits in the cache. */
const LARGE_CACHE_OPTIONS = {
  cacheBytes: 2 * 1024 * 1024,
  settings: { tableBytes: 2 ** 20, levelBaseBytes: 2 ** 20 },
};

async function openFilledStore(fileSystem: MemoryFileSystem): Promise<Engine> {
  const engine = await openTinyLsm(fileSystem, LARGE_CACHE_OPTIONS);
  // Tables of sorted input would only be moved, and not merged into one.
  for (let i = 0; i < 7 * KEYS; i += 7) await engine.put(key(i % KEYS), value(i % KEYS));
  await engine.compact();
  return engine;
}

async function expectReads(engine: Engine, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    const found = text(await engine.get(key(i)));
    if (found !== formatValue(i)) expect(found).toBe(formatValue(i));
  }
  await drainBackgroundWork();
}

it("a table is served from memory once an eighth of it has been read", async () => {
  const engine = await openFilledStore(new MemoryFileSystem());
  await expectReads(engine, 0, KEYS / 10);
  const beforeUnpacking = engine.stats();
  await expectReads(engine, KEYS / 10, KEYS / 10 + 10);
  expect(engine.stats().cacheMisses, "reading a tenth must not unpack it").toBeGreaterThan(
    beforeUnpacking.cacheMisses!,
  );
  await expectReads(engine, 0, KEYS / 5);
  const unpacked = engine.stats();
  await expectReads(engine, 0, KEYS);
  expect(text(await engine.get(bytes("key00100x")))).toBeUndefined();
  const all = engine.stats();
  expect(all.cacheMisses).toBe(unpacked.cacheMisses);
  expect(all.bytesRead).toEqual(unpacked.bytesRead);
  expect(all.memoryBytes!.cache).toBeGreaterThan(KEYS * 70);
  await engine.close();
});

it("a store that outgrows its cache falls back to caching single blocks", async () => {
  const engine = await openFilledStore(new MemoryFileSystem());
  await expectReads(engine, 0, KEYS);
  for (let i = KEYS; i < 30 * KEYS; i++) await engine.put(key(i), value(i));
  await engine.compact();
  await expectReads(engine, 0, KEYS);
  const { cacheMisses } = engine.stats();
  await expectReads(engine, 10 * KEYS, 30 * KEYS);
  const stats = engine.stats();
  expect(stats.cacheMisses! - cacheMisses!, "every block is read").toBeGreaterThan(10_000);
  expect(stats.memoryBytes!.cache).toBeLessThanOrEqual(LARGE_CACHE_OPTIONS.cacheBytes);
  await engine.close();
});

it("a damaged table is not unpacked, and a read still reports the damaged file", async () => {
  const fileSystem = new MemoryFileSystem();
  const engine = await openFilledStore(fileSystem);
  const [file] = listTableFiles(fileSystem);
  const offset = Buffer.from(fileSystem.readFileSync(file!)).indexOf(value(KEYS - 1));
  const opened = fileSystem.openSync(file!, "write");
  opened.writeSync(bytes("?"), 0, 1, offset);
  opened.closeSync();
  await expectReads(engine, 0, KEYS / 2);
  const { cacheMisses } = engine.stats();
  await expectReads(engine, KEYS / 2, KEYS - 10);
  expect(engine.stats().cacheMisses).toBeGreaterThan(cacheMisses!);
  const error = await thrownBy(() => engine.get(key(KEYS - 1)));
  expect(error).toMatchObject({ code: "ENGINE_CORRUPTION", file });
  await engine.close();
});

it("reads do not retry a failed flush", async () => {
  const fileSystem = new MemoryFileSystem();
  let flushes = 0;
  const engine = await openTinyLsm(fileSystem, {
    ...LARGE_CACHE_OPTIONS,
    onEvent: ({ kind, phase }) => {
      if (kind === "flush" && phase === "begin") flushes++;
    },
  });
  for (let i = 0; i < KEYS; i++) await engine.put(key(i), value(i));
  await engine.compact();
  const before = flushes;
  // The disk has space for the next log, but not for a table.
  const bytes = [...fileSystem.files().values()].reduce((sum, file) => sum + file.length, 0);
  fileSystem.disk.capacityBytes = bytes + 66 * 1024;
  for (let i = 0; flushes === before; i++) await engine.put(key(i), value(i));
  await drainBackgroundWork();
  const failed = flushes;
  await expectReads(engine, KEYS / 2, KEYS);
  expect(flushes).toBe(failed);
  fileSystem.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await engine.close();
});

it("reads are correct while tables are created, unpacked and removed", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const random = createXorshift(seed);
    const engine = await openTinyLsm(new MemoryFileSystem(), { cacheBytes: 1024 * 1024 });
    const expected = new Map<string, string>();
    const snapshots: { snapshot: Snapshot; state: Map<string, string> }[] = [];
    for (let step = 0; step < 12_000; step++) {
      const k = key(random(400));
      const kind = random(1000);
      if (kind < 300) {
        const v = `${step}:${"v".repeat(random(100))}`;
        expected.set(text(k)!, v);
        await engine.put(k, bytes(v));
      } else if (kind < 400) {
        expected.delete(text(k)!);
        await engine.delete(k);
      } else if (kind < 980) {
        const at = snapshots[random(4)];
        const found = text(await engine.get(k, at?.snapshot));
        const what = `seed ${seed}, step ${step}, ${text(k)}`;
        if (found !== (at?.state ?? expected).get(text(k)!)) expect.fail(what);
      } else if (kind < 985) {
        snapshots.unshift({ snapshot: engine.snapshot(), state: new Map(expected) });
        if (snapshots.length > 3) snapshots.pop()!.snapshot.close();
      } else if (kind < 988) await engine.compact();
      else await drainBackgroundWork();
    }
    expect(await readContents(engine), `seed ${seed}`).toEqual(expected);
    for (const { snapshot } of snapshots) snapshot.close();
    await engine.close();
  }
});
