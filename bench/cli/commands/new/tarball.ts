// Creates the ringbench tarball that a starter project vendors. ringbench is not published on the
// npm registry, and the file or URL that this copy was installed from may not be available in CI.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { EngineError } from "../../../../engines/errors.ts";
import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { isFile } from "../../../system/files.ts";
import { getPackageDir } from "../../../system/package-info.ts";
import { UsageError } from "../../../system/usage.ts";

export interface Tarball {
  readonly version: string;
  readonly bytes: Buffer;
}

const URL_PATTERN = /^(?:https?|git|git\+\w+):\/\//;
const FROM_ADVICE =
  "use the tarball that `npm pack` creates in a ringbench clone, or a git+... URL";

/**
 * @param from a tarball, or a URL that npm can fetch; undefined for the running ringbench
 * @throws UsageError when `from` is not ringbench, or cannot be fetched
 * @throws EngineError ENGINE_IO when the running ringbench cannot be packed
 */
export function packRingbench(from: string | undefined): Tarball {
  using temporary = fs.mkdtempDisposableSync(path.join(os.tmpdir(), "ringbench-new-"));
  const tempDir = temporary.path;
  const source = from === undefined ? copyOwnPackage(tempDir) : resolvePackageSource(from);
  const problem = tryRunProgram("npm", ["pack", "--loglevel=error", source], tempDir);
  if (problem !== undefined) {
    if (from === undefined) throw createPackError(problem);
    throw new UsageError(`npm cannot read --from ${from} (${problem}): ${FROM_ADVICE}`);
  }
  // npm names the file after the package in it.
  const file = fs.readdirSync(tempDir).find((name) => name.endsWith(".tgz")) ?? "";
  const version = /^ringbench-(\d+\.\d+\.\d+.*)\.tgz$/.exec(file)?.[1];
  if (version === undefined) {
    throw new UsageError(`--from ${from} is not the ringbench package (${file}): ${FROM_ADVICE}`);
  }
  return { version, bytes: fs.readFileSync(path.join(tempDir, file)) };
}

/**
 * Accepts only a URL or an existing file, since npm would look up anything else in its registry.
 */
function resolvePackageSource(from: string): string {
  if (URL_PATTERN.test(from)) return from;
  if (isFile(from)) return path.resolve(from);
  throw new UsageError(`--from ${from} is neither a file nor a URL: ${FROM_ADVICE}`);
}

/**
 * Copies the published files of the running ringbench into the temp directory, and returns the path
 * of the copy.
 */
function copyOwnPackage(tempDir: string): string {
  const ownDir = getPackageDir();
  const copy = path.join(tempDir, "package");
  const manifest = JSON.parse(fs.readFileSync(path.join(ownDir, "package.json"), "utf8"));
  const build = path.join(ownDir, "scripts", "build.ts");
  const isClone = fs.existsSync(build);
  for (const name of fs.globSync([...manifest.files, "README.md", "LICENSE"], { cwd: ownDir })) {
    // The build in a clone may be out of date.
    if (isClone && name === "dist") continue;
    fs.cpSync(path.join(ownDir, name), path.join(copy, name), { recursive: true });
  }
  const problem =
    isClone && tryRunProgram(process.execPath, [build, path.join(copy, "dist")], ownDir);
  if (problem) throw createPackError(problem);
  // The scripts are removed, because they work only in a clone, and npm before version 11 runs
  // `prepare` despite --ignore-scripts.
  const text = JSON.stringify({ ...manifest, scripts: undefined }, null, 2);
  saveDerivedFile(path.join(copy, "package.json"), `${text}\n`);
  return copy;
}

/** Runs a program. Returns the first lines of its output if it fails, and undefined otherwise. */
function tryRunProgram(program: string, args: readonly string[], cwd: string): string | undefined {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (status === 0) return undefined;
  if (error !== undefined) {
    const message = `cannot start ${program} (${error.message}): make sure that it is on the PATH`;
    throw new EngineError("ENGINE_IO", message, { cause: error });
  }
  return `${stdout}\n${stderr}`.trim().split(/\n+/).slice(0, 3).join("; ");
}

function createPackError(problem: string): EngineError {
  const advice = "pass a ringbench tarball with --from";
  const message = `cannot pack the running ringbench (${problem}): ${advice}`;
  return new EngineError("ENGINE_IO", message);
}
