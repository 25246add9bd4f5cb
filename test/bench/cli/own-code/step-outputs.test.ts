import { expect, test } from "vitest";
import { formatStepTables } from "../../../../bench/cli/terminal/step-table.ts";
import { compare } from "../../../../bench/library/compare.ts";
import { nameCharts } from "../../../../reports/addons/charts/chart-names.ts";
import { formatPublishedResult } from "../../../../reports/addons/publish/published-text.ts";
import { renderSiteSteps } from "../../../../reports/addons/publish/study.ts";
import { buildRanking } from "../../../../reports/addons/publish/summary.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { findMetric } from "../../../../reports/analysis/metrics/metrics.ts";
import { formatRowsCsv } from "../../../../reports/files/csv.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { createMetricCharts, reportCharts } from "../../../../reports/page/report-page.ts";
import { renderChangesSection } from "../../../../reports/page/sections/comparisons.ts";
import { renderStepSection } from "../../../../reports/page/sections/step-section.ts";
import { parsePublished } from "../../../../reports/stored/read.ts";
import { toPlainText } from "../../../../reports/text/layout/table.ts";
import { describeOperationMix } from "../../../../reports/text/names/workload-names.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { makeStepResult, makeStepRow, makeStepRows } from "../../../reports/step-fixture.ts";

function listSets(...results: Result[]) {
  return buildComparisonSets(results, listReportSubjects(results, ["a", "b"]));
}

test("the terminal lists each step of each store, and no percentile without its samples", () => {
  const rows = [makeStepRow(), makeStepRow({ engine: "hashlog", count: 600, failed: 100 })];
  const groups = listSets(makeResult(rows)).flatMap((set) => set.groups);
  const lines = toPlainText(formatStepTables([groups], 100)[0]!)
    .trim()
    .split("\n");
  const cells = lines.map((line) => line.trim().split(/ {2,}/));
  expect(cells[0]).toEqual(["step", "count", "steps/s", "p50", "p99", "p99.9", "errors"]);
  expect(cells[4]).toEqual(["checkout"]);
  expect(cells).toContainEqual(["hashlog", "600", "250", "200 µs", "2.00 ms", "too few", "100"]);
  expect(formatStepTables([listSets(makeResult([makeRow()]))[0]!.groups], 100)).toEqual([[]]);
});

test("a page has a table of steps only for a workload file, and marks a failing step", () => {
  const result = makeResult([makeStepRow({ failed: 7 })]);
  for (const section of [renderStepSection(listSets(result)), renderSiteSteps(result)]) {
    expect(section!.text).toMatch(/>checkout<.*checkout failed 7 of 2,000 times.*<td>2\.00.ms/s);
  }
  expect(renderStepSection(listSets(makeResult([makeRow()])))).toBeUndefined();
});

test("a site does not combine the results of different workload files with the same name", () => {
  const [first, same, other] = ["a", "a", "b"].map((sha256) => {
    const result = { ...makeResult([makeStepRow()]), modules: [{ path: "./shop.ts", sha256 }] };
    return buildRanking(result, listSets(result)[0]!).question;
  });
  expect(same).toBe(first);
  expect(other).not.toBe(first);
});

test("the mix of a workload file names its steps, and counts a failure once", () => {
  const groups = [{ rows: [makeStepRow({ failed: 1000 })] }];
  expect(describeOperationMix({ groups })).toBe("90 % browse, 10 % checkout");
});

test("the library ranks the stores by each step, except a store with too few samples", () => {
  const rare = makeStepRows(3, { engine: "btree", p99Ns: 1e3, count: 5 });
  const [{ steps } = {}] = compare(makeResult([...makeStepResult().rows, ...rare]));
  expect(steps!.checkout).toMatchObject({ metric: "steps.checkout.p99", winner: "lsm" });
  expect(steps!.checkout!.text).toMatch(/checkout.*Not ranked: btree/);
  expect(steps!.browse!.winner).toBeUndefined();
});

test("steps can be selected in the sweeps and comparisons of a report", () => {
  const rows = [1, 2, 4].map((items) => makeStepRow({ over: { factors: { items } } }));
  const charts = reportCharts([makeResult(rows)]);
  for (const id of [/^sweep-/, /-compare$/]) {
    expect(JSON.stringify(charts.find((chart) => id.test(chart.id)))).toContain("checkout, p99");
  }
});

test("a report of two results compares the p99 of each step", () => {
  const slower = makeResult(makeStepRows(3, { p99Ns: 4e6 }));
  const sets = listSets(makeResult(makeStepRows(3)), slower);
  expect(JSON.stringify(renderChangesSection(sets, ["a", "b"], "x"))).toContain("checkout, p99");
});

test("the path of a workload file does not become the path of a chart", () => {
  const result = makeResult([makeStepRow({ over: { benchmark: "../../my shop/a.ts" } })]);
  const charts = createMetricCharts(result, findMetric("steps.checkout.p99")!);
  expect(nameCharts(charts, result)).toEqual(["step-checkout-p99-my-shop-a-ts"]);
  expect(charts[0]!.id).toMatch(/^[\w-]+$/);
});

test("rows.csv has the errors of each step and the calls to the store", () => {
  const csv = formatRowsCsv([makeResult([makeStepRow({ failed: 7 })])], ["a"]);
  expect(csv).toContain(",checkout,2000,996.5,7,");
  expect(csv).toContain(",storeCallsKeysFound,");
});

test("a published result keeps its steps even if it is too large for other details", () => {
  const result = { ...makeStepResult(), title: "x".repeat(60_000) };
  const text = formatPublishedResult(result, { makerOf: [], licence: "CC0-1.0" });
  const [row] = parsePublished(text, "a result").result.rows;
  expect(findMetric("steps.checkout.p99")!.read(row!)).toBe(2e6);
  expect(row!.storeCalls).toEqual(result.rows[0]!.storeCalls);
});
