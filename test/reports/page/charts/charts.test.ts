import { describe, expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import type { Loop, Row } from "../../../../reports/model/result.ts";
import type { LineChart } from "../../../../reports/page/chart-spec.ts";
import {
  createPercentileChart,
  createRankingBarChart,
} from "../../../../reports/page/charts/charts.ts";
import { makeResult, makeRow } from "../../fixture.ts";

const OPEN: Loop = {
  kind: "open",
  arrivals: "constant",
  ratePerSec: 5000,
  clients: 8,
  invalid: false,
};

function buildSet(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  return buildComparisonSets(results, listReportSubjects(results, [""]))[0]!;
}

/** A view is named by the index of the option that is selected in each of the chart's controls. */
function listShownSeries(chart: LineChart, view: string) {
  return chart.views[view]!.map((index) => chart.series[index]!);
}

/**
 * Returns the percentile curve of a store whose only operation has this histogram, or an empty
 * array if there is no curve. The array alternates x, which is 1 / (1 - quantile), and y, the
 * latency.
 */
function computePercentilePoints(histogram: Histogram, floorNs: number): readonly number[] {
  const count = histogram.totalCount;
  const serviceHistogram = encodeBase64(histogram);
  const read = { operation: "READ", count, returns: { OK: count }, serviceHistogram };
  const chart = createPercentileChart(
    buildSet([makeRow({ over: { perOperation: [read] } })]),
    floorNs,
  );
  return chart?.series[0]?.points ?? [];
}

function toPairs(points: readonly number[]): [number, number][] {
  return points.flatMap((x, i) => (i % 2 === 0 ? [[x, points[i + 1]!] as [number, number]] : []));
}

describe("the percentile curve", () => {
  const histogram = new Histogram();
  for (let value = 1; value <= 1000; value++) histogram.record(value);

  test("includes the axis ticks, and ends at the total count and the largest value", () => {
    const points = toPairs(computePercentilePoints(histogram, 1));
    const at = new Map(points);
    expect(at.get(2)).toBe(500);
    expect(at.get(10)).toBe(900);
    expect(at.get(100)).toBe(990);
    expect(at.get(1000)).toBe(1000);
    expect(at.has(10_000)).toBe(false);
    expect(points[0]).toEqual([1, 1]);
    expect(points.at(-1)).toEqual([1000, 1000]);
  });

  test("is monotonic in x and y", () => {
    const points = toPairs(computePercentilePoints(histogram, 1));
    for (let i = 1; i < points.length; i++) {
      expect(points[i]![0]).toBeGreaterThan(points[i - 1]![0]);
      expect(points[i]![1]).toBeGreaterThanOrEqual(points[i - 1]![1]);
    }
  });

  test("raises values below the floor, because a log axis cannot show 0", () => {
    const zeros = new Histogram();
    zeros.recordCount(0, 10);
    zeros.record(50);
    const values = toPairs(computePercentilePoints(zeros, 7)).map(([, y]) => y);
    expect(Math.min(...values)).toBe(7);
    expect(Math.max(...values)).toBe(50);
  });

  test("is empty for an empty histogram", () => {
    expect(computePercentilePoints(new Histogram(), 1)).toEqual([]);
  });

  test.each([
    [0, 1],
    [50, 2],
    [90, 10],
    [99, 100],
    [99.9, 1000],
    [99.99, 10_000],
    [99.999, 100_000],
  ])("plots percentile %d at exactly x = %d", (percentile, x) => {
    const many = new Histogram();
    for (let value = 1; value <= 1000; value++) many.recordCount(value, 1000);
    const at = new Map(toPairs(computePercentilePoints(many, 1)));
    expect(at.get(x)).toBe(many.valueAtPercentile(percentile));
  });
});

describe("the percentile chart of a comparison set", () => {
  test("in closed loop, has a solid line per store, per operation and for all combined", () => {
    const chart = createPercentileChart(buildSet([makeRow(), makeRow({ engine: "lmdb" })]), 1)!;
    expect(chart.choices).toEqual([
      { name: "Operation", options: ["All operations", "READ", "UPDATE"], initial: 0 },
    ]);
    for (const view of ["0", "1", "2"]) {
      expect(listShownSeries(chart, view).map((line) => [line.label, line.dash])).toEqual([
        ["hashlog", "solid"],
        ["lmdb", "solid"],
      ]);
    }
    const getLastX = (view: string) => listShownSeries(chart, view)[0]!.points.at(-2);
    expect(getLastX("0")).toBe(7500);
    expect(getLastX("1")).toBe(3750);
  });

  test("draws response time solid and service time dashed in open loop", () => {
    const chart = createPercentileChart(buildSet([makeRow({ loop: OPEN })]), 1)!;
    expect(listShownSeries(chart, "0").map((line) => [line.label, line.dash])).toEqual([
      ["hashlog, response", "solid"],
      ["hashlog, service", "dashed"],
    ]);
  });

  test("merges the repeats of a store", () => {
    const rows = [1, 2, 3].map((run) => makeRow({ run, operations: ["READ"] }));
    const chart = createPercentileChart(buildSet(rows), 1)!;
    expect(chart.choices).toEqual([]);
    expect(listShownSeries(chart, "")[0]!.points.at(-2)).toBe(3 * 7500);
  });

  test("does not count a read-modify-write in addition to its read and its update", () => {
    const names = ["READ", "UPDATE", "READ-MODIFY-WRITE"];
    const row = makeRow({ operations: names });
    const counted = row.perOperation.map((operation) => operation.count);
    // Set the duration so that the throughput accounts only for the READ and UPDATE counts.
    const rows = [{ ...row, elapsedNs: ((counted[0]! + counted[1]!) / row.opsPerSec) * 1e9 }];
    const chart = createPercentileChart(buildSet(rows), 1)!;
    expect(listShownSeries(chart, "0")[0]!.points.at(-2)).toBe(counted[0]! + counted[1]!);
    const plain = createPercentileChart(buildSet([row]), 1)!;
    expect(listShownSeries(plain, "0")[0]!.points.at(-2)).toBe(7500);
  });

  test("is absent without histograms, and names a corrupt histogram in its error", () => {
    expect(
      createPercentileChart(buildSet([makeRow({ over: { perOperation: [] } })]), 1),
    ).toBeUndefined();
    const row = makeRow();
    row.perOperation[1]!.serviceHistogram = "HISTFAAA!";
    const draw = () => createPercentileChart(buildSet([row]), 1);
    expect(draw).toThrow(
      /^the histogram of hashlog, workloada, run 1, UPDATE, service time cannot be decoded: /,
    );
  });
});

describe("the ranking bar chart", () => {
  test("shows the median, lowest and highest run", () => {
    const rows = [30, 10, 20].map((opsPerSec, i) => makeRow({ run: i + 1, opsPerSec }));
    expect(createRankingBarChart(buildSet(rows))!.bars).toEqual([
      { label: "hashlog", slot: 0, value: 20, low: 10, high: 30, runs: 3 },
    ]);
  });

  test("shows the null engine only if no other engine was measured", () => {
    const alone = makeRow({ engine: "null" });
    expect(createRankingBarChart(buildSet([alone]))!.bars).toHaveLength(1);
    const bars = createRankingBarChart(buildSet([alone, makeRow({ engine: "lmdb" })]))!.bars;
    expect(bars.map((bar) => bar.label)).toEqual(["lmdb"]);
  });
});
