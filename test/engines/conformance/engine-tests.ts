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
import { OWN_ENGINES } from "../support/stores.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
/** Cases that take seconds. For the native stores, which do not change, they run only nightly. */
const LONG = new RegExp(
  "^(crash|power|randomized|maintenance|stats|reopen|snapshots|limits: a value|" +
    "scans: (a large|bounds|from|among)|batches: 20,000)",
);
/** Cases that our own engines run only nightly, because other cases cover the same behaviour. */
const LESSER = /^(crash|power|randomized).*(one client|not grouped)|^crash.* at (memory|sync)/;
const OURS: readonly string[] = OWN_ENGINES.map((engine) => engine.name);

/** Returns the error message if the engine's package is not installed, or else undefined. */
async function unavailable(name: string, dir: string): Promise<string | undefined> {
  try {
    await (await openEngine(name, { dir })).close();
    return undefined;
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_UNAVAILABLE") return error.message;
    throw error;
  }
}

function reasonsNotToRun(module: EngineModule, tempDir: string): string[] {
  const options = { fileSystem: nodeFileSystem, tempDir, specifier: module.name };
  const reasons = new Set<string>();
  for (const one of conformanceCases()) {
    const reason = findSkipReason(one, module.supports, options);
    if (reason !== undefined) reasons.add(reason);
  }
  return [...reasons].sort();
}

/**
 * Defines the conformance tests for an engine. `expectedSkipReasons` lists every reason for which a
 * case does not apply to it, so the tests fail if its manifest drops a capability.
 */
export async function engineTests(name: string, lacks: readonly string[]): Promise<void> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), `ringbench-${name}-`));
  afterAll(() => fs.rmSync(root, { recursive: true, force: true }));
  const module = await loadEngine(name);

  test(`${name}: cases are skipped only for the expected reasons`, () => {
    expect(reasonsNotToRun(module, root)).toEqual([...lacks].sort());
  });

  const why = await unavailable(name, path.join(root, "probe"));
  if (why !== undefined) {
    process.stdout.write(`skipping the conformance tests of ${name}: ${why}\n`);
    test(`${name}: a missing package is reported in one line`, () => {
      expect(why).not.toContain("\n");
    });
    return;
  }
  describe(`conformance of ${name}`, () => {
    for (const one of conformanceCases()) {
      const options = {
        fileSystem: nodeFileSystem,
        tempDir: path.join(root, "cases"),
        specifier: name,
      };
      if (findSkipReason(one, module.supports, options) !== undefined) continue;
      if (!isNightly && (OURS.includes(name) ? LESSER : LONG).test(one.name)) continue;
      test(one.name, async () => {
        const result = await runConformanceCase(one, module, options);
        // The only allowed late skip: the suite cannot observe a native store's file I/O.
        if (result.outcome === "not-applicable") {
          expect(module.supports.verify).toBe(false);
          expect(result.reason).toMatch(/^inconclusive: the engine writes data\//);
        } else expect(result, JSON.stringify(result)).toMatchObject({ outcome: "passed" });
      });
    }
  });
}
