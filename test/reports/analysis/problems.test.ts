// Goal: every output format marks exactly the values that the row validity check rejects.

import { expect, test } from "vitest";
import { METRICS } from "../../../reports/analysis/metrics/metrics.ts";
import { formatMediansCsv, formatRowsCsv } from "../../../reports/files/csv.ts";
import type { Row } from "../../../reports/model/result.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { parseCsv } from "../files/parse-csv.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { sliceBetween } from "../slice-between.ts";

const createRow = (engine: string, over: Partial<Row> = {}, run = 1) => {
  return makeRow({ engine, run, intervals: 2, over });
};
/** The run of an engine named "blind", whose reads found none of the keys. */
const FOUND_NO_KEYS = createRow("blind", { incomparable: "it found 0 keys" });
const COMPACTIONS_BEHIND = createRow("behind", {
  stats: { writeAmplification: 2, compactionDebtBytes: 1e12 },
});

function readOverall(csv: string): Record<string, string>[] {
  return parseCsv(csv).filter(({ operation }) => operation === "OVERALL");
}

test("rows.csv gives each problem with the metrics that it affects", () => {
  const lines = readOverall(
    formatRowsCsv([makeResult([createRow("good"), FOUND_NO_KEYS, COMPACTIONS_BEHIND])], [""]),
  );
  expect(lines.map(({ problems }) => problems)).toEqual([
    "",
    "not comparable: it found 0 keys (affects all but errors)",
    "compactions were behind (affects writeAmplification)",
  ]);
  expect(lines[2]!.writeAmplification).toBe("2");
});

test("medians.csv lists the problems of every run, including failed runs", () => {
  const rows = [createRow("a"), createRow("a", { failure: "killed" }, 2), createRow("a", {}, 3)];
  const [line] = readOverall(formatMediansCsv([makeResult(rows)], [""]));
  expect(line!.problems).toBe("run 2 failed: killed");
});

test("rows.csv has a column with the value of each metric", () => {
  const stats = {
    ...createRow("a").stats,
    filterNegatives: 7,
    bytesWritten: { table: 3, compaction: 8 },
  };
  const full = createRow("a", { stats, reopenMs: 17, settled: { ms: 1, opsPerSec: 33 } });
  const cells = Object.values(readOverall(formatRowsCsv([makeResult([full])], [""]))[0]!);
  const missing = METRICS.filter(({ read }) => {
    return read(full) !== undefined && !cells.includes(String(read(full)));
  });
  expect(missing.map(({ name }) => name)).toEqual([]);
});

test("each chart of a report marks a store whose work is not comparable", () => {
  const charts = reportCharts([makeResult([createRow("good"), FOUND_NO_KEYS])]);
  const names = charts.flatMap((chart) => {
    if (chart.kind === "heat") return chart.choices.flatMap(({ options }) => options);
    if (chart.kind === "bars") return chart.bars.map((bar) => `${bar.label} ${bar.problem?.kind}`);
    return "views" in chart ? chart.series.map(({ label }) => label) : [];
  });
  const blindEngineNames = names.filter((name) => name.startsWith("blind"));
  expect(blindEngineNames.length).toBeGreaterThan(5);
  expect(names.filter((name) => name.includes("not comparable"))).toEqual(blindEngineNames);
});

test("the tables of a report mark only the metrics that a problem affects", () => {
  const page = reportHtml([makeResult([FOUND_NO_KEYS, COMPACTIONS_BEHIND])]);
  const findNotes = (id: string) => {
    const table = sliceBetween(page, `id="${id}"`, "</table>");
    return [...table.matchAll(/Unusable: ([^<]*)/g)].map(([, text]) => text);
  };
  const blind = "not comparable: it found 0 keys";
  expect(findNotes("overview")).toEqual([blind]);
  expect(findNotes("set-1")).toEqual([blind]);
  expect(findNotes("engines-costs")).toEqual([blind]);
  expect(findNotes("engines-figures")).toEqual([
    blind,
    "compactions were behind (affects writeAmplification)",
  ]);
});
