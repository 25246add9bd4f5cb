// Tests bin/ringbench.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { expect, test } from "vitest";
import { createFakeClone } from "./fake-clone.ts";

test("the launcher installs, then becomes the program, also through a chain of links", () => {
  const { dir, env, listNpmCalls } = createFakeClone();
  fs.mkdirSync(`${dir}/my links`);
  fs.symlinkSync("../my clone/bin/ringbench", `${dir}/my links/relative`);
  fs.symlinkSync(`${dir}/my links/relative`, `${dir}/absolute`);
  const args = ["a b", "", "*"];
  for (const launcher of ["./absolute", "my clone/bin/ringbench"]) {
    const { status, stdout, pid } = spawnSync(launcher, args, { cwd: dir, env, encoding: "utf8" });
    expect(status).toBe(2);
    // With the same process id, signals reach the program directly.
    expect(JSON.parse(stdout)).toEqual({ args, cwd: dir, pid, launcher, PATH: env.PATH });
  }
  expect(listNpmCalls()).toHaveLength(1);
});

test("the launcher does not start the program after a failed installation", () => {
  const { root, env } = createFakeClone();
  const options = { env: { ...env, NPM_FAILS: "1" }, encoding: "utf8" } as const;
  expect(spawnSync(`${root}/bin/ringbench`, options)).toMatchObject({ status: 70, stdout: "" });
});

test("without Node, the launcher says what to install", () => {
  const { dir, root } = createFakeClone();
  const options = { env: { PATH: dir }, encoding: "utf8" } as const;
  const { status, stderr } = spawnSync(`${root}/bin/ringbench`, options);
  expect([status, stderr]).toEqual([70, expect.stringContaining("install Node 26.10 or later")]);
});
