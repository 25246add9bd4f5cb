// Goal: the engines and their threads work under the resource limits of shared servers, and with
// any way of starting Node. Method: run a child process under each condition.

import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import { hasProc } from "../../skips/skips.ts";
import { inTempDir } from "../support/stores.ts";
import type { LimitedTask } from "./limited-program.ts";

const PROGRAM = "./test/engines/threads/limited-program.ts";

/** Runs the program after the shell commands in `setup`, and returns its stderr. */
function run(setup: string, task: Omit<LimitedTask, "dir">, args = [PROGRAM]): Promise<string> {
  return inTempDir(async (dir) => {
    const env = { ...process.env, LIMITED_TASK: JSON.stringify({ ...task, dir }) };
    const shellArgs = ["-c", `ulimit -c 0 && ${setup} && exec "$@"`, "sh", process.execPath];
    const { status, stdout, stderr } = spawnSync("sh", [...shellArgs, ...args], {
      encoding: "utf8",
      env,
    });
    expect({ status, stdout }, stderr).toEqual({ status: 0, stdout: "ok\n" });
    return stderr;
  });
}

test.each([
  ["lsm", { memtableBytes: 262_144, tableBytes: 16_384, levelBaseBytes: 2 ** 20 }, 4000],
  ["hashlog", { segmentSizeBytes: 65_536 }, 9000],
  ["memory", { memoryBytes: 65_536, fileSizeBytes: 65_536 }, 9000],
])("%s works with more files than ulimit -n allows to be open", async (name, settings, keys) => {
  const task = { name, settings, keys, cacheBytes: 2 ** 20, attaches: true, filesMin: 128 };
  await run("ulimit -n 128", task);
});

const FLUSHING_TASK = { name: "lsm", keys: 2000, cacheBytes: 2 ** 20 };

// macOS does not enforce this limit, and ringbench reads it from /proc.
describe.skipIf(!hasProc())("with limited address space (needs /proc)", () => {
  test.each([6, 16, 32, 64])(
    "lsm flushes on a worker thread under ulimit -v of %i GB",
    async (gb) => {
      expect(await run(`ulimit -v ${gb * 1e6}`, FLUSHING_TASK)).toBe("");
    },
  );

  test.each([8, 18])("lsm warns but works if %i GB is too little for its threads", async (gb) => {
    const setup = `ulimit -v ${gb * 1e6} && export NODE_DISABLE_COMPILE_CACHE=1`;
    expect(await run(setup, { ...FLUSHING_TASK, stores: 4 })).toContain("raise ulimit -v");
  });
});

test.each([
  ["true", ["--input-type=module"]],
  ["true", ["--input-type", "commonjs", "--max-old-space-size=1000"]],
  ["export NODE_OPTIONS=--input-type=module", []],
])("lsm flushes in a program started with -e: %s, %j", async (setup, flags) => {
  expect(await run(setup, FLUSHING_TASK, [...flags, "-e", `import("${PROGRAM}")`])).toBe("");
});
