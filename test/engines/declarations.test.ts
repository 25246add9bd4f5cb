import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { conformanceCases, runConformanceCase } from "../../engines/conformance/suite.ts";
import {
  findMalformedDeclaration,
  getDeclaredProfiles,
  getDeclaredSettings,
} from "../../engines/declarations.ts";
import type { EngineModule, EngineProfile } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { hashlogModule } from "../../engines/hashlog/hashlog.ts";
import { readSettings } from "../../engines/options.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { inTempDir } from "./support/stores.ts";

const MIB = 2 ** 20;
const CACHES = [0, 100_000, MIB + 1, 32 * MIB, 2048 * MIB, 2 ** 36];

describe("the declarations of the built-in engines", () => {
  test.each(engineNames())("%s declares valid values for any cache size", async (name) => {
    const module = await loadEngine(name);
    for (const cacheBytes of CACHES) {
      expect(findMalformedDeclaration(module, cacheBytes)).toBeUndefined();
      const specs = getDeclaredSettings(module, cacheBytes);
      expect(module.defaults?.(cacheBytes) ?? {}).toEqual(readSettings(name, {}, specs));
      for (const { settings } of getDeclaredProfiles(module, cacheBytes)) {
        expect(readSettings(name, settings, specs)).not.toEqual(module.defaults!(cacheBytes));
      }
    }
  });

  test.each([
    ["lsm", "memtableBytes", 2],
    ["leveldb", "writeBufferBytes", 2],
    ["rocksdb", "memtableBytes", 1],
  ])(
    "the memtable profiles of %s have the expected sizes, and fit in the cache",
    async (name, key, count) => {
      const module = await loadEngine(name);
      const sizeOf = (profile: string, cacheBytes: number) => {
        return module.profiles!(cacheBytes).find((each) => each.name === profile)?.settings[key];
      };
      expect(sizeOf("large-memtables", 32 * MIB)).toBe((24 * MIB) / count);
      expect(sizeOf("small-memtables", 32 * MIB)).toBe((4 * MIB) / count);
      for (const cacheBytes of CACHES) {
        const usual = Number(module.defaults!(cacheBytes)[key]);
        const large = sizeOf("large-memtables", cacheBytes);
        expect(count * Number(large ?? 0)).toBeLessThanOrEqual(cacheBytes);
        expect(large ?? Infinity).toBeGreaterThan(usual);
        expect(sizeOf("small-memtables", cacheBytes) ?? 0).toBeLessThan(usual);
      }
    },
  );
});

describe("a user-defined engine module", () => {
  const load = (fields: string) =>
    inTempDir((dir) => {
      const file = path.join(dir, "mine.mjs");
      const supports = JSON.stringify(hashlogModule.supports);
      const rest = `name: "mine", description: "", version() {}, open() {}, supports: ${supports}`;
      fs.writeFileSync(file, `export const engine = { ${rest}, ${fields} };`);
      return loadEngine(file);
    });
  const setting = (fields: string) => `settings: () => ({ a: { meaning: "m", ${fields} } })`;

  test.each([
    ["settings() { throw new Error('no\\nmore'); }", '`settings(33554432)` threw "no"; it must'],
    ["settings: async () => ({})", "`settings()` must return an object"],
    ["settings: () => ({ a: 1 })", "setting a must be an object"],
    [setting("kind: 'number'"), "as `kind`, got number"],
    [setting("kind: 'boolean', default: 1"), "setting a requires true or false"],
    [setting("kind: 'module'"), "a string as `default`"],
    [setting("kind: 'choice', values: []"), "strings as `values`"],
    [setting("kind: 'integer', default: 1, min: 0"), "integers as"],
    [setting("kind: 'integer', default: 3, min: 0, max: 2"), "from 0 to 2, got 3"],
    [setting("kind: 'boolean', default: true, meaning: ' '"), "requires a non-empty `meaning`"],
    [setting("kind: 'boolean', default: true, defaultText: 1"), "`defaultText`"],
    [setting("kind: 'boolean', default: true, rangeNote: 1"), "`rangeNote`"],
    ["profiles: () => ({})", "`profiles()` must return an array"],
    ["profiles: () => [null]", "profile 1 requires a `name`"],
    ["profiles: () => [{ name: 'p', settings: {} }]", "profile p requires a `why`"],
    ["profiles: () => [{ name: 'p', why: 'w', settings: { a: NaN } }]", "p requires `settings`"],
  ])("is rejected with %s", async (fields, words) => {
    await expect(load(fields)).rejects.toMatchObject({
      code: "ENGINE_UNKNOWN",
      message: expect.stringContaining(words),
    });
  });

  test("may have non-function settings and profiles fields, which are left unchanged", async () => {
    const module = await load("settings: { mine: 1 }, profiles: ['fast']");
    expect(module).toMatchObject({ settings: { mine: 1 }, profiles: ["fast"] });
    expect(getDeclaredSettings(module, MIB)).toEqual({});
    expect(getDeclaredProfiles(module, MIB)).toEqual([]);
  });
});

describe("the conformance case for profiles", () => {
  const good = { name: "good", why: "it helps", settings: { autoMerge: false } };
  const many = (count: number) => {
    return Array.from({ length: count }, (_, i) => ({ ...good, name: `p${i}` }));
  };
  const run = (profiles: readonly EngineProfile[], open = hashlogModule.open) => {
    const module: EngineModule = { ...hashlogModule, profiles: () => profiles, open };
    const one = conformanceCases().find(({ rule }) => rule === "profiles")!;
    return inTempDir((tempDir) => {
      return runConformanceCase(one, module, { fileSystem: nodeFileSystem, tempDir });
    });
  };
  const failed = (words: string) => {
    return { outcome: "failed", message: expect.stringContaining(words) };
  };

  test("passes with eight profiles", async () => {
    expect(await run(many(8))).toMatchObject({ outcome: "passed" });
  });

  test.each<[string, EngineProfile[]]>([
    ["the module declares 9 profiles", many(9)],
    ["two profiles are named good", [good, good]],
    ["letters, digits and hyphens", [{ ...good, name: "a b" }]],
    ["`why` is empty", [{ ...good, why: " " }]],
    ["changes no setting", [{ ...good, settings: {} }]],
    ["does not declare other", [{ ...good, settings: { other: 1 } }]],
    ["from 125 to 10000", [{ ...good, settings: { spacePercentMax: 1 } }]],
    ["good requires `settings`", [{ ...good, settings: { spacePercentMax: Number.NaN } }]],
  ])("fails with: %s", async (words, profiles) => {
    expect(await run(profiles)).toMatchObject(failed(words));
  });

  test("fails if the engine does not open with a profile", async () => {
    const result = await run([good], async (options) => {
      if (options.settings.autoMerge === false) throw new EngineError("ENGINE_OPTION", "planted");
      return hashlogModule.open(options);
    });
    expect(result).toMatchObject(failed('profile "good": ENGINE_OPTION: planted'));
  });

  test("fails if the engine loses the record with a profile", async () => {
    const result = await run([good], (options) => {
      if (options.settings.autoMerge === false) {
        fs.rmSync(options.dir, { recursive: true, force: true });
      }
      return hashlogModule.open(options);
    });
    expect(result).toMatchObject(failed("get after close and open"));
  });
});
