// Reads the text files of the checkout, except those that .gitignore excludes.

import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Matches the names of binary files. */
const BINARY = /\.(?:png|jpg|gif|webp|ico|woff2?|gz|zst|bin|hlog)$/;

/**
 * Returns a predicate for ignored paths. Supports only `folder/`, `*.suffix` and `!/path/`
 * patterns, which are the only kinds in this repository's .gitignore.
 */
export function parseGitignore(gitignore: string): (path: string, isFolder: boolean) => boolean {
  const lines = gitignore.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  const folders = new Set(lines.filter((l) => l.endsWith("/")).map((l) => l.slice(0, -1)));
  const suffixes = lines.filter((l) => l.startsWith("*")).map((l) => l.slice(1));
  const unsupported = lines.find((l) => !l.endsWith("/") && !l.startsWith("*"));
  if (unsupported !== undefined)
    throw new Error(
      `unsupported .gitignore pattern "${unsupported}"; add support for it to checkout.ts`,
    );
  // In a worktree `.git` is a file.
  return (path, isFolder) => {
    if (lines.includes(`!/${path}/`)) return false;
    const name = basename(path);
    return (
      name === ".git" || (isFolder ? folders.has(name) : suffixes.some((s) => name.endsWith(s)))
    );
  };
}

export function readText(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** Returns the contents of each file, sorted and keyed by its `/`-separated path from the root. */
export function readCheckout(): Map<string, string> {
  const isIgnored = parseGitignore(readText(".gitignore"));
  const paths: string[] = [];
  const visitFolder = (folder: string): void => {
    for (const entry of readdirSync(join(ROOT, folder), { withFileTypes: true })) {
      const path = `${folder}${entry.name}`;
      if (isIgnored(path, entry.isDirectory())) continue;
      if (entry.isDirectory()) visitFolder(`${path}/`);
      else if (entry.isFile() && !BINARY.test(path)) paths.push(path);
    }
  };
  visitFolder("");
  return new Map(paths.sort().map((path) => [path, readText(path)]));
}

/**
 * Returns the source files that package.json or a script runs or publishes. They are the roots of
 * the import graph.
 */
export function findEntryFiles(text: string): string[] {
  const files = new Set<string>();
  for (const [, path] of text.matchAll(/"\.?\/?dist\/([\w./-]+?)(?:\.d\.ts|\.js)"/g)) {
    files.add(`${path}.ts`);
  }
  for (const [, path] of text.matchAll(/\bnode ([\w./-]+\.ts)\b/g)) {
    if (path !== undefined) files.add(path);
  }
  return [...files];
}
