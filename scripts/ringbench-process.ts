// Spawns the ringbench CLI of this checkout, for the report scripts that measure clusters.

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

const MAIN = fileURLToPath(new URL("../bench/cli/main.ts", import.meta.url));

export function spawnRingbench(...args: string[]): ChildProcess {
  return spawn(process.execPath, [MAIN, ...args], { stdio: ["ignore", "pipe", "ignore"] });
}

/** Resolves with the complete standard output of the process, regardless of its exit code. */
export async function collectStdout(child: ChildProcess): Promise<string> {
  let text = "";
  child.stdout!.on("data", (chunk) => {
    text += chunk;
  });
  await new Promise((resolve) => child.once("close", resolve));
  return text;
}
