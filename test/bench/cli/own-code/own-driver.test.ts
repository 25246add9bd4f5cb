// Tests a user's driver from `new engine --language` on, as docs/extend/own-driver.md describes it.

import { execSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { loadEngine } from "../../../../engines/registry.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { cli, inProcessCli } from "../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const SMALL = ["--benchmarks", "readrandom", "--records", "200", "--repeat", "1"];

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-own-driver-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function runRingbench(args: readonly string[], nodeOptions = "") {
  const env = { ...process.env, NODE_OPTIONS: nodeOptions };
  return spawnSync(process.execPath, [MAIN, ...args], { cwd: dir, env, encoding: "utf8" });
}

/** Writes a starter, builds it with the printed command, and returns the printed library. */
async function buildStarter(language: string): Promise<string> {
  const cwd = path.join(dir, `in-${language}`);
  const { out } = await cli("new", "engine", cwd, "--language", language);
  const [, build, library] = /^Next:\n.*\n {2}(.*)\n.* conform (.*)$/m.exec(out)!;
  execSync(build!, { cwd, stdio: "pipe", env: { ...process.env, CARGO_TARGET_DIR: undefined } });
  const file = path.join(cwd, library!);
  expect((await loadEngine(file)).name).toBe(`in-${language}`);
  return file;
}

test("--language refuses other languages, and the flags of a TypeScript project", async () => {
  for (const flags of [["java"], ["c", "--type", "module"], ["c", "--from", "a.tgz"]]) {
    expect((await cli("new", "engine", `${dir}/no`, "--language", ...flags)).exit).toBe(64);
  }
  expect(fs.existsSync(`${dir}/no`)).toBe(false);
});

// Whoever has built all drivers has Go and Rust.
test.skipIf(!process.env.RINGBENCH_DRIVERS).each(["go", "rust"])(
  "the starter in %s builds and runs (RINGBENCH_DRIVERS)",
  async (language) => {
    const library = await buildStarter(language);
    expect(runRingbench(["engines", "--engines", library, ...SMALL]).status).toBe(0);
  },
);

describe.skipIf(!hasProgram(process.env, ["cc"]))("a driver in C (needs cc)", () => {
  beforeAll(async () => {
    fs.copyFileSync(await buildStarter("c"), `${dir}/mine.so`);
  });

  test("without node:ffi, the error names the required Node", () => {
    const args = ["engines", "--engines", "./mine.so", ...SMALL];
    const { status, stderr } = runRingbench(args, "--no-experimental-ffi");
    expect(stderr).toMatch(/ENGINE_UNAVAILABLE: .* has no node:ffi; start it without/);
    expect(status).toBe(70);
  });

  test("a result has its hash but not its bytes, and loads it only with --allow-code", async () => {
    const home = process.cwd();
    onTestFinished(() => process.chdir(home));
    process.chdir(dir);
    const read = (out: string): Result => JSON.parse(fs.readFileSync(`${out}/result.json`, "utf8"));
    // Only the rerun has real trials, with the checks of durability and of the driver's overhead.
    const args = ["engines", "--engines", "./mine.so", ...SMALL, "--with-code"];
    await inProcessCli(...args, "--out", "first");
    const result = read("first");
    const sha256 = createHash("sha256")
      .update(fs.readFileSync(`${dir}/mine.so`))
      .digest("hex");
    expect(result.modules).toEqual([{ path: "./mine.so", sha256 }]);
    const rerun = ["run", "first/result.json", "--out", "second"];
    expect((await cli(...rerun)).err).toContain("would execute ./mine.so; use --allow-code");
    expect(runRingbench([...rerun, "--allow-code"]).status).toBe(0);
    for (const { rows } of [result, read("second")]) {
      expect(rows).toMatchObject([{ engine: "in-c", external: true }]);
    }
  });

  test.each([
    ["SIGSEGV", "rb_get"],
    ["SIGABRT", "rb_open"],
  ])("a crash with %s in %s fails its own row only", (signal, name) => {
    const source = fs.readFileSync(`${dir}/in-c/driver.c`, "utf8");
    const crashing = source.replace(
      new RegExp(`double ${name}\\([^{]*\\{`),
      `$& raise(${signal});`,
    );
    fs.writeFileSync(`${dir}/in-c/crash.c`, `#include <signal.h>\n${crashing}`);
    execSync("cc -shared -fPIC -o ../crash.so crash.c", { cwd: `${dir}/in-c` });
    const args = ["engines", "--engines", "./crash.so,memory", ...SMALL, "--json"];
    const { rows, skipped }: Result = JSON.parse(runRingbench(args).stdout);
    const reason = `the worker process crashed in native code: ${signal}`;
    expect(skipped).toEqual([{ engine: "in-c", reason, isOnlyLoss: true }]);
    expect(rows).toMatchObject([{ engine: "memory", operations: 200 }]);
  });
});
