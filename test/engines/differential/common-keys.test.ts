// Checks that every engine returns the same results as a simple model, and therefore as every other
// engine. Random operation lists run on all engines in lockstep (comparison.ts), with random
// options. A failing list is shrunk and its seed is printed; rerun it with
// RINGBENCH_DIFFERENTIAL_SEED=seed. This file uses only keys that every engine accepts.

import { test } from "vitest";
import { loadInstalledEngines, runDifferentialLists } from "./seeded-lists.ts";

test("every engine returns the same results as the model", async () => {
  await runDifferentialLists(await loadInstalledEngines(), 1);
});
