// Finds the paths by which one version would reach the files of another, and their counterparts.
// Such a path, as in `$PWD/bench.sh`, makes a gate measure one version twice and pass any change.

import fs from "node:fs";
import path from "node:path";
import type { Side } from "../round.ts";
import { type Checkout, findCheckoutRoot, isInside } from "../versions.ts";
import { expandTokens, listPathEnds, readAssignment, type Token } from "./path-search.ts";

/** A path into another version. */
export interface ForeignPath {
  /** The absolute path in the other version. */
  readonly source: string;
  /** The same place in this version. It may not exist. */
  readonly counterpart: string;
  readonly hasCounterpart: boolean;
}

/** The part of a path that exists, from the token `first` to before `end`. */
export interface FoundPath {
  readonly first: number;
  readonly end: number;
  readonly file: string;
  /** False if more follows that does not exist, such as a pattern or a file yet to be written. */
  readonly isComplete: boolean;
  /** The absolute path with the rest of its word. */
  readonly word: string;
  /** Whether it follows `>`, `>>` or `tee`. */
  readonly isOutput: boolean;
  readonly foreign: ForeignPath | undefined;
  /** The text of the tokens, with the values of their variables. */
  readonly text: string;
}

const BEFORE_OUTPUT = /(?:(?<![=-])>\s*|\btee\s+(?:-\S+\s+)*)$/;

type Location = Pick<Checkout, "dir" | "worktree">;

export class VersionPaths {
  /** The working directory of each version, without symbolic links. */
  readonly dirs: Readonly<Record<Side, string>>;
  /** For each side, the roots of all versions and its own counterparts of them, innermost first. */
  readonly #roots: Readonly<Record<Side, readonly (readonly [from: string, to: string])[]>>;

  constructor(versions: Readonly<Record<Side, Location>>) {
    const locate = ({ dir, worktree }: Location) => {
      const real = worktree ? path.resolve(dir) : fs.realpathSync(dir);
      return { dir: real, root: worktree ?? findCheckoutRoot(real) };
    };
    const base = locate(versions.base);
    const head = locate(versions.head);
    this.dirs = { base: base.dir, head: head.dir };
    const isAligned = path.relative(base.root, base.dir) === path.relative(head.root, head.dir);
    const roots = isAligned ? { base: base.root, head: head.root } : this.dirs;
    const listRoots = (side: Side, other: Side) => {
      const { worktree } = versions[side];
      const pairs: [string, string][] = [
        [roots[side], roots[side]],
        [roots[other], roots[side]],
      ];
      // The user's checkout is a third version if neither side is measured in it.
      if (worktree) pairs.push([worktree, worktree], [findCheckoutRoot(process.cwd()), worktree]);
      return pairs.sort(([a], [b]) => b.length - a.length);
    };
    this.#roots = { base: listRoots("base", "head"), head: listRoots("head", "base") };
  }

  /** Returns the folders that belong to a side. */
  listOwnRoots(side: Side): string[] {
    return this.#roots[side].filter(([from, to]) => from === to).map(([root]) => root);
  }

  /** Returns undefined if an existing path belongs to this side, or to no version. */
  findForeign(side: Side, file: string): ForeignPath | undefined {
    // A link may lead out of a version, as `bazel-bin` does, or from one version into another.
    for (const source of [this.#resolveUpToRoot(side, file), fs.realpathSync(file)]) {
      const counterpart = this.#findCounterpart(side, source);
      if (counterpart === undefined) continue;
      const hasCounterpart =
        fs.existsSync(counterpart) && !this.#findCounterpart(side, fs.realpathSync(counterpart));
      return { source, counterpart, hasCounterpart };
    }
    return undefined;
  }

  /**
   * Finds the paths in a text as a side would see them.
   *
   * @param env the values of the variables in the text
   * @param absent a file that is taken not to exist
   */
  search(side: Side, tokens: readonly Token[], env: NodeJS.ProcessEnv, absent = ""): FoundPath[] {
    const variables = { ...env };
    const found: FoundPath[] = [];
    let cwd = this.dirs[side];
    for (let first = 0; first < tokens.length; first++) {
      variables.PWD = cwd;
      const assignment = readAssignment(tokens, first, variables);
      if (assignment) variables[assignment.name] = assignment.value;
      const ends = listPathEnds(tokens, first);
      for (let end = ends.at(-1) ?? first; end > first; end--) {
        const isComplete = ends.includes(end);
        if (!isComplete && tokens[end]!.text !== "/") continue;
        const text = expandTokens(tokens.slice(first, end), variables);
        const file = this.#resolve(side, cwd, text);
        if (file === undefined || resolveLinks(file) === absent) continue;
        const before = expandTokens(tokens.slice(Math.max(0, first - 20), first), {});
        if (/(?:^|\W)cd $/.test(before)) cwd = file;
        // A plain word is more likely a subcommand than a link of the same name.
        const isPlainWord = isComplete && !/[./]/.test(text);
        const foreign = isPlainWord ? undefined : this.findForeign(side, file);
        if (foreign?.hasCounterpart && cwd === file) cwd = foreign.counterpart;
        const rest = expandTokens(tokens.slice(end, ends.at(-1)), variables);
        const isOutput = BEFORE_OUTPUT.test(before);
        found.push({ first, end, file, isComplete, word: file + rest, isOutput, foreign, text });
        first = end;
        break;
      }
    }
    return found;
  }

  /** Returns undefined unless the path exists. */
  #resolve(side: Side, cwd: string, text: string): string | undefined {
    const file = path.resolve(cwd, text);
    if (fs.existsSync(file)) return file;
    // A path such as ../repository/file returns to head, but leads nowhere from a worktree.
    if (this.listOwnRoots(side).some((root) => isInside(root, file))) return undefined;
    const fromHead = path.resolve(this.dirs.head, text);
    return fs.existsSync(fromHead) ? fromHead : undefined;
  }

  #findCounterpart(side: Side, file: string): string | undefined {
    const [from, to] = this.#roots[side].find(([root]) => isInside(root, file)) ?? [];
    return from === to ? undefined : path.join(to!, path.relative(from!, file));
  }

  /** Follows the symbolic links in a path until it has entered a version. */
  #resolveUpToRoot(side: Side, file: string): string {
    return file.split(path.sep).reduce((dir, name) => {
      const hasEntered = this.#roots[side].some(([root]) => isInside(root, dir));
      return hasEntered ? path.join(dir, name) : fs.realpathSync(path.join(dir, name));
    }, "/");
  }
}

/** Follows the symbolic links in the folders of a path, as far as these exist. */
export function resolveLinks(file: string): string {
  const dir = path.dirname(file);
  const real = fs.existsSync(dir) ? fs.realpathSync(dir) : resolveLinks(dir);
  return path.join(real, path.basename(file));
}
