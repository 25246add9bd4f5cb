// Finds how the user's shell can start this program, so that suggested commands work as printed.

import fs from "node:fs";
import path from "node:path";
import { quoteShellArg } from "../../reports/format.ts";
import { isFile } from "../system/files.ts";

const IS_CLONE = import.meta.filename.endsWith(".ts");
/** The file that `ringbench` must lead to: a clone's launcher, or the package's program. */
const EXECUTABLE = path.join(import.meta.dirname, IS_CLONE ? "../../bin/ringbench" : "main.js");
/** These need nothing on the PATH. `npx` finds both local and global installations. */
const FALLBACK = IS_CLONE ? "npm run -s ringbench --" : "npx ringbench";

/** Returns the shortest command that starts this installation, and no other, quoted for a shell. */
export function findInvocation(env: NodeJS.ProcessEnv = process.env): string {
  const own = resolveExecutable(EXECUTABLE);
  if (own === undefined) return FALLBACK;
  // The variable may be inherited from the launcher of another clone.
  const { RINGBENCH_LAUNCHER: launcher = "", INIT_CWD: shellDir } = env;
  const isLaunched = resolveExecutable(launcher) === own;
  // npm runs a script in the package's folder, and the printed paths are relative to that.
  if (!isLaunched && shellDir !== undefined && shellDir !== process.cwd()) return FALLBACK;
  if (findOnPath(env) === own) return "ringbench";
  return isLaunched ? quoteShellArg(launcher) : FALLBACK;
}

/** Returns the file that the user's shell runs for `ringbench`, if any. */
function findOnPath(env: NodeJS.ProcessEnv): string | undefined {
  // npm and npx add these folders to the PATH only while their command runs.
  const isTemporary = (folder: string) =>
    env.npm_execpath !== undefined && folder.endsWith("node_modules/.bin");
  return (env.PATH ?? "")
    .split(path.delimiter)
    .filter((folder) => !isTemporary(folder))
    .map((folder) => resolveExecutable(path.join(folder, "ringbench")))
    .find((file) => file !== undefined);
}

/** Follows links. Returns undefined unless the path leads to an executable file. */
function resolveExecutable(file: string): string | undefined {
  try {
    if (!isFile(file)) return undefined;
    fs.accessSync(file, fs.constants.X_OK);
    return fs.realpathSync.native(file);
  } catch {
    return undefined;
  }
}
