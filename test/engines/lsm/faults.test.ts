// Checks that failed background work loses no acknowledged write, reports its error, leaves no
// stray files, and resumes when the cause is gone. A run that fills several levels is repeated,
// with an error at a different mutating file system call each time. A compaction may be split by
// key range into parts, which are merged concurrently.

import { describe, expect, it } from "vitest";
import type { Durability, Engine, EngineOptions } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { readManifest } from "../../../engines/storage/manifest.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, createXorshift, readContents } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import { samplePositions } from "./sample-positions.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  expectSettled,
  openTinyLsm,
} from "./tiny-levels.ts";

const STEPS = 260;
const KEYS = 90;

/** Records the name of the call that failed. */
class RecordingFileSystem extends FaultyFileSystem {
  failed = "none";

  override step(name: string, before?: () => void): void {
    try {
      super.step(name, before);
    } catch (error) {
      this.failed = name;
      throw error;
    }
  }
}

/** While `isFull` is set, creating a table fails with ENOSPC, but logs can still be written. */
class FullForTablesFileSystem extends MemoryFileSystem {
  isFull = false;

  override openSync(filePath: string, mode: OpenMode): File {
    if (this.isFull && mode === "create" && filePath.endsWith(".sst")) {
      throw Object.assign(new Error("ENOSPC: injected fault"), { code: "ENOSPC" });
    }
    return super.openSync(filePath, mode);
  }
}

/** Once armed, fails the creation of a table, and then the folder sync after a later manifest. */
class DoubleFaultFileSystem extends MemoryFileSystem {
  nextFault: "none" | "table" | "manifest" | "folder" = "none";
  /** The numbers of table creations, and then of manifest replacements, that still succeed. */
  tablesSpared = 0;
  manifestsSpared = 0;

  override openSync(filePath: string, mode: OpenMode): File {
    const isTable = mode === "create" && filePath.endsWith(".sst");
    if (isTable && this.nextFault === "table" && this.tablesSpared-- === 0) {
      this.nextFault = "manifest";
      throw Object.assign(new Error("EIO: injected fault"), { code: "EIO" });
    }
    return super.openSync(filePath, mode);
  }

  override renameSync(from: string, to: string): void {
    super.renameSync(from, to);
    const isDue = this.nextFault === "manifest" && to.endsWith("MANIFEST");
    if (isDue && this.manifestsSpared-- === 0) this.nextFault = "folder";
  }

  override syncDirSync(dir: string): void {
    if (this.nextFault === "folder") {
      this.nextFault = "none";
      throw Object.assign(new Error("EIO: injected fault"), { code: "EIO" });
    }
    super.syncDirSync(dir);
  }
}

interface FaultRun {
  readonly engine: Engine;
  readonly acknowledged: Map<string, string>;
  readonly codes: Set<string>;
}

/** Keeps writing despite errors, each of which must be an EngineError. */
async function writeDespiteErrors(
  { engine, acknowledged, codes }: FaultRun,
  steps: number,
  seed: number,
) {
  const random = createXorshift(seed);
  const recordError = (error: unknown) => {
    expect(error, String(error)).toBeInstanceOf(EngineError);
    codes.add((error as EngineError).code);
  };
  for (let step = 0; step < steps; step++) {
    const key = `key${String(random(KEYS)).padStart(3, "0")}`;
    const value = `${seed}.${step}:${"x".repeat(random(2500))}`;
    const isDelete = random(5) === 0;
    try {
      await (isDelete ? engine.delete(bytes(key)) : engine.put(bytes(key), bytes(value)));
      if (isDelete) acknowledged.delete(key);
      else acknowledged.set(key, value);
    } catch (error) {
      recordError(error);
    }
    if (step % 100 === 99) await engine.compact().catch(recordError);
  }
  await drainBackgroundWork();
}

