// Identifies a build of ringbench by its source, because the version number does not change between
// commits. The published package records the hash of the source that it was compiled from, so a
// clone and a package of the same commit are the same build.

import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

/** The name of the file in dist/ that holds the hash. */
export const SOURCE_HASH_FILE = "source-hash";

const FOLDERS = ["bench", "cluster", "engines", "reports", "workloads"];
/** The root of the clone, or dist/ in the published package. */
const ROOT = path.join(import.meta.dirname, "..", "..");

let cachedHash: string | undefined;

export function getSourceHash(): string {
  const file = path.join(ROOT, SOURCE_HASH_FILE);
  cachedHash ??= fs.existsSync(file) ? fs.readFileSync(file, "utf8").trim() : hashSource(ROOT);
  return cachedHash;
}

/** Hashes the names and contents of the source files under the root of a clone. */
export function hashSource(root: string): string {
  const hash = createHash("sha256");
  const patterns = FOLDERS.map((folder) => `${folder}/**/*.{ts,proto}`);
  for (const name of fs.globSync(patterns, { cwd: root }).sort()) {
    // Git may check files out with either line ending.
    const text = fs.readFileSync(path.join(root, name), "utf8").replaceAll("\r\n", "\n");
    hash.update(`${name}\0${text}\0`);
  }
  return hash.digest("hex").slice(0, 12);
}
