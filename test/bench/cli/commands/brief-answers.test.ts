// The default output of `choose` and `start` fits on one screen.

import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { newDir } from "../new-dir.ts";
import { withOneDataSet } from "../one-data-set.ts";
import { cliWith } from "../run-cli.ts";

const SPEEDS: Readonly<Record<string, number>> = { memory: 160, hashlog: 80, lsm: 40, lmdb: 20 };

const RACES: [string, (run: PlannedRun) => number][] = [
  ["a decided", ({ engine }) => SPEEDS[engine] ?? 10],
  ["an open", ({ engine, repeat }) => (engine === "lsm" ? 30 + 25 * (repeat % 2) : 40)],
];

/** Returns the lines of the answer, and the messages that follow it on standard error. */
async function measure(opsPerSec: (run: PlannedRun) => number, ...args: string[]) {
  const fake = withOneDataSet(createFakeExecutor({ opsPerSec }));
  const { exit, out, err } = await cliWith(fake, ...args);
  expect(exit, err).toBe(0);
  const closing = err.match(/^ringbench: (?:report: |next, ).*/gm) ?? [];
  // Other tests keep the machine busy, which must not decide this one.
  const lines = out.trimEnd().split("\n");
  return [...lines.filter((line) => !line.startsWith("! the machine was busy")), ...closing];
}

/** Paths and commands cannot be wrapped. */
function listLongLines(lines: readonly string[]): string[] {
  return lines.filter(
    (line) => line.length > 100 && !/^(?:ringbench: )?(?:report: |next, )/.test(line),
  );
}

test.each(RACES)("choose answers %s race of two engines in 12 lines", async (_, opsPerSec) => {
  const args = ["--reads", "80%", "--engines", "lsm,hashlog", "--data", "10kB"];
  const lines = await measure(opsPerSec, "choose", ...args);
  expect(lines.length, lines.join("\n")).toBeLessThanOrEqual(12);
  expect(listLongLines(lines)).toEqual([]);
});

test.each(RACES)("start answers %s race in 30 lines for each part", async (_, opsPerSec) => {
  const args = ["--seconds", "1", "--quorum-operations", "50", "--out", newDir()];
  const lines = await measure(opsPerSec, "start", ...args);
  expect(lines).toContainEqual(expect.stringMatching(/^Quorums of N=3/));
  const engineLines = lines.findIndex((line) => line.startsWith("YCSB A on 3 nodes"));
  expect(engineLines, lines.join("\n")).toBeLessThanOrEqual(30);
  expect(lines.length - engineLines, lines.join("\n")).toBeLessThanOrEqual(30);
  expect(listLongLines(lines)).toEqual([]);
});
