// Prepares a worker process before it imports anything else.

import module from "node:module";
import { registerOwnImports } from "../own-imports.ts";
import { disableReaper } from "../process/reaper.ts";

export function initWorkerProcess(): void {
  // An engine's process is started many times, and compilation takes most of the startup time.
  module.enableCompileCache();
  registerOwnImports();
  // The runner cleans up after this process, so it needs no cleanup process of its own.
  disableReaper();
}
