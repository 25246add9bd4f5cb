// Tests the example C engine of docs/extend/own-engine.md. Until its library is built, it must
// print the build command; afterwards it must work like any other engine.

import { execSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ConformDocument } from "../../../reports/model/conform.ts";
import { faultResultSchema } from "../../../reports/model/fault-result.ts";
import { hasProgram } from "../../skips/skips.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const MODULE = new URL("../../../docs/examples/c-engine.ts", import.meta.url);
const SOURCE = new URL("../../../docs/examples/c-engine.c", import.meta.url);

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-c-"));
  fs.copyFileSync(MODULE, path.join(dir, "mine.ts"));
  fs.copyFileSync(SOURCE, path.join(dir, "mine.c"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function runRingbench(args: readonly string[], nodeOptions = "") {
  const env = { ...process.env, NODE_OPTIONS: nodeOptions };
  return spawnSync(process.execPath, [MAIN, ...args], { cwd: dir, env, encoding: "utf8" });
}

test("without node:ffi, the error names the required Node version and flag", () => {
  const { status, stderr } = runRingbench(["conform", "./mine.ts"], "--no-experimental-ffi");
  expect(status).toBe(70);
  expect(stderr).toMatch(/^ringbench: ENGINE_UNAVAILABLE: .* runs without node:ffi; use 26\.9 or/);
  expect(stderr).toContain("NODE_OPTIONS=--experimental-ffi");
});

describe.skipIf(!hasProgram(process.env, ["cc"]))("the compiled C engine (needs cc)", () => {
  beforeAll(() => {
    const { status, stderr } = runRingbench(["conform", "./mine.ts"]);
    expect(status).toBe(70);
    const [, build] =
      /ENGINE_UNAVAILABLE: .*mine\.so: .*; build the library with: (cc .*) \(at /.exec(stderr)!;
    execSync(`${build} -Wall -Wextra -Werror`);
  });

  test("passes the conformance suite", () => {
    const { status, stdout } = runRingbench(["conform", "./mine.ts", "--no-bench", "--json"]);
    const { cases, passed } = JSON.parse(stdout) as ConformDocument;
    expect(cases.filter(({ outcome }) => outcome === "failed")).toEqual([]);
    expect(passed).toBeGreaterThan(50);
    expect(status).toBe(0);
  });

  test("detects a corrupted byte in synced data", () => {
    const args = ["--engines", "./mine.ts", "--benchmarks", "changed byte", "--case", "2"];
    const { stdout } = runRingbench(["engines", "--suite", "faults", ...args, "--json"]);
    const { rows } = faultResultSchema.parse(JSON.parse(stdout));
    expect(rows).toMatchObject([{ engine: "c", cases: 1, detected: 1 }]);
  });
});
