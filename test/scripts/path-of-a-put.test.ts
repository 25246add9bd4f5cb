// Limits the number of source files whose code runs during one put, so that the write path stays
// easy to read.

import { spawnSync } from "node:child_process";
import path from "node:path";
import { expect, test } from "vitest";

const SCRIPT = path.join(import.meta.dirname, "../../scripts/path-of-a-put.ts");
const FILES_MAX = 25;

test("a put runs through few source files", () => {
  const { stdout, stderr } = spawnSync(process.execPath, [SCRIPT], { encoding: "utf8" });
  expect(stdout, stderr).toContain("key-value-service.ts");
  const files = Number(/(\d+) files\n$/.exec(stdout)?.[1]);
  expect(files, stdout).toBeLessThanOrEqual(FILES_MAX);
});
