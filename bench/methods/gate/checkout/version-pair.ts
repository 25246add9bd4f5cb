// Prepares the two versions of a gate so that each one is built and run with its own files.
//
// A path into another version is replaced by its counterpart: in the build, the benchmark, the
// environment and the links of a worktree. A path without a counterpart stays, since it may be
// data, a tool, or a script that measures its working directory. pair-command.ts and
// pair-modules.ts check that such a path does not hold the measured code.

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { quoteShellArg } from "../../../../reports/format.ts";
import { SIDES, type Side } from "../round.ts";
import { type Checkout, findCheckoutRoot, isInside } from "../versions.ts";
import { hasUncommittedChanges, isTracked, listIndexEntries, tryGit } from "./git.ts";
import { replaceTokens, splitPlainText, splitShellText } from "./path-search.ts";
import { type ForeignPath, type FoundPath, VersionPaths } from "./version-paths.ts";

export type Environment = Readonly<Record<string, string>>;

type FixedCause = "named" | "overwritten";

export interface PairOptions {
  readonly build?: string;
  /** The variables of --base-env and --head-env. */
  readonly env: Readonly<Record<Side, Environment>>;
  readonly signal: AbortSignal;
  readonly warn: (line: string) => void;
}

/** These inherited variables describe the user or the way to ringbench, and not a version. */
const KEPT_VARIABLES = /^(?:HOME|TMPDIR|_|(?:GIT|XDG|RINGBENCH|npm)_.*)$/;
/** Programs load their libraries from the folders in these variables. */
const LIBRARY_VARIABLES = /^(?:(?:DY)?LD_LIBRARY_|PYTHON|CLASS|NODE_)PATH$/;
/** Shells and npm set these, so the user need not hear of them. */
const IMPLICIT_VARIABLES = ["PWD", "OLDPWD", "INIT_CWD"];

export class VersionPair {
  readonly checkouts: Readonly<Record<Side, Checkout>>;
  readonly paths: VersionPaths;
  readonly options: PairOptions;
  /** For each side, the paths without a counterpart that might hold the measured code. */
  readonly borrowed = { base: new Set<string>(), head: new Set<string>() };
  /** The borrowed paths that the gate cannot replace: a script names them, or both builds write. */
  readonly fixed = new Map<string, FixedCause>();
  readonly #notes = new Set<string>();
  readonly #warnings = new Set<string>();
  /** The files that the build and the variables named before any build, and their stamps. */
  readonly #buildInputs: ReadonlyMap<string, string | undefined>;

  constructor(checkouts: Readonly<Record<Side, Checkout>>, options: PairOptions) {
    this.checkouts = checkouts;
    this.options = options;
    this.paths = new VersionPaths(checkouts);
    const files = SIDES.flatMap((side) => [
      ...this.searchCommand(side, options.build ?? ""),
      ...Object.values(options.env[side]).flatMap((text) => this.searchText(side, text)),
    ]);
    const sources = files.flatMap(({ foreign }) => foreign?.source ?? []);
    this.#buildInputs = new Map(sources.map((file) => [file, readStamp(file)]));
  }

  /** The notes on the versions, which belong in every report of the gate. */
  get notes(): string[] {
    return [...this.#notes];
  }

  get hasSameEnvironment(): boolean {
    return isDeepStrictEqual(this.options.env.base, this.options.env.head);
  }

  /**
   * Whether the variables tell the versions apart, so that one program may measure both: the code
   * is the same, or a variable leads to other files. Any other variable may be a mere label.
   */
  get comparesVariables(): boolean {
    if (this.hasSameEnvironment) return false;
    const [base, head] = SIDES.map((side) => {
      const found = Object.values(this.options.env[side]).flatMap((t) => this.searchText(side, t));
      // A plain word may be the name of a folder by chance.
      const paths = found.filter(({ text, isComplete }) => isComplete && /[./]/.test(text));
      return JSON.stringify(paths.map(({ text }) => text).sort());
    });
    return base !== head || this.paths.dirs.base === this.paths.dirs.head || this.#isSameCommit();
  }

  searchCommand(side: Side, command: string, absent?: string): FoundPath[] {
    const env = { ...process.env, ...this.options.env[side] };
    return this.paths.search(side, splitShellText(command), env, absent);
  }

  searchText(side: Side, text: string): FoundPath[] {
    return this.paths.search(side, splitPlainText(text), {});
  }

  /** @param toolEnv variables that the user's own override */
  async build(side: Side, toolEnv: Environment = {}): Promise<void> {
    const { build, signal } = this.options;
    const checkout = this.checkouts[side];
    await checkout.create(signal);
    this.#redirectLinks(side);
    // An output has no counterpart yet, and this build must not overwrite the other version's.
    const choose = (foreign: ForeignPath) =>
      foreign.hasCounterpart || !this.#isBuildInput(foreign.source)
        ? this.useCounterpart(side, foreign)
        : this.#useSource(side, foreign);
    const replacements = this.searchCommand(side, build ?? "").flatMap(({ foreign, ...span }) =>
      foreign ? { ...span, text: quoteShellArg(choose(foreign)) } : [],
    );
    const command = build && replaceTokens(build, splitShellText(build), replacements);
    const env = {
      ...this.#redirectInherited(side),
      ...toolEnv,
      ...this.#redirectGiven(side, choose),
    };
    await checkout.build(command, signal, env);
    this.#redirectLinks(side);
  }

  /** Returns the variables for the runs of a side, which must be built. */
  createEnvironment(side: Side, toolEnv: Environment = {}): Environment {
    const given = this.#redirectGiven(side, (foreign) => this.choose(side, foreign));
    const inherited = this.#redirectInherited(side, this.borrowed[side]);
    return { ...inherited, ...toolEnv, ...given };
  }

  /** Returns the path that a side, which must be built, uses in place of a foreign one. */
  choose(side: Side, foreign: ForeignPath): string {
    if (foreign.hasCounterpart) return this.useCounterpart(side, foreign);
    this.borrowed[side].add(foreign.source);
    return this.#useSource(side, foreign);
  }

  /** Records a path that might hold the measured code, and that does not belong to the side. */
  borrow(side: Side, file: string, cause: FixedCause, note: string): void {
    if (!this.fixed.has(file)) this.fixed.set(file, cause);
    this.borrowed[side].add(file);
    this.#addNote(note);
  }

  useCounterpart(side: Side, { source, counterpart }: ForeignPath): string {
    const own = path.relative(this.paths.dirs[side], counterpart) || "folder";
    this.#addNote(`${side} uses its own ${own} in place of ${source}, which is in another version`);
    return counterpart;
  }

  /** Says so if the versions may be the same. That is no error: it shows the noise of a machine. */
  noteIfIdentical(): void {
    const { base, head } = this.paths.dirs;
    if (base !== head && isInside(head, base) && isInside(findCheckoutRoot(base), head)) {
      this.#addNote("base is a folder of head, so a tool that looks for the root may measure head");
    }
    if (!this.hasSameEnvironment) return;
    if (base === head) this.#addNote("base and head are one folder, which is compared with itself");
    else if (this.#isSameCommit()) {
      this.#addNote("base and head are the same commit, and no tracked file differs");
    }
  }

  #isSameCommit(): boolean {
    if (!this.checkouts.base.worktree) return false;
    const dirs = Object.values(this.paths.dirs);
    const [base, head] = dirs.map((dir) => tryGit("-C", dir, "rev-parse", "HEAD", "--show-prefix"));
    return base === head && !hasUncommittedChanges(this.paths.dirs.head);
  }

