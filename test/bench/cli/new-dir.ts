import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { onTestFinished } from "vitest";

/** Creates an empty folder that is removed when the current test finishes. */
export function newDir(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-test-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  return dir;
}
