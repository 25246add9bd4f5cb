// Exits with UNKNOWN_ENGINE if the engine named by the first argument does not exist. This is a
// separate process because engines are user code, and their paths are relative to the working
// directory of the version that is checked.

import { registerSelfImports } from "../../../../engines/conformance/self-imports.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { UNKNOWN_ENGINE } from "../gate-error.ts";

// Lets the engine's module import "ringbench" even if the package is not installed there.
registerSelfImports();
// An engine that exists but fails to load counts as known; its first run reports the error. The
// exception is an adapter from `new gate` that has no store yet, which is new once it gets one.
const isUnknown = await loadEngine(process.argv[2]!).then(
  () => false,
  (error) => [error, error.cause].some((each) => each?.code === "ENGINE_UNKNOWN"),
);
process.exit(isUnknown ? UNKNOWN_ENGINE : 0);
