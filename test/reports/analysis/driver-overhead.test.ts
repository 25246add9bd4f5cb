// No engine wins by a lead that the adapter of the loser's driver can explain.

import { expect, test } from "vitest";
import { groupIntoCells } from "../../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../../bench/addons/claims/evaluate-claims.ts";
import { evaluateReproduction } from "../../../bench/addons/claims/reevaluate.ts";
import {
  DISK_BYTES,
  OPS_PER_SEC,
  P99,
  readSamples,
} from "../../../reports/analysis/metrics/metrics.ts";
import { compare } from "../../../reports/analysis/statistics/compare.ts";
import type { Row } from "../../../reports/model/result.ts";
import { describeVerdict } from "../../../reports/text/comparison-text.ts";
import { makeResult, makeRow } from "../fixture.ts";

function makeRows(operationNs: number, overheadNs?: number) {
  const costs = { getNs: 0, putNs: 0, scanNs: 0, recordNs: 0 };
  return [1, 1.001, 0.999].map((noise, i) => {
    const ns = operationNs * noise;
    const row = makeRow({ run: i + 1 });
    return {
      ...row,
      ...{
        operations: 1000,
        succeeded: 1000,
        errors: 0,
        elapsedNs: 1000 * ns,
        opsPerSec: 1e9 / ns,
      },
      latencyNs: { ...row.latencyNs!, p99: ns },
      ...(overheadNs && { driverOverhead: { ...costs, operationNs: overheadNs } }),
    };
  });
}

test.each([
  ["a lead within the loser's overhead", undefined, 300, "inconclusive"],
  ["a lead beyond it", undefined, 100, "better"],
  ["a lead between two drivers with that overhead", 300, 300, "better"],
  ["a lead despite the winner's overhead", 300, undefined, "better"],
])("%s", (_, winnerNs, loserNs, verdict) => {
  const winner = makeRows(1000, winnerNs);
  const loser = makeRows(1200, loserNs);
  for (const metric of [OPS_PER_SEC, P99]) {
    const [a, b] = [winner, loser].map((rows) => readSamples(rows, metric));
    const options = { better: metric.better! };
    expect(compare(a!, b!, options).verdict).toBe(verdict);
    expect(compare(b!, a!, options).verdict).toBe(verdict === "better" ? "worse" : verdict);
    if (verdict === "better") continue;
    expect(describeVerdict(compare(a!, b!, options), 0)).toMatch(/within the overhead of a driver/);
  }
});

test.each([
  [460, undefined, "inconclusive"],
  [10, undefined, "equivalent"],
  [460, 460, "equivalent"],
])("equal values with overheads of %s and %s ns are %s", (firstNs, secondNs, verdict) => {
  for (const metric of [OPS_PER_SEC, P99]) {
    const [a, b] = [firstNs, secondNs].map((ns) => readSamples(makeRows(1000, ns), metric));
    const options = { better: metric.better! };
    for (const comparison of [compare(a!, b!, options), compare(b!, a!, options)]) {
      expect(comparison.verdict).toBe(verdict);
      expect(comparison.isWithinOverhead).toBe(verdict === "inconclusive" || undefined);
    }
  }
});

function withSlowBuild(rows: readonly Row[]): Row[] {
  const library = { version: "1", sha256: "0", hasAssertions: false, relativeSpeed: 0.83 };
  return rows.map((row) => ({ ...row, stats: { library, diskBytes: 1 } }));
}

test.each([
  ["does not lose by less than its bias", makeRows(1150), makeRows(1000), "inconclusive"],
  ["does not tie", makeRows(1000), makeRows(1000), "inconclusive"],
  ["loses by more than its bias", makeRows(1250), makeRows(1000), "worse"],
  ["keeps its adapter's allowance", makeRows(1250, 100), makeRows(1000), "inconclusive"],
  ["wins", makeRows(1000), makeRows(1100), "better"],
  ["loses to another slow build", makeRows(1150), withSlowBuild(makeRows(1000)), "worse"],
])("a slow build %s", (_, rows, rivalRows, verdict) => {
  for (const metric of [OPS_PER_SEC, P99]) {
    const [a, b] = [withSlowBuild(rows), rivalRows].map((each) => readSamples(each, metric));
    expect(compare(a!, b!, { better: metric.better! }).verdict).toBe(verdict);
  }
  expect(readSamples(withSlowBuild(rows), DISK_BYTES).overheadFactor).toBeUndefined();
});

/** The lead is 1.2 times, and 300 ns of overhead can explain 1.33 times. */
function makeEngines(overheadNs: number) {
  return [
    ...makeRows(1000).map((row) => ({ ...row, engine: "hashlog" })),
    ...makeRows(1200, overheadNs).map((row) => ({ ...row, engine: "pebble" })),
  ];
}

test.each([
  ["hashlog opsPerSec > pebble", 300, "undecided"],
  ["hashlog opsPerSec > pebble", 100, "holds"],
  ["hashlog opsPerSec > 1.15x pebble", 100, "undecided"],
  ["hashlog opsPerSec > 1.25x pebble", 300, "fails"],
  ["pebble opsPerSec > hashlog", 300, "undecided"],
  ["hashlog opsPerSec is highest over engine", 300, "undecided"],
  ["hashlog p99 < pebble", 300, "undecided"],
  ["hashlog p99 < pebble", 100, "holds"],
  ["pebble p99 > 1100 ns", 300, "holds"],
])("the claim %s with %s ns of overhead: %s", (claim, overheadNs, verdict) => {
  const [evaluated] = evaluateClaims([{ claim }], groupIntoCells(makeEngines(overheadNs)));
  expect(evaluated!.verdict).toBe(verdict);
  expect(JSON.stringify(evaluated).includes("overhead")).toBe(verdict === "undecided");
});

test("a rerun does not confirm a lead within the overhead", () => {
  const rerun = (overheadNs: number) => {
    const rows = makeEngines(overheadNs);
    return evaluateReproduction(makeResult(rows), rows).agreement!.counts.agrees;
  };
  expect([rerun(100), rerun(300)]).toEqual([1, 0]);
});
