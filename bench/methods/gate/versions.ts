// Checks out and builds the versions that a gate compares, and runs them in separate processes.

import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { findWrongWork } from "../../../reports/analysis/validity.ts";
import { parseResult } from "../../../reports/index.ts";
import type { Result } from "../../../reports/model/result.ts";
import { createRedactor } from "../../../reports/redaction/redactor.ts";
import { DataDir, isRunning } from "../../system/data-dir.ts";
import { tryRead } from "../../system/files.ts";
import { GATE_VARIABLE, type GateOrder } from "../../system/gate-link.ts";
import { atExit } from "../../system/process/at-exit.ts";
import { createChildEnvironment } from "../../system/process/child-environment.ts";
import { tryRemove } from "../../system/process/resources.ts";
import { describeSurroundings } from "../../system/redaction.ts";
import { getCloneAdvice, git, isTracked, tryGit } from "./checkout/git.ts";
import { checkOutSubmodules } from "./checkout/submodules.ts";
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
  /** The commit that `create` has yet to check out. */
  #pendingCommit: string | undefined;
  #cancelExitCleanup: (() => void) | undefined;

  /** @throws GateError GATE_VERSION when the version does not exist */
  constructor(options: CheckoutOptions) {
    const { given, side, parent, onStep } = options;
    this.#options = options;
    if (isFolder(given)) {
      this.dir = path.resolve(given);
      return;
    }
    const commit = resolveCommit(given, side);
    const hint = isDirectory(given) ? `; for the folder of that name, write ./${given}` : "";
    if (given !== commit) onStep(`${side}: ${given} is ${commit.slice(0, 10)}${hint}`);
    this.#pendingCommit = commit;
    this.worktree = path.join(fs.realpathSync(parent), side);
    this.dir = path.join(this.worktree, git("rev-parse", "--show-prefix"));
  }

  /**
   * Checks out the commit with its submodules, unless that is done.
   *
   * @throws GateError GATE_VERSION if the commit of a submodule cannot be obtained
   */
  async create(signal: AbortSignal): Promise<void> {
    const worktree = this.worktree;
    const commit = this.#pendingCommit;
    if (worktree === undefined || commit === undefined) return;
    this.#pendingCommit = undefined;
    removeDeadWorktrees();
    this.#cancelExitCleanup = atExit(() => removeWorktree(worktree));
    git("worktree", "add", "--detach", "--quiet", worktree, commit);
    await checkOutSubmodules(worktree, { ...this.#options, signal });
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
    await this.create(signal);
    const context = { ...this.#options, dir: this.dir, env, signal };
    if (command !== undefined) await runBuildCommand("sh", ["-c", command], context);
    else if (this.worktree !== undefined) await installPackages({ ...context, dir: this.worktree });
  }

  close(): void {
    if (this.worktree === undefined || this.#cancelExitCleanup === undefined) return;
    this.#cancelExitCleanup();
    removeWorktree(this.worktree);
  }
}

/** The path of a gate's worktree, whose parent is a DataDir, with the id of the gate's process. */
const OWN_WORKTREE = /^worktree (.*\/ringbench-data-(\d+)-\w{6}\/(?:base|head))$/gm;

/** Removes the worktrees of killed gates. The reaper removes their files, but does not tell git. */
function removeDeadWorktrees(): void {
  for (const [, dir = "", pid] of git("worktree", "list", "--porcelain").matchAll(OWN_WORKTREE)) {
    if (fs.existsSync(dir) && isRunning(Number(pid))) continue;
    // The files may belong to another user, and are not in this gate's way.
    if (tryRemove({ kind: "folder", path: path.dirname(dir), parents: [] })) removeWorktree(dir);
  }
}

/**
 * `git worktree prune` is no option: it also deletes the index and HEAD of the user's worktrees
 * that are out of sight, as on an unmounted disk. The second --force overrides the lock that an
 * interrupted `git worktree add` leaves (git-worktree(1)).
 */
function removeWorktree(dir: string): void {
  fs.rmSync(dir, { recursive: true, force: true });
  tryGit("worktree", "remove", "--force", "--force", dir);
}

/**
 * Whether a version names a folder. If a commit has the same name, it is meant unless the folder is
 * a checkout of that commit, because a tracked folder is only a part of the current version.
 *
 * @throws GateError GATE_VERSION if either could be meant
 */
export function isFolder(given: string): boolean {
  if (!isDirectory(given)) return false;
  const commit = isPath(given) ? undefined : findCommit(given);
  if (commit === undefined) return true;
  if (isCheckoutRoot(given)) {
    if (tryGit("-C", given, "rev-parse", "HEAD") === commit) return true;
  } else if (isTracked(given)) return false;
  throw new GateError(
    "GATE_VERSION",
    `"${given}" is both a folder and a commit; write ./${given} for the folder, or ${given}~0 ` +
      "for the commit",
  );
}

/** Whether a name can only be a path. No ref has such a name (git-check-ref-format(1)). */
export function isPath(given: string): boolean {
  return /^[./]|\/\.|\/$/.test(given);
}

function isDirectory(file: string): boolean {
  return fs.existsSync(file) && fs.statSync(file).isDirectory();
}

export function isCheckoutRoot(dir: string): boolean {
  return fs.existsSync(path.join(dir, ".git"));
}

/** Returns the root of the checkout that contains a folder, or else the folder. Needs no git. */
export function findCheckoutRoot(dir: string): string {
  for (let root = dir; root !== path.dirname(root); root = path.dirname(root)) {
    if (isCheckoutRoot(root)) return root;
  }
  return dir;
}

/** Whether a path is a folder or lies below it. Both must be absolute and normalised. */
export function isInside(dir: string, file: string): boolean {
  return path.join(file, "/").startsWith(path.join(dir, "/"));
}

/** A branch that does not exist locally is looked up in `origin`. */
function findCommit(given: string): string | undefined {
  const args = ["rev-parse", "--verify", "--quiet", "--end-of-options"];
  return tryGit(...args, `${given}^{commit}`) ?? tryGit(...args, `origin/${given}^{commit}`);
}

/** Resolves a name to a commit id. */
export function resolveCommit(given: string, side: string): string {
  const commit = findCommit(given);
  if (commit !== undefined) return commit;
  const advice = getCloneAdvice() ?? "check the name, or run `git fetch`";
  throw new GateError(
    "GATE_VERSION",
    `--${side} "${given}" is neither a folder nor a commit; ${advice}`,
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
  return tryRead(() => fs.readFileSync(file, "utf8"));
}

async function runBuildCommand(
  program: string,
  args: readonly string[],
  context: BuildContext,
): Promise<void> {
  const { dir, side, signal, onStep } = context;
  const command = program === "sh" ? args.at(-1)! : [program, ...args].join(" ");
  // `--build true` is how a script says that there is nothing to build.
  if (command !== "true") onStep(`${side}: ${command}`);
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
  /** Whether an earlier run has checked the engines of this version. */
  readonly isChecked?: boolean;
  /** Receives the process, to grant it slices of time. */
  readonly onSpawn?: (child: ChildProcess) => void;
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
  const { dir, signal, onSpawn, isChecked = false } = options;
  const order: GateOrder = { pid: process.pid, isChecked };
  const env = {
    ...createChildEnvironment(),
    ...options.env,
    [GATE_VARIABLE]: JSON.stringify(order),
  };
  const pinArgs = options.core === undefined ? [] : ["taskset", "-c", String(options.core)];
  const program = options.program ?? path.join(import.meta.dirname, "../../cli", MAIN);
  const command = [...pinArgs, process.execPath, program, ...args, "--json"];
  const result = await runChild(command[0]!, command.slice(1), { cwd: dir, env, signal, onSpawn });
  if (signal.aborted) return undefined;
  // Node also exits with 1 after a crash, but then there is no result.
  if (result.code === 0 || (result.code === 1 && /^\{.*\}$/s.test(result.out.trim()))) {
    const printed = parseResult(result.out, "the result of a run");
    // A version with the ringbench of a7e8d315 prints its secrets and full paths.
    // The paths in profiles stay, because they identify the functions of both versions.
    const { explanations, ...rest } = printed;
    const redacted = createRedactor(rest, describeSurroundings(dir))(rest);
    const measured = { ...redacted, ...(explanations && { explanations }) };
    if (result.code === 0 || measured.rows.some(findWrongWork)) return measured;
  }
  const problem = `ringbench ${args.join(" ")} exited with code ${result.code} in ${dir}`;
  throw new GateError(
    "GATE_RUN",
    `${problem}: ${formatLastLines({ ...result, out: "" })}`,
    options.side,
  );
}

/**
 * @param dirs the folder of each version, by the name of its side
 * @throws GateError GATE_VERSION if each has its own ringbench, and one cannot alternate in slices
 */
export function refuseFormerReleases(dirs: Readonly<Record<string, string>>): void {
  const programs = Object.values(dirs).map(findRingbenchEntry);
  if (!programs.every((program) => program !== undefined)) return;
  const hasSlices = (program: string) =>
    fs.existsSync(path.join(program, `../../system/gate-link${path.extname(program)}`));
  const side = Object.keys(dirs).find((_, i) => !hasSlices(programs[i]!));
  if (side === undefined) return;
  throw new GateError(
    "GATE_VERSION",
    `${side} has a release of ringbench before a7e8d31, which measured differently; merge the ` +
      `upgrade of ringbench on its own first, or name a later version with --${side}`,
  );
}

/** Finds the ringbench entry point of a version: in its own source tree, or in its node_modules. */
export function findRingbenchEntry(dir: string): string | undefined {
  const source = path.join(dir, "bench/cli/main.ts");
  const installed = path.join(dir, "node_modules/ringbench/dist/bench/cli/main.js");
  return [source, installed].find((file) => fs.existsSync(file));
}
