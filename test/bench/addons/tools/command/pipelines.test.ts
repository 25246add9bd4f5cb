// Runs shell commands whose pipelines are watched, and compares them with the plain commands.

import { spawnSync } from "node:child_process";
import path from "node:path";
import { expect, test } from "vitest";
import { watchPipelines } from "../../../../../bench/addons/tools/command/pipelines.ts";
import { newDir } from "../../../cli/new-dir.ts";

function run(command: string) {
  const cwd = newDir();
  const watched = watchPipelines(command, path.join(cwd, "it's a file"));
  const [plain, result] = [command, watched.command].map((text) => {
    const { status, stdout } = spawnSync("sh", ["-c", text], { cwd, encoding: "utf8" });
    return { status, stdout };
  });
  expect(result).toEqual(plain);
  return watched.readFailures();
}

test.each([
  ["sh -c 'echo a; exit 3' | cat", "sh -c 'echo a; exit 3'"],
  ["cd . && A=1 sh -c 'exit 3' 2>&1 | cat | tee log # a | b", "A=1 sh -c 'exit 3' 2>&1"],
  ["echo a |\n sh -c 'cat; exit 3' | cat\n", "sh -c 'cat; exit 3'"],
  ["(echo 'a|b'; exit 3) | cat", "(echo 'a|b'; exit 3)"],
  ['{ echo "$(echo a)"; exit 3; }|cat', '{ echo "$(echo a)"; exit 3; }'],
  ["for i in done 2; do exit 3; done | cat", "for i in done 2; do exit 3; done"],
  ["for i in 1; do (exit 3) | cat; done", "(exit 3)"],
  ["if true; then exit 3 | cat; fi", "exit 3"],
  ["set -e; { (exit 3); echo not reached; } | cat", "{ (exit 3); echo not reached; }"],
  ["f() { return 3; }; f | cat", "f"],
  ["(exit 3) | head -n 100", "(exit 3)"],
  ["(exit 3) | tee log &&\n rm log", "(exit 3)"],
  ["exec sh -c 'exit 3' | cat", "exec sh -c 'exit 3'"],
])("finds the failure in %j", (command, text) => {
  expect(run(command)).toMatchObject([{ text, code: 3, isLast: true }]);
});

test.each(["false | cat; echo a", "(false | cat; echo a)", "if false | cat; then echo a; fi"])(
  "knows that %j does not end with its pipeline",
  (command) => {
    expect(run(command)).toEqual([{ index: 0, text: "false", code: 1, isLast: false }]);
  },
);

test.each([
  "echo a | tee log",
  "yes | sed 2q",
  "(echo a; exit 1) | head -n 1",
  "echo a | grep b | cat",
  "echo a | LC_ALL=C grep b | cat",
  "ls *.tmp 2>/dev/null | cat",
  "{ false || true; } | cat",
  "false || echo a",
  "echo $((1 | 2)) a\\|b >| log",
  "echo $(false | cat)",
  "case a in a|b) echo a;; esac",
  "f() { echo a; }; f | cat",
  "cat <<END\na | b\nEND",
  "echo 'a | cat",
])("finds no failure in %j, and does not change what it does", (command) => {
  expect(run(command)).toEqual([]);
});
