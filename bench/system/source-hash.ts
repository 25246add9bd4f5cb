// Identifies a build of ringbench by its source, because the version number does not change between
// commits. The published package records the hash of the source that it was compiled from, so a
// clone and a package of the same commit are the same build.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { getPackageDir } from "./package-info.ts";

/** The name of the file in dist/ that holds the hash. */
export const SOURCE_HASH_FILE = "source-hash";

const FOLDERS = ["bench", "cluster", "engines", "reports", "workloads"];

let cachedHash: string | undefined;

export function getSourceHash(): string {
  cachedHash ??= findSourceHash(import.meta.dirname, getPackageDir());
  return cachedHash;
}

/** Whether a real path is that of a file of this build. */
export function isOwnSource(file: string): boolean {
  const root = path.join(import.meta.dirname, "..", "..");
  return FOLDERS.some((folder) => file.startsWith(path.join(root, folder, path.sep)));
}

/**
 * Returns the hash of the code in `moduleDir`. Compiled code has it recorded in a folder above.
 * Sources are hashed, even if their clone also contains an earlier build.
 */
function findSourceHash(moduleDir: string, packageDir: string): string {
  for (let dir = moduleDir; dir.length > packageDir.length; dir = path.dirname(dir)) {
    const file = path.join(dir, SOURCE_HASH_FILE);
    if (fs.existsSync(file)) return fs.readFileSync(file, "utf8").trim();
  }
  return hashSource(packageDir);
}

/**
 * Hashes the names and contents of the source files under the root of a clone. Throws if there are
 * none, because all builds would then have the same hash.
 */
export function hashSource(root: string): string {
  const hash = createHash("sha256");
  const patterns = FOLDERS.map((folder) => `${folder}/**/*.{ts,proto}`);
  const names = fs.globSync(patterns, { cwd: root }).sort();
  assert(names.length > 0, `found no source files of ringbench in ${root}`);
  for (const name of names) {
    // Git may check files out with either line ending.
    const text = fs.readFileSync(path.join(root, name), "utf8").replaceAll("\r\n", "\n");
    hash.update(`${name}\0${text}\0`);
  }
  return hash.digest("hex").slice(0, 12);
}
