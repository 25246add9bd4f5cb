// Goal: the gain from more cores is reported only where the runs are conclusive.

import { expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import type { Row } from "../../../reports/model/result.ts";
import { describeCoreScaling } from "../../../reports/text/core-scaling.ts";
import { makeResult, makeRow } from "../fixture.ts";

function createRuns(cores: number, rates: readonly number[], over: Partial<Row> = {}): Row[] {
  return rates.map((opsPerSec, i) => {
    const all = { cores, elapsedNs: 2e9, ...over };
    const benchmark = "readrandom";
    return makeRow({
      engine: "lmdb",
      benchmark,
      operations: ["READ"],
      opsPerSec,
      run: i + 1,
      over: all,
    });
  });
}

function buildSets(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  return buildComparisonSets(results, listReportSubjects(results, ["one"]));
}

const SINGLE_CORE_RUNS = createRuns(1, [100, 101, 102]);

test("each core count is compared with the lowest core count", () => {
  const rows = [
    ...createRuns(4, [300, 303, 306]),
    ...SINGLE_CORE_RUNS,
    ...createRuns(2, [190, 192, 194]),
  ];
  expect(describeCoreScaling(buildSets(rows))).toEqual([
    "lmdb readrandom: 2 cores read 1.90 times as much as one (95 % interval: 1.90 to 1.90).",
    "lmdb readrandom: 4 cores read 3.00 times as much as one (95 % interval: 3.00 to 3.00).",
  ]);
});

test("no gain is reported for runs that are noisy, equivalent, too few or too short", () => {
  const describeScaling = (...more: Row[]) =>
    describeCoreScaling(buildSets([...SINGLE_CORE_RUNS, ...more]));
  expect(describeScaling()).toEqual([]);
  expect(describeScaling(...createRuns(2, [102, 150, 160]))).toEqual([
    "The effect of more cores is inconclusive; about 8 runs of each would decide: " +
      "lmdb readrandom (2 cores versus one).",
  ]);
  expect(describeScaling(...createRuns(2, [103, 104, 105]))).toEqual([
    "The rate with more cores is equivalent (within 5 %): lmdb readrandom (2 cores versus one).",
  ]);
  expect(describeScaling(...createRuns(2, [190]))).toEqual([
    "At least 3 runs per core count are needed to show the effect of more cores: lmdb readrandom.",
  ]);
  expect(describeScaling(...createRuns(2, [50, 51, 52], { elapsedNs: 1e8 }))).toEqual([
    "The runs are too short to show the effect of more cores; use more operations or " +
      "records: lmdb readrandom.",
  ]);
  expect(describeScaling(...createRuns(2, [190, 192, 194], { partial: true }))).toEqual([]);
});

test("runs with different client counts are compared and labelled separately", () => {
  const few = { concurrency: 2 };
  const rows = [...SINGLE_CORE_RUNS, ...createRuns(2, [190, 192, 194])];
  const others = [...createRuns(1, [50, 51, 52], few), ...createRuns(2, [101, 102, 103], few)];
  expect(describeCoreScaling(buildSets([...rows, ...others]))).toEqual([
    expect.stringContaining("lmdb readrandom, 8 clients: 2 cores read 1.90 times as much as one"),
    expect.stringContaining("lmdb readrandom, 2 clients: 2 cores read 2.00 times as much as one"),
  ]);
});

test("more cores say nothing about a driver whose threads stay the same", () => {
  const native = { threads: 8, nativeClients: "threads" } as const;
  const rows = [1, 2].flatMap((cores) => createRuns(cores, [100, 101, 102], native));
  expect(describeCoreScaling(buildSets(rows))).toEqual([
    expect.stringMatching(/^More cores did not add threads.*--clients: lmdb readrandom\.$/),
  ]);
});
