// Like common-keys.test.ts, but for the engines that accept every key that the engine contract
// allows, including the empty key and keys of several thousand bytes.

import { expect, test } from "vitest";
import { KEY_BYTES_MAX } from "../../../engines/engine.ts";
import { isOwnEngine, OWN_ENGINES } from "../support/stores.ts";
import { loadInstalledEngines, runDifferentialLists } from "./seeded-lists.ts";

test("every engine that accepts all keys returns the same results as the model", async () => {
  const modules = (await loadInstalledEngines()).filter(
    ({ supports }) => supports.minKeyBytes === 0 && supports.maxKeyBytes === KEY_BYTES_MAX,
  );
  expect(modules.filter(isOwnEngine), "our own engines must accept all keys").toHaveLength(
    OWN_ENGINES.length,
  );
  await runDifferentialLists(modules, 1_000_001);
});
