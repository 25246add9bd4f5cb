// Runs git for the gate, and explains why a repository cannot be read.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { omitRepositoryVariables } from "../child.ts";
import { GateError } from "../gate-error.ts";

/** The list of the files of a large repository exceeds Node's default of 1 MiB. */
const OUTPUT_BYTES_MAX = 400e6;

/**
 * Runs git and returns its trimmed output.
 *
 * @throws GateError GATE_VERSION if git fails
 */
export function git(...args: string[]): string {
  const { out, problem } = runGit(args);
  if (problem === undefined) return out;
  throw new GateError("GATE_VERSION", `git ${args.join(" ")} failed: ${problem}`);
}

/**
 * Like `git`, but returns undefined if git fails.
 *
 * @throws GateError GATE_VERSION if git distrusts the repository, which answers no question
 */
export function tryGit(...args: string[]): string | undefined {
  const { out, problem } = runGit(args);
  return problem === undefined ? out : undefined;
}

function runGit(args: readonly string[]): { out: string; problem?: string } {
  // GIT_DIR would win over -C. In a commit hook, GIT_INDEX_FILE would make a checkout overwrite the
  // user's index. GIT_OPTIONAL_LOCKS keeps `git status` from refreshing that index (git(1)).
  const inherited = args[0] === "-C" ? omitRepositoryVariables(process.env) : process.env;
  const env = { ...inherited, GIT_INDEX_FILE: undefined, GIT_OPTIONAL_LOCKS: "0" };
  const options = { env, encoding: "utf8", maxBuffer: OUTPUT_BYTES_MAX } as const;
  const { status, error, stdout, stderr } = spawnSync("git", args, options);
  if (status === 0) return { out: stdout.trim() };
  const problem = error?.message ?? stderr.trim().replaceAll(/\s*\n\s*/g, " ");
  // Git translates the message, but not the command in it (setup.c).
  const remedy = /git config --global --add safe\.directory .*/.exec(stderr ?? "")?.[0];
  if (remedy === undefined) return { out: "", problem };
  throw new GateError(
    "GATE_VERSION",
    "git detected dubious ownership: the repository belongs to another user; if you trust it, " +
      `run: ${remedy}`,
  );
}

/** Lists the parents from the commit's header: `commit^` hides them in a shallow clone. */
export function readParents(commit: string, dir = "."): string[] {
  const [header = ""] = git("-C", dir, "cat-file", "commit", commit).split("\n\n", 1);
  return [...header.matchAll(/^parent (\S+)$/gm)].map(([, parent]) => parent!);
}

/** Whether any tracked file differs from the last commit. */
export function hasUncommittedChanges(folder: string): boolean {
  return git("-C", folder, "status", "--porcelain", "--untracked-files=no") !== "";
}

/** Whether git tracks the file, or any file in the folder. */
export function isTracked(file: string): boolean {
  const isFolder = fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() === true;
  const [dir, name] = isFolder ? [file, "."] : [path.dirname(file), path.basename(file)];
  return Boolean(tryGit("-C", dir, "--literal-pathspecs", "ls-files", "--", name));
}

export function isIgnored(file: string): boolean {
  return tryGit("-C", path.dirname(file), "check-ignore", "--quiet", file) !== undefined;
}

/** The modes by which the index marks entries that are not files (gitformat-index(5)). */
const MODES = { link: "120000", submodule: "160000" } as const;

/** Lists the symbolic links or the submodules of a checkout, with paths relative to it. */
export function listIndexEntries(
  dir: string,
  kind: keyof typeof MODES,
): { readonly file: string; readonly id: string }[] {
  return git("-C", dir, "ls-files", "--stage", "-z")
    .split("\0")
    .filter((entry) => entry.startsWith(MODES[kind]))
    .map((entry) => ({ file: entry.slice(entry.indexOf("\t") + 1), id: entry.split(" ")[1]! }));
}

/**
 * Returns advice if the clone is shallow or this is not a git repository, and undefined otherwise.
 */
export function getCloneAdvice(): string | undefined {
  const isShallow = tryGit("rev-parse", "--is-shallow-repository");
  if (isShallow === "false") return undefined;
  if (tryGit("--version") === undefined) return "git is not on the PATH, so install it";
  if (isShallow === undefined)
    return "the working directory is not in a git repository, so use a folder";
  return (
    "the clone is shallow, so fetch the full history " +
    "(`fetch-depth: 0`, or `git fetch --unshallow`)"
  );
}
