// Tests that `gate ab` gets a complete base, and leaves the user's repository as it was.

import fs from "node:fs";
import { describe, expect, test, vi } from "vitest";
import { useCliProcess } from "./cli-process.ts";
import { enterRepository, formatTime, runGate, runShell, writeFiles } from "./temp-repository.ts";

useCliProcess();

const FILES = { "out.json": formatTime(100) };
const hashRepository = () => runShell("find . -type f -exec cksum {} + | sort");

test("keeps a worktree that is out of sight, and removes that of a killed gate", async () => {
  enterRepository(FILES);
  runShell(
    "git worktree add -q ../base; touch ../base/a; git -C ../base add a; mv ../base ../away",
  );
  // `git status` would record the new time in the index.
  fs.utimesSync("out.json", 1, 1);
  const before = hashRepository();
  // The reaper has removed the files of the first, and a loss of power has left the second.
  runShell(`for id in aaaaaa bbbbbb; do
    git worktree add -q --lock --detach ../ringbench-data-99999999-$id/base
  done; rm -r ../ringbench-data-*-aaaaaa`);
  const { exit, out } = await runGate("cat out.json");
  expect([exit, out]).toEqual([0, expect.stringContaining("base and head are the same commit")]);
  expect(hashRepository()).toBe(before);
  expect(fs.readdirSync("..")).toEqual(["away", "my repo"]);
});

test("in a commit hook, does not overwrite the user's index", async () => {
  enterRepository(FILES);
  writeFiles({ "out.json": formatTime(300) });
  runShell("git add .");
  vi.stubEnv("GIT_DIR", `${process.cwd()}/.git`);
  vi.stubEnv("GIT_INDEX_FILE", `${process.cwd()}/.git/index`);
  const before = hashRepository();
  expect((await runGate("git show :out.json")).exit).toBe(1);
  expect(hashRepository()).toBe(before);
});

test("reports dubious ownership with git's remedy, and still compares two folders", async () => {
  enterRepository({ "a/out.json": formatTime(100), "b/out.json": formatTime(100) });
  // Git's own tests use this variable, since only root can give a folder away.
  vi.stubEnv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1");
  vi.stubEnv("GIT_CONFIG_GLOBAL", "/dev/null");
  vi.stubEnv("GIT_CONFIG_NOSYSTEM", "1");
  for (const base of ["main", ""]) {
    expect(await runGate("true", "--base", base)).toMatchObject({
      exit: 64,
      err: expect.stringMatching(/dubious ownership.*--add safe.directory '.*my repo'\n$/),
    });
  }
  expect((await runGate("cat out.json", "--base", "./a", "--head", "./b")).exit).toBe(0);
});

describe("a folder that is named like the base", () => {
  const FROM_ROOT = 'cat "$(git rev-parse --show-toplevel)/out.json"';

  test.each([
    ["a tracked folder is not meant", "main", "", 1, "for the folder of that name, write ./main"],
    ["a checkout of the branch is meant", "old", "git worktree add -q old", 1, "base is old"],
    ["an untracked folder is ambiguous", "old", "git tag old; mkdir old", 64, "or old~0 for the"],
    ["a branch that is missing is an error", "main", "git branch -m a", 64, "fetch that branch"],
    ["a path is taken with a warning", "./main", "", 0, "base is a folder of head"],
  ])("%s", async (_, base, script, exit, message) => {
    enterRepository({ ...FILES, "main/a": "" });
    runShell(script);
    writeFiles({ "out.json": formatTime(300) });
    const err = expect.stringContaining(message);
    expect(await runGate(FROM_ROOT, "--base", base)).toMatchObject({ exit, err });
  });
});

describe("submodules", () => {
  const GIT = "git -c protocol.file.allow=always";
  const COMMAND = "cat 'my lib/inner/out.json'";

  /** In `main`, the benchmark of a nested submodule takes 100 ns, and in head 300 ns. */
  function addSubmodules(): void {
    enterRepository(FILES);
    runShell(`git clone -q . ../inner; git clone -q . ../lib
      (cd ../lib; git remote rm origin; ${GIT} submodule -q add ../inner inner; git commit -qm a)
      ${GIT} submodule -q add --name a.b ../lib 'my lib'; git commit -qm a
      ${GIT} submodule -q update --init --recursive; git switch -qc slow
      cd 'my lib/inner'; echo '${formatTime(300)}' > out.json; git commit -qam a
      cd ..; git commit -qam a; cd ..; git commit -qam a`);
  }

  test.each([
    ["that head has too", "", COMMAND],
    ["that head has removed", "git rm -q 'my lib'", `${COMMAND} || echo '${formatTime(300)}'`],
  ])("%s come from the user's clones, which do not change", async (_, script, command) => {
    addSubmodules();
    runShell(`rm -rf ../lib ../inner; ${script}`);
    const before = hashRepository();
    const { exit, err } = await runGate(command);
    expect(exit, err).toBe(1);
    expect(hashRepository()).toBe(before);
  });

  test("that the user lacks are fetched, if git permits it", async () => {
    addSubmodules();
    runShell("git submodule -q deinit --all -f; git rm -q 'my lib'; rm -rf .git/modules");
    const before = hashRepository();
    const command = `${COMMAND} || echo '${formatTime(300)}'`;
    const err = expect.stringContaining("cannot check out the submodule my lib of base");
    expect(await runGate(command)).toMatchObject({ exit: 64, err });
    vi.stubEnv("GIT_ALLOW_PROTOCOL", "file");
    expect((await runGate(command)).exit).toBe(1);
    expect(hashRepository()).toBe(before);
  });

  test("that the user has left empty stay empty", async () => {
    addSubmodules();
    runShell("git submodule -q deinit --all -f");
    const err = expect.stringContaining("the submodule my lib stays empty");
    expect(await runGate("rmdir 'my lib' && mkdir 'my lib' && cat out.json")).toMatchObject({
      exit: 0,
      err,
    });
  });
});
