// Spawns the ringbench CLI of this checkout, for the report scripts that measure clusters.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

const MAIN = fileURLToPath(new URL("../bench/cli/main.ts", import.meta.url));

export function spawnRingbench(...args: string[]): ChildProcess {
  return spawn(process.execPath, [MAIN, ...args], { stdio: ["ignore", "pipe", "ignore"] });
}

/** Resolves with the complete standard output of the process. */
export async function collectStdout(child: ChildProcess, mayFail = false): Promise<string> {
  const [output, [code]] = await Promise.all([text(child.stdout!), once(child, "close")]);
  if (code === 0 || mayFail) return output;
  throw new Error(`command exited with code ${code}: ${child.spawnargs.join(" ")}`);
}
