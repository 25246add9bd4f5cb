// Runs abstract-level's published test suite, unchanged, on the built-in engines. All of it must
// pass with every optional feature enabled. It opens a thousand databases, so it runs only nightly.

import path from "node:path";
import { describe, expect, it } from "vitest";
import { RingbenchLevel } from "../../../engines/level/level.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { inTempDir } from "../support/stores.ts";
import { LEVEL_ENGINES, withLevel } from "./databases.ts";
import { runPublishedSuite } from "./published-suite.ts";

/**
 * The number of assertions that abstract-level 3.1.1 makes on classic-level 3.0.0, which also has
 * every optional feature. A lower count means that one of our features was disabled.
 */
const ASSERTIONS = 5168;

/** The cache is small because half of the thousand databases stay open until the end. */
const cacheBytes = 256 * 1024;

/**
 * Where the files are stored, and the durability level. At `group` (group commit), unlike at `os`
 * (no sync), the engine's writes return a promise.
 */
const CASES = [
  ["memory", "os"],
  ["memory", "group"],
  ["disk", "os"],
] as const;
const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

describe.each(LEVEL_ENGINES)("abstract-level/test on %s", (engine) => {
  it.runIf(isNightly).each(CASES)(
    "nightly: passes completely with %s files, at durability %s",
    async (files, durability) => {
      await inTempDir(async (dir) => {
        let count = 0;
        const result = await runPublishedSuite((options) => {
          const fileOptions = files === "disk" ? {} : { fileSystem: new MemoryFileSystem() };
          const location = path.join(dir, `db${count++}`);
          const baseOptions = { engine, durability, cacheBytes, ...fileOptions };
          return new RingbenchLevel(location, { ...baseOptions, ...options });
        });
        const { tests, passed, skipped, failures } = result;
        console.log(`abstract-level/test on ${engine}: ${passed} assertions in ${tests} tests`);
        expect(failures).toEqual([]);
        expect(skipped).toBe(0);
        expect(passed).toBeGreaterThanOrEqual(ASSERTIONS);
      });
    },
  );

  it("has every optional feature enabled", async () => {
    await withLevel(engine, {}, async ({ supports }) => {
      expect(supports).toMatchObject({
        implicitSnapshots: true,
        explicitSnapshots: true,
        snapshots: true,
        has: true,
        getSync: true,
        permanence: true,
        seek: true,
        createIfMissing: true,
        errorIfExists: true,
        deferredOpen: true,
        encodings: { utf8: true, buffer: true, view: true, json: true, hex: true, base64: true },
        signals: { iterators: true },
        additionalMethods: { compactRange: true },
      });
    });
  });
});
