// Runs the command line of a clone, for bin/ringbench. It is plain JavaScript, because Node loads
// its TypeScript compiler for any typed file that comes before the compile cache is enabled, which
// takes longer than all the rest of `ringbench --version`.

import module from "node:module";
import "./install-packages.js";

if (process.exitCode === undefined) {
  module.enableCompileCache();
  await import("../bench/cli/main.ts");
}
