// `npm test` must accept vitest's flags, including those that its configuration also sets.

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

test("npm test accepts --maxWorkers", () => {
  const args = ["test", "--", "--maxWorkers=1", "--passWithNoTests", "no-such-test"];
  const out = execFileSync("npm", args, { encoding: "utf8", stdio: "pipe" });
  expect(out).toContain("No test files found, exiting with code 0");
});
