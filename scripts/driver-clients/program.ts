// Runs the programs of both sides.

import { spawnSync } from "node:child_process";
import { DataDir } from "../../bench/system/data-dir.ts";

const OUTPUT_BYTES_MAX = 2 ** 28;

/** Returns the standard output. Throws with the standard error if the program fails. */
export function runProgram(command: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const { status, error, stdout, stderr } = spawnSync(command[0]!, command.slice(1), {
    env: { ...process.env, ...env },
    encoding: "utf8",
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  if (status === 0) return stdout;
  throw new Error(`${command.join(" ")} failed: ${error?.message ?? stderr}`);
}

/** Passes a new, empty folder within `parent` to `work`, and removes it afterwards. */
export async function withEmptyDir<T>(
  parent: string,
  work: (dir: string) => T | Promise<T>,
): Promise<T> {
  const dataDir = new DataDir(parent);
  try {
    return await work(dataDir.path);
  } finally {
    dataDir.close();
  }
}
