// Runs the conformance suite on one registered engine, as one vitest test per applicable case.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { findSkipReason } from "../../../engines/conformance/case.ts";
import { conformanceCases, runConformanceCase } from "../../../engines/conformance/suite.ts";
import type { EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { OWN_ENGINES } from "../support/stores.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
/**
 * Cases that take seconds. The native stores are third-party code that rarely changes, so they run
 * these cases only nightly.
 */
const SLOW_CASES = new RegExp(
  "^(crash|power|randomized|maintenance|stats|reopen|snapshots|limits: a value|" +
    "scans: (a large|bounds|from|among)|batches: 20,000)",
);
/** Cases that our own engines run only nightly, because other cases cover the same behaviour. */
const REDUNDANT_CASES =
  /^(crash|power|randomized).*(one client|not grouped)|^crash.* at (memory|sync)|old .* sync$/;
const OWN_ENGINE_NAMES: readonly string[] = OWN_ENGINES.map((engine) => engine.name);

/** Returns the error message if the engine's package is not installed, or else undefined. */
async function findUnavailableReason(name: string, dir: string): Promise<string | undefined> {
  try {
    await (await openEngine(name, { dir })).close();
    return undefined;
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_UNAVAILABLE") return error.message;
    throw error;
  }
}

function listSkipReasons(module: EngineModule, tempDir: string): string[] {
  const options = { fileSystem: nodeFileSystem, tempDir, specifier: module.name };
  const reasons = new Set<string>();
  for (const testCase of conformanceCases()) {
    const reason = findSkipReason(testCase, module.supports, options);
    if (reason !== undefined) reasons.add(reason);
  }
  return [...reasons].sort();
}

/**
 * Defines the conformance tests for an engine. `expectedSkipReasons` lists every reason for which a
 * case does not apply to it, so the tests fail if its manifest drops a capability.
 */
export async function defineConformanceTests(
  name: string,
  expectedSkipReasons: readonly string[],
): Promise<void> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), `ringbench-${name}-`));
  afterAll(() => fs.rmSync(root, { recursive: true, force: true }));
  const module = await loadEngine(name);

  test(`${name}: cases are skipped only for the expected reasons`, () => {
    expect(listSkipReasons(module, root)).toEqual([...expectedSkipReasons].sort());
  });

  const unavailableReason = await findUnavailableReason(name, path.join(root, "probe"));
  if (unavailableReason !== undefined) {
    test(`${name}: a missing package is reported in one line`, () => {
      expect(unavailableReason).not.toContain("\n");
    });
  }
  describe(`conformance of ${name}`, () => {
    for (const testCase of conformanceCases()) {
      const options = {
        fileSystem: nodeFileSystem,
        tempDir: path.join(root, "cases"),
        specifier: name,
      };
      if (findSkipReason(testCase, module.supports, options) !== undefined) continue;
      if (
        !isNightly &&
        (OWN_ENGINE_NAMES.includes(name) ? REDUNDANT_CASES : SLOW_CASES).test(testCase.name)
      )
        continue;
      testWithEngine(name, testCase.name, async () => {
        const result = await runConformanceCase(testCase, module, options);
        // A case that has started may turn out not to apply for one reason only: the suite cannot
        // observe a native store's file I/O.
        if (result.outcome === "not-applicable") {
          expect(module.supports.verify).toBe(false);
          expect(result.reason).toMatch(/^inconclusive: the engine writes data\//);
        } else expect(result, JSON.stringify(result)).toMatchObject({ outcome: "passed" });
      });
    }
  });
}
