// Engine errors are translated to Level error codes, with the engine's error as the cause.

import path from "node:path";
import { describe, expect, it } from "vitest";
import { EngineError } from "../../../engines/errors.ts";
import { RingbenchLevel } from "../../../engines/level/level.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { inTempDir } from "../support/stores.ts";
import { captureLevelError, LEVEL_ENGINES, withLevel } from "./databases.ts";

const LOCATION = path.resolve("level");

describe.each(LEVEL_ENGINES)("errors of a database on %s", (engine) => {
  it("corruption is LEVEL_CORRUPTION, with the file and the offset in the cause", async () => {
    const fileSystem = new MemoryFileSystem();
    const db = new RingbenchLevel(LOCATION, { engine, fileSystem });
    await db.put("key", "a value to be found");
    await db.close();
    const damaged = new MemoryFileSystem(flipBit(fileSystem.files(), "value to be found"));
    const broken = new RingbenchLevel(LOCATION, { engine, fileSystem: damaged });
    const error = await captureLevelError(async () => {
      await broken.open();
      await broken.get("key");
    });
    // Closing may hit the corruption again, but still releases the folder's lock.
    await broken.close().catch(() => broken.close());
    // An engine that reads all its data at startup already fails to open.
    const cause = error.code === "LEVEL_DATABASE_NOT_OPEN" ? (error.cause as Error) : error;
    expect(cause).toMatchObject({ name: "LevelError", code: "LEVEL_CORRUPTION" });
    expect(cause.cause).toBeInstanceOf(EngineError);
    expect(cause.cause).toMatchObject({
      code: "ENGINE_CORRUPTION",
      file: expect.stringContaining(LOCATION),
      offset: expect.any(Number),
    });
  });

  it("an oversized key or value gets its own code, and changes nothing", async () => {
    await withLevel(engine, {}, async (db) => {
      const { maxKeyBytes, maxValueBytes } = db.engine.supports;
      const longKey = "k".repeat(maxKeyBytes + 1);
      const longValue = Buffer.alloc(maxValueBytes + 1);
      const binary = { valueEncoding: "buffer" } as const;
      const good = { type: "put", key: "good", value: "1" } as const;
      const badKey = { type: "put", key: longKey, value: "1" } as const;
      const badValue = { type: "put", key: "k", value: longValue, ...binary } as const;
      const keyCalls = [
        () => db.put(longKey, "1"),
        () => db.get(longKey),
        () => db.getSync(longKey),
        () => db.del(longKey),
        () => db.has(longKey),
        () => db.batch([good, badKey]),
        () => db.batch().put("good", "1").put(longKey, "1").write(),
      ];
      for (const call of keyCalls) {
        expect(await captureLevelError(call)).toMatchObject({
          code: "LEVEL_INVALID_KEY",
          cause: { code: "ENGINE_LIMIT" },
        });
      }
      const valueCalls = [
        () => db.put("k", longValue, binary),
        () => db.batch<string, string | Buffer>([good, badValue], {}),
        () => db.batch().put("good", "1").put("k", longValue, binary).write(),
      ];
      for (const call of valueCalls) {
        expect(await captureLevelError(call)).toMatchObject({
          code: "LEVEL_INVALID_VALUE",
          cause: { code: "ENGINE_LIMIT" },
        });
      }
      expect(await db.keys().all()).toEqual([]);
      await db.put("k".repeat(maxKeyBytes), "longest");
      expect(await db.get("k".repeat(maxKeyBytes))).toBe("longest");
    });
  });

  it("a full disk is LEVEL_IO_ERROR, and the write can be retried", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      const db = new RingbenchLevel(path.join(dir, "data"), { engine, fileSystem });
      await db.put("before", "1");
      fileSystem.failNext("write", "ENOSPC");
      const error = await captureLevelError(() => db.put("refused", "1"));
      expect(error).toMatchObject({ code: "LEVEL_IO_ERROR", cause: { code: "ENGINE_NO_SPACE" } });
      await db.put("after", "1");
      expect(await db.keys().all()).toEqual(["after", "before"]);
      await db.close();
    });
  });

  it("a failed sync is LEVEL_IO_ERROR, then LEVEL_READONLY until it is reopened", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      const db = new RingbenchLevel(path.join(dir, "data"), { engine, fileSystem });
      await db.put("before", "1", { sync: true });
      fileSystem.failNext("sync", "EIO");
      const error = await captureLevelError(() => db.put("refused", "1", { sync: true }));
      expect(["LEVEL_IO_ERROR", "LEVEL_READONLY"]).toContain(error.code);
      expect(await captureLevelError(() => db.put("next", "1"))).toMatchObject({
        code: "LEVEL_READONLY",
      });
      expect(await db.get("before")).toBe("1");
      await db.close().catch(() => db.close());
      expect(db.status).toBe("closed");
      await db.open();
      await db.put("next", "1");
      expect(await db.getMany(["before", "next"])).toEqual(["1", "1"]);
      await db.close();
    });
  });

  it("a snapshot of another database is LEVEL_NOT_SUPPORTED", async () => {
    await withLevel(engine, {}, async (db) => {
      await withLevel(engine, {}, async (other) => {
        const snapshot = other.snapshot();
        const fakeSnapshot = { ref() {}, unref() {} } as never;
        for (const foreign of [snapshot, fakeSnapshot]) {
          const reads = [
            () => db.get("a", { snapshot: foreign }),
            () => db.iterator({ snapshot: foreign }).next(),
            () => db.clear({ snapshot: foreign }),
          ];
          for (const read of reads) {
            expect(await captureLevelError(read)).toMatchObject({ code: "LEVEL_NOT_SUPPORTED" });
          }
        }
      });
    });
  });
});

/** Returns the files with one bit of `text` flipped, in the only file that contains it. */
function flipBit(files: ReadonlyMap<string, Uint8Array>, text: string): Map<string, Uint8Array> {
  const changed = new Map<string, Uint8Array>();
  let found = 0;
  for (const [name, bytes] of files) {
    const copy = Buffer.from(bytes);
    const at = copy.indexOf(text);
    if (at >= 0) {
      copy[at]! ^= 1;
      found++;
    }
    changed.set(name, copy);
  }
  expect(found, "the number of files that contain the text").toBe(1);
  return changed;
}
