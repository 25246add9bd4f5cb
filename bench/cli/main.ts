#!/usr/bin/env node
// The entry of the command line. Its static imports also load in Node versions that are too old for
// the rest, so that it can report this in one line.

import module from "node:module";
import { nodeProblem } from "../../engines/storage/node-version.ts";
import { findPlatformProblem } from "../../engines/storage/platform.ts";

// Compiling takes half of the startup time, so the compiled code is cached.
module.enableCompileCache?.();

// The platform comes first, since a newer Node would not help there.
const unsupported = findPlatformProblem(process.platform);
const problem =
  unsupported === undefined
    ? nodeProblem(process.versions.node)
    : `ENGINE_UNAVAILABLE: ${unsupported}`;
if (problem === undefined) {
  const { runProgram } = await import("./program.ts");
  const { VERBS } = await import("./commands.ts");
  await runProgram(VERBS);
} else {
  process.stderr.write(`ringbench: ${problem}\n`);
  process.exitCode = 70;
}
