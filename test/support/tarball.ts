// The package's tarball, which is built once for all test files of a run.

import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { vi } from "vitest";
import { nodeFileSystem } from "../../engines/storage/machine.ts";

const ROOT = path.join(import.meta.dirname, "..", "..");
const BUILD_TIMEOUT_MS = 1_800_000;

/**
 * Copies the result of `npm pack` into `dir`, and returns the path of the copy.
 *
 * @param env the environment of npm, if this call is the one that runs it
 */
export async function copyTarball(dir: string, env: NodeJS.ProcessEnv): Promise<string> {
  const shared = path.join(process.env.RINGBENCH_TEST_RUN_DIR!, "tarball");
  fs.mkdirSync(shared, { recursive: true });
  // Test files run in several processes, and each build would empty dist/ under the others.
  const options = { timeout: BUILD_TIMEOUT_MS, interval: 200 };
  const lock = await vi.waitFor(() => nodeFileSystem.lockSync(shared), options);
  try {
    const findTarball = () => fs.globSync("*.tgz", { cwd: shared })[0];
    if (findTarball() === undefined) {
      await promisify(execFile)("npm", ["pack", "--pack-destination", shared], { cwd: ROOT, env });
    }
    const name = findTarball()!;
    fs.copyFileSync(path.join(shared, name), path.join(dir, name));
    return path.join(dir, name);
  } finally {
    lock.release();
  }
}
