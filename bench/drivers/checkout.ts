// Inspects the folder of an engine such as `fjall@.`, without changing it.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { CheckoutState } from "../../engines/drivers/checkouts.ts";
import { isDirectory, isFile } from "../system/files.ts";

/** These hold what is installed or measured. The data of a gate has a checkout of its base. */
const SKIPPED_FOLDERS = /^(?:\..*|node_modules|ringbench-data-.*)$/;
/** Deeper in the tree, these may be the names of packages. */
const SKIPPED_IN_ROOT = ["target", "results"];
const GIT_OUTPUT_BYTES_MAX = 2 ** 28;

/** Lists the files below a folder whose names match, as absolute paths. Follows links. */
export function listMatchingFiles(root: string, pattern: RegExp): string[] {
  const visited = new Set<string>();
  const list = (dir: string): string[] => {
    const real = fs.realpathSync(dir);
    // Cargo marks its output with this file (https://bford.info/cachedir/).
    if (visited.has(real) || isFile(path.join(dir, "CACHEDIR.TAG"))) return [];
    visited.add(real);
    return fs.readdirSync(dir).flatMap((name) => {
      const file = path.join(dir, name);
      if (!isDirectory(file)) return pattern.test(name) ? file : [];
      const isSkipped = dir === root && SKIPPED_IN_ROOT.includes(name);
      return isSkipped || SKIPPED_FOLDERS.test(name) ? [] : list(file);
    });
  };
  return list(root);
}

/**
 * Lists the files that sources include in a build, whatever their kind.
 *
 * @param directive its first group has paths or patterns, relative to the source
 */
export function listEmbeddedFiles(sources: readonly string[], directive: RegExp): string[] {
  return sources.filter(isFile).flatMap((source) => {
    const cwd = path.dirname(source);
    const lists = [...fs.readFileSync(source, "utf8").matchAll(directive)].map(([, list]) => list!);
    const patterns = lists.flatMap((list) => list.match(/(?<=")[^"\s][^"]*(?=")|[^"\s]+/g) ?? []);
    const files = fs.globSync(
      patterns.map((each) => each.replace(/^all:/, "")),
      { cwd },
    );
    return files.flatMap((name) => {
      const file = path.resolve(cwd, name);
      return isDirectory(file) ? listMatchingFiles(file, /./) : file;
    });
  });
}

/** Returns undefined outside a repository. Without optional locks, git leaves its index alone. */
function runGit(dir: string, ...args: string[]): string | undefined {
  const options = { cwd: dir, encoding: "utf8", maxBuffer: GIT_OUTPUT_BYTES_MAX } as const;
  const { status, stdout } = spawnSync("git", ["--no-optional-locks", ...args], options);
  return status === 0 ? stdout : undefined;
}

/** Lists the files below a folder that git tracks, as absolute paths. */
export function listTrackedFiles(dir: string): string[] {
  const names = runGit(dir, "ls-files", "-z")?.split("\0") ?? [];
  return names.filter((name) => name !== "").map((name) => path.join(dir, name));
}

/**
 * @param dir a real path
 * @param inputs the files from which the engine is built, which may be outside the folder
 */
export function inspectCheckout(dir: string, inputs: readonly string[]): CheckoutState {
  const files = [...new Set(inputs)].filter((file) => isFile(file)).sort();
  const hash = createHash("sha256");
  for (const file of files) {
    const bytes = fs.readFileSync(file);
    hash.update(`${path.relative(dir, file)}\0${bytes.length}\0`).update(bytes);
  }
  const sources = hash.digest("hex").slice(0, 16);
  const tracked = new Set(listTrackedFiles(dir));
  const commit = runGit(dir, "rev-parse", "HEAD")?.trim();
  if (tracked.size === 0 || commit === undefined) return { sources };
  // No commit describes an untracked input, such as a new file or a library that the user built.
  const hasUntracked = files.some((file) => !tracked.has(file));
  const status = runGit(dir, "status", "--porcelain", "--untracked-files=no", "--", ".");
  return { sources, commit, hasChanges: hasUntracked || status !== "" };
}
