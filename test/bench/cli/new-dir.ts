import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { onTestFinished } from "vitest";

/** Makes an empty folder that ends with the current test. */
export function newDir(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-test-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  return dir;
}
