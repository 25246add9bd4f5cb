// Prints the duration of each test file, and the tier (quick or slow) that the duration puts it in.
// The input is the JSON reports that .ci/run leaves in results/ci/. `--write` updates the list of
// slow files.

import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { sum } from "../engines/sum.ts";
import {
  chooseSlowFiles,
  type FileTime,
  QUICK_FRACTION,
  readNightlyFiles,
  SLOW_LIST,
} from "../test/tiers/tiers.ts";

const MEASURE_COMMAND = ".ci/run";

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

function readTimes(report: string): FileTime[] {
  if (!fs.existsSync(report))
    fail(`${report} does not exist; create it with \`${MEASURE_COMMAND}\``);
  const { fileTimes } = JSON.parse(fs.readFileSync(report, "utf8")) as { fileTimes?: FileTime[] };
  return (
    fileTimes ??
    fail(`${report} contains no per-file timings; create it with \`${MEASURE_COMMAND}\``)
  );
}

function formatSeconds(timeMs: number): string {
  return `${(timeMs / 1000).toFixed(1)} s`;
}

function formatTotal(times: readonly FileTime[]): string {
  return `${times.length} files, ${formatSeconds(sum(times, ({ timeMs }) => timeMs))}`;
}

function main(): void {
  const { values, positionals } = parseArgs({
    options: { write: { type: "boolean" } },
    allowPositionals: true,
  });
  if (positionals.length === 0) fail("usage: npm run -s test:times -- REPORT... [--write]");
  const times = positionals.flatMap(readTimes).toSorted((a, b) => b.timeMs - a.timeMs);
  const budgetMs = QUICK_FRACTION * sum(times, ({ timeMs }) => timeMs);
  const slow = new Set(chooseSlowFiles(times, budgetMs));
  for (const { file, timeMs } of times) {
    const tier = slow.has(file) ? "slow " : "quick";
    console.log(`${formatSeconds(timeMs).padStart(8)}  ${tier}  ${file}`);
  }
  console.log(`slow: ${formatTotal(times.filter(({ file }) => slow.has(file)))}`);
  const quick = times.filter(({ file }) => !slow.has(file));
  console.log(`quick: ${formatTotal(quick)} of ${formatSeconds(budgetMs)}`);
  if (!values.write) return;

  // A slow file that was not measured would move to the quick tier.
  const measured = new Set([...times.map(({ file }) => file), ...readNightlyFiles()]);
  const files = fs.globSync("test/**/*.test.ts", { cwd: path.join(import.meta.dirname, "..") });
  const missing = files.find((file) => !measured.has(file));
  if (missing !== undefined)
    fail(`${missing} was not measured; run all tests with \`${MEASURE_COMMAND}\``);
  fs.writeFileSync(SLOW_LIST, [...slow].map((file) => `${file}\n`).join(""));
}

main();
