// The script that the architecture page names lists the files whose code runs during one put.

import { spawnSync } from "node:child_process";
import path from "node:path";
import { expect, test } from "vitest";

const SCRIPT = path.join(import.meta.dirname, "../../scripts/path-of-a-put.ts");

test("the path of a put leads from the service to the log", () => {
  const { stdout, stderr } = spawnSync(process.execPath, [SCRIPT], { encoding: "utf8" });
  expect(stdout, stderr).toContain("key-value-service.ts");
  expect(stdout).toContain("log-writer.ts");
});
