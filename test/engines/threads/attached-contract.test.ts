// Goal: an engine behaves the same in an attached thread (one that uses it through a shared handle)
// as in the thread that opened it.

import { afterAll, describe, expect, test } from "vitest";
import { conformanceCases, runConformanceCase } from "../../../engines/conformance/suite.ts";
import type { Engine, EngineModule } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { selectCases } from "../../support/nightly.ts";
import { inTempDir } from "../support/stores.ts";
import { OwnerThreads } from "./attached.ts";

const owners = new OwnerThreads();
afterAll(() => owners.end());

/**
 * The topics (name prefixes) of the conformance cases to run. The other topics cover locks, files,
 * events and statistics, which only the owning thread handles.
 */
const TOPICS = /^(?:basics|batches|scans|cursors|snapshots|limits|errors|randomized|reopen):/;
const KEY = Buffer.from("k");

const ENGINES = selectCases(["lsm", "hashlog", "memory"], ["lsm"]);

describe.each(ENGINES)("%s in an attached thread", async (name) => {
  const ownerModule = await loadEngine(name);
  const withAttached = (run: (engine: Engine) => Promise<void>) =>
    inTempDir(async (dir) => {
      const engine = await owners.attach(ownerModule, completeOptions({ dir }));
      await run(engine).finally(() => engine.close());
    });
  const { compactsOnWrites: _, ...supports } = ownerModule.supports;
  const unsupported = { compact: false, verify: false, checkpoint: false, scanIsolation: false };
  const module: EngineModule = {
    ...ownerModule,
    supports: { ...supports, ...unsupported },
    open: (options) => owners.attach(ownerModule, options),
  };

  test.each(conformanceCases().filter((candidate) => TOPICS.test(candidate.name)))(
    "$name",
    async (testCase) => {
      await inTempDir(async (tempDir) => {
        const result = await runConformanceCase(testCase, module, {
          fileSystem: nodeFileSystem,
          tempDir,
        });
        expect(result).not.toHaveProperty("message");
      });
    },
  );

  test("rejects reads from a closed snapshot instead of returning the newest value", () =>
    withAttached(async (engine) => {
      const snapshot = engine.snapshot();
      await engine.put(KEY, KEY);
      snapshot.close();
      const closed = expect.objectContaining({ code: "ENGINE_CLOSED" });
      expect(() => engine.get(KEY, snapshot)).toThrow(closed);
      expect(() => engine.getMany([KEY], snapshot)).toThrow(closed);
      expect(() => engine.scan({ snapshot })).toThrow(closed);
    }));

  test("returns no more chunks from a closed cursor", () =>
    withAttached(async (engine) => {
      await engine.put(KEY, KEY);
      const cursor = engine.scan();
      await cursor.close();
      expect(await cursor.next()).toBeUndefined();
    }));

  test("rejects a key that is too long", () =>
    withAttached(async (engine) => {
      const tooLong = expect.objectContaining({ code: "ENGINE_LIMIT" });
      expect(() => engine.get(Buffer.alloc(65_536))).toThrow(tooLong);
      expect(() => engine.getMany([Buffer.alloc(65_536)])).toThrow(tooLong);
    }));
});
