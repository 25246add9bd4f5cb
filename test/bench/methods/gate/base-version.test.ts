// Which version `gate ab` compares with, in clones as people and CI systems make them.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findBaseVersion } from "../../../../bench/methods/gate/base-version.ts";

let dir = "";
let home = "";
/** Commits by their subjects. */
const commits: Record<string, string> = {};

beforeAll(() => {
  home = process.cwd();
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-base-")));
  // main:     first - second - third
  // feature:             \- slower - note, which request merges into third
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

function git(where: string, ...words: string[]): string {
  const who = ["-c", "user.name=a", "-c", "user.email=a@localhost"];
  const options = { cwd: path.join(dir, where), encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("git", [...who, ...words], options).trim();
}

function commit(subject: string): void {
  git("project", "commit", "--quiet", "--allow-empty", "-m", subject);
  commits[subject] = git("project", "rev-parse", "HEAD");
}

/** A clone of its own for each test. */
function clone(...flags: string[]): string {
  const name = fs.mkdtempSync(path.join(dir, "clone-"));
  git(".", "clone", "--quiet", ...flags, `file://${dir}/project`, name);
  return path.basename(name);
}

interface Where {
  readonly given?: string;
  readonly head?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** The subject of the base, and the reason. */
function found(where: string, { given = "", head = ".", env = {} }: Where = {}) {
  process.chdir(path.join(dir, where));
  try {
    const base = findBaseVersion({ given, head, env });
    const known = Object.entries(commits).find(([, id]) => id === base?.version);
    return base && [known?.[0] ?? base.version, base.reason];
  } finally {
    process.chdir(home);
  }
}

describe("a branch is compared with the commit where it left the default one", () => {
  test("of origin, whose name is told", () => {
    const name = clone("--branch", "feature");
    expect(found(name)).toEqual(["second", "where head left origin/main"]);
    expect(found(name, { given: "0".repeat(40) })?.[0]).toBe("second");
  });

  test("of a remote with another name, or an origin whose default branch has one", () => {
    const upstream = clone("--branch", "feature", "--origin", "upstream");
    expect(found(upstream)).toEqual(["second", "where head left upstream/main"]);
    const trunk = clone("--branch", "feature");
    git(trunk, "update-ref", "refs/remotes/origin/trunk", commits.first!);
    git(trunk, "symbolic-ref", "refs/remotes/origin/HEAD", "refs/remotes/origin/trunk");
    expect(found(trunk)).toEqual(["first", "where head left origin/trunk"]);
  });

  for (const branch of ["main", "master"]) {
    test(`of the local ${branch}, without a remote`, () => {
      const name = clone();
      git(name, "remote", "remove", "origin");
      git(name, "branch", "--move", branch);
      git(name, "switch", "--quiet", "--create", "work", commits.note!);
      expect(found(name)).toEqual(["second", `where head left ${branch}`]);
    });
  }

  test("also when --head names it", () => {
    const name = clone();
    expect(found(name, { head: "origin/feature" })?.[0]).toBe("second");
    expect(() => found(name, { head: "v9" })).toThrow('--head "v9" is no folder and no commit');
  });
});

test("the default branch is compared with the commit before, its first one with nothing", () => {
  const name = clone();
  expect(found(name)).toEqual(["second", "the commit before head, which is on origin/main"]);
  git(name, "switch", "--quiet", "--detach", commits.first!);
  expect(found(name)).toBeUndefined();
  const alone = clone();
  git(alone, "remote", "remove", "origin");
  git(alone, "branch", "--move", "trunk");
  expect(found(alone)).toEqual(["second", "the commit before head, which is on trunk"]);
});

test("changes on the default branch are compared with the last commit, except in a job", () => {
  const name = clone();
  fs.writeFileSync(path.join(dir, name, "results"), "");
  expect(found(name)?.[0]).toBe("second");
  git(name, "add", "results");
  const reason = "the last commit on origin/main, from which files here differ";
  expect(found(name)).toEqual(["third", reason]);
  expect(found(name, { head: "HEAD" })?.[0]).toBe("second");
  expect(found(name, { env: { GITHUB_SHA: commits.third! } })?.[0]).toBe("second");
});

describe("a pull request on GitHub", () => {
  const job = () => ({ GITHUB_REF: "refs/pull/7/merge", GITHUB_SHA: commits.request! });

  test("is compared with what it was merged into, which may be newer than its own base", () => {
    const name = clone();
    git(name, "fetch", "--quiet", "origin", "refs/pull/7/merge");
    git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
    const reason = "what GitHub has merged the pull request into";
    expect(found(name, { env: job() })).toEqual(["third", reason]);
  });

  test("whose own last commit was checked out is compared with where it left its target", () => {
    const name = clone("--branch", "feature");
    git(name, "update-ref", "refs/remotes/origin/release", commits.first!);
    const env = { ...job(), GITHUB_BASE_REF: "release" };
    expect(found(name, { env })).toEqual(["first", "where head left origin/release"]);
  });

  test("without the parents of its merge commit asks for them", () => {
    const name = clone("--depth", "1", "--branch", "feature");
    git(name, "fetch", "--quiet", "--depth", "1", "origin", "refs/pull/7/merge");
    git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
    expect(() => found(name, { env: job() })).toThrow(/merged .* is not here; .*fetch-depth: 0/);
  });
});

/** The variables of a job on GitHub for an event with this payload. */
function describeJob(event: string, commit: string, payload: object): NodeJS.ProcessEnv {
  const file = path.join(fs.mkdtempSync(path.join(dir, "event-")), "event.json");
  fs.writeFileSync(file, JSON.stringify(payload));
  return { GITHUB_EVENT_NAME: event, GITHUB_SHA: commit, GITHUB_EVENT_PATH: file };
}

describe("under pull_request_target", () => {
  const job = () => {
    const payload = { pull_request: { head: { sha: commits.note } } };
    return describeJob("pull_request_target", commits.third!, payload);
  };
  const refusal = expect.objectContaining({
    code: "GATE_VERSION",
    message: expect.stringMatching(/head is neither .*; run the gate on the event pull_request/),
  });

  test("the default branch is refused, even if the request was fetched or --base is given", () => {
    for (const name of [clone(), clone("--single-branch")]) {
      for (const given of ["", "HEAD~1"]) {
        expect(() => found(name, { given, env: job() })).toThrow(refusal);
      }
    }
  });

  test("a default branch that contains the request and has gone on is refused", () => {
    const steps = [
      [commits.note!, "commit", "--allow-empty"],
      [commits.note!, "merge", "--no-ff", commits.third!],
      [commits.request!, "commit", "--allow-empty"],
    ];
    for (const [start, ...words] of steps) {
      const name = clone();
      git(name, "fetch", "--quiet", "origin", "refs/pull/7/merge");
      git(name, "reset", "--quiet", "--hard", start!);
      git(name, ...words, "--quiet", "-m", "later");
      const env = { ...job(), GITHUB_SHA: git(name, "rev-parse", "HEAD") };
      expect(() => found(name, { env })).toThrow(refusal);
    }
  });

  test("a merge of the target into the request is accepted", () => {
    const name = clone("--branch", "feature");
    git(name, "merge", "--quiet", "-m", "update", "origin/main");
    expect(found(name, { env: job() })?.[0]).toBe("third");
  });

  test("a request in another folder is compared with where it left the default branch", () => {
    const head = path.join(dir, clone("--branch", "feature"));
    for (const name of [clone(), clone("--single-branch")]) {
      expect(found(name, { head, env: job() })).toEqual(["second", "where head left origin/main"]);
    }
  });

  test("a request in a folder that shares no history with this one is to be fetched", () => {
    const head = path.join(dir, clone("--depth", "1", "--branch", "feature"));
    const name = clone("--single-branch");
    expect(() => found(name, { head, env: job() })).toThrow(/of head, is not here; fetch it/);
  });

  test("an earlier commit of the request is refused", () => {
    expect(() => found(clone(), { head: commits.slower!, env: job() })).toThrow(refusal);
  });

  test("the head commit is accepted as the checkout, as a name, and as another folder", () => {
    const feature = clone("--branch", "feature");
    expect(found(feature, { env: job() })?.[0]).toBe("second");
    expect(found(clone(), { head: "origin/feature", env: job() })?.[0]).toBe("second");
    const head = path.join(dir, feature);
    expect(found(clone(), { given: commits.first!, head, env: job() })?.[0]).toBe("first");
  });

  test("the merge commit is accepted, also without its parents", () => {
    for (const depth of [[], ["--depth", "1"]]) {
      const name = clone(...depth);
      git(name, "fetch", "--quiet", ...depth, "origin", "refs/pull/7/merge");
      git(name, "switch", "--quiet", "--detach", "FETCH_HEAD");
      const given = depth.length === 0 ? "" : commits.third!;
      expect(found(name, { given, env: job() })?.[0]).toBe("third");
    }
  });

  test("an event that cannot be read is refused", () => {
    const env = { ...job(), GITHUB_EVENT_PATH: path.join(dir, "absent.json") };
    expect(() => found(clone(), { env })).toThrow(/GITHUB_EVENT_PATH/);
  });
});

describe("a merge group", () => {
  // The queue has put `note` on top of `slower`, which another pull request has added.
  const job = () => {
    return describeJob("merge_group", commits.note!, { merge_group: { base_sha: commits.slower } });
  };

  test("is compared with its parent, without the requests ahead of it in the queue", () => {
    const name = clone("--branch", "feature");
    expect(found(name, { env: job() })).toEqual(["slower", "the parent of the merge group"]);
    expect(found(name, { head: "origin/main", env: job() })?.[0]).toBe("second");
  });

  test("asks for its parent in a shallow clone", () => {
    const name = clone("--depth", "1", "--branch", "feature");
    expect(() => found(name, { env: job() })).toThrow(/group, is not here; .*fetch-depth: 0/);
  });
});

describe("nothing is guessed", () => {
  const error = (name: string) => {
    try {
      return found(name);
    } catch (thrown) {
      return thrown;
    }
  };

  test("in a clone of one branch, or without a default one", () => {
    const single = clone("--single-branch", "--branch", "feature");
    const named = clone("--branch", "feature");
    git(named, "remote", "remove", "origin");
    git(named, "branch", "trunk", commits.third!);
    for (const name of [single, named]) {
      const message = expect.stringMatching(/no branch here is known .*; name it by --base/);
      expect(error(name)).toMatchObject({ code: "GATE_VERSION", message });
    }
  });

  test("in a shallow clone, which is to be fetched whole", () => {
    for (const flags of [[], ["--no-single-branch", "--branch", "feature"]]) {
      const message = expect.stringMatching(/shallow: .*fetch-depth: 0.*git fetch --unshallow/);
      const name = clone("--depth", "1", ...flags);
      expect(error(name)).toMatchObject({ code: "GATE_VERSION", message });
      git(name, "fetch", "--quiet", "--unshallow");
      expect(error(name)).toEqual(["second", expect.any(String)]);
    }
  });
});

test("what --base names is taken, be it a commit or a folder", () => {
  const name = clone();
  expect(found(name, { given: "HEAD~1" })).toEqual(["HEAD~1", "as --base says"]);
  expect(found(name, { given: dir })).toEqual([dir, "as --base says"]);
  expect(() => found(name, { given: "v9" })).toThrow('--base "v9" is no folder and no commit');
});
