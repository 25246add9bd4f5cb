// Chooses the temp directory for tests.

import fs from "node:fs";
import os from "node:os";

const IN_MEMORY = "/dev/shm";
const FREE_BYTES_MIN = 4 * 2 ** 30;

/**
 * Returns a TMPDIR in memory (/dev/shm) if that has enough free space, because stores sync often
 * and each sync takes milliseconds on a disk. The nightly run uses the disk, and an explicit TMPDIR
 * is respected.
 *
 * Symbolic links in the path are resolved, since tests compare their folders with what
 * `process.cwd()` and git report. On macOS the temp directory is below /var, a link to
 * /private/var.
 */
export function chooseTempDirVariable(env: NodeJS.ProcessEnv): { readonly TMPDIR: string } {
  const fallback = { TMPDIR: fs.realpathSync(env.TMPDIR || os.tmpdir()) };
  const mustUseDefault = env.TMPDIR !== undefined || env.RINGBENCH_NIGHTLY === "1";
  if (mustUseDefault || !fs.existsSync(IN_MEMORY)) return fallback;
  const { bavail, bsize, frsize } = fs.statfsSync(IN_MEMORY);
  return bavail * (frsize || bsize) < FREE_BYTES_MIN ? fallback : { TMPDIR: IN_MEMORY };
}
