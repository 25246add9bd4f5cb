#!/usr/bin/env node
// Entry point of the CLI. Its static imports must load even in Node versions that are too old for
// the rest of the program, so that it can report an unsupported version in one line.

import module from "node:module";
import { findNodeVersionProblem } from "../../engines/storage/node-version.ts";
import { findPlatformProblem } from "../../engines/storage/platform.ts";

// Compiling takes half of the startup time, so the compiled code is cached.
module.enableCompileCache?.();

// The platform comes first, since a newer Node would not help there.
const unsupported = findPlatformProblem(process.platform);
const problem =
  unsupported === undefined
    ? findNodeVersionProblem(process.versions.node)
    : `ENGINE_UNAVAILABLE: ${unsupported}`;
if (problem === undefined) {
  const { runProgram } = await import("./program.ts");
  const { COMMANDS } = await import("./commands.ts");
  await runProgram(COMMANDS);
} else {
  process.stderr.write(`ringbench: ${problem}\n`);
  process.exitCode = 70;
}
