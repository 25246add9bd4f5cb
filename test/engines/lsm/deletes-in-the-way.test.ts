// Checks that tombstones that reads skip repeatedly are compacted when the skip count reaches its
// threshold and not before, and that this changes no read result. The tests count their reads, and
// observe flushes and compactions through events.

import { describe, expect, it } from "vitest";
import type { Engine, ScanOptions, Snapshot } from "../../../engines/engine.ts";
import { DELETES_SKIPPED_MAX } from "../../../engines/lsm/compaction-plan.ts";
import { readTableMetadata } from "../../../engines/lsm/table-file.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, contents, seeded, text } from "../support/stores.ts";
import { openTiny, type Settings, settle, tablesOf } from "./tiny-levels.ts";

const DELETES = 5000;
/** The number of reads that it takes to reach the threshold of skipped tombstones. */
const READS = DELETES_SKIPPED_MAX / DELETES;
/**
 * Sizes that fit all tombstones in one memtable, and then in one table that is not otherwise due
 * for compaction.
 */
const ROOMY = {
  memtableBytes: 1024 * 1024,
  tableBytes: 1024 * 1024,
  levelBaseBytes: 1024 * 1024,
  level0Trigger: 4,
};

const key = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);
const LAST = bytes("last");

/** A store with a range of deletable keys, followed by one key that stays. */
class Subject {
  readonly fileSystem = new MemoryFileSystem();
  readonly events: string[] = [];
  engine!: Engine;

  static async open(settings: Settings = {}): Promise<Subject> {
    const subject = new Subject();
    subject.engine = await openTiny(subject.fileSystem, {
      cacheBytes: 8 * 1024 * 1024,
      settings: { ...ROOMY, ...settings },
      onEvent: ({ kind, phase }) => {
        if (phase === "begin") subject.events.push(kind);
      },
    });
    for (let i = 0; i < DELETES; i++) await subject.engine.put(key(i), bytes(`value${i}`));
    await subject.engine.put(LAST, LAST);
    return subject;
  }

  /**
   * Compacts the values into tables, then deletes them, which leaves tombstones in the memtable.
   */
  async deleteAll(): Promise<void> {
    await this.engine.compact();
    await settle();
    for (let i = 0; i < DELETES; i++) await this.engine.delete(key(i));
    this.events.length = 0;
  }

  async firstKey(options: ScanOptions = {}): Promise<string> {
    const cursor = this.engine.scan({ limit: 1, ...options });
    const chunk = await cursor.next();
    await cursor.close();
    return text(chunk!.key(0))!;
  }

  deletesOnDisk(): number {
    const counts = tablesOf(this.fileSystem).map((path) => {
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
      const subject = await Subject.open(settings);
      await subject.deleteAll();
      for (let read = 1; read < READS; read++) expect(await subject.firstKey()).toBe("last");
      await settle();
      expect(subject.events, "one read before the threshold").toEqual([]);
      expect(await subject.firstKey()).toBe("last");
      await settle();
      expect(subject.events[0]).toBe("flush");
      expect(subject.events).toContain("compaction");
      expect(subject.deletesOnDisk()).toBe(0);
      subject.events.length = 0;
      for (let read = 0; read <= READS; read++) expect(await subject.firstKey()).toBe("last");
      await settle();
      expect(subject.events, "no tombstones are left to skip").toEqual([]);
      await subject.engine.close();
    },
  );

  it("are counted in reverse scans and in tables, starting from zero after a reopen", async () => {
    const subject = await Subject.open();
    await subject.deleteAll();
    await subject.engine.put(bytes("a"), LAST);
    await subject.engine.close();
    const settings = { ...ROOMY, memtableBytes: 64 * 1024 };
    const events: string[] = [];
    const engine = await openTiny(subject.fileSystem, {
      cacheBytes: 8 * 1024 * 1024,
      settings,
      onEvent: ({ kind }) => events.push(kind),
    });
    subject.engine = engine;
    await settle();
    expect(subject.deletesOnDisk(), "the oversized log was flushed to a table").toBe(DELETES);
    events.length = 0;
    const backward = { reverse: true, lt: LAST };
    for (let read = 1; read < READS; read++) expect(await subject.firstKey(backward)).toBe("a");
    await settle();
    expect(events).toEqual([]);
    expect(await subject.firstKey(backward)).toBe("a");
    await settle();
    expect(events).toContain("compaction");
    expect(subject.deletesOnDisk()).toBe(0);
    await engine.close();
  });

  it("are kept, and trigger no compaction, while a snapshot needs them", async () => {
    const subject = await Subject.open();
    const { engine } = subject;
    await engine.compact();
    const snapshot = engine.snapshot();
    await subject.deleteAll();
    for (let read = 0; read < 2 * READS; read++) expect(await subject.firstKey()).toBe("last");
    await settle();
    expect(subject.events).toEqual([]);
    await engine.compact();
    subject.events.length = 0;
    expect(subject.deletesOnDisk()).toBe(DELETES);
    for (let read = 0; read < 2 * READS; read++) expect(await subject.firstKey()).toBe("last");
    await settle();
    expect(subject.events).toEqual([]);
    expect(text(await engine.get(key(7), snapshot))).toBe("value7");
    expect(await subject.firstKey({ snapshot })).toBe("key0000");
    snapshot.close();
    for (let read = 0; read < READS; read++) expect(await subject.firstKey()).toBe("last");
    await settle();
    expect(subject.deletesOnDisk()).toBe(0);
    await engine.close();
  });

  it("hide older values in deeper levels at every step of the compaction", async () => {
    const subject = await Subject.open();
    const { engine } = subject;
    const random = seeded(5);
    // Spreads values of different ages over several levels.
    for (let round = 0; round < 4; round++) {
      await engine.compact();
      for (let i = 0; i < 500; i++) await engine.put(key(random(DELETES)), bytes(`round${round}`));
    }
    await subject.deleteAll();
    await engine.put(key(4321), bytes("again"));
    const expected = new Map([
      ["key4321", "again"],
      ["last", "last"],
    ]);
    for (let read = 0; read < READS; read++) await subject.firstKey({ gt: key(4321) });
    for (let read = 0; read < READS; read++) await subject.firstKey({ gt: key(1) });
    let states = 0;
    for (let turn = 0; turn < 2000; turn++) {
      await undefined;
      if (turn % 50 > 0) continue;
      const snapshot: Snapshot = engine.snapshot();
      expect(await contents(engine), `microtask ${turn}`).toEqual(expected);
      expect(await engine.get(key(random(4000)), snapshot)).toBeUndefined();
      snapshot.close();
      states++;
    }
    expect(states).toBe(40);
    expect(subject.events).toContain("compaction");
    expect(subject.deletesOnDisk()).toBe(0);
    await engine.close();
  });
});
