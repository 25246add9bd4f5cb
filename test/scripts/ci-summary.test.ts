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
  testResults: [
    {
      name: path.resolve("a.test.ts"),
      status: "failed",
      assertionResults: [
        { status: "passed", fullName: "a get", failureMessages: [] },
        {
          status: "failed",
          fullName: "a put",
          failureMessages: ["1 run\nloading\nno port\n: expected 70 to be 0\n    at put"],
        },
      ],
    },
  ],
});
const UNLOADED_FILES = formatReport({
  success: false,
  testResults: ["b.test.ts", "c.test.ts"].map((name) => {
    return { name, status: "failed", message: "no module", assertionResults: [] };
  }),
});

test.each([
  ["passed", formatReport({ numPassedTests: 30 }), "35 passed, 0 failed, 4 skipped", 0],
  [
    "has a failed test",
    FAILED_TEST,
    "FAILED a.test.ts > a put: 1 run ... no port\n10 passed, 1 failed, 4 skipped",
    1,
  ],
  [
    "could not load two files",
    UNLOADED_FILES,
    "FAILED b.test.ts: no module\nFAILED c.test.ts: no module\n10 passed, 2 failed, 4 skipped",
    1,
  ],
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

test("prints the 30 slowest files of all tiers and each step, and then the totals", () => {
  const dir = newDir();
  const reports = ["quick", "slow"].map((tier, offset) => {
    const fileTimes = Array.from({ length: 20 }, (_, i) => {
      return { file: `${tier}${i}`, timeMs: 1000 * (2 * i + offset) };
    });
    fs.writeFileSync(path.join(dir, tier), formatReport({ fileTimes }));
    return path.join(dir, tier);
  });
  const steps = path.join(dir, "steps.tsv");
  fs.writeFileSync(steps, "types and style\t12\t2\nquick tier\t130\t0\n");
  const args = ["scripts/ci-summary.ts", "--steps", steps, ...reports];
  const lines = spawnSync(process.execPath, args, { encoding: "utf8" }).stdout.split("\n");
  expect(lines.slice(0, 3)).toEqual([
    "The 30 slowest of 40 test files:",
    "    39 s  slow19",
    "    38 s  quick19",
  ]);
  expect(lines.slice(30)).toEqual([
    "    10 s  quick5",
    "Steps:",
    "    12 s  types and style: FAILED, exit code 2",
    "   130 s  quick tier",
    "   142 s  total",
    "10 passed, 1 failed, 4 skipped",
    "",
  ]);
});