describe("lsm when two parts of a compaction fail", () => {
  it("keeps every file that the manifest may list", async () => {
    const fileSystem = new DoubleFaultFileSystem();
    const acknowledged = new Map<string, string>();
    const engine = await openTinyLsm(fileSystem);
    await writeDespiteErrors({ engine, acknowledged, codes: new Set() }, STEPS, 5);
    for (let i = 0; i < KEYS; i++) {
      const key = `key${String(i).padStart(3, "0")}`;
      await engine.put(bytes(key), bytes("again"));
      acknowledged.set(key, "again");
    }
    await drainBackgroundWork();
    fileSystem.nextFault = "table";
    // Spares the table of the flush. The fault hits one of three parts that are merged at once.
    fileSystem.tablesSpared = 1;
    fileSystem.manifestsSpared = 1;
    await expect(engine.compact()).rejects.toThrow();
    expect(fileSystem.nextFault, "both faults must have been injected").toBe("none");
    const present = fileSystem.listSync(STORE_DIR);
    const listed = readManifest(fileSystem, STORE_DIR)!.map(({ name }) => name);
    expect(listed.filter((name) => !present.includes(name))).toEqual([]);
    await engine.close().catch(() => {});
    const reopened = await openTinyLsm(fileSystem);
    expect(await readContents(reopened)).toEqual(new Map([...acknowledged].sort()));
    await reopened.close();
  });
});

