// Checks out and builds the versions that a gate compares, and runs them in separate processes.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parseResult } from "../../../reports/index.ts";
import type { Result } from "../../../reports/model/result.ts";
import { atExit } from "../../system/at-exit.ts";
import { createChildEnvironment } from "../../system/child-environment.ts";
import { DataDir, findLeftoverDataDirs } from "../../system/data-dir.ts";
import { createChildError, formatLastLines, runChild } from "./child.ts";
import { GateError } from "./gate-error.ts";
import { type RunSet, toRunSet } from "./run-set.ts";

interface CheckoutOptions {
  /** A folder, or any name of a commit that git accepts. */
  readonly given: string;
  /** Folder for worktrees. */
  readonly parent: string;
  /** Name of the side: base (the reference version) or head (the version under test). */
  readonly side: string;
  /** Receives progress messages. */
  readonly onStep: (text: string) => void;
}

/** A version to measure: an existing folder, or a commit in a temporary worktree. */
export class Checkout {
  /** The base for relative paths: the version's counterpart of this process's working directory. */
  readonly dir: string;
  /** The worktree; undefined for an existing folder. */
  readonly worktree: string | undefined;
  readonly #options: CheckoutOptions;
  readonly #cancelExitCleanup: () => void = () => {};

  /** @throws GateError GATE_VERSION when the version does not exist */
  constructor(options: CheckoutOptions) {
    const { given, side, parent, onStep } = options;
    this.#options = options;
    if (isFolder(given)) {
      this.dir = path.resolve(given);
      return;
    }
    const commit = resolveCommit(given, side);
    if (given !== commit) onStep(`${side}: ${given} is ${commit.slice(0, 10)}`);
    this.worktree = path.join(parent, side);
    this.dir = path.join(this.worktree, git("rev-parse", "--show-prefix"));
    const worktree = this.worktree;
    this.#cancelExitCleanup = atExit(() => removeWorktree(worktree));
    git("worktree", "add", "--detach", "--quiet", this.worktree, commit);
    // The current subfolder may not exist in that commit.
    fs.mkdirSync(this.dir, { recursive: true });
  }

