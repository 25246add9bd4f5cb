import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { computeSha256, getGitState } from "../../../bench/system/package-info.ts";

test.each([
  ["with a modified tracked file is dirty", "source.ts", true],
  ["with only an untracked file is not dirty", "mine.yaml", false],
])("a checkout %s", (_, written, gitDirty) => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-git-"));
  const git = (...args: string[]) => {
    const author = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
    execFileSync("git", [...author, ...args], { cwd: dir, stdio: "pipe" });
  };
  try {
    git("init", "--quiet");
    fs.writeFileSync(path.join(dir, "source.ts"), "1");
    git("add", "source.ts");
    git("commit", "--quiet", "--message", "one");
    fs.writeFileSync(path.join(dir, written), "choose: {}");
    const { gitCommit, gitCommittedAt, ...state } = getGitState(dir);
    expect(`${gitCommit} ${gitCommittedAt}`).toMatch(/^[\da-f]{40} 20\d\d-.*Z$/);
    const gitChanges = { "source.ts": computeSha256("choose: {}") };
    expect(state).toEqual({ gitDirty, ...(gitDirty && { gitChanges }) });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});
