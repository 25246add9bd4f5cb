// Goal: an engine behaves the same in an attached thread as in the thread that opened it.

import { afterAll, describe, expect, test } from "vitest";
import { conformanceCases, runConformanceCase } from "../../../engines/conformance/suite.ts";
import type { Engine, EngineModule } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { inTempDir } from "../support/stores.ts";
import { OwnerThreads } from "./attached.ts";

const owners = new OwnerThreads();
afterAll(() => owners.end());

/**
 * The other topics cover locks, files, events and statistics, which only the owning thread handles.
 */
const TOPICS = /^(?:basics|batches|scans|cursors|snapshots|limits|errors|randomized|reopen):/;
const KEY = Buffer.from("k");

describe.each(["lsm", "hashlog", "memory"])("%s in an attached thread", async (name) => {
  const own = await loadEngine(name);
  const withAttached = (run: (engine: Engine) => Promise<void>) =>
    inTempDir(async (dir) => {
      const engine = await owners.attach(own, completeOptions({ dir }));
      await run(engine).finally(() => engine.close());
    });
  const { compactsOnWrites: _, ...supports } = own.supports;
  const lacking = { compact: false, verify: false, checkpoint: false, scanIsolation: false };
  const module: EngineModule = {
    ...own,
    supports: { ...supports, ...lacking },
    open: (options) => owners.attach(own, options),
  };

  test.each(conformanceCases().filter((each) => TOPICS.test(each.name)))("$name", async (one) => {
    await inTempDir(async (tempDir) => {
      const result = await runConformanceCase(one, module, { fileSystem: nodeFileSystem, tempDir });
      expect(result).not.toHaveProperty("message");
    });
  });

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
