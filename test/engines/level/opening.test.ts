// Tests opening a database, and the ways in which that can fail. Modelled on mkdir-test, lock-test
// and location-test of classic-level.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import type { EngineError } from "../../../engines/errors.ts";
import { RingbenchLevel } from "../../../engines/level/level.ts";
import { LevelError } from "../../../engines/level/level-error.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { SEAL_NAME } from "../../../engines/storage/folder.ts";
import { inTempDir } from "../support/stores.ts";
import { expectOpenFailure, LEVEL_ENGINES } from "./databases.ts";

const NOT_OPEN = "LEVEL_DATABASE_NOT_OPEN";

describe.each(LEVEL_ENGINES)("a database on %s", (engine) => {
  it("creates its folder and the parent folders, and keeps its data on reopen", async () => {
    await inTempDir(async (dir) => {
      const location = path.join(dir, "above", "data");
      const db = new RingbenchLevel(location, { engine });
      await db.put("a", "1");
      await db.close();
      const reopened = new RingbenchLevel(location, { engine, createIfMissing: false });
      expect(await reopened.get("a")).toBe("1");
      expect(reopened.location).toBe(location);
      expect(reopened.engine.name).toBe(engine);
      await reopened.close();
      expect(() => reopened.engine).toThrow(expect.objectContaining({ code: NOT_OPEN }));
    });
  });

  it("creates nothing if createIfMissing is false", async () => {
    await inTempDir(async (dir) => {
      const location = path.join(dir, "above", "data");
      const cause = await expectOpenFailure(location, { engine, createIfMissing: false });
      expect(cause.code).toBe("LEVEL_DATABASE_NOT_FOUND");
      expect(cause.message).toContain(location);
      expect((cause.cause as EngineError).code).toBe("ENGINE_NOT_FOUND");
      expect(fs.readdirSync(dir)).toEqual([]);
    });
  });

  it("opens a folder with errorIfExists if an engine would count it as empty", async () => {
    await inTempDir(async (dir) => {
      fs.writeFileSync(path.join(dir, SEAL_NAME), "");
      const db = new RingbenchLevel(dir, { engine, errorIfExists: true });
      await db.open();
      expect(db.status).toBe("open");
      await db.close();
    });
  });

  it("rejects an existing store with errorIfExists, and leaves it unchanged", async () => {
    await inTempDir(async (dir) => {
      const location = path.join(dir, "data");
      const first = new RingbenchLevel(location, { engine, errorIfExists: true });
      await first.put("a", "1");
      await first.close();
      const before = readFolder(location);
      const cause = await expectOpenFailure(location, { engine, errorIfExists: true });
      expect(cause.code).toBe("LEVEL_DATABASE_EXISTS");
      expect(readFolder(location)).toEqual(before);
    });
  });

  it("cannot be opened twice in one process", async () => {
    await inTempDir(async (location) => {
      const db = new RingbenchLevel(location, { engine });
      await db.open();
      const cause = await expectOpenFailure(location, { engine });
      expect(cause.code).toBe("LEVEL_LOCKED");
      expect((cause.cause as EngineError).code).toBe("ENGINE_LOCKED");
      await db.close();
      const next = new RingbenchLevel(location, { engine });
      await next.open();
      await next.close();
    });
  });

  it("cannot be opened by another process while it is open", async () => {
    await inTempDir(async (location) => {
      const db = new RingbenchLevel(location, { engine });
      await db.open();
      const module = new URL("../../../engines/level/level.ts", import.meta.url).href;
      const script = `
        import { RingbenchLevel } from ${JSON.stringify(module)};
        const db = new RingbenchLevel(${JSON.stringify(location)}, { engine: "${engine}" });
        await db.open().catch((error) => console.log(error.code, error.cause.code));
      `;
      const args = ["--input-type=module", "-e", script];
      const { stdout, status } = spawnSync(process.execPath, args, { encoding: "utf8" });
      expect(stdout.trim()).toBe("LEVEL_DATABASE_NOT_OPEN LEVEL_LOCKED");
      expect(status).toBe(0);
      await db.close();
    });
  });

  it("passes on the engine's message for an invalid option or a foreign folder", async () => {
    await inTempDir(async (dir) => {
      const optionError = await expectOpenFailure(path.join(dir, "a"), {
        engine,
        settings: { colour: "red" },
      });
      expect(optionError.code).toBe("LEVEL_INVALID_OPTION");
      expect(optionError.message).toContain("colour");
      fs.writeFileSync(path.join(dir, "letter.txt"), "not ours");
      const folderError = await expectOpenFailure(dir, { engine });
      expect(folderError.code).toBe("LEVEL_WRONG_FOLDER");
      expect(folderError.message).toContain("letter.txt");
    });
  });
});

describe("the engine option", () => {
  it("is required, as is the location", () => {
    const create = (location: unknown, options: unknown) =>
      new RingbenchLevel(location as string, options as { engine: string });
    for (const location of ["", undefined, 1]) {
      expect(() => create(location, { engine: "hashlog" })).toThrow(TypeError);
    }
    for (const options of [undefined, {}, { engine: 1 }, { engine: {} }]) {
      expect(() => create("data", options)).toThrow(TypeError);
    }
  });

  it("may be a user's module, whose manifest determines db.supports", async () => {
    await inTempDir(async (location) => {
      const hashlog = await loadEngine("hashlog");
      const plain = {
        ...hashlog,
        supports: { ...hashlog.supports, snapshot: false, synchronous: false, persistent: false },
      };
      const db = new RingbenchLevel(location, { engine: plain });
      expect(db.supports).toMatchObject({
        implicitSnapshots: false,
        explicitSnapshots: false,
        snapshots: false,
        getSync: false,
        permanence: false,
      });
      await db.put("a", "1");
      expect(await db.get("a")).toBe("1");
      await db.close();
    });
  });

  it("is rejected if the named engine is missing a required capability", async () => {
    await inTempDir(async (location) => {
      const cause = await expectOpenFailure(location, { engine: "null" });
      expect(cause.code).toBe("LEVEL_NOT_SUPPORTED");
      expect(cause.message).toContain("engine null does not support persistent");
    });
  });

  it("is rejected if no engine has that name", async () => {
    await inTempDir(async (location) => {
      const cause = await expectOpenFailure(location, { engine: "hashlgo" });
      expect(cause).toBeInstanceOf(LevelError);
      expect(cause.code).toBe("LEVEL_NOT_SUPPORTED");
      expect(cause.message).toContain('unknown engine "hashlgo"; use one of hashlog');
    });
  });
});

/** Returns the contents of every file in the folder, in hexadecimal, by name. */
function readFolder(dir: string): Record<string, string> {
  const names = fs.readdirSync(dir).sort();
  return Object.fromEntries(
    names.map((name) => [name, fs.readFileSync(path.join(dir, name)).toString("hex")]),
  );
}
