// Checks that an invalid option from a JavaScript caller is rejected by name, before any folder is
// created.

import { expect, test } from "vitest";
import { RingbenchLevel } from "../../engines/level/level.ts";
import { completeOptions } from "../../engines/options.ts";
import { loadEngine, openEngine } from "../../engines/registry.ts";
import { MemoryFileSystem } from "./support/memory-filesystem.ts";

const dir = "/store";

test.each<[object, string]>([
  [{ cacheBytes: "32MiB" }, "cacheBytes must be a number of bytes, 0 or more, got '32MiB'"],
  [{ cacheBytes: -5 }, "cacheBytes must be"],
  [{ cacheBytes: Number.NaN }, "cacheBytes must be"],
  [{ scratch: "false" }, "scratch must be true or false"],
  [{ writeGrouping: "many" }, "writeGrouping must be 'one' or 'tick'"],
  [{ background: true }, "background must be"],
  [{ clock: () => 0 }, "clock must be"],
  [{ onEvent: "log" }, "onEvent must be"],
  [{ settings: 1 }, "settings must be"],
  [{ durabilty: "sync" }, "unknown option durabilty; did you mean durability?"],
  [{ durablity: "sync" }, "did you mean durability?"],
  [{ cache_bytes: 1 }, "did you mean cacheBytes?"],
  [{ setitngs: {} }, "did you mean settings?"],
])("openEngine and RingbenchLevel reject %o", async (invalidOptions, text) => {
  const fileSystem = new MemoryFileSystem();
  const options = { fileSystem, ...invalidOptions };
  const expectedError = { code: "ENGINE_OPTION", message: expect.stringContaining(text) };
  await expect(openEngine("lsm", { dir, ...options })).rejects.toMatchObject(expectedError);
  for (const engine of ["lsm", await loadEngine("lsm")]) {
    await expect(new RingbenchLevel(dir, { engine, ...options }).open()).rejects.toMatchObject({
      cause: { code: "LEVEL_INVALID_OPTION", cause: expectedError },
    });
  }
  expect(fileSystem.existsSync(dir)).toBe(false);
});

test.each([undefined, null, "data", {}, { dir: "" }, { dir: 1 }])(
  "openEngine rejects the options %o, which have no valid dir",
  async (options) => {
    const expectedError = { code: "ENGINE_OPTION", message: expect.stringContaining("option dir") };
    await expect(openEngine("lsm", options as never)).rejects.toMatchObject(expectedError);
  },
);

test("unknown fields are allowed if they do not resemble an option", async () => {
  const extra = { lock: true, dirs: [], name: "a", cacheSize: 1, compression: false };
  const options = { fileSystem: new MemoryFileSystem(), ...extra };
  await (await openEngine("lsm", { dir, ...options })).close();
  const database = new RingbenchLevel(dir, { engine: "lsm", ...options });
  await database.open();
  expect(database.status).toBe("open");
  await database.close();
});

test("an option that is set to undefined gets its default", () => {
  const { cacheBytes } = completeOptions({ dir, cacheBytes: undefined as never });
  expect(cacheBytes).toBe(completeOptions({ dir }).cacheBytes);
});
