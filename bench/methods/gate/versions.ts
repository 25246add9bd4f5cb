// Checks out and builds the versions that a gate compares, and runs them in separate processes.

import { execFileSync, spawn, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parseResult } from "../../../reports/index.ts";
import { atExit } from "../../system/at-exit.ts";
import { childEnvironment } from "../../system/child-environment.ts";
import { DataDir, leftoverDataDirs } from "../../system/data-dir.ts";
import { killAtEnd } from "../../system/reaper.ts";
import { GateError } from "./gate-error.ts";
import { type RunSet, runSetOf } from "./run-set.ts";

interface CheckoutOptions {
  /** A folder, or any name of a commit that git accepts. */
  readonly given: string;
  /** Folder for worktrees. */
  readonly parent: string;
  /** Name of the side, base or head. */
  readonly side: string;
  /** Receives progress messages. */
  readonly onStep: (text: string) => void;
}

/** Number of lines per stream that are shown when a build fails. */
const LINES_TOLD = 20;

/** A version to measure: an existing folder, or a commit in a temporary worktree. */
export class Checkout {
  /** The base for relative paths: the version's counterpart of this process's working directory. */
  readonly dir: string;
  readonly #options: CheckoutOptions;
  /** The worktree; undefined for an existing folder. */
  readonly #top: string | undefined;
  readonly #forget: () => void = () => {};

