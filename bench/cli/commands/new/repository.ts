// Reads the repository to which `ringbench new gate` adds a gate.

import fs from "node:fs";
import path from "node:path";
import { readTextOrEmpty } from "../../../system/files.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { UsageError } from "../../../system/usage.ts";

/** The folder that `new gate` writes. */
export const GATE_DIR = "perf-gate";

/** These folders hold dependencies, build output or test data. */
const SKIPPED_FOLDERS = ["node_modules", "vendor", "target", "dist", "testdata", GATE_DIR];

type Entries = Readonly<Record<string, string>>;

interface RepositoryManifest {
  readonly type?: string;
  readonly scripts?: Entries;
  readonly dependencies?: Entries;
  readonly devDependencies?: Entries;
}

export interface Repository {
  readonly dir: string;
  /** The package.json in the root, or an empty object if there is none. */
  readonly manifest: RepositoryManifest;
  /** Relative to `dir`, with slashes. Hidden folders and symbolic links are left out. */
  readonly files: readonly string[];
  /** Returns the text of a file, or "" if it cannot be read. */
  readonly read: (file: string) => string;
}

export type Toolchain = "go" | "rust" | "node";

/** @throws UsageError when `dir` is not the root of a repository, or its package.json is invalid */
export function readRepository(dir: string): Repository {
  if (!fs.existsSync(path.join(dir, ".git"))) {
    throw new UsageError(
      `${dir} is not the root of a git repository, which a gate requires to compare commits: ` +
        "pass the root folder, or run `git init` first",
    );
  }
  const read = (file: string) => {
    return readTextOrEmpty(path.join(dir, file));
  };
  return { dir, manifest: readManifest(dir), files: listSourceFiles(dir, "").sort(), read };
}

/** @throws UsageError when the package.json in `dir` is invalid */
export function dependsOnRingbench(dir: string): boolean {
  const { dependencies, devDependencies } = readManifest(dir);
  return (dependencies?.ringbench ?? devDependencies?.ringbench) !== undefined;
}

function listSourceFiles(root: string, prefix: string): string[] {
  let entries: fs.Dirent[];
  try {
    entries = fs.readdirSync(path.join(root, prefix), { withFileTypes: true });
  } catch {
    // A folder of another user, such as the volume of a container, must not stop the search.
    return [];
  }
  // The benchmarks in a submodule or another clone are those of another project.
  if (prefix !== "" && entries.some(({ name }) => name === ".git")) return [];
  return entries.flatMap((entry) => {
    if (entry.isFile()) return prefix + entry.name;
    const isSkipped = entry.name.startsWith(".") || SKIPPED_FOLDERS.includes(entry.name);
    return entry.isDirectory() && !isSkipped
      ? listSourceFiles(root, `${prefix}${entry.name}/`)
      : [];
  });
}

function readManifest(dir: string): RepositoryManifest {
  const file = path.join(dir, "package.json");
  if (!fs.existsSync(file)) return {};
  const text = readInput(file);
  try {
    return JSON.parse(text) ?? {};
  } catch (error) {
    throw new UsageError(`${file} is not valid JSON (${(error as Error).message}): fix it first`);
  }
}
