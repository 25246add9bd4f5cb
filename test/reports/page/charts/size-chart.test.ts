import { describe, expect, test } from "vitest";
import { createSizeChart } from "../../../../reports/page/charts/size-chart.ts";
import { makeRow } from "../../fixture.ts";
import { buildComparisonSet, listShownSeries, toPointPairs } from "../drawn-lines.ts";

describe("charts of sampled engine statistics", () => {
  const samples = [0, 1000, 2000].map((atMs, i) => ({
    atMs,
    stats: { diskBytes: 100 * i, memoryBytes: 7, stalls: 3 },
  }));

  test("the size chart has one line for each statistic measured in bytes", () => {
    const chart = createSizeChart(
      buildComparisonSet([makeRow({ over: { samples } }), makeRow({ engine: "b" })]),
    )!;
    expect(chart.y).toBe("bytes");
    expect(chart.choices[0]!.options).toEqual(["all: on disk, in memory", "on disk", "in memory"]);
    const [disk, memory] = listShownSeries(chart, "0");
    expect([disk!.label, disk!.dash]).toEqual(["hashlog, on disk", "solid"]);
    expect(toPointPairs(disk!.points)).toEqual([
      [0, 0],
      [1, 100],
      [2, 200],
    ]);
    expect(memory!.dash).toBe("dashed");
    expect(listShownSeries(chart, "2")).toEqual([memory]);
  });

  test("the size chart is absent if no engine reports a size", () => {
    const withoutSizes = makeRow({ over: { samples: [{ atMs: 0, stats: { stalls: 1 } }] } });
    expect(createSizeChart(buildComparisonSet([withoutSizes]))).toBeUndefined();
    expect(createSizeChart(buildComparisonSet([makeRow()]))).toBeUndefined();
  });
});
