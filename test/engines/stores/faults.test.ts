// Goal: a failed write has no effect and later writes succeed, whereas a failed sync makes the
// store read-only. Method: make each write, sync and file creation fail, one per run, with ENOSPC
// or EIO. A failing write is half written. Write grouping `one` writes each put separately, and
// `tick` combines the puts of one tick.

import { describe, expect, it } from "vitest";
import type { Durability, EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import {
  bytes,
  getSampleStride,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
} from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

const WRITES = 40;

/** Runs writes against a file system with one fault; returns what was acknowledged. */
async function runWithFault(
  module: EngineModule,
  durability: Durability,
  writeGrouping: "one" | "tick",
  fileSystem: FaultyFileSystem,
): Promise<{ acknowledged: Map<string, string>; codes: string[] }> {
  const options = { durability, writeGrouping, fileSystem, settings: getSmallFileSettings(module) };
  const engine = await open(module, STORE_DIR, options);
  const acknowledged = new Map<string, string>();
  const codes: string[] = [];
  for (let i = 0; i < WRITES; i += 4) {
    const group = [0, 1, 2, 3].map(async (j) => {
      // Mix overwrites, which free space for the next value, with new keys, which use space.
      const key = (i + j) % 3 === 2 ? `new${i + j}` : `key${(i + j) % 11}`;
      const value = `${i + j}:${"v".repeat(3000)}`;
      await engine.put(bytes(key), bytes(value));
      acknowledged.set(key, value);
    });
    for (const result of await Promise.allSettled(group)) {
      if (result.status === "fulfilled") continue;
      expect(result.reason, String(result.reason)).toBeInstanceOf(EngineError);
      codes.push((result.reason as EngineError).code);
    }
    expect(await readContents(engine), "failed writes must not be visible").toEqual(acknowledged);
  }
  await engine.close().catch((error: EngineError) => codes.push(error.code));
  fileSystem.simulateExit();
  return { acknowledged, codes };
}

async function readAfterReopening(
  module: EngineModule,
  fileSystem: FileSystem,
): Promise<Map<string, string>> {
  const settings = getSmallFileSettings(module);
  const engine = await open(module, STORE_DIR, { fileSystem, settings });
  const found = await readContents(engine);
  await engine.close();
  return found;
}

describe.each(OWN_ENGINES)("$name with a full disk", (module) => {
  it.each<[Durability, "one" | "tick"]>([
    ["os", "one"],
    ["os", "tick"],
    ["group", "tick"],
    ["sync", "one"],
  ])(
    "at %s, grouping %s: fails one write, keeps the others, and continues",
    async (level, grouping) => {
      let failures = 0;
      for (let failAt = 8; failAt < 70; failAt += getSampleStride(5)) {
        const memory = new MemoryFileSystem();
        const fault = { failAt, code: "ENOSPC", partial: 0.5, only: "write" };
        const fileSystem = new FaultyFileSystem(fault, memory);
        const { acknowledged, codes } = await runWithFault(module, level, grouping, fileSystem);
        for (const code of codes) expect(code).toBe("ENGINE_NO_SPACE");
        failures += codes.length;
        expect(await readAfterReopening(module, memory), `write ${failAt}`).toEqual(acknowledged);
      }
      expect(failures).toBeGreaterThan(0);
    },
  );
});

describe.each(OWN_ENGINES)("$name when a sync fails", (module) => {
  it.each<Durability>(["group", "sync"])(
    "at %s accepts no more writes until it is reopened",
    async (level) => {
      const memory = new MemoryFileSystem();
      const fileSystem = new FaultyFileSystem({ failAt: 6, code: "EIO", only: "sync" }, memory);
      const options = { durability: level, fileSystem, settings: getSmallFileSettings(module) };
      const engine = await open(module, STORE_DIR, options);
      const codes: string[] = [];
      const acknowledged = new Map<string, string>();
      for (let i = 0; i < 10; i++) {
        try {
          await engine.put(bytes(`key${i}`), bytes(`value${i}`));
          acknowledged.set(`key${i}`, `value${i}`);
        } catch (error) {
          codes.push((error as EngineError).code);
        }
      }
      expect(codes[0]).toBe("ENGINE_IO");
      expect(codes.length).toBeGreaterThan(3);
      for (const code of codes.slice(1)) expect(code).toBe("ENGINE_READ_ONLY");
      // Deleting an absent key writes nothing, but must still be rejected rather than hang.
      const deleted = Promise.resolve().then(() => engine.delete(bytes("absent")));
      await expect(deleted).rejects.toMatchObject({ code: "ENGINE_READ_ONLY" });
      for (const [key, value] of acknowledged) {
        expect(await engine.get(bytes(key))).toEqual(bytes(value));
      }
      await engine.close().catch(() => {});
      fileSystem.simulateExit();
      const found = await readAfterReopening(module, memory);
      for (const [key, value] of acknowledged) expect(found.get(key)).toBe(value);
    },
  );
});

describe.each(OWN_ENGINES)("$name when a single file operation fails", (module) => {
  it("keeps exactly the acknowledged writes, also after reopening", async () => {
    let failures = 0;
    let readOnly = 0;
    let operations = 60;
    for (let failAt = 20; failAt <= operations; failAt += getSampleStride(3)) {
      const memory = new MemoryFileSystem();
      const code = failAt % 4 < 2 ? "ENOSPC" : "EIO";
      const fileSystem = new FaultyFileSystem({ failAt, code, partial: 0.5 }, memory);
      const engine = await open(module, STORE_DIR, {
        fileSystem,
        settings: getSmallFileSettings(module),
      });
      const acknowledged = new Map<string, string>();
      const attempt = async (run: () => void | Promise<void>, done: () => void) => {
        try {
          await run();
          done();
        } catch (error) {
          expect(error, String(error)).toBeInstanceOf(EngineError);
          failures++;
          if ((error as EngineError).code === "ENGINE_READ_ONLY") readOnly++;
        }
      };
      for (let i = 0; i < 90; i++) {
        const key = i % 3 === 2 ? `new${i}` : `key${i % 11}`;
        const value = `${i}:${"v".repeat(2500)}`;
        if (i % 7 === 6) {
          await attempt(
            () => engine.delete(bytes(key)),
            () => acknowledged.delete(key),
          );
        } else {
          await attempt(
            () => engine.put(bytes(key), bytes(value)),
            () => acknowledged.set(key, value),
          );
        }
        if (i % 30 === 29) {
          await attempt(
            () => engine.compact(),
            () => {},
          );
        }
      }
      const what = `${module.name}, operation ${failAt}, ${code}`;
      expect(await readContents(engine), what).toEqual(acknowledged);
      await engine.close().catch((error) => expect(error, what).toBeInstanceOf(EngineError));
      operations = Math.max(operations, fileSystem.operations);
      fileSystem.simulateExit();
      expect(await readAfterReopening(module, memory), `${what}: after reopening`).toEqual(
        acknowledged,
      );
    }
    expect(failures).toBeGreaterThan(10);
    expect(readOnly, "a failed folder sync must make the store read-only").toBeGreaterThan(0);
  });
});

describe.each(OWN_ENGINES)("$name closed on a full disk", (module) => {
  it("reports the error, releases all files, and reopens with a prefix", async () => {
    const settings = getSmallFileSettings(module);
    const memory = new MemoryFileSystem();
    const options = { durability: "memory", settings } as const;
    const first = await open(module, STORE_DIR, { ...options, fileSystem: memory });
    await first.put(bytes("kept"), bytes("value"));
    await first.close();
    const fileSystem = new FaultyFileSystem({}, memory);
    const engine = await open(module, STORE_DIR, { ...options, fileSystem });
    await engine.put(bytes("lost"), bytes("value"));
    fileSystem.failNext("write", "ENOSPC");
    await expect(engine.close()).rejects.toMatchObject({ code: "ENGINE_NO_SPACE" });
    expect(fileSystem.openFiles).toBe(0);
    const reopenedEngine = await open(module, STORE_DIR, { ...options, fileSystem: memory });
    expect([...(await readContents(reopenedEngine)).keys()]).toEqual(["kept"]);
    await reopenedEngine.close();
  });
});

describe.each(OWN_ENGINES)("$name closed after a failed sync", (module) => {
  it.each<Durability>(["memory", "os", "group", "sync"])(
    "at %s reports the error on every close, and releases all files",
    async (durability) => {
      const settings = getSmallFileSettings(module);
      const memory = new MemoryFileSystem();
      const first = await open(module, STORE_DIR, { durability, settings, fileSystem: memory });
      await first.put(bytes("kept"), bytes("value"));
      await first.close();
      const fileSystem = new FaultyFileSystem({}, memory);
      const engine = await open(module, STORE_DIR, { durability, settings, fileSystem });
      fileSystem.failNext("sync", "EIO");
      const flushing = expect(engine.flush()).rejects.toMatchObject({ code: "ENGINE_IO" });
      // The sync is in progress. At `memory`, this write is acknowledged immediately but never
      // written.
      const writing = Promise.resolve(engine.put(bytes("late"), bytes("value")));
      const isAcknowledged = writing.then(
        () => true,
        () => false,
      );
      await flushing;
      expect(await isAcknowledged).toBe(durability === "memory" || durability === "os");
      const closing = [engine.close(), engine.close()];
      await Promise.allSettled(closing);
      for (const close of [...closing, engine.close()]) {
        await expect(close).rejects.toMatchObject({ code: "ENGINE_READ_ONLY" });
      }
      expect(fileSystem.openFiles).toBe(0);
      const reopenedEngine = await open(module, STORE_DIR, {
        durability,
        settings,
        fileSystem: memory,
      });
      const found = [...(await readContents(reopenedEngine)).keys()];
      if (durability === "memory")
        expect(found, "close reported this write as lost, so it must be absent").toEqual(["kept"]);
      else expect(found).toContain("kept");
      await reopenedEngine.close();
    },
  );
});
