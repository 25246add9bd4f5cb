// Goal: a snapshot file (the memory engine's dump of all live records) replaces the earlier data
// files in small steps, without affecting reads, reads from `snapshot()` views, writes, or writes
// that are rolled back in the meantime. The writer of the file pauses at each asynchronous read.

import fs from "node:fs";
import { describe, expect, it } from "vitest";
import type { Engine, EngineEvent } from "../../../engines/engine.ts";
import type { EngineError } from "../../../engines/errors.ts";
import { memoryModule } from "../../../engines/memory/memory.ts";
import { completeOptions } from "../../../engines/options.ts";
import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { bytes, inTempDir, open, readContents, text } from "../support/stores.ts";
import { TINY_SETTINGS, engine as tinyModule } from "./tiny-memory.ts";

const COUNT = 1200;
const key = (i: number) => `key${String(i).padStart(5, "0")}`;
const newValue = (i: number) => `${i}:${"v".repeat(200)}`;

async function fill(engine: Engine): Promise<void> {
  for (let i = 0; i < COUNT; i++) await engine.put(bytes(key(i)), bytes(newValue(i)));
}

function listDataFiles(dir: string): string[] {
  return fs.readdirSync(dir).filter((name) => /\.(log|snap)$/.test(name));
}

describe("writing a snapshot file", () => {
  it("does not affect open snapshots or partly read scans", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(tinyModule, dir);
      await fill(engine);
      const snapshot = engine.snapshot();
      const cursor = engine.scan();
      let seen = (await cursor.next())!.count;
      for (let round = 0; round < 3; round++) {
        for (let i = 0; i < COUNT; i += 2) await engine.put(bytes(key(i)), bytes(`new${round}`));
        for (let i = 1; i < COUNT; i += 2) await engine.delete(bytes(key(i)));
        await engine.compact();
        for (let i = 0; i < COUNT; i += 97) {
          expect(text(await engine.get(bytes(key(i)), snapshot)), `round ${round}`).toBe(
            newValue(i),
          );
        }
      }
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) expect(text(chunk.value(i))).toBe(newValue(seen + i));
        seen += chunk.count;
      }
      expect(seen).toBe(COUNT);
      const pinned = listDataFiles(dir).length;
      snapshot.close();
      await engine.compact();
      expect((await readContents(engine)).size).toBe(COUNT / 2);
      await engine.close();
      expect(listDataFiles(dir).length).toBeLessThan(pinned);
    });
  });

  it("runs one at a time when several compactions are requested at once", async () => {
    await inTempDir(async (dir) => {
      const phases: string[] = [];
      const onEvent = ({ phase, id }: EngineEvent) => void phases.push(`${phase} ${id}`);
      const settings = { ...TINY_SETTINGS, snapshotLogBytes: 2 ** 30 };
      const fileSystem = new FaultyFileSystem();
      const engine = await memoryModule.open(
        completeOptions({ dir, fileSystem, settings, onEvent }),
      );
      await fill(engine);
      await Promise.all([engine.compact(), engine.compact(), engine.compact()]);
      expect(phases).toEqual(["begin 1", "end 1", "begin 2", "end 2", "begin 3", "end 3"]);
      expect((await readContents(engine)).size).toBe(COUNT);
      await engine.close();
    });
  });

  it("starts when the files are twice the size of the live data, even across reopens", async () => {
    await inTempDir(async (dir) => {
      let begun = 0;
      const onEvent = ({ phase }: EngineEvent) => void (begun += phase === "begin" ? 1 : 0);
      const rounds = [
        { writes: COUNT, expected: 0 },
        { writes: COUNT / 2, expected: 0 },
        { writes: COUNT, expected: 1 },
      ];
      for (const { writes, expected } of rounds) {
        const options = { dir, fileSystem: nodeFileSystem, settings: TINY_SETTINGS, onEvent };
        const engine = await memoryModule.open(completeOptions(options));
        for (let i = 0; i < writes; i++) await engine.put(bytes(key(i)), bytes(newValue(i)));
        await engine.close();
        expect(begun).toBe(expected);
      }
    });
  });

  it("emits begin and end events, and reclaims dead space", async () => {
    await inTempDir(async (dir) => {
      const events: EngineEvent[] = [];
      const onEvent = (event: EngineEvent) => void events.push(event);
      const settings = { ...TINY_SETTINGS, snapshotLogBytes: 2 ** 30 };
      const fileSystem = new FaultyFileSystem();
      const options = completeOptions({ dir, fileSystem, settings, onEvent });
      const engine = await memoryModule.open(options);
      for (let round = 0; round < 5; round++) await fill(engine);
      expect(engine.stats().spaceAmplification).toBeGreaterThan(4);
      await engine.compact();
      expect(events.map(({ kind, phase, id }) => [kind, phase, id])).toEqual([
        ["snapshot", "begin", 1],
        ["snapshot", "end", 1],
      ]);
      expect(events[1]!.bytes).toBe(engine.stats().bytesWritten!.snapshot);
      expect(engine.stats().spaceAmplification).toBeLessThan(1.2);
      expect(engine.stats().deadBytes).toBeLessThan(1000);
      await engine.close();
      expect(listDataFiles(dir).length).toBe(engine.stats().files);
      expect(listDataFiles(dir).filter((name) => name.endsWith(".snap")).length).toBeGreaterThan(2);
    });
  });

  it("proceeds in small steps, with other work between them", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      const settings = { memoryBytes: 2 ** 20, snapshotLogBytes: 2 ** 40 };
      const engine = await open(memoryModule, dir, { fileSystem, settings });
      for (let i = 0; i < 20_000; i++) await engine.put(bytes(key(i)), bytes(newValue(i)));
      let pauses = 0;
      let readMax = 0;
      let read = engine.stats().bytesRead!.snapshot!;
      fileSystem.onBackgroundRead = () => {
        pauses++;
        const bytesRead = engine.stats().bytesRead!.snapshot!;
        readMax = Math.max(readMax, bytesRead - read);
        read = bytesRead;
        void engine.put(bytes(key(pauses)), bytes(`meanwhile${pauses}`));
        if (pauses % 2 === 0) void engine.delete(bytes(key(pauses)));
      };
      await engine.compact();
      fileSystem.onBackgroundRead = () => {};
      expect(read, "most values must be read from disk").toBeGreaterThan(3_000_000);
      expect(readMax).toBeLessThanOrEqual(72 * 1024);
      expect(pauses).toBeGreaterThan(40);
      const check = async (engine: Engine) => {
        for (let i = 0; i < 20_000; i += i < 300 ? 1 : 97) {
          const wanted =
            i === 0 || i > pauses ? newValue(i) : i % 2 === 0 ? undefined : `meanwhile${i}`;
          expect(text(await engine.get(bytes(key(i)))), key(i)).toBe(wanted);
        }
      };
      await check(engine);
      await engine.close();
      const reopened = await open(memoryModule, dir, { settings });
      await check(reopened);
      await reopened.close();
    });
  });
});

