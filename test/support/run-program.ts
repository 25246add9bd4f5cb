// Runs the CLI as a separate process. Only there does `import "ringbench"` resolve in user modules.

import { spawnSync } from "node:child_process";
import path from "node:path";

const MAIN = path.resolve("bench/cli/main.ts");

export function runProgram(cwd: string, ...args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], {
    encoding: "utf8",
    cwd,
  });
  return { exit: status, out: stdout, err: stderr };
}
