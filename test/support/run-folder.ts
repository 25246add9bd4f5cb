// Vitest's global setup: a folder for results that the test files of one run share.

import fs from "node:fs";
import path from "node:path";
import type { TestProject } from "vitest/node";
import { chooseTempDirVariable } from "./temp-dir.ts";

declare module "vitest" {
  interface ProvidedContext {
    runFolder: string;
  }
}

export function setup(project: TestProject): () => void {
  const { TMPDIR } = chooseTempDirVariable(process.env);
  const dir = fs.mkdtempSync(path.join(TMPDIR, "ringbench-run-"));
  project.provide("runFolder", dir);
  return () => fs.rmSync(dir, { recursive: true, force: true });
}
