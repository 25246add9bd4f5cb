// Tests the differential test itself: each engine with a planted bug must be caught, and the
// failing list must shrink to a few operations.

import { describe, expect, test } from "vitest";
import { type EngineModule, KEY_BYTES_MAX } from "../../../engines/engine.ts";
import type { Bug } from "../conformance/bugs.ts";
import { createModelModule } from "../conformance/model-module.ts";
import { OWN_ENGINES } from "../support/stores.ts";
import { compareEngines } from "./comparison.ts";
import { generateOperations } from "./operation-list.ts";
import { explainDivergence } from "./report.ts";
import { shrink } from "./shrink.ts";

const LIMITS = { minKeyBytes: 0, maxKeyBytes: KEY_BYTES_MAX };
const OPERATIONS = 600;
/** The maximum length of a shrunk list, so that it is easy to read. */
const SHRUNK_LENGTH_MAX = 8;
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

/**
 * Returns the report, and the length of the shrunk list, for the first seed that catches the bug.
 */
async function catchBug(module: EngineModule): Promise<{ length: number; text: string }> {
  for (const seed of SEEDS) {
    const operations = generateOperations(seed, LIMITS, OPERATIONS);
    const { divergence } = await compareEngines([module], operations, seed);
    if (divergence === undefined) continue;
    const text = await explainDivergence(divergence, operations, seed);
    return { length: text.match(/^ {2}\d+: /gm)!.length, text };
  }
  throw new Error("no list caught the bug");
}

/** Wraps an engine so that it acknowledges but ignores every third delete. */
function withDroppedDeletes(inner: EngineModule): EngineModule {
  return {
    ...inner,
    async open(options) {
      const engine = await inner.open(options);
      const realDelete = engine.delete.bind(engine);
      let deletes = 0;
      engine.delete = (key) => (++deletes % 3 === 0 ? undefined : realDelete(key));
      return engine;
    },
  };
}

describe("a planted bug is caught, and shrunk to a few operations", () => {
  test.each<Bug>([
    "lte excludes its bound",
    "gt includes its bound",
    "limit is applied before reverse",
    "an empty value reads as absent",
    "bytes are compared as signed",
    "keysOnly returns values",
    "first write of a batch wins",
    "snapshot sees later writes",
    "cursor sees later writes",
    "cursor takes its view at the first read",
    "cursors share their position",
    "the caller's buffers are not copied",
    "the caller's buffers are read late",
    "get returns an internal buffer",
    "compact drops a key",
    "deletes are lost at reopen",
    "last write is lost at reopen",
    "writes are acknowledged too early",
    "writes are logged out of order",
    "checkpoint loses its log file",
    "only one write per tick is kept",
    "verify reports false problems",
    "lock is not released",
  ])("%s", async (bug) => {
    const { length, text } = await catchBug(createModelModule(bug));
    expect(length, text).toBeLessThanOrEqual(SHRUNK_LENGTH_MAX);
  });

  test("an engine without a bug does not diverge", async () => {
    await expect(catchBug(createModelModule("none"))).rejects.toThrow("no list caught the bug");
  });
});

describe.each(OWN_ENGINES)("$name with dropped deletes", (module) => {
  test("is caught, and reported with the seed, the options and the shrunk list", async () => {
    const { length, text } = await catchBug(withDroppedDeletes(module));
    expect(length, text).toBeLessThanOrEqual(SHRUNK_LENGTH_MAX);
    expect(text).toMatch(/diverges from the model: seed \d+, operation \d+ of 600/);
    expect(text).toContain(`"durability"`);
    expect(text).toMatch(/\n {2}0: /);
  });
});

describe("shrinking", () => {
  test("finds two items that fail together among a hundred", async () => {
    const items = Array.from({ length: 100 }, (_, i) => i);
    const fails = async (list: readonly number[]) =>
      list.includes(17) && list.includes(63) ? list.indexOf(63) : undefined;
    expect(await shrink(items, fails, 1000)).toEqual([17, 63]);
  });

  test("stops after the maximum number of runs", async () => {
    let runs = 0;
    const fails = async (list: readonly number[]) => {
      runs++;
      return list.length - 1;
    };
    await shrink([1, 2, 3, 4, 5, 6, 7, 8], fails, 3);
    expect(runs).toBeLessThanOrEqual(4);
  });
});