  /** @throws GateError GATE_VERSION when the version does not exist */
  constructor(options: CheckoutOptions) {
    const { given, side, parent, onStep } = options;
    this.#options = options;
    if (isFolder(given)) {
      this.dir = path.resolve(given);
      return;
    }
    const commit = commitOf(given, side);
    if (given !== commit) onStep(`${side}: ${given} is ${commit.slice(0, 10)}`);
    this.#top = path.join(parent, side);
    this.dir = path.join(this.#top, git("rev-parse", "--show-prefix"));
    const top = this.#top;
    this.#forget = atExit(() => removeWorktree(top));
    git("worktree", "add", "--detach", "--quiet", this.#top, commit);
    // The current subfolder may not exist in that commit.
    fs.mkdirSync(this.dir, { recursive: true });
  }

  /**
   * @param command a shell command to run in `dir`; if undefined, a commit's npm packages are
   *        installed
   * @throws GateError GATE_RUN if the build fails
   */
  async build(command: string | undefined, signal: AbortSignal): Promise<void> {
    const building = { ...this.#options, dir: this.dir, signal };
    if (command !== undefined) await run("sh", ["-c", command], building);
    else if (this.#top !== undefined) await installPackages({ ...building, dir: this.#top });
  }

  close(): void {
    if (this.#top === undefined) return;
    this.#forget();
    removeWorktree(this.#top);
  }
}

/** Removes worktrees that killed gates have left in a folder. */
export function removeDeadWorktrees(parent: string): void {
  const sides = leftoverDataDirs(parent).flatMap((dir) =>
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
export function git(...words: string[]): string {
  const stdio = ["ignore", "pipe", "pipe"] as const;
  return execFileSync("git", words, { encoding: "utf8", stdio: [...stdio] }).trim();
}

/** Like `git`, but returns undefined if git fails. */
export function tryGit(...words: string[]): string | undefined {
  try {
    return git(...words);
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
export function commitOf(given: string, side: string): string {
  const words = ["rev-parse", "--verify", "--quiet", "--end-of-options"];
  for (const name of [given, `origin/${given}`]) {
    const commit = tryGit(...words, `${name}^{commit}`);
    if (commit !== undefined) return commit;
  }
  const cure = cloneCure() ?? "check the name, or run `git fetch`";
  throw new GateError(
    "GATE_VERSION",
    `--${side} "${given}" is neither a folder nor a commit; ${cure}`,
  );
}

/**
 * Returns advice if the clone is shallow or this is not a git repository, and undefined otherwise.
 */
export function cloneCure(): string | undefined {
  const isShallow = tryGit("rev-parse", "--is-shallow-repository");
  if (isShallow === "false") return undefined;
  if (isShallow === undefined)
    return "the working directory is not in a git repository, so use a folder";
  return (
    "the clone is shallow, so fetch the full history " +
    "(`fetch-depth: 0`, or `git fetch --unshallow`)"
  );
}

interface Building extends Pick<CheckoutOptions, "side" | "onStep"> {
  readonly dir: string;
  readonly signal: AbortSignal;
}

/** Installs the packages, or links to the installed ones if the lock files are identical. */
async function installPackages(building: Building): Promise<void> {
  const { dir } = building;
  const home = git("rev-parse", "--show-toplevel");
  const [own, here] = [dir, home].map((each) => readText(path.join(each, "package-lock.json")));
  if (own === undefined) return;
  const installed = path.join(home, "node_modules");
  if (own === here && fs.existsSync(installed)) {
    fs.symlinkSync(installed, path.join(dir, "node_modules"), "dir");
  } else await run("npm", ["ci", "--no-audit", "--no-fund"], building);
}

function readText(file: string): string | undefined {
  try {
    return fs.readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}

async function run(program: string, words: readonly string[], building: Building): Promise<void> {
  const { dir, side, signal, onStep } = building;
  const command = program === "sh" ? words.at(-1)! : [program, ...words].join(" ");
  onStep(`${side}: ${command}`);
  const ended = await runChild(program, words, { cwd: dir, signal });
  if (ended.code === 0 || signal.aborted) return;
  // Compilers write errors to one stream, and the tools that call them write to the other.
  const told = [ended.out, ended.err].map((text) => text.trim().split("\n").slice(-LINES_TOLD));
  for (const line of told.flat()) onStep(line);
  const what = `cannot build ${side}: ${command} exited with code ${ended.code}`;
  throw new GateError("GATE_RUN", `${what}: ${lastWords(ended)}`);
}

const MAIN = `main${path.extname(import.meta.filename)}`;

export interface MeasuredRunOptions {
  /** The folder of the version, which is also the base for relative paths in the arguments. */
  readonly dir: string;
  /** Main module of the ringbench to run; the default is this one. */
  readonly program?: string | undefined;
  /** Arguments of `ringbench` without `--json`, which is added. */
  readonly words: readonly string[];
  /** Additional environment variables. */
  readonly env: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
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
  const { dir, words, signal } = options;
  if (signal.aborted) return undefined;
  if (words[0] !== "run") return measure(options, words);
  // Every run needs a new folder, because an experiment would otherwise resume and reuse the
  // results of a previous run.
  const room = new DataDir(path.join(dir, "results"));
  try {
    return await measure(options, [...words, "--out", room.emptyDir("report")]);
  } finally {
    room.close();
  }
}

async function measure(
  options: MeasuredRunOptions,
  words: readonly string[],
): Promise<RunSet | undefined> {
  const { dir, signal } = options;
  const env = { ...childEnvironment(), ...options.env };
  const bound = options.core === undefined ? [] : ["taskset", "-c", String(options.core)];
  const program = options.program ?? path.join(import.meta.dirname, "../../cli", MAIN);
  const command = [...bound, process.execPath, program, ...words, "--json"];
  const ended = await runChild(command[0]!, command.slice(1), { cwd: dir, env, signal });
  if (signal.aborted) return undefined;
  if (ended.code === 0) return runSetOf(parseResult(ended.out, "the result of a run"));
  const what = `ringbench ${words.join(" ")} exited with code ${ended.code} in ${dir}`;
  throw new GateError("GATE_RUN", `${what}: ${lastWords({ ...ended, out: "" })}`);
}

/** Finds the ringbench entry point of a version: in its own source tree, or in its node_modules. */
export function programIn(dir: string): string | undefined {
  const own = path.join(dir, "bench/cli/main.ts");
  const installed = path.join(dir, "node_modules/ringbench/dist/bench/cli/main.js");
  return [own, installed].find((file) => fs.existsSync(file));
}

interface ChildOptions {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Stops the process and all its children when aborted. */
  readonly signal: AbortSignal;
}

interface Ended {
  /** The exit code, or -1 if the process could not be started or was killed by a signal. */
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a program and collects its output, until it ends or the signal aborts it. */
export async function runChild(
  program: string,
  words: readonly string[],
  { cwd, env, signal }: ChildOptions,
): Promise<Ended> {
  // A process group allows stopping the children too, which a killed shell would leave running.
  const child = spawn(program, words, { cwd, env: env ?? process.env, detached: true });
  const stop = () => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGTERM");
    } catch {
      // The process has just ended.
    }
  };
  if (signal.aborted) stop();
  signal.addEventListener("abort", stop);
  killAtEnd(child, "group");
  let [out, err] = ["", ""];
  child.stdin.end();
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    out += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    err += text;
  });
  try {
    return await new Promise((resolve) => {
      child.on("error", (error) => resolve({ code: -1, out, err: error.message }));
      child.on("close", (code) => resolve({ code: code ?? -1, out, err }));
    });
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/** The last lines of both outputs, since compilers write errors to either. */
function lastWords({ out, err }: Ended): string {
  const lines = `${out}\n${err}`.split("\n").filter((line) => line.trim() !== "");
  return lines.slice(-3).join("; ");
}
