import { describe, expect, test } from "vitest";
import type { LineChart } from "../../../../reports/page/chart-spec.ts";
import {
  createCpuChart,
  createDeviceIoChart,
  createEngineStatsChart,
  createReadAmplificationChart,
  createSizeChart,
  createWriteAmplificationChart,
} from "../../../../reports/page/charts/sample-charts.ts";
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

  const makeSampledRow = (...stats: Readonly<Record<string, number>>[]) => {
    const samples = stats.map((each, i) => ({ atMs: 2000 * i, stats: each }));
    return makeRow({ over: { samples, dataBytes: 100 } });
  };
  const listLines = (chart: LineChart | undefined) => {
    return chart?.series.map(({ label, points }) => [label.split(", ")[1] ?? label, ...points]);
  };

  test("write amplification is plotted per component, for each interval with writes", () => {
    const row = makeSampledRow(
      { userBytesWritten: 10, bytesWritten: 10, "bytesWritten.log": 10 },
      { userBytesWritten: 20, bytesWritten: 60, "bytesWritten.log": 20 },
      { userBytesWritten: 20, bytesWritten: 90, "bytesWritten.log": 20 },
    );
    expect(listLines(createWriteAmplificationChart(buildComparisonSet([row])))).toEqual([
      ["total", 2, 5],
      ["log", 2, 1],
    ]);
  });

  test("read and space amplification, CPU use and device I/O are plotted", () => {
    const row = makeSampledRow(
      { userBytesRead: 0, bytesRead: 0, diskBytes: 150 },
      { userBytesRead: 4, bytesRead: 8, diskBytes: 200, cpuNs: 1e9, deviceBytesWritten: 0 },
      { userBytesRead: 8, bytesRead: 8, diskBytes: 120, cpuNs: 4e9, deviceBytesWritten: 4096 },
    );
    expect(listLines(createReadAmplificationChart(buildComparisonSet([row])))).toEqual([
      ["read", 2, 2, 4, 0],
      ["space", 0, 1.5, 2, 2, 4, 1.2],
    ]);
    expect(listLines(createCpuChart(buildComparisonSet([row])))).toEqual([["hashlog", 4, 1.5]]);
    expect(listLines(createDeviceIoChart(buildComparisonSet([row])))).toEqual([
      ["hashlog", 4, 2048],
    ]);
  });

  test("a statistic specific to one engine is plotted too", () => {
    const row = makeSampledRow({ keys: 1, pagesSplit: 3 }, { keys: 2, pagesSplit: 5 });
    expect(listLines(createEngineStatsChart(buildComparisonSet([row])))).toEqual([
      ["hashlog", 0, 3, 2, 5],
    ]);
    expect(
      createEngineStatsChart(buildComparisonSet([makeSampledRow({ keys: 1 })])),
    ).toBeUndefined();
  });
});
