// Prints the end of a CI run: the slowest test files, the failed tests, the time of each step, and
// the totals of Vitest's JSON reports, one report per test tier.
//
// Each of the following counts as one failure: a test file that could not be loaded, a report that
// is missing or incomplete, a report in which no test ran, and a failed step if no test failed.

import { readFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import type { FileTime } from "../test/tiers/tiers.ts";

const SLOWEST_FILES = 30;

interface TestResult {
  readonly status: string;
  readonly fullName: string;
  readonly failureMessages: readonly string[];
}

interface TestRun {
  readonly success: boolean;
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly TestResult[];
  }[];
  readonly fileTimes?: readonly FileTime[];
}

interface TierSummary {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly fileTimes: readonly FileTime[];
  readonly failures: readonly string[];
}

/** Keeps the first and the last line of the message, where a command's output has its error. */
function shortenError(error: string): string {
  const [first, ...rest] = error.split(/\n\s+at /)[0]!.split("\n");
  const last = rest.findLast((line) => /\w{3}/.test(line) && !line.startsWith(": expected"));
  return last === undefined ? first! : `${first} ... ${last}`;
}

/** Names each failure again, since a log that is cut to its end lacks the report of its tier. */
function listFailures({ testResults }: TestRun): string[] {
  const failedFiles = testResults.filter(({ status }) => status === "failed");
  return failedFiles.flatMap(({ name, message, assertionResults }) => {
    const describe = (place: string[], error = "") =>
      `FAILED ${[path.relative(".", name), ...place].join(" > ")}: ${shortenError(error)}`;
    const failed = assertionResults.filter(({ status }) => status === "failed");
    if (failed.length === 0) return [describe([], message)];
    return failed.map(({ fullName, failureMessages }) => describe([fullName], failureMessages[0]));
  });
}

function readTier(file: string): TierSummary {
  let run: TestRun;
  try {
    run = JSON.parse(readFileSync(file, "utf8")) as TestRun;
  } catch (error) {
    process.stderr.write(`cannot read ${file}: ${(error as Error).message}\n`);
    return { passed: 0, failed: 1, skipped: 0, fileTimes: [], failures: [] };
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
  const skipped = run.numPendingTests + run.numTodoTests;
  return { passed, failed, skipped, fileTimes: run.fileTimes ?? [], failures: listFailures(run) };
}

function printTime(seconds: number, name: string): void {
  console.log(`${Math.round(seconds).toString().padStart(6)} s  ${name}`);
}

function printSlowestFiles(times: readonly FileTime[]): void {
  const slowest = times.toSorted((a, b) => b.timeMs - a.timeMs).slice(0, SLOWEST_FILES);
  if (slowest.length === 0) return;
  console.log(`The ${slowest.length} slowest of ${times.length} test files:`);
  for (const { file, timeMs } of slowest) printTime(timeMs / 1000, file);
}

/**
 * Returns the number of steps that failed.
 *
 * @param file has a line for each step: its name, seconds and exit code, separated by tabs
 */
function printSteps(file: string): number {
  console.log("Steps:");
  let totalSeconds = 0;
  let failed = 0;
  for (const line of readFileSync(file, "utf8").trimEnd().split("\n")) {
    const [name, seconds, exitCode] = line.split("\t");
    printTime(Number(seconds), exitCode === "0" ? name! : `${name}: FAILED, exit code ${exitCode}`);
    totalSeconds += Number(seconds);
    if (exitCode !== "0") failed++;
  }
  printTime(totalSeconds, "total");
  return failed;
}

function main(): void {
  const { values, positionals: files } = parseArgs({
    options: { steps: { type: "string" } },
    allowPositionals: true,
  });
  if (files.length === 0) {
    throw new Error("usage: node scripts/ci-summary.ts [--steps FILE] REPORT...");
  }
  const tiers = files.map(readTier);
  printSlowestFiles(tiers.flatMap(({ fileTimes }) => fileTimes));
  for (const failure of tiers.flatMap(({ failures }) => failures)) console.log(failure);
  const failedSteps = values.steps === undefined ? 0 : printSteps(values.steps);
  const sum = (key: "passed" | "failed" | "skipped"): number =>
    tiers.reduce((total, tier) => total + tier[key], 0);
  const failed = sum("failed") || failedSteps;
  console.log(`${sum("passed")} passed, ${failed} failed, ${sum("skipped")} skipped`);
  if (failed > 0) process.exitCode = 1;
}

main();