describe("lsm when one file system call fails", () => {
  // The last column shifts the sample of failing calls, so that rows can try different calls.
  it.each<[string, EngineOptions["settings"], number]>([
    ["ENOSPC", {}, 4],
    ["EIO", {}, 4],
    // The test's values have up to 2500 bytes, so this stores some in value files.
    ["EIO", { largeValueBytes: 1000 }, 7],
  ])(
    "with %s, reports the error, loses nothing, and continues without a reopen: %o",
    async (code, settings, shift) => {
      const reference = new FaultyFileSystem({}, new MemoryFileSystem());
      const referenceEngine = await openTinyLsm(reference, { settings });
      const first = reference.operations + 1;
      await writeDespiteErrors(
        { engine: referenceEngine, acknowledged: new Map(), codes: new Set() },
        STEPS,
        5,
      );
      const last = reference.operations;
      await referenceEngine.close();
      const seen = new Set<string>();
      for (const failAt of samplePositions(first, last, shift)) {
        const label = `${code} at operation ${failAt} of ${last}`;
        const memory = new MemoryFileSystem();
        const fileSystem = new RecordingFileSystem({ failAt, code, partial: 0.5 }, memory);
        const acknowledged = new Map<string, string>();
        const codes = new Set<string>();
        const engine = await openTinyLsm(fileSystem, { settings });
        await writeDespiteErrors({ engine, acknowledged, codes }, STEPS, 5);
        expect(await readContents(engine), label).toEqual(acknowledged);
        if (!codes.has("ENGINE_READ_ONLY")) {
          const later = new Set<string>();
          await writeDespiteErrors({ engine, acknowledged, codes: later }, 60, 6);
          expect([...later], `${label}: errors of later writes`).toEqual([]);
          await engine.compact();
          await drainBackgroundWork();
          expect(await readContents(engine), label).toEqual(acknowledged);
          expect((await engine.verify()).problems, label).toEqual([]);
          // A file that could not be removed is removed at the next open.
          if (fileSystem.failed !== "remove")
            expectFilesMatchManifest(memory, `${label}, after later writes`);
        }
        await engine.close().catch((error) => expect(error, label).toBeInstanceOf(EngineError));
        expect(fileSystem.openFiles, `${label}: files left open`).toBe(0);
        fileSystem.simulateExit();
        const reopened = await openTinyLsm(memory, { settings });
        expect(await readContents(reopened), `${label}: after reopening`).toEqual(acknowledged);
        await drainBackgroundWork();
        expectFilesMatchManifest(memory, label);
        await reopened.close();
        for (const errorCode of codes) seen.add(errorCode);
      }
      expect([...seen].sort()).toEqual(
        [code === "EIO" ? "ENGINE_IO" : "ENGINE_NO_SPACE", "ENGINE_READ_ONLY"].sort(),
      );
    },
  );

  // Write grouping: `one` writes each put separately, and `tick` combines the puts of one tick.
  it.each<[Durability, "one" | "tick"]>([
    ["os", "one"],
    ["os", "tick"],
    ["group", "tick"],
    ["sync", "one"],
  ])(
    "at durability %s with grouping %s, becomes read-only if a manifest may not be durable",
    async (level, grouping) => {
      const options = { durability: level, writeGrouping: grouping };
      const counted = new FaultyFileSystem({ only: "syncDir" }, new MemoryFileSystem());
      await (await openTinyLsm(counted, options)).close();
      let readOnly = 0;
      for (let failAt = counted.operations; failAt < 40; failAt++) {
        const label = `folder sync ${failAt}`;
        const memory = new MemoryFileSystem();
        const fileSystem = new FaultyFileSystem({ failAt, code: "EIO", only: "syncDir" }, memory);
        const engine = await openTinyLsm(fileSystem, options);
        const value = bytes("v".repeat(30_000));
        const kept: string[] = [];
        const codes: string[] = [];
        for (let i = 10; i < 40; i++) {
          try {
            await expectSettled(engine.put(bytes(`key${i}`), value), `${label}, write ${i}`);
            kept.push(`key${i}`);
          } catch (error) {
            if (!(error instanceof EngineError)) throw error;
            codes.push(error.code);
          }
          // Some background work finishes before the next write, and some runs concurrently with
          // it.
          for (let microtask = i % 9; microtask > 0; microtask--) await undefined;
        }
        await drainBackgroundWork();
        const first = codes.indexOf("ENGINE_READ_ONLY");
        if (first >= 0) {
          readOnly++;
          expect(new Set(codes.slice(first)), label).toEqual(new Set(["ENGINE_READ_ONLY"]));
        }
        expect([...(await readContents(engine)).keys()], label).toEqual(kept);
        await engine.close().catch(() => {});
        expect(fileSystem.openFiles, `${label}: files left open`).toBe(0);
        fileSystem.simulateExit();
        const reopened = await openTinyLsm(memory);
        const found = [...(await readContents(reopened)).keys()];
        expect(found, label).toEqual(kept);
        await drainBackgroundWork();
        expectFilesMatchManifest(memory, label);
        await reopened.close();
      }
      expect(readOnly).toBeGreaterThan(5);
    },
  );

  it("rejects writers that wait for a failed flush, and resumes when space is freed", async () => {
    const fileSystem = new FullForTablesFileSystem();
    const engine = await openTinyLsm(fileSystem);
    const value = bytes("v".repeat(10_000));
    const kept: string[] = [];
    for (const isFull of [true, false, true, false]) {
      fileSystem.isFull = isFull;
      const codes: string[] = [];
      const writes = Array.from({ length: 30 }, async (_, i) => {
        const key = `${String(kept.length).padStart(4, "0")}.${i}`;
        try {
          await engine.put(bytes(key), value);
          kept.push(key);
        } catch (error) {
          if (!(error instanceof EngineError)) throw error;
          codes.push(error.code);
        }
      });
      for (const write of writes) await expectSettled(write, "a writer");
      if (isFull) expect(codes.length).toBeGreaterThan(5);
      expect(new Set(codes)).toEqual(new Set(isFull ? ["ENGINE_NO_SPACE"] : []));
      expect([...(await readContents(engine)).keys()].sort()).toEqual([...kept].sort());
    }
    await engine.close();
    const reopened = await openTinyLsm(fileSystem);
    expect((await readContents(reopened)).size).toBe(kept.length);
    await reopened.close();
  });

  it("leaves no stray logs when a full disk fails repeated memtable switches", async () => {
    const memory = new MemoryFileSystem();
    const fileSystem = new FaultyFileSystem({}, memory);
    const engine = await openTinyLsm(fileSystem);
    const value = bytes("v".repeat(30_000));
    await engine.put(bytes("a"), value);
    await engine.put(bytes("b"), value);
    const before = memory.listSync("/store").filter((name) => name.endsWith(".log")).length;
    for (let i = 0; i < 20; i++) {
      fileSystem.failNext("rename", "ENOSPC");
      await expect(async () => engine.put(bytes("c"), value)).rejects.toMatchObject({
        code: "ENGINE_NO_SPACE",
      });
    }
    const logs = memory.listSync("/store").filter((name) => name.endsWith(".log"));
    expect(logs.length).toBe(before);
    await engine.put(bytes("c"), value);
    expect((await readContents(engine)).size).toBe(3);
    await engine.close();
  });
});