  #useSource(side: Side, { source }: ForeignPath): string {
    this.#addNote(`both versions use ${source}, because ${side} has no such file of its own`);
    return source;
  }

  #isBuildInput(file: string): boolean {
    const stamp = this.#buildInputs.get(file);
    return (stamp !== undefined && stamp === readStamp(file)) || isTracked(file);
  }

  #redirectGiven(side: Side, choose: (foreign: ForeignPath) => string): Environment {
    const entries = Object.entries(this.options.env[side]).map(([name, value]) => [
      name,
      this.#redirectText(side, value, ({ foreign }) => foreign && choose(foreign)),
    ]);
    return Object.fromEntries(entries);
  }

  /** Returns the inherited variables that must change, such as GITHUB_WORKSPACE. */
  #redirectInherited(side: Side, borrowed?: Set<string>): Environment {
    const changed: Record<string, string> = {};
    for (const [name, value = ""] of Object.entries(process.env)) {
      if (!value.includes("/") || KEPT_VARIABLES.test(name)) continue;
      const text = this.#redirectText(side, value, ({ foreign, isComplete }) => {
        if (foreign === undefined || !isComplete) return undefined;
        if (foreign.hasCounterpart) return foreign.counterpart;
        // A folder without a counterpart is typically a cache or a toolchain.
        if (readStamp(foreign.source) !== undefined || LIBRARY_VARIABLES.test(name))
          borrowed?.add(foreign.source);
        return undefined;
      });
      if (text !== value) changed[name] = text;
    }
    const names = Object.keys(changed).filter((name) => !IMPLICIT_VARIABLES.includes(name));
    if (names.length > 0) this.#warnOnce(`${side} has its own folder in ${names.join(", ")}`);
    return changed;
  }

  #redirectText(side: Side, text: string, choose: (found: FoundPath) => string | undefined) {
    const replacements = this.searchText(side, text).flatMap((found) => {
      const chosen = choose(found);
      return chosen === undefined ? [] : { ...found, text: chosen };
    });
    return replaceTokens(text, splitPlainText(text), replacements);
  }

  /** A committed link may hold an absolute path. Only a worktree is the gate's to change. */
  #redirectLinks(side: Side): void {
    const { worktree } = this.checkouts[side];
    if (worktree === undefined) return;
    for (const { file } of listIndexEntries(worktree, "link")) {
      const link = path.join(worktree, file);
      const foreign = fs.existsSync(link) ? this.paths.findForeign(side, link) : undefined;
      if (!foreign?.hasCounterpart) continue;
      fs.unlinkSync(link);
      fs.symlinkSync(this.useCounterpart(side, foreign), link);
    }
  }

  #addNote(note: string): void {
    this.#notes.add(note);
    this.#warnOnce(note);
  }

  #warnOnce(line: string): void {
    if (!this.#warnings.has(line)) this.options.warn(line);
    this.#warnings.add(line);
  }
}

/** Returns a text that changes when a regular file is written, or undefined for anything else. */
export function readStamp(file: string): string | undefined {
  const stats = fs.existsSync(file) ? fs.statSync(file, { bigint: true }) : undefined;
  return stats?.isFile() ? `${stats.ino} ${stats.ctimeNs}` : undefined;
}

/** Returns a function that lists those of the files that have been written since this call. */
export function watchFiles(files: readonly string[]): () => string[] {
  const stamps = files.map(readStamp);
  return () => files.filter((file, index) => readStamp(file) !== stamps[index]);
}
