// The folder in which a test runs an example, and the checks of its merged result.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished } from "vitest";
import { type Result, resultSchema } from "../../reports/model/result.ts";

export const EXAMPLES = path.resolve("docs/examples");
export const MAIN = path.resolve("bench/cli/main.ts");

/** Creates a temp directory with `work/sweep.yaml`, and with `ringbench` on the returned PATH. */
export function createWorkspace() {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-example-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  const work = path.join(dir, "work");
  fs.mkdirSync(work);
  fs.copyFileSync(path.join(EXAMPLES, "sweep.yaml"), path.join(work, "sweep.yaml"));
  writeScript(path.join(dir, "bin/ringbench"), `exec "${process.execPath}" "${MAIN}" "$@"`);
  const PATH = [path.join(dir, "bin"), path.dirname(process.execPath), process.env.PATH].join(":");
  const { NODE_COMPILE_CACHE } = process.env;
  return { dir, work, env: { PATH, HOME: dir, TMPDIR: dir, NODE_COMPILE_CACHE } };
}

export function writeScript(file: string, body: string): void {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
}

export function readResult(folder: string): Result {
  return resultSchema.parse(JSON.parse(fs.readFileSync(path.join(folder, "result.json"), "utf8")));
}

export function listVerdicts({ claims = [] }: Result): string[][] {
  return claims.map(({ claim, verdict }) => [claim, verdict]);
}

/**
 * Expects six complete blocks, each from one machine, and three claims that hold. Returns the
 * machine of each block.
 */
export function expectCompleteSweep(result: Result): string[] {
  expect(listVerdicts(result).map(([, verdict]) => verdict)).toEqual(Array(3).fill("holds"));
  expect(result.rows).toHaveLength(12);
  return [1, 2, 3, 4, 5, 6].map((repeat) => {
    const rows = result.rows.filter(({ run }) => run === repeat);
    expect(rows.map(({ engine }) => engine).toSorted()).toEqual(["hashlog", "lsm"]);
    const [first, second] = rows.map(({ machine }) => machine);
    expect(first).toEqual(expect.any(String));
    expect(second, `the machines of repeat ${repeat}`).toBe(first);
    return first!;
  });
}
