// Like common-keys.test.ts, but for the engines that accept every key that the engine contract
// allows, including the empty key and keys of several thousand bytes.

import { expect, test } from "vitest";
import { KEY_BYTES_MAX } from "../../../engines/engine.ts";
import { isOwn, OWN_ENGINES } from "../support/stores.ts";
import { compareLists, presentEngines } from "./seeded-lists.ts";

test("every engine that accepts all keys returns the same results as the model", async () => {
  const modules = (await presentEngines()).filter(
    ({ supports }) => supports.minKeyBytes === 0 && supports.maxKeyBytes === KEY_BYTES_MAX,
  );
  expect(modules.filter(isOwn), "our own engines must accept all keys").toHaveLength(
    OWN_ENGINES.length,
  );
  await compareLists(modules, 1_000_001);
});
