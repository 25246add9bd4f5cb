// The tiers of tests. CI runs the quick tier and the slow tier, which slow.txt lists. It has no
// time for the files in nightly.txt. A new file is in the quick tier until it has been measured.

import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { parseCLI } from "vitest/node";

export const SLOW_LIST = path.join(import.meta.dirname, "slow.txt");

const ROOT = path.join(import.meta.dirname, "..", "..");
const ALL_FILES = "test/**/*.test.ts";

/** Returns the test files that compare recorded files (test/support/recorded.ts). */
function listRecordingFiles(): string[] {
  return globSync(ALL_FILES, { cwd: ROOT }).filter((file) =>
    /\bexpectRecorded\w*\(/.test(readFileSync(path.join(ROOT, file), "utf8")),
  );
}

/** Each of these simulates or measures for half a minute or more. */
const SLOW_RECORDING_FILES = [
  "test/bench/cli/commands/start-plan.test.ts",
  "test/cluster/simulation/digests.test.ts",
  "test/promises/plans.test.ts",
];

/** Returns the files that belong to the quick tier however long they take. */
export function listAlwaysQuickFiles(): string[] {
  return [
    ...["test/end-to-end.test.ts", "test/tidy.test.ts"],
    // Small changes break these, and nobody should wait for CI to learn that.
    ...["test/bench/cli/help.test.ts", "test/docs/links.test.ts", "test/promises/surface.test.ts"],
    ...listRecordingFiles().filter((file) => !SLOW_RECORDING_FILES.includes(file)),
  ];
}

/**
 * The quick tier's part of the time of all files. A limit in seconds would move files to the slow
 * tier whenever the list is measured on a slower machine.
 */
export const QUICK_FRACTION = 1 / 40;

export interface FileTime {
  /** The path from the root of the repository. */
  readonly file: string;
  readonly timeMs: number;
}

/** Returns the files of the slow tier, slowest first, as paths from the root of the repository. */
export function readSlowFiles(): string[] {
  return readList(SLOW_LIST);
}

export function readNightlyFiles(): string[] {
  return readList(path.join(import.meta.dirname, "nightly.txt"));
}

function readList(file: string): string[] {
  const lines = readFileSync(file, "utf8").split("\n");
  return lines.filter((line) => line !== "");
}

/**
 * Returns the files to run in a mode of Vitest: "quick", "slow", "record", or any other for all.
 *
 * Tiers do not apply if the arguments of Vitest select files or tests. Otherwise
 * `npm test -- test/engines` would pass without the slow files of that folder.
 */
export function selectFiles(
  mode: string,
  args: readonly string[],
): { include: string[]; exclude: string[] } {
  if (mode === "record") return { include: listRecordingFiles(), exclude: [] };
  const all = { include: [ALL_FILES], exclude: [] };
  if (mode !== "quick" && mode !== "slow") return all;
  const { filter, options } = parseCLI(["vitest", ...args]);
  if (filter.length > 0 || options.testNamePattern !== undefined) return all;
  const slow = readSlowFiles();
  if (mode === "slow") return { include: slow, exclude: [] };
  return { include: all.include, exclude: [...slow, ...readNightlyFiles()] };
}

/**
 * Returns the fewest files that must move to the slow tier for the rest to fit the budget, slowest
 * first.
 */
export function chooseSlowFiles(times: readonly FileTime[], budgetMs: number): string[] {
  let quickMs = times.reduce((sum, { timeMs }) => sum + timeMs, 0);
  const alwaysQuick = listAlwaysQuickFiles();
  const slow: string[] = [];
  for (const { file, timeMs } of times.toSorted((a, b) => b.timeMs - a.timeMs)) {
    if (quickMs <= budgetMs) break;
    if (alwaysQuick.includes(file)) continue;
    slow.push(file);
    quickMs -= timeMs;
  }
  return slow;
}
