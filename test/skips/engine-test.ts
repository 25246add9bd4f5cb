// Declares the tests of engines whose package is optional, so that a missing package is a counted
// skip. A test that returned early instead would be reported as passed.

import { test } from "vitest";
import { isEngineInstalled } from "./skips.ts";

/**
 * Declares a test of any built-in engine. If the engine's package is optional, the title gets the
 * prerequisite, and the test is skipped without the package.
 */
export function testWithEngine(engine: string, title: string, body: () => unknown): void {
  const isMissing = !isEngineInstalled(engine);
  // `checkSkipNames` reads only the literal text of titles.
  if (engine === "leveldb") test.skipIf(isMissing)(`${title} (needs leveldb)`, body);
  else if (engine === "lmdb") test.skipIf(isMissing)(`${title} (needs lmdb)`, body);
  else if (engine === "rocksdb") test.skipIf(isMissing)(`${title} (needs rocksdb)`, body);
  else test(title, body);
}