  /**
   * @param command a shell command to run in `dir`; if undefined, a commit's npm packages are
   *        installed
   * @param env additional environment variables
   * @throws GateError GATE_RUN if the build fails
   */
  async build(
    command: string | undefined,
    signal: AbortSignal,
    env: BuildContext["env"] = {},
  ): Promise<void> {
    const context = { ...this.#options, dir: this.dir, env, signal };
    if (command !== undefined) await runBuildCommand("sh", ["-c", command], context);
    else if (this.worktree !== undefined) await installPackages({ ...context, dir: this.worktree });
  }

  close(): void {
    if (this.worktree === undefined) return;
    this.#cancelExitCleanup();
    removeWorktree(this.worktree);
  }
}

/** Removes worktrees that killed gates have left in a folder. */
export function removeDeadWorktrees(parent: string): void {
  const sides = findLeftoverDataDirs(parent).flatMap((dir) =>
    fs.readdirSync(dir).map((name) => path.join(dir, name)),
  );
  const dead = sides.filter((dir) => fs.existsSync(path.join(dir, ".git")));
  for (const dir of dead) {
    removeWorktree(dir);
    fs.rmSync(path.dirname(dir), { recursive: true, force: true });
  }
}

function removeWorktree(dir: string): void {
  fs.rmSync(dir, { recursive: true, force: true });
  spawnSync("git", ["worktree", "prune"], { stdio: "ignore" });
}

/** Runs git and returns its trimmed output. Throws if git fails. */
export function git(...args: string[]): string {
  const stdio = ["ignore", "pipe", "pipe"] as const;
  return execFileSync("git", args, { encoding: "utf8", stdio: [...stdio] }).trim();
}

/** Like `git`, but returns undefined if git fails. */
export function tryGit(...args: string[]): string | undefined {
  try {
    return git(...args);
  } catch {
    return undefined;
  }
}

/** Lists the parents from the commit's header: `commit^` hides them in a shallow clone. */
export function readParents(commit: string, dir = "."): string[] {
  const [header = ""] = git("-C", dir, "cat-file", "commit", commit).split("\n\n", 1);
  return [...header.matchAll(/^parent (\S+)$/gm)].map(([, parent]) => parent!);
}

export function isFolder(given: string): boolean {
  return fs.statSync(given, { throwIfNoEntry: false })?.isDirectory() === true;
}

/**
 * Resolves a name to a commit id. A branch that does not exist locally is looked up in `origin`.
 */
export function resolveCommit(given: string, side: string): string {
  const args = ["rev-parse", "--verify", "--quiet", "--end-of-options"];
  for (const name of [given, `origin/${given}`]) {
    const commit = tryGit(...args, `${name}^{commit}`);
    if (commit !== undefined) return commit;
  }
  const advice = getCloneAdvice() ?? "check the name, or run `git fetch`";
  throw new GateError(
    "GATE_VERSION",
    `--${side} "${given}" is neither a folder nor a commit; ${advice}`,
  );
}

/**
 * Returns advice if the clone is shallow or this is not a git repository, and undefined otherwise.
 */
export function getCloneAdvice(): string | undefined {
  const isShallow = tryGit("rev-parse", "--is-shallow-repository");
  if (isShallow === "false") return undefined;
  if (isShallow === undefined)
    return "the working directory is not in a git repository, so use a folder";
  return (
    "the clone is shallow, so fetch the full history " +
    "(`fetch-depth: 0`, or `git fetch --unshallow`)"
  );
}

interface BuildContext extends Pick<CheckoutOptions, "side" | "onStep"> {
  readonly dir: string;
  readonly env: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** Installs the packages, or links to the installed ones if the lock files are identical. */
async function installPackages(context: BuildContext): Promise<void> {
  const { dir } = context;
  const repoRoot = git("rev-parse", "--show-toplevel");
  const [versionLock, currentLock] = [dir, repoRoot].map((root) =>
    readText(path.join(root, "package-lock.json")),
  );
  if (versionLock === undefined) return;
  const installed = path.join(repoRoot, "node_modules");
  // The installed packages of a workspace are links to the source of the current checkout.
  const hasLinks = versionLock.includes('"link": true');
  if (versionLock === currentLock && !hasLinks && fs.existsSync(installed)) {
    fs.symlinkSync(installed, path.join(dir, "node_modules"), "dir");
  } else await runBuildCommand("npm", ["ci", "--no-audit", "--no-fund"], context);
}

function readText(file: string): string | undefined {
  try {
    return fs.readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}

async function runBuildCommand(
  program: string,
  args: readonly string[],
  context: BuildContext,
): Promise<void> {
  const { dir, side, signal, onStep } = context;
  const command = program === "sh" ? args.at(-1)! : [program, ...args].join(" ");
  onStep(`${side}: ${command}`);
  const env = { ...process.env, ...context.env };
  const result = await runChild(program, args, { cwd: dir, env, signal });
  if (result.code === 0 || signal.aborted) return;
  const problem = `cannot build ${side}: ${command} exited with code ${result.code}`;
  throw createChildError(problem, result, side, onStep);
}

const MAIN = `main${path.extname(import.meta.filename)}`;

export interface MeasuredRunOptions {
  /** The folder of the version, which is also the base for relative paths in the arguments. */
  readonly dir: string;
  /** Main module of the ringbench to run; the default is this one. */
  readonly program?: string | undefined;
  /** Arguments of `ringbench` without `--json`, which is added. */
  readonly args: readonly string[];
  /** Additional environment variables. */
  readonly env: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** The name of the version in errors: `base` or `head`. */
  readonly side?: string;
  /** Core to run on; the default is any. */
  readonly core?: number;
}

/**
 * Measures one run of a version in a new process, so that no state of the previous run remains.
 * Returns undefined if interrupted.
 *
 * @throws GateError GATE_RUN when the run fails, or prints no result
 */
export async function measureRun(options: MeasuredRunOptions): Promise<RunSet | undefined> {
  const result = await runVersion(options);
  return result && toRunSet(result);
}

/** Like `measureRun`, but returns the whole result. */
export async function runVersion(options: MeasuredRunOptions): Promise<Result | undefined> {
  const { dir, args, signal } = options;
  if (signal.aborted) return undefined;
  if (args[0] !== "run") return measure(options, args);
  // Every run needs a new folder, because an experiment would otherwise resume and reuse the
  // results of a previous run.
  const tempDir = new DataDir(path.join(dir, "results"));
  try {
    return await measure(options, [...args, "--out", tempDir.emptyDir("report")]);
  } finally {
    tempDir.close();
  }
}

async function measure(
  options: MeasuredRunOptions,
  args: readonly string[],
): Promise<Result | undefined> {
  const { dir, signal } = options;
  const env = { ...createChildEnvironment(), ...options.env };
  const pinArgs = options.core === undefined ? [] : ["taskset", "-c", String(options.core)];
  const program = options.program ?? path.join(import.meta.dirname, "../../cli", MAIN);
  const command = [...pinArgs, process.execPath, program, ...args, "--json"];
  const result = await runChild(command[0]!, command.slice(1), { cwd: dir, env, signal });
  if (signal.aborted) return undefined;
  if (result.code === 0) return parseResult(result.out, "the result of a run");
  const problem = `ringbench ${args.join(" ")} exited with code ${result.code} in ${dir}`;
  throw new GateError(
    "GATE_RUN",
    `${problem}: ${formatLastLines({ ...result, out: "" })}`,
    options.side,
  );
}

/** Finds the ringbench entry point of a version: in its own source tree, or in its node_modules. */
export function findRingbenchEntry(dir: string): string | undefined {
  const source = path.join(dir, "bench/cli/main.ts");
  const installed = path.join(dir, "node_modules/ringbench/dist/bench/cli/main.js");
  return [source, installed].find((file) => fs.existsSync(file));
}
