import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { findInvocation } from "../../../bench/cli/invocation.ts";
import { cliAs } from "./run-cli.ts";

const BIN = path.resolve("bin");
const FALLBACK = "npm run -s ringbench --";
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-invocation-"));
const links = `${dir}/my links`;
const other = `${dir}/other`;
const npmBin = `${dir}/node_modules/.bin`;
for (const folder of [links, other, npmBin]) fs.mkdirSync(folder, { recursive: true });
for (const folder of [links, npmBin]) fs.symlinkSync(`${BIN}/ringbench`, `${folder}/ringbench`);
fs.writeFileSync(`${other}/ringbench`, "", { mode: 0o755 });

afterAll(() => fs.rmSync(dir, { recursive: true }));

test.each<[string, NodeJS.ProcessEnv, string]>([
  ["the launcher is on the PATH", { PATH: `${dir}:${BIN}:${other}` }, "ringbench"],
  ["a link to it is on the PATH", { PATH: links }, "ringbench"],
  ["another ringbench comes first", { PATH: `${other}:${BIN}` }, FALLBACK],
  ["it was called by path", { PATH: other, RINGBENCH_LAUNCHER: "bin/ringbench" }, "bin/ringbench"],
  ["that path has a space", { RINGBENCH_LAUNCHER: `${links}/ringbench` }, `'${links}/ringbench'`],
  ["another clone's launcher ran", { RINGBENCH_LAUNCHER: `${other}/ringbench` }, FALLBACK],
  ["only npm put it on the PATH", { PATH: npmBin, npm_execpath: "npm-cli.js" }, FALLBACK],
  ["npm changed the working directory", { PATH: BIN, INIT_CWD: dir }, FALLBACK],
  ["npm kept the working directory", { PATH: BIN, INIT_CWD: process.cwd() }, "ringbench"],
])("suggested commands start this installation if %s", (_, env, expected) => {
  expect(findInvocation(env)).toBe(expected);
});

test("the commands in the help begin as suggested commands do", async () => {
  for (const args of [["--help"], ["engines", "--help"], ["engines", "--help", "--all"]]) {
    const { out } = await cliAs("$&/rb", ...args);
    expect(out).toContain("  $ $&/rb ");
    expect(out.replace(/^Usage: .*/, "")).not.toMatch(/[ `]ringbench /);
  }
});
