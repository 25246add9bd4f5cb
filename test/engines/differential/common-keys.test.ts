// Checks that every engine returns the same results as a simple model, and therefore as every other
// engine. Random operation lists run on all engines in lockstep (comparison.ts), with random
// options. A failing list is shrunk and its seed is printed; rerun it with
// RINGBENCH_DIFFERENTIAL_SEED=seed. This file uses only keys that every engine accepts.

import { expect, test } from "vitest";
import { testWithEngine } from "../../skips/engine-test.ts";
import { OPTIONAL_ENGINES } from "../../skips/skips.ts";
import { loadInstalledEngines, runDifferentialLists } from "./seeded-lists.ts";

test("every engine returns the same results as the model", async () => {
  await runDifferentialLists(await loadInstalledEngines(), 1);
});

// All engines run in one test, so these tests report an engine that it had to leave out.
for (const engine of OPTIONAL_ENGINES.keys()) {
  testWithEngine(engine, `${engine} is among the compared engines`, async () => {
    expect((await loadInstalledEngines()).map(({ name }) => name)).toContain(engine);
  });
}
