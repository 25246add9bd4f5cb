// Finds the base version that a change ("head", the version under test) is compared with. The first
// rule that applies wins:
//
//  1. The version given by --base.
//  2. For a GitHub pull request, the commit that GitHub merged it into for the test run. In a merge
//     queue, the parent of the merge group.
//  3. On a branch, its merge base with the default branch (of a remote, or else the local one).
//  4. On the default branch, the last commit if there are uncommitted changes, or else its parent.
//
// Any other case is an error, because a wrong base could pass a slow change or fail a good one.

import fs from "node:fs";
import { GateError } from "../gate-error.ts";
import { isCheckoutRoot, isFolder, isInside, isPath, resolveCommit } from "../versions.ts";
import {
  getCloneAdvice,
  git,
  hasUncommittedChanges,
  isTracked,
  readParents,
  tryGit,
} from "./git.ts";
import { checkPullRequestTarget, readMergeGroupBase } from "./github-event.ts";

export interface BaseVersion {
  /** A folder, a commit id or any other git revision. */
  readonly version: string;
  /**
   * Why this version was chosen, as a sentence fragment: "the merge base of head and origin/main".
   */
  readonly reason: string;
}

interface BaseOptions {
  /**
   * The value of --base. An empty string, or the all-zero id that GitHub reports for the push of a
   * new branch, means that no base was given.
   */
  readonly given: string;
  /** The value of --head. For a folder, the commit is the HEAD of that folder's repository. */
  readonly head: string;
  /** The environment variables that GitHub sets for a job. */
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Returns the base version, or undefined if head has no parent commit.
 *
 * @throws GateError GATE_VERSION if the version does not exist, is missing from a shallow clone or
 *         cannot be determined, and if head is not the pull request that triggered the job.
 */
export function findBaseVersion({ given, head, env }: BaseOptions): BaseVersion | undefined {
  checkPullRequestTarget(head, env);
  if (!/^(?:0{40}|0{64})?$/.test(given)) {
    if (isFolder(given)) checkBaseFolder(given, head);
    else resolveCommit(given, "base");
    return { version: given, reason: "given by --base" };
  }
  const { tip, dir } = findTip(head);
  // In a pull request job, GITHUB_SHA is a merge of the request into its target branch, and
  // actions/checkout checks out that merge (GitHub, "Events that trigger workflows", pull_request).
  // The event's `base.sha` is not used: the target may have advanced since then, in which case the
  // merge also contains other people's changes.
  if (tip === env.GITHUB_SHA && /^refs\/pull\/\d+\/merge$/.test(env.GITHUB_REF ?? "")) {
    return findParentCommit(tip, dir, "the commit that GitHub merged the pull request into");
  }
  // The default branch would be the wrong base: it does not contain the requests ahead in the
  // queue, and it may not be the queue's target.
  if (tip === env.GITHUB_SHA && env.GITHUB_EVENT_NAME === "merge_group") {
    return requireCommit(readMergeGroupBase(env), "the parent of the merge group");
  }
  const branch = findDefaultBranch(env.GITHUB_BASE_REF);
  // The repository of head may be a clone of a fork, so the default branch is always resolved in
  // the current repository.
  const args = ["merge-base", tip, git("rev-parse", branch)];
  const mergeBase = tryGit(...args) ?? tryGit("-C", dir, ...args);
  const name = git("rev-parse", "--abbrev-ref", branch);
  if (mergeBase === undefined) {
    if (tryGit("cat-file", "-e", tip) === undefined) {
      const advice = `fetch it (\`git fetch ${head} HEAD\`, from a full clone), or use --base`;
      throw createUnknownBaseError(
        `the head commit ${tip.slice(0, 10)} is missing from this repository`,
        advice,
      );
    }
    throw createUnknownBaseError(`the head commit and ${name} have no commit in common`);
  }
  // Files that a CI job modifies in its checkout, such as a lock file, are not the change under
  // test.
  if (
    mergeBase === tip &&
    tip !== env.GITHUB_SHA &&
    isFolder(head) &&
    hasUncommittedChanges(head)
  ) {
    return { version: tip, reason: `the last commit on ${name}, as there are uncommitted changes` };
  }
  if (mergeBase === tip)
    return findParentCommit(tip, dir, `the parent of head, because head is on ${name}`);
  return { version: mergeBase, reason: `the merge base of head and ${name}` };
}

/** A CI job often has not fetched the branch, and a folder of head may have the same name. */
function checkBaseFolder(given: string, head: string): void {
  if (isPath(given) || !isFolder(head) || isCheckoutRoot(given) || !isTracked(given)) return;
  if (!isInside(fs.realpathSync(head), fs.realpathSync(given))) return;
  throw new GateError(
    "GATE_VERSION",
    `--base "${given}" is no commit here, but a folder of head; fetch that branch, or write ` +
      `./${given} if you mean the folder`,
  );
}

/** Returns the head commit, and a folder whose repository contains it. */
function findTip(head: string): { readonly tip: string; readonly dir: string } {
  if (!isFolder(head)) return { tip: resolveCommit(head, "head"), dir: "." };
  const currentCommit = resolveCommit("HEAD", "base");
  const folderCommit = tryGit("-C", head, "rev-parse", "--verify", "--quiet", "HEAD");
  // A folder outside any repository is assumed to be a build of the current checkout.
  return folderCommit === undefined
    ? { tip: currentCommit, dir: "." }
    : { tip: folderCommit, dir: head };
}

/** @throws GateError GATE_VERSION if the parent commit is missing from a shallow clone. */
function findParentCommit(commit: string, dir: string, reason: string): BaseVersion | undefined {
  const [version] = readParents(commit, dir);
  return version === undefined ? undefined : requireCommit(version, reason);
}

/** @throws GateError GATE_VERSION if the commit is missing from the clone. */
function requireCommit(version: string, reason: string): BaseVersion {
  if (tryGit("cat-file", "-e", version) !== undefined) return { version, reason };
  throw createUnknownBaseError(
    `${version.slice(0, 10)}, ${reason}, is missing from this repository`,
  );
}

/**
 * Returns the full ref name of the branch that changes are merged into.
 *
 * @param target the name of that branch, if a GitHub job provides it
 */
function findDefaultBranch(target: string | undefined): string {
  const remotes = git("remote").split("\n").filter(Boolean);
  const otherRemotes = remotes.filter((name) => name !== "origin");
  const names = target ? [target, "HEAD", "main", "master"] : ["HEAD", "main", "master"];
  const candidates = [
    ...["origin", ...otherRemotes].flatMap((remote) =>
      names.map((name) => `remotes/${remote}/${name}`),
    ),
    ...["heads/main", "heads/master"],
  ].map((name) => `refs/${name}`);
  const found = candidates.find((name) => tryGit("rev-parse", "--verify", "--quiet", name));
  if (found !== undefined) return found;
  const [only, ...more] = git("for-each-ref", "--format=%(refname)", "refs/heads").split("\n");
  if (only && more.length === 0 && remotes.length === 0) return only;
  throw createUnknownBaseError("no default branch (such as main or master) was found");
}

function createUnknownBaseError(problem: string, specificAdvice?: string): GateError {
  const defaultAdvice = "use --base, for example --base FETCH_HEAD after `git fetch origin BRANCH`";
  const advice = specificAdvice ?? getCloneAdvice() ?? defaultAdvice;
  return new GateError("GATE_VERSION", `cannot determine the base version: ${problem}; ${advice}`);
}
