import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { newDir } from "../bench/cli/new-dir.ts";

function formatReport(changes: object = {}): string {
  return JSON.stringify({
    success: true,
    numPassedTests: 5,
    numFailedTests: 0,
    numPendingTests: 2,
    numTodoTests: 0,
    testResults: [],
    ...changes,
  });
}

const FAILED_TEST = formatReport({
  success: false,
  numFailedTests: 1,
  testResults: [{ status: "failed", assertionResults: [{ status: "failed" }] }],
});
const UNLOADED_FILES = formatReport({
  success: false,
  testResults: [1, 2].map(() => ({ status: "failed", assertionResults: [] })),
});

test.each([
  ["passed", formatReport({ numPassedTests: 30 }), "35 passed, 0 failed, 4 skipped", 0],
  ["has a failed test", FAILED_TEST, "10 passed, 1 failed, 4 skipped", 1],
  ["could not load two files", UNLOADED_FILES, "10 passed, 2 failed, 4 skipped", 1],
  [
    "failed for another reason",
    formatReport({ success: false }),
    "10 passed, 1 failed, 4 skipped",
    1,
  ],
  ["ran no test", formatReport({ numPassedTests: 0 }), "5 passed, 1 failed, 4 skipped", 1],
  ["wrote a truncated report", '{"success":', "5 passed, 1 failed, 2 skipped", 1],
  ["wrote no report", undefined, "5 passed, 1 failed, 2 skipped", 1],
])("sums two test tiers if the second %s", (_, report, line, status) => {
  const dir = newDir();
  const quick = path.join(dir, "quick.json");
  const slow = path.join(dir, "slow.json");
  fs.writeFileSync(quick, formatReport());
  if (report !== undefined) fs.writeFileSync(slow, report);
  const args = ["scripts/ci-summary.ts", quick, slow];
  const summary = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(summary).toMatchObject({ stdout: `${line}\n`, status });
});
