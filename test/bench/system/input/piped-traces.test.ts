import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parseResult } from "../../../../reports/stored/read.ts";
import { newDir } from "../../cli/new-dir.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const ENGINES = ["engines", "--engines", "memory", "--repeat", "2", "--trace"];
const CAPTURE = '1.0 [0 lua] "INCR" "a"\n1.0 [0 lua] "GET" "a"\n'.repeat(20);

function replayPipe(text: string, args = ENGINES, flags = ["--json"]) {
  const cwd = newDir();
  const TMPDIR = newDir();
  const command = [process.execPath, MAIN, ...args, "/dev/stdin", ...flags];
  const options = { cwd, input: text, env: { ...process.env, TMPDIR }, encoding: "utf8" } as const;
  const outcome = spawnSync("sh", ["-c", 'cat | "$@"', "sh", ...command], options);
  expect(fs.readdirSync(TMPDIR).filter((name) => name.startsWith("ringbench"))).toEqual([]);
  return outcome;
}

test("every trial replays a piped trace, which is identified by its content", () => {
  const { status, stdout, stderr } = replayPipe(CAPTURE);
  expect(status, stderr).toBe(0);
  const { rows, traces } = parseResult(stdout);
  expect(rows.map(({ operations, warmup }) => operations + warmup!.operations)).toEqual([40, 40]);
  const sha256 = createHash("sha256").update(CAPTURE).digest("hex");
  expect(traces).toEqual([{ path: "/dev/stdin", sha256, mapping: 2 }]);
  expect(stderr).not.toContain("next, to");
});

test("so does a simulation, which runs on a thread", () => {
  const { status, stderr } = replayPipe(CAPTURE, ["quorum", "--n", "1", "--workload"]);
  expect(status, stderr).toBe(0);
});

test("an error names the pipe, not its copy", () => {
  const { status, stderr } = replayPipe("op,key,size\nget,a,1\ngte,a,1\n");
  expect([status, stderr]).toEqual([64, expect.stringContaining("/dev/stdin: trace: line 3")]);
});

test.each([
  [["trace"], /^a trace from a pipe: /],
  [ENGINES, /^trace \(durability os · 1 client · 0 records loaded · values/],
])("%j does not suggest reading the pipe again", (args, title) => {
  const { stdout, stderr } = replayPipe(CAPTURE, args, ["--out", "out"]);
  expect(stdout, stderr).toMatch(title);
  expect(stdout).not.toContain("/dev/stdin");
});
