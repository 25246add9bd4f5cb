import { expect, test } from "vitest";
import { createPaperChart } from "../../../../reports/addons/charts/chart-labels.ts";
import type { BarChart, LineChart } from "../../../../reports/page/chart-spec.ts";
import { reportCharts } from "../../../../reports/page/report-page.ts";
import { makeComparison } from "../../fixture.ts";

test.each([
  ["lsm a=1 b=2|lsm a=3 b=2", "a=1|a=3"],
  ["lsm, 8 clients|lsm, 16 clients", "8 clients|16 clients"],
  ["lsm a=1|rocksdb a=1", "lsm|rocksdb"],
  ["lsm|lsm a=1", "lsm|lsm a=1"],
  ["fanout 4|fanout 10", "fanout 4|fanout 10"],
  ["lsm a=1", "lsm a=1"],
])("the names %s become %s", (names, shortened) => {
  const bars = names.split("|").map((label) => {
    return { label, slot: 0, value: 1, low: 1, high: 1, runs: 1 };
  });
  const { spec } = createPaperChart({ kind: "bars", id: "", title: "", y: "rate", axis: "", bars });
  expect((spec as BarChart).bars.map(({ label }) => label).join("|")).toBe(shortened);
});

function createLatencyChart(engineCount: number): LineChart {
  const charts = reportCharts([makeComparison(engineCount, ["workloada"], 1)]);
  return charts.find(({ id }) => id === "set-1-latency") as LineChart;
}

test("a metric that all lines share moves from the legend to the axis", () => {
  const { legend, yTitle } = createPaperChart(createLatencyChart(3));
  expect(yTitle).toBe("Latency: p99");
  expect(legend.map(({ text }) => text).join()).not.toContain("p99");
});

test("the legend names each store and each metric once", () => {
  const { legend } = createPaperChart(createLatencyChart(2));
  expect(legend.map(({ text }) => text)).toEqual(["hashlog", "memory", "p99", "p50", "max"]);
});

test("lines of one colour get different markers, for greyscale", () => {
  const chart = createLatencyChart(7);
  const series = chart.series.map((line) => ({ ...line, slot: 2 }));
  const { legend } = createPaperChart({ ...chart, series });
  expect(new Set(legend.map(({ slot }) => slot % 10)).size).toBe(7);
});
