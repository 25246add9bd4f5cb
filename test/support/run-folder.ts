// Vitest's global setup: a folder for results that the test files of one run share.

import fs from "node:fs";
import path from "node:path";
import { chooseTempDirVariable } from "./temp-dir.ts";

export function setup(): () => void {
  const { TMPDIR } = chooseTempDirVariable(process.env);
  const dir = fs.mkdtempSync(path.join(TMPDIR, "ringbench-run-"));
  process.env.RINGBENCH_TEST_RUN_DIR = dir;
  return () => fs.rmSync(dir, { recursive: true, force: true });
}
