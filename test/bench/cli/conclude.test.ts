// Tests that the text output of a result states the conclusions that its runs support, and marks
// runs that were too short.

import { expect, test } from "vitest";
import type { CliContext } from "../../../bench/cli/context.ts";
import { printResult } from "../../../bench/cli/terminal/print-result.ts";
import { Exit } from "../../../bench/system/usage.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../reports/fixture.ts";

function formatRows(rows: readonly Row[], isVerbose = false): string {
  let text = "";
  const context = { out: (chunk: string) => void (text += chunk) } as CliContext;
  const outcome = {
    result: makeResult(rows),
    details: {},
    isInterrupted: false,
    failures: [],
    canResume: false,
  };
  const exit = printResult(context, outcome, { json: false, isVerbose });
  expect(exit).toBe(Exit.ok);
  return text;
}

function createRuns(cores: number, opsPerSec: number, elapsedNs: number): Row[] {
  return [1, 2, 3].map((run) => makeRow({ opsPerSec, run, over: { cores, elapsedNs } }));
}

test("a multi-core run that was too short is marked", () => {
  const text = formatRows([...createRuns(1, 100, 2e9), ...createRuns(2, 50, 1e8)]);
  expect(text).toMatch(/hashlog +3 +100 /);
  expect(text).toMatch(/hashlog +3 \(too short\) +50/);
});

test("a failed read does not count as a key that was not found", () => {
  const returns = { OK: 440, ERROR: 550, NOT_FOUND: 10 };
  const perOperation = [{ operation: "READ", count: 1000, returns }];
  const faults = [{ kind: "kill", atMs: 1000, of: ["redis-1"] }];
  const text = formatRows([makeRow({ over: { perOperation, errors: 550, faults } })], true);
  expect(text).toContain("keys found: 97.8 %");
});

test("the speed-up from more cores is printed below the tables", () => {
  const text = formatRows([...createRuns(1, 100, 2e9), ...createRuns(2, 190, 2e9)]);
  expect(text).toContain("\nhashlog workloada: 2 cores did 1.90 times as much as one (95 %");
});

test("the table shows throughput with and without compaction, and marks unusable values", () => {
  const stats = { writeAmplification: 2, compactionDebtBytes: 1e12 };
  // `settled` holds the throughput that includes the wait for compactions to finish.
  const overrides = { settled: { ms: 1, opsPerSec: 40 }, stats };
  const rows = [makeRow({ opsPerSec: 900, over: overrides })];
  // Without --verbose, the affected metric is not printed either.
  expect(formatRows(rows)).not.toContain("unusable");
  const text = formatRows(rows, true);
  expect(text).toMatch(/ with\nengine +runs +ops\/s +compaction +p50.*\nhashlog +1 +900 +40\.0 /);
  expect(text).toContain(
    "\n  hashlog: unusable: compactions were behind (affects writeAmplification)\n",
  );
  expect(text).toContain("add --wait-for-compactions");
  expect(formatRows([makeRow()])).not.toMatch(/ compaction +p50|unusable/);
});
