// Checks that tombstones that reads skip repeatedly are compacted when the skip count reaches its
// threshold and not before, and that this changes no read result. The tests count their reads, and
// observe flushes and compactions through events.

import { describe, expect, it } from "vitest";
import type { Engine, ScanOptions, Snapshot } from "../../../../engines/engine.ts";
import { DELETES_SKIPPED_MAX } from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { readTableMetadata } from "../../../../engines/lsm/table/table-file.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, readContents, text } from "../../support/stores.ts";
import { drainBackgroundWork, listTableFiles, openTinyLsm, type Settings } from "../tiny-levels.ts";

const DELETES = 5000;
/** The number of reads that it takes to reach the threshold of skipped tombstones. */
const READS = DELETES_SKIPPED_MAX / DELETES;
/**
 * Sizes that fit all tombstones in one memtable, and then in one table that is not otherwise due
 * for compaction.
 */
const LARGE_SIZES = {
  memtableBytes: 1024 * 1024,
  tableBytes: 1024 * 1024,
  levelBaseBytes: 1024 * 1024,
  level0Trigger: 4,
};

const makeKey = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);
const LAST = bytes("last");

/** A store with a range of deletable keys, followed by one key that stays. */
class TestStore {
  readonly fileSystem = new MemoryFileSystem();
  readonly events: string[] = [];
  engine!: Engine;

  static async open(settings: Settings = {}): Promise<TestStore> {
    const store = new TestStore();
    store.engine = await openTinyLsm(store.fileSystem, {
      cacheBytes: 8 * 1024 * 1024,
      settings: { ...LARGE_SIZES, ...settings },
      onEvent: ({ kind, phase }) => {
        if (phase === "begin") store.events.push(kind);
      },
    });
    for (let i = 0; i < DELETES; i++) await store.engine.put(makeKey(i), bytes(`value${i}`));
    await store.engine.put(LAST, LAST);
    return store;
  }

  /**
   * Compacts the values into tables, then deletes them, which leaves tombstones in the memtable.
   */
  async deleteAll(): Promise<void> {
    await this.engine.compact();
    await drainBackgroundWork();
    for (let i = 0; i < DELETES; i++) await this.engine.delete(makeKey(i));
    this.events.length = 0;
  }

  async scanFirstKey(options: ScanOptions = {}): Promise<string> {
    const cursor = this.engine.scan({ limit: 1, ...options });
    // A cursor of the current state would jump over the tombstones (empty-ranges.ts).
    await this.engine.put(LAST, LAST);
    const chunk = await cursor.next();
    await cursor.close();
    return text(chunk!.key(0))!;
  }

  countTombstonesOnDisk(): number {
    const counts = listTableFiles(this.fileSystem).map((path) => {
      const file = this.fileSystem.openSync(path, "read");
      const id = Number(/(\d+)\.sst$/.exec(path)![1]);
      return readTableMetadata(file, id).deleteCount;
    });
    return counts.reduce((sum, count) => sum + count, 0);
  }
}

describe("tombstones that slow down reads in lsm", () => {
  it.each<Settings>([{}, { tiered: true }])(
    "are compacted at the skip threshold: %o",
    async (settings) => {
      const store = await TestStore.open(settings);
      await store.deleteAll();
      for (let read = 1; read < READS; read++) expect(await store.scanFirstKey()).toBe("last");
      await drainBackgroundWork();
      expect(store.events, "one read before the threshold").toEqual([]);
      expect(await store.scanFirstKey()).toBe("last");
      await drainBackgroundWork();
      expect(store.events[0]).toBe("flush");
      expect(store.events).toContain("compaction");
      expect(store.countTombstonesOnDisk()).toBe(0);
      store.events.length = 0;
      for (let read = 0; read <= READS; read++) expect(await store.scanFirstKey()).toBe("last");
      await drainBackgroundWork();
      expect(store.events, "no tombstones are left to skip").toEqual([]);
      await store.engine.close();
    },
  );

  it("are counted in reverse scans and in tables, starting from zero after a reopen", async () => {
    const store = await TestStore.open();
    await store.deleteAll();
    await store.engine.put(bytes("a"), LAST);
    await store.engine.close();
    const settings = { ...LARGE_SIZES, memtableBytes: 64 * 1024 };
    const events: string[] = [];
    const engine = await openTinyLsm(store.fileSystem, {
      cacheBytes: 8 * 1024 * 1024,
      settings,
      onEvent: ({ kind }) => events.push(kind),
    });
    store.engine = engine;
    await drainBackgroundWork();
    expect(store.countTombstonesOnDisk(), "the oversized log was flushed to a table").toBe(DELETES);
    events.length = 0;
    const backward = { reverse: true, lt: LAST };
    for (let read = 1; read < READS; read++) expect(await store.scanFirstKey(backward)).toBe("a");
    await drainBackgroundWork();
    expect(events).toEqual([]);
    expect(await store.scanFirstKey(backward)).toBe("a");
    await drainBackgroundWork();
    expect(events).toContain("compaction");
    expect(store.countTombstonesOnDisk()).toBe(0);
    await engine.close();
  });

  it("are kept, and trigger no compaction, while a snapshot needs them", async () => {
    const store = await TestStore.open();
    const { engine } = store;
    await engine.compact();
    const snapshot = engine.snapshot();
    await store.deleteAll();
    for (let read = 0; read < 2 * READS; read++) expect(await store.scanFirstKey()).toBe("last");
    await drainBackgroundWork();
    expect(store.events).toEqual([]);
    await engine.compact();
    store.events.length = 0;
    expect(store.countTombstonesOnDisk()).toBe(DELETES);
    for (let read = 0; read < 2 * READS; read++) expect(await store.scanFirstKey()).toBe("last");
    await drainBackgroundWork();
    expect(store.events).toEqual([]);
    expect(text(await engine.get(makeKey(7), snapshot))).toBe("value7");
    expect(await store.scanFirstKey({ snapshot })).toBe("key0000");
    snapshot.close();
    for (let read = 0; read < READS; read++) expect(await store.scanFirstKey()).toBe("last");
    await drainBackgroundWork();
    expect(store.countTombstonesOnDisk()).toBe(0);
    await engine.close();
  });

  it("hide older values in deeper levels at every step of the compaction", async () => {
    const store = await TestStore.open();
    const { engine } = store;
    const random = createXorshift(5);
    // Spreads values of different ages over several levels.
    for (let round = 0; round < 4; round++) {
      await engine.compact();
      for (let i = 0; i < 500; i++)
        await engine.put(makeKey(random(DELETES)), bytes(`round${round}`));
    }
    await store.deleteAll();
    await engine.put(makeKey(4321), bytes("again"));
    const expected = new Map([
      ["key4321", "again"],
      ["last", "last"],
    ]);
    for (let read = 0; read < READS; read++) await store.scanFirstKey({ gt: makeKey(4321) });
    for (let read = 0; read < READS; read++) await store.scanFirstKey({ gt: makeKey(1) });
    let checks = 0;
    for (let microtask = 0; microtask < 2000; microtask++) {
      await undefined;
      if (microtask % 50 > 0) continue;
      const snapshot: Snapshot = engine.snapshot();
      expect(await readContents(engine), `microtask ${microtask}`).toEqual(expected);
      expect(await engine.get(makeKey(random(4000)), snapshot)).toBeUndefined();
      snapshot.close();
      checks++;
    }
    expect(checks).toBe(40);
    expect(store.events).toContain("compaction");
    expect(store.countTombstonesOnDisk()).toBe(0);
    await engine.close();
  });
});
