import { expect, test } from "vitest";
import { getWorkerExecArgv } from "../../../engines/threads/worker-entry.ts";

test.each([
  [["--input-type", "module", "-e", "import('a')"]],
  [["--import", "./trace.js", "--require=./hooks.cjs", "--conditions", "test"]],
  [["--inspect-brk", "--test", "--max-old-space-size=1000"]],
])("a worker does not inherit the flags %j", (flags) => {
  expect(getWorkerExecArgv(flags)).toEqual([]);
});

test.each([
  [["--permission", "--allow-worker", "--allow-fs-read", "/data", "--allow-fs-write=/data"]],
  [["--no-experimental-ffi", "--disable-warning=ExperimentalWarning"]],
  [["--preserve-symlinks", "-r", "./.pnp.cjs", "--loader=./.pnp.loader.mjs"]],
])("a worker inherits the flags %j", (flags) => {
  expect(getWorkerExecArgv(["--import", "./trace.js", ...flags, "-e", "1"])).toEqual(flags);
});
