// Runs the operation lists of one test file in sequence: chooses the seeds and the engines, and
// reports the skipped operations.

import { expect } from "vitest";
import type { EngineModule } from "../../../engines/engine.ts";
import { engineNames, loadEngine } from "../../../engines/registry.ts";
import { isEngineInstalled } from "../../skips/skips.ts";
import { compareEngines } from "./comparison.ts";
import type { KeyLimits } from "./key-pool.ts";
import { generateOperations } from "./operation-list.ts";
import { explainDivergence } from "./report.ts";

/** The number of operations that each of the two test files runs. */
const OPERATIONS = process.env.RINGBENCH_NIGHTLY === "1" ? 1_000_000 : 2000;
const OPERATIONS_PER_LIST = 2000;

/** Returns the installed engines except `null`. common-keys.test.ts counts the missing ones. */
export function loadInstalledEngines(): Promise<EngineModule[]> {
  const names = engineNames().filter((name) => name !== "null" && isEngineInstalled(name));
  return Promise.all(names.map((name) => loadEngine(name)));
}

/** Returns the key lengths that all the engines accept. */
function computeCommonLimits(modules: readonly EngineModule[]): KeyLimits {
  return {
    minKeyBytes: Math.max(...modules.map(({ supports }) => supports.minKeyBytes)),
    maxKeyBytes: Math.min(...modules.map(({ supports }) => supports.maxKeyBytes)),
  };
}

/** Returns consecutive seeds from `first`, or only RINGBENCH_DIFFERENTIAL_SEED if it is set. */
function listSeeds(first: number): number[] {
  const override = process.env.RINGBENCH_DIFFERENTIAL_SEED;
  if (override !== undefined) return [Number(override)];
  return Array.from({ length: OPERATIONS / OPERATIONS_PER_LIST }, (_, i) => first + i);
}

/** Fails with the shortest reproducing list if an engine diverges from the model. */
export async function runDifferentialLists(
  modules: readonly EngineModule[],
  firstSeed: number,
): Promise<void> {
  const limits = computeCommonLimits(modules);
  const skipped = new Map<string, number>();
  const seeds = listSeeds(firstSeed);
  for (const seed of seeds) {
    const operations = generateOperations(seed, limits, OPERATIONS_PER_LIST);
    const result = await compareEngines(modules, operations, seed);
    for (const [name, count] of result.skipped) {
      skipped.set(name, (skipped.get(name) ?? 0) + count);
    }
    const { divergence } = result;
    if (divergence !== undefined) {
      expect.fail(await explainDivergence(divergence, operations, seed));
    }
  }
  const counts = [...skipped].map(([name, count]) => `${name} ${count}`).join(", ");
  process.stdout.write(
    `${seeds.length * OPERATIONS_PER_LIST} operations on ` +
      `${modules.map(({ name }) => name).join(", ")}; skipped as unsupported: ` +
      `${counts || "none"}\n`,
  );
}
