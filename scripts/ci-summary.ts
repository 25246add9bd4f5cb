// Prints the last line of a CI run: the totals of Vitest's JSON reports, one report per test tier.
//
// Each of the following counts as one failure: a test file that could not be loaded, a report that
// is missing or incomplete, and a report in which no test ran.

import { readFileSync } from "node:fs";

interface TestRun {
  readonly success: boolean;
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly {
    readonly status: string;
    readonly assertionResults: readonly { readonly status: string }[];
  }[];
}

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

function countTests(file: string): Counts {
  let run: TestRun;
  try {
    run = JSON.parse(readFileSync(file, "utf8")) as TestRun;
  } catch (error) {
    process.stderr.write(`cannot read ${file}: ${(error as Error).message}\n`);
    return { passed: 0, failed: 1, skipped: 0 };
  }
  const unloaded = run.testResults.filter(
    ({ status, assertionResults }) =>
      status === "failed" && assertionResults.every((test) => test.status !== "failed"),
  );
  const passed = run.numPassedTests;
  let failed = run.numFailedTests + unloaded.length;
  if (failed === 0 && (passed === 0 || !run.success)) {
    process.stderr.write(`${file}: ${passed === 0 ? "no test ran" : "the run failed"}\n`);
    failed = 1;
  }
  return { passed, failed, skipped: run.numPendingTests + run.numTodoTests };
}

function main(files: readonly string[]): void {
  if (files.length === 0) throw new Error("usage: node scripts/ci-summary.ts REPORT...");
  const tiers = files.map(countTests);
  const sum = (key: keyof Counts): number => tiers.reduce((total, tier) => total + tier[key], 0);
  const line = `${sum("passed")} passed, ${sum("failed")} failed, ${sum("skipped")} skipped`;
  process.stdout.write(`${line}\n`);
  if (sum("failed") > 0) process.exitCode = 1;
}

main(process.argv.slice(2));