/** Records the work on snapshot files between two pauses of their writer, and between two syncs. */
class StepFileSystem extends FaultyFileSystem {
  /** The pauses before and after the manifest lists the snapshot file. */
  readonly pauses = { copying: 0, indexing: 0 };
  stepBytesMax = 0;
  unsyncedBytesMax = 0;
  #phase: "idle" | "copying" | "indexing" = "idle";
  #stepBytes = 0;
  #unsyncedBytes = 0;

  override onBackgroundRead = () => {
    if (this.#phase !== "idle") this.pauses[this.#phase]++;
    this.#stepBytes = 0;
  };

  override openSync(filePath: string, mode: OpenMode): File {
    const file = super.openSync(filePath, mode);
    if (!filePath.endsWith(".snap") || mode === "read") return file;
    this.#phase = "copying";
    return {
      ...file,
      writeSync: (buffer, offset, length, position) => {
        this.#stepBytes += length;
        this.#unsyncedBytes += length;
        this.stepBytesMax = Math.max(this.stepBytesMax, this.#stepBytes);
        this.unsyncedBytesMax = Math.max(this.unsyncedBytesMax, this.#unsyncedBytes);
        file.writeSync(buffer, offset, length, position);
      },
      sync: () => {
        this.#unsyncedBytes = 0;
        return file.sync();
      },
    };
  }

  override renameSync(from: string, to: string): void {
    super.renameSync(from, to);
    if (this.#phase === "copying") this.#phase = "indexing";
  }
}

describe("writing a snapshot file of values that are in memory", () => {
  const keys = process.env.RINGBENCH_NIGHTLY === "1" ? 1_000_000 : 100_000;

  // The number of keys ends a step of small records, and the number of bytes one of large records.
  it.each([1, 100])("bounds the work of each step, with values of %i bytes", async (valueBytes) => {
    await inTempDir(async (dir) => {
      const fileSystem = new StepFileSystem();
      const settings = { snapshotLogBytes: 2 ** 40 };
      const engine = await open(memoryModule, dir, { fileSystem, settings });
      const value = new Uint8Array(valueBytes).fill(7);
      for (let i = 0; i < keys; i++) await engine.put(bytes(key(i)), value);
      await engine.compact();
      await engine.close();
      expect(fileSystem.pauses.copying).toBeGreaterThanOrEqual(Math.floor(keys / 512));
      expect(fileSystem.pauses.indexing).toBeGreaterThanOrEqual(Math.floor(keys / 8192));
      // A limit may be exceeded by the record or the step that reaches it.
      expect(fileSystem.stepBytesMax).toBeGreaterThan(0);
      expect(fileSystem.stepBytesMax).toBeLessThanOrEqual(33 * 1024);
      expect(fileSystem.unsyncedBytesMax).toBeLessThanOrEqual(8 * 2 ** 20 + 33 * 1024);
    });
  });
});

/** Asynchronous syncs of log files wait for `gate`. `renames` counts manifest updates. */
class GatedFileSystem extends FaultyFileSystem {
  gate: Promise<void> = Promise.resolve();
  renames = 0;

  override openSync(filePath: string, mode: OpenMode): File {
    const file = super.openSync(filePath, mode);
    const sync = async () => {
      if (filePath.endsWith(".log")) await this.gate;
      await file.sync();
    };
    return { ...file, sync };
  }

  override renameSync(from: string, to: string): void {
    super.renameSync(from, to);
    this.renames++;
  }
}

/**
 * Runs a compaction concurrently with a write to key `i`. The write becomes visible at pause `from`
 * of the given phase, and its write(2) fails at pause `until`, unless it was written earlier. Phase
 * 1 copies records, and begins with the rename of the manifest that lists the new log. Phase 2
 * updates the index entries, and begins with the rename that lists the snapshot file.
 */
async function compactWithFailingWrite(
  phase: 1 | 2,
  i: number,
  from: number,
  until: number,
): Promise<void> {
  await inTempDir(async (dir) => {
    const fileSystem = new GatedFileSystem();
    const settings = { memoryBytes: 64 * 1024, snapshotLogBytes: 2 ** 40 };
    let engine = await open(memoryModule, dir, { fileSystem, durability: "group", settings });
    const all = Array.from({ length: 20_000 }, (_, j) => j);
    await Promise.all(all.map((j) => engine.put(bytes(key(j)), bytes(newValue(j)))));
    const gate = Promise.withResolvers<void>();
    const { renames } = fileSystem;
    let pauses = 0;
    let code: Promise<string> | undefined;
    fileSystem.onBackgroundRead = () => {
      if (fileSystem.renames < renames + phase) return;
      pauses++;
      if (pauses === from) {
        fileSystem.gate = gate.promise;
        // While the sync of this write is blocked, the next write is visible but not yet in the
        // file.
        void engine.put(bytes("first"), bytes("synced"));
        code = Promise.resolve()
          .then(() => {})
          .then(async () => {
            const write = engine.put(bytes(key(i)), bytes("newest"));
            if (until === from) fileSystem.failNext("write", "ENOSPC");
            await write;
            return "done";
          })
          .catch((error: EngineError) => error.code);
      } else if (pauses === until) {
        fileSystem.failNext("write", "ENOSPC");
        gate.resolve();
      }
    };
    const compacted = engine.compact().then(
      () => "done",
      (error: EngineError) => error.code,
    );
    expect(["done", "ENGINE_NO_SPACE"]).toContain(await compacted);
    gate.resolve();
    expect(pauses, "both pauses must be reached").toBeGreaterThanOrEqual(until);
    const wanted = (await code) === "done" ? "newest" : newValue(i);
    expect(text(await engine.get(bytes(key(i))))).toBe(wanted);
    await engine.close();
    engine = await open(memoryModule, dir, { settings });
    expect(text(await engine.get(bytes(key(i))))).toBe(wanted);
    expect((await readContents(engine)).size).toBe(20_001);
    await engine.close();
  });
}

describe("a write that is rolled back while a snapshot file is written", () => {
  it("leaves the old value, if records are being copied", () =>
    compactWithFailingWrite(1, 10_000, 10, 55));

  it("leaves the old value, if the index is being updated", () =>
    compactWithFailingWrite(2, 19_999, 1, 1));
});
