// Prepares a worker process before it imports anything else.

import module from "node:module";
import { registerSelfImports } from "../../../engines/conformance/self-imports.ts";
import { disableReaper } from "../../system/reaper.ts";

export function initWorkerProcess(): void {
  // An engine's process is started many times, and compilation takes most of the startup time.
  module.enableCompileCache?.();
  registerSelfImports();
  // The runner cleans up after this process, so it needs no cleanup process of its own.
  disableReaper();
}
