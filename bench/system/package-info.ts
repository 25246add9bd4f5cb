// The version of this package, its documentation pages, and its git commit.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { readTextOrEmpty } from "./files.ts";

const NAME = "ringbench";

interface PackageInfo {
  readonly dir: string;
  readonly version: string;
}

let cachedInfo: PackageInfo | undefined;

function getPackageInfo(): PackageInfo {
  cachedInfo ??= findPackage(import.meta.dirname);
  return cachedInfo;
}

/** The sources are one level deeper in the published package than in a repository. */
function findPackage(dir: string): PackageInfo {
  const { name, version } = JSON.parse(readTextOrEmpty(path.join(dir, "package.json")) || "{}");
  if (name === NAME) return { dir, version };
  if (dir === path.dirname(dir)) return { dir: import.meta.dirname, version: "0.0.0" };
  return findPackage(path.dirname(dir));
}

/**
 * Returns the directory that contains package.json: a clone of the repository, or the installed
 * package.
 */
export function getPackageDir(): string {
  return getPackageInfo().dir;
}

export function getRingbenchVersion(): string {
  return getPackageInfo().version;
}

/**
 * Replaces each path of the docs in the text with the actual one, which is relative if the page
 * is under the current directory.
 */
export function resolveDocPaths(text: string): string {
  return text.replaceAll(/\bdocs\/[\w/-]+\.md\b/g, (page) => {
    const file = path.join(getPackageInfo().dir, page);
    const fromHere = path.relative(process.cwd(), file);
    return fromHere.startsWith("..") ? file : fromHere;
  });
}

interface GitState {
  readonly gitCommit?: string;
  /** ISO 8601, UTC. */
  readonly gitCommittedAt?: string;
  readonly gitDirty?: boolean;
  /** The SHA-256 of each file that differs from the commit; "" for a deleted file. */
  readonly gitChanges?: Readonly<Record<string, string>>;
}

const states = new Map<string, GitState>();

/**
 * Returns the current commit and whether tracked files have changed, or an empty object outside a
 * repository. Untracked files are ignored, because most are the user's settings and results. The
 * result is cached, because later changes to the files do not affect a running process.
 *
 * @param dir the root of the repository; by default, the directory of this package
 */
export function getGitState(dir = getPackageInfo().dir): GitState {
  return states.getOrInsertComputed(dir, () => readGitState(dir));
}

function readGitState(dir: string): GitState {
  if (!fs.existsSync(path.join(dir, ".git"))) return {};
  try {
    const git = (...args: string[]) =>
      execFileSync("git", args, {
        cwd: dir,
        encoding: "utf8",
        stdio: ["ignore", "pipe", "ignore"],
      });
    const [seconds, gitCommit = ""] = git("rev-list", "-1", "--timestamp", "HEAD").split(/\s/);
    const commit = { gitCommit, gitCommittedAt: new Date(1000 * Number(seconds)).toISOString() };
    // With -z, file names are separated by NUL and are never quoted.
    const changed = git("diff", "--name-only", "--no-renames", "--relative", "-z", "HEAD");
    const names = changed.split("\0").filter((name) => name !== "");
    if (names.length === 0) return { ...commit, gitDirty: false };
    const hashes = names.map((name) => {
      const file = path.join(dir, name);
      return [name, fs.existsSync(file) ? computeSha256(fs.readFileSync(file)) : ""];
    });
    return { ...commit, gitDirty: true, gitChanges: Object.fromEntries(hashes) };
  } catch {
    // A report is still valid if git is not installed or there is no commit.
    return {};
  }
}

export function computeSha256(content: string | Buffer): string {
  return createHash("sha256").update(content).digest("hex");
}
