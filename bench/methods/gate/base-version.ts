// Finds the version that a change is compared with.
//
//  1. What --base names.
//  2. For a pull request on GitHub, the commit that it was merged into for the test. In a merge
//     queue, the parent of the merge group.
//  3. On a branch, the commit where it left the default branch: that of a remote, or a local one.
//  4. On the default branch, the last commit if files differ from it, else the commit before.
//
// Anything else is an error: a wrong base would pass a slow change, or fail a good one.

import { GateError } from "./gate-error.ts";
import { checkPullRequestTarget, readMergeGroupBase } from "./github-event.ts";
import { cloneCure, commitOf, git, isFolder, readParents, tryGit } from "./versions.ts";

export interface BaseVersion {
  /** A folder, or a commit by its id or any name. */
  readonly version: string;
  /** Why it was taken, as a part of a sentence: "where head left origin/main". */
  readonly reason: string;
}

interface BaseOptions {
  /** What --base names. Empty, or the zeros that a push reports for a new branch, for none. */
  readonly given: string;
  /** What --head names; that of a folder is its own HEAD. */
  readonly head: string;
  /** The variables that GitHub sets for a job. */
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Returns undefined when head has no predecessor.
 *
 * @throws GateError GATE_VERSION when the version does not exist, a shallow clone lacks it, or
 *   nothing tells which one it is; and when head is not the pull request that a job is about.
 */
export function baseOf({ given, head, env }: BaseOptions): BaseVersion | undefined {
  checkPullRequestTarget(head, env);
  if (!/^(?:0{40}|0{64})?$/.test(given)) {
    if (!isFolder(given)) commitOf(given, "base");
    return { version: given, reason: "as --base says" };
  }
  const { tip, dir } = findTip(head);
  // In such a job GITHUB_SHA is a merge of the request into its target, and actions/checkout takes
  // it (GitHub, "Events that trigger workflows", pull_request). The event also has a `base.sha`,
  // but the target may have gone on since, and the merge then has the changes of others.
  if (tip === env.GITHUB_SHA && /^refs\/pull\/\d+\/merge$/.test(env.GITHUB_REF ?? "")) {
    return commitBefore(tip, dir, "what GitHub has merged the pull request into");
  }
  // The default branch lacks the requests ahead in the queue, and may not be the queue's target.
  if (tip === env.GITHUB_SHA && env.GITHUB_EVENT_NAME === "merge_group") {
    return requireCommit(readMergeGroupBase(env), "the parent of the merge group");
  }
  const branch = defaultBranch(env.GITHUB_BASE_REF);
  // Head's own clone may be that of a fork, so the default branch is always the one known here.
  const words = ["merge-base", tip, git("rev-parse", branch)];
  const left = tryGit(...words) ?? tryGit("-C", dir, ...words);
  const name = git("rev-parse", "--abbrev-ref", branch);
  if (left === undefined) {
    if (tryGit("cat-file", "-e", tip) === undefined) {
      const cure = `fetch it (\`git fetch ${head} HEAD\`, from a whole clone), or use --base`;
      throw unknownBase(`${tip.slice(0, 10)}, the commit of head, is not here`, cure);
    }
    throw unknownBase(`head and ${name} have no commit in common`);
  }
  // What a job changes in its checkout, such as a lock file, is not the change that it tests.
  if (left === tip && tip !== env.GITHUB_SHA && isFolder(head) && isChanged(head)) {
    return { version: tip, reason: `the last commit on ${name}, from which files here differ` };
  }
  if (left === tip) return commitBefore(tip, dir, `the commit before head, which is on ${name}`);
  return { version: left, reason: `where head left ${name}` };
}

/** Returns the commit of head, and a folder whose repository has it. */
function findTip(head: string): { readonly tip: string; readonly dir: string } {
  if (!isFolder(head)) return { tip: commitOf(head, "head"), dir: "." };
  const here = commitOf("HEAD", "base");
  const own = tryGit("-C", head, "rev-parse", "--verify", "--quiet", "HEAD");
  // A folder outside of any repository is taken for a build of this checkout.
  return own === undefined ? { tip: here, dir: "." } : { tip: own, dir: head };
}

/** Whether files that git knows differ from the last commit. */
function isChanged(folder: string): boolean {
  return git("-C", folder, "status", "--porcelain", "--untracked-files=no") !== "";
}

/** @throws GateError GATE_VERSION when a shallow clone lacks it. */
function commitBefore(commit: string, dir: string, reason: string): BaseVersion | undefined {
  const [version] = readParents(commit, dir);
  return version === undefined ? undefined : requireCommit(version, reason);
}

/** @throws GateError GATE_VERSION when the clone lacks the commit. */
function requireCommit(version: string, reason: string): BaseVersion {
  if (tryGit("cat-file", "-e", version) !== undefined) return { version, reason };
  throw unknownBase(`${version.slice(0, 10)}, ${reason}, is not here`);
}

/**
 * Returns the full name of the branch that changes go into.
 *
 * @param target name of that branch, if a job on GitHub says it
 */
function defaultBranch(target: string | undefined): string {
  const remotes = git("remote").split("\n").filter(Boolean);
  const others = remotes.filter((name) => name !== "origin");
  const names = target ? [target, "HEAD", "main", "master"] : ["HEAD", "main", "master"];
  const known = [
    ...["origin", ...others].flatMap((remote) => names.map((name) => `remotes/${remote}/${name}`)),
    ...["heads/main", "heads/master"],
  ].map((name) => `refs/${name}`);
  const found = known.find((name) => tryGit("rev-parse", "--verify", "--quiet", name));
  if (found !== undefined) return found;
  const [only, ...more] = git("for-each-ref", "--format=%(refname)", "refs/heads").split("\n");
  if (only && more.length === 0 && remotes.length === 0) return only;
  throw unknownBase("no branch here is known to be the default one, as main or master would be");
}

function unknownBase(what: string, ownCure?: string): GateError {
  const byName = "name it by --base, as FETCH_HEAD after `git fetch origin BRANCH`";
  const cure = ownCure ?? cloneCure() ?? byName;
  return new GateError("GATE_VERSION", `nothing tells what to compare with: ${what}; ${cure}`);
}
