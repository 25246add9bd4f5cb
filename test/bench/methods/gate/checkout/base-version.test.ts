// Tests which version `gate ab`, the A/B performance gate, chooses as the base against which it
// compares the version under test (head), in the kinds of clone that people and CI systems make.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findBaseVersion } from "../../../../../bench/methods/gate/checkout/base-version.ts";

let dir = "";
let originalCwd = "";
/** Commit ids by commit subject. */
const commits: Record<string, string> = {};

beforeAll(() => {
  originalCwd = process.cwd();
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-base-")));
  // main:     first - second - third
  // feature:             \- slower - note
  // The commit "request" is GitHub's test merge of note into third.
  git(".", "init", "--quiet", "--initial-branch", "main", "project");
  for (const subject of ["first", "second"]) commit(subject);
  git("project", "switch", "--quiet", "--create", "feature");
  for (const subject of ["slower", "note"]) commit(subject);
  git("project", "switch", "--quiet", "main");
  commit("third");
  git("project", "switch", "--quiet", "--detach");
  git("project", "merge", "--quiet", "--no-ff", "-m", "request", "feature");
  commits.request = git("project", "rev-parse", "HEAD");
  git("project", "update-ref", "refs/pull/7/merge", "HEAD");
  git("project", "switch", "--quiet", "main");
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

function git(cloneDir: string, ...args: string[]): string {
  const identity = ["-c", "user.name=a", "-c", "user.email=a@localhost"];
  const options = { cwd: path.join(dir, cloneDir), encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("git", [...identity, ...args], options).trim();
}

function commit(subject: string): void {
  git("project", "commit", "--quiet", "--allow-empty", "-m", subject);
  commits[subject] = git("project", "rev-parse", "HEAD");
}

/** Creates a fresh clone of the project, and returns the name of its directory. */
function clone(...flags: string[]): string {
  const name = fs.mkdtempSync(path.join(dir, "clone-"));
  git(".", "clone", "--quiet", ...flags, `file://${dir}/project`, name);
  return path.basename(name);
}

interface SearchOptions {
  /** The value of `--base`. */
  readonly given?: string;
  readonly head?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/**
 * Finds the base in the given clone, and returns its commit subject and the reason it was chosen.
 */
function findBase(cloneDir: string, { given = "", head = ".", env = {} }: SearchOptions = {}) {
  process.chdir(path.join(dir, cloneDir));
  try {
    const base = findBaseVersion({ given, head, env });
    const known = Object.entries(commits).find(([, id]) => id === base?.version);
    return base && [known?.[0] ?? base.version, base.reason];
  } finally {
    process.chdir(originalCwd);
  }
}

describe("a branch is compared with its merge base with the default branch", () => {
  test("on origin, and the reason names that branch", () => {
    const name = clone("--branch", "feature");
    expect(findBase(name)).toEqual(["second", "the merge base of head and origin/main"]);
    expect(findBase(name, { given: "0".repeat(40) })?.[0]).toBe("second");
  });

  test("on a remote not named origin, or when the default branch is not named main", () => {
    const upstream = clone("--branch", "feature", "--origin", "upstream");
    expect(findBase(upstream)).toEqual(["second", "the merge base of head and upstream/main"]);
    const trunk = clone("--branch", "feature");
    git(trunk, "update-ref", "refs/remotes/origin/trunk", commits.first!);
    git(trunk, "symbolic-ref", "refs/remotes/origin/HEAD", "refs/remotes/origin/trunk");
    expect(findBase(trunk)).toEqual(["first", "the merge base of head and origin/trunk"]);
  });

  for (const branch of ["main", "master"]) {
    test(`using the local ${branch} if there is no remote`, () => {
      const name = clone();
      git(name, "remote", "remove", "origin");
      git(name, "branch", "--move", branch);
      git(name, "switch", "--quiet", "--create", "work", commits.note!);
      expect(findBase(name)).toEqual(["second", `the merge base of head and ${branch}`]);
    });
  }

  test("even when the branch is given by --head", () => {
    const name = clone();
    expect(findBase(name, { head: "origin/feature" })?.[0]).toBe("second");
    expect(() => findBase(name, { head: "v9" })).toThrow(
      '--head "v9" is neither a folder nor a commit',
    );
  });
});

test("on the default branch the base is the parent, and the first commit has none", () => {
  const name = clone();
  expect(findBase(name)).toEqual(["second", "the parent of head, because head is on origin/main"]);
  git(name, "switch", "--quiet", "--detach", commits.first!);
  expect(findBase(name)).toBeUndefined();
  const alone = clone();
  git(alone, "remote", "remove", "origin");
  git(alone, "branch", "--move", "trunk");
  expect(findBase(alone)).toEqual(["second", "the parent of head, because head is on trunk"]);
});

test("uncommitted changes on main are compared with the last commit, except in CI", () => {
  const name = clone();
  fs.writeFileSync(path.join(dir, name, "results"), "");
  expect(findBase(name)?.[0]).toBe("second");
  git(name, "add", "results");
  const reason = "the last commit on origin/main, as there are uncommitted changes";
  expect(findBase(name)).toEqual(["third", reason]);
  expect(findBase(name, { head: "HEAD" })?.[0]).toBe("second");
  expect(findBase(name, { env: { GITHUB_SHA: commits.third! } })?.[0]).toBe("second");
});

describe("a pull request on GitHub", () => {
  const createJobEnv = () => ({ GITHUB_REF: "refs/pull/7/merge", GITHUB_SHA: commits.request! });

  test("is compared with the target commit of the test merge, even if that is newer", () => {
    const name = clone();
    git(name, "fetch", "--quiet", "origin", "refs/pull/7/merge");
    git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
    const reason = "the commit that GitHub merged the pull request into";
    expect(findBase(name, { env: createJobEnv() })).toEqual(["third", reason]);
  });

  test("is compared with its merge base if its own last commit was checked out", () => {
    const name = clone("--branch", "feature");
    git(name, "update-ref", "refs/remotes/origin/release", commits.first!);
    const env = { ...createJobEnv(), GITHUB_BASE_REF: "release" };
    expect(findBase(name, { env })).toEqual(["first", "the merge base of head and origin/release"]);
  });

  test("fails with advice to fetch if the parents of its merge commit are missing", () => {
    const name = clone("--depth", "1", "--branch", "feature");
    git(name, "fetch", "--quiet", "--depth", "1", "origin", "refs/pull/7/merge");
    git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
    expect(() => findBase(name, { env: createJobEnv() })).toThrow(
      /merged .* is missing from this repository; .*fetch-depth: 0/,
    );
  });
});

/** Returns the environment variables of a GitHub job for an event with this payload. */
function createEventEnv(event: string, commit: string, payload: object): NodeJS.ProcessEnv {
  const file = path.join(fs.mkdtempSync(path.join(dir, "event-")), "event.json");
  fs.writeFileSync(file, JSON.stringify(payload));
  return { GITHUB_EVENT_NAME: event, GITHUB_SHA: commit, GITHUB_EVENT_PATH: file };
}

describe("under pull_request_target", () => {
  const createJobEnv = () => {
    const payload = { pull_request: { head: { sha: commits.note } } };
    return createEventEnv("pull_request_target", commits.third!, payload);
  };
  const expectedError = expect.objectContaining({
    code: "GATE_VERSION",
    message: expect.stringMatching(/head is neither .*; run the gate on the pull_request event/),
  });

  test("rejects the default branch, even if the pull request was fetched or with --base", () => {
    for (const name of [clone(), clone("--single-branch")]) {
      for (const given of ["", "HEAD~1"]) {
        expect(() => findBase(name, { given, env: createJobEnv() })).toThrow(expectedError);
      }
    }
  });

  test("rejects a default branch that contains the pull request and later commits", () => {
    const steps = [
      [commits.note!, "commit", "--allow-empty"],
      [commits.note!, "merge", "--no-ff", commits.third!],
      [commits.request!, "commit", "--allow-empty"],
    ];
    for (const [start, ...args] of steps) {
      const name = clone();
      git(name, "fetch", "--quiet", "origin", "refs/pull/7/merge");
      git(name, "reset", "--quiet", "--hard", start!);
      git(name, ...args, "--quiet", "-m", "later");
      const env = { ...createJobEnv(), GITHUB_SHA: git(name, "rev-parse", "HEAD") };
      expect(() => findBase(name, { env })).toThrow(expectedError);
    }
  });

  test("accepts a merge of the target branch into the pull request", () => {
    const name = clone("--branch", "feature");
    git(name, "merge", "--quiet", "-m", "update", "origin/main");
    expect(findBase(name, { env: createJobEnv() })?.[0]).toBe("third");
  });

  test("compares a pull request in another directory with its merge base", () => {
    const head = path.join(dir, clone("--branch", "feature"));
    for (const name of [clone(), clone("--single-branch")]) {
      expect(findBase(name, { head, env: createJobEnv() })).toEqual([
        "second",
        "the merge base of head and origin/main",
      ]);
    }
  });

  test("advises fetching a pull request from a directory with no shared history", () => {
    const head = path.join(dir, clone("--depth", "1", "--branch", "feature"));
    const name = clone("--single-branch");
    expect(() => findBase(name, { head, env: createJobEnv() })).toThrow(
      /the head commit \w+ is missing from this repository; fetch it/,
    );
  });

  test("rejects an earlier commit of the pull request", () => {
    expect(() => findBase(clone(), { head: commits.slower!, env: createJobEnv() })).toThrow(
      expectedError,
    );
  });

  test("accepts the head commit as the checkout, by name, or in another directory", () => {
    const feature = clone("--branch", "feature");
    expect(findBase(feature, { env: createJobEnv() })?.[0]).toBe("second");
    expect(findBase(clone(), { head: "origin/feature", env: createJobEnv() })?.[0]).toBe("second");
    const head = path.join(dir, feature);
    expect(findBase(clone(), { given: commits.first!, head, env: createJobEnv() })?.[0]).toBe(
      "first",
    );
  });

  test("accepts the merge commit, even without its parents", () => {
    for (const depth of [[], ["--depth", "1"]]) {
      const name = clone(...depth);
      git(name, "fetch", "--quiet", ...depth, "origin", "refs/pull/7/merge");
      git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
      const given = depth.length === 0 ? "" : commits.third!;
      expect(findBase(name, { given, env: createJobEnv() })?.[0]).toBe("third");
    }
  });

  test("rejects an event file that cannot be read", () => {
    const env = { ...createJobEnv(), GITHUB_EVENT_PATH: path.join(dir, "absent.json") };
    expect(() => findBase(clone(), { env })).toThrow(/GITHUB_EVENT_PATH/);
  });
});

describe("a merge group", () => {
  // The queue has put `note` on top of `slower`, which another pull request has added.
  const createJobEnv = () => {
    return createEventEnv("merge_group", commits.note!, {
      merge_group: { base_sha: commits.slower },
    });
  };

  test("is compared with its parent, which excludes the effect of earlier queue entries", () => {
    const name = clone("--branch", "feature");
    expect(findBase(name, { env: createJobEnv() })).toEqual([
      "slower",
      "the parent of the merge group",
    ]);
    expect(findBase(name, { head: "origin/main", env: createJobEnv() })?.[0]).toBe("second");
  });

  test("fails with advice to fetch its parent in a shallow clone", () => {
    const name = clone("--depth", "1", "--branch", "feature");
    expect(() => findBase(name, { env: createJobEnv() })).toThrow(
      /group, is missing from this repository; .*fetch-depth: 0/,
    );
  });
});

describe("fails instead of guessing a base", () => {
  const findBaseOrError = (name: string) => {
    try {
      return findBase(name);
    } catch (thrown) {
      return thrown;
    }
  };

  test("in a single-branch clone, or without a default branch", () => {
    const single = clone("--single-branch", "--branch", "feature");
    const named = clone("--branch", "feature");
    git(named, "remote", "remove", "origin");
    git(named, "branch", "trunk", commits.third!);
    for (const name of [single, named]) {
      const message = expect.stringMatching(/no default branch .* was found; use --base/);
      expect(findBaseOrError(name)).toMatchObject({ code: "GATE_VERSION", message });
    }
  });

  test("in a shallow clone, until the full history is fetched", () => {
    for (const flags of [[], ["--no-single-branch", "--branch", "feature"]]) {
      const message = expect.stringMatching(/is shallow, .*fetch-depth: 0.*git fetch --unshallow/);
      const name = clone("--depth", "1", ...flags);
      expect(findBaseOrError(name)).toMatchObject({ code: "GATE_VERSION", message });
      git(name, "fetch", "--quiet", "--unshallow");
      expect(findBaseOrError(name)).toEqual(["second", expect.any(String)]);
    }
  });
});

test("uses the commit or directory that --base names", () => {
  const name = clone();
  expect(findBase(name, { given: "HEAD~1" })).toEqual(["HEAD~1", "given by --base"]);
  expect(findBase(name, { given: dir })).toEqual([dir, "given by --base"]);
  expect(() => findBase(name, { given: "v9" })).toThrow(
    '--base "v9" is neither a folder nor a commit',
  );
});
