// Checks whether an engine exists, relative to the working directory. This is a separate process
// because engines are user code, and their paths are relative to it.

import { registerSelfImports } from "../../../engines/conformance/self-imports.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { UNKNOWN_ENGINE } from "./gate-error.ts";

registerSelfImports();
// An engine that exists but fails to load counts as known; its first run reports the error.
const isUnknown = await loadEngine(process.argv[2]!).then(
  () => false,
  (error) => error.code === "ENGINE_UNKNOWN",
);
process.exit(isUnknown ? UNKNOWN_ENGINE : 0);
