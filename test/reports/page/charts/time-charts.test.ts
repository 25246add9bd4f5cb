import { describe, expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import type { Interval, Loop, Row } from "../../../../reports/model/result.ts";
import {
  createHeatChart,
  createLatencyChart,
  createSuccessRateChart,
  createThroughputChart,
  listFailedRuns,
} from "../../../../reports/page/charts/time-charts.ts";
import { makeResult, makeRow, withAllOperationsFailed } from "../../fixture.ts";
import { buildComparisonSet, listShownSeries, toPointPairs } from "../drawn-lines.ts";

// A chart's `choices` are its drop-down controls. A view, such as "0,1", is named by the index of
// the selected option in each control.

const OPEN: Loop = {
  kind: "open",
  arrivals: "constant",
  ratePerSec: 5000,
  clients: 8,
  invalid: false,
};

describe("charts over time", () => {
  test("plot each interval at its end time, including the marked warm-up", () => {
    const row = makeRow({ intervals: 4, warmupIntervals: 2 });
    const chart = createThroughputChart(buildComparisonSet([row]))!;
    const line = listShownSeries(chart, "")[0]!;
    expect(toPointPairs(line.points)).toEqual(
      row.intervals.map((each, i) => [i + 1, Number(each.operations.toPrecision(6))]),
    );
    expect(line.warmupEnd).toBe(2);
    expect(line.errorsAt).toBeUndefined();
  });

  test("scale a short interval, skip an empty one and mark errors", () => {
    const row = makeRow({ intervals: 3, warmupIntervals: 0 });
    row.intervals[1] = { ...row.intervals[1]!, durationMs: 500, operations: 10, errors: 3 };
    row.intervals[2] = { ...row.intervals[2]!, durationMs: 0 };
    const line = listShownSeries(createThroughputChart(buildComparisonSet([row]))!, "")[0]!;
    // Seven of the ten operations succeeded in half a second.
    expect(toPointPairs(line.points)[1]).toEqual([1.5, 14]);
    expect(line.points).toHaveLength(4);
    expect(line.errorsAt).toEqual([1]);
    expect(line.warmupEnd).toBeUndefined();
  });

  test("show each store's median run by default, and offer each single run", () => {
    const rows = [30, 10, 20].map((opsPerSec, i) => makeRow({ run: i + 1, opsPerSec }));
    const chart = createThroughputChart(buildComparisonSet(rows))!;
    expect(chart.choices).toEqual([
      { name: "Run", options: ["median run of each store", "run 1", "run 2", "run 3"], initial: 0 },
    ]);
    expect(listShownSeries(chart, "0")).toEqual(listShownSeries(chart, "3"));
    expect(listShownSeries(chart, "0")).not.toEqual(listShownSeries(chart, "1"));
  });

  test("draw the offered load of an open loop as a separate line", () => {
    const chart = createThroughputChart(buildComparisonSet([makeRow({ loop: OPEN })]))!;
    const offered = listShownSeries(chart, "").find((line) => line.label === "offered")!;
    expect(toPointPairs(offered.points)).toEqual([
      [0, 5000],
      [6, 5000],
    ]);
  });

  test.each([
    ["linearly", { overMs: 4000 }, [0, 5000, 4, 9000, 6, 9000]],
    ["until after the run ends", { overMs: 12_000 }, [0, 5000, 6, 7000]],
    ["in steps", { overMs: 4000, steps: 2 }, [0, 5000, 2, 5000, 2, 9000, 6, 9000]],
  ])("draw an offered load that changes %s", (_, change, points) => {
    const loop = { ...OPEN, change: { toPerSec: 9000, ...change } };
    const chart = createThroughputChart(buildComparisonSet([makeRow({ loop })]))!;
    expect(listShownSeries(chart, "").find((line) => line.label === "offered")!.points).toEqual(
      points,
    );
  });

  test("show p50, p99 and max for one store, but only p99 for many stores", () => {
    const one = createLatencyChart(buildComparisonSet([makeRow()]), 1)!;
    expect(one.choices[0]!.initial).toBe(0);
    expect(listShownSeries(one, "0").map((line) => line.label)).toEqual([
      "hashlog, p99",
      "hashlog, p50",
      "hashlog, max",
    ]);
    const rows = ["a", "b", "c"].flatMap((engine) => [1, 2].map((run) => makeRow({ engine, run })));
    const many = createLatencyChart(buildComparisonSet(rows), 1)!;
    expect(many.choices.map((choice) => choice.initial)).toEqual([0, 1]);
    expect(listShownSeries(many, "0,1").map((line) => line.label)).toEqual([
      "a, p99",
      "b, p99",
      "c, p99",
    ]);
    expect(Object.keys(many.views)).toHaveLength(3 * 4);
    for (const view of Object.values(many.views)) expect(view.length).toBeGreaterThan(0);
  });

  test("omit runs in which all operations failed, and list them by name", () => {
    const failing = (engine: string, run: number) =>
      withAllOperationsFailed(makeRow({ engine, run, opsPerSec: 0 }));
    const rows = [makeRow({ engine: "a", run: 1 }), failing("a", 2), failing("a", 3)];
    const set = buildComparisonSet([...rows, ...[1, 2, 3].map((run) => failing("b", run))]);
    for (const chart of [createThroughputChart(set)!, createLatencyChart(set, 1)!]) {
      expect(new Set(chart.series.map((line) => line.slot)).size, "only store a is drawn").toBe(1);
      const views = Object.keys(chart.views).filter((key) => chart.views[key]!.length > 0);
      expect(new Set(views.map((key) => key.split(",")[0])), "only the median and run 1").toEqual(
        new Set(["0", "1"]),
      );
    }
    expect(listFailedRuns(set)).toEqual(["a run 2", "a run 3", "b"]);
    const nothing = buildComparisonSet([failing("b", 1)]);
    expect(createThroughputChart(nothing)).toBeUndefined();
    expect(createLatencyChart(nothing, 1)).toBeUndefined();
  });

  test("are absent without intervals", () => {
    const set = buildComparisonSet([makeRow({ over: { intervals: [] } })]);
    expect(createThroughputChart(set)).toBeUndefined();
    expect(createLatencyChart(set, 1)).toBeUndefined();
  });
});

describe("event lanes below the charts over time", () => {
  const events = [
    { kind: "flush", startMs: -500, endMs: 1500, bytes: 64, detail: "memory" },
    { kind: "compaction", startMs: 2000 },
    { kind: "flush", startMs: 3000, endMs: 3250 },
  ];

  test("there is one lane per store and kind, clipped to the run", () => {
    const rows = [makeRow({ over: { events } }), makeRow({ engine: "lmdb" })];
    const { lanes } = createThroughputChart(buildComparisonSet(rows))!;
    expect(lanes).toEqual({
      list: [
        // A mark (the band of an event) is five numbers: start (s), end (s), count, busy time (ms)
        // and bytes, with -1 for unknown. The run lasts 6 s.
        {
          label: "hashlog compaction",
          kind: "compaction",
          marks: [2, 6, 1, -1, -1],
          details: [""],
        },
        {
          label: "hashlog flush",
          kind: "flush",
          details: ["memory", ""],
          marks: [0, 1.5, 1, 2000, 64, 3, 3.25, 1, 250, -1],
        },
      ],
      views: { "": [0, 1] },
    });
    expect(createLatencyChart(buildComparisonSet(rows), 1)!.lanes!.list).toEqual(lanes!.list);
  });

  test("each view shows only the events of its own runs", () => {
    const rows = [30, 10, 20].map((opsPerSec, i) => {
      const merges = [{ kind: "merge", startMs: 100 * i, endMs: 100 * i + 50 }];
      return makeRow({ run: i + 1, opsPerSec, over: { events: merges } });
    });
    const { lanes } = createThroughputChart(buildComparisonSet(rows))!;
    const listStartTimes = (view: string) =>
      lanes!.views[view]!.map((i) => lanes!.list[i]!.marks[0]);
    expect([
      listStartTimes("0"),
      listStartTimes("1"),
      listStartTimes("2"),
      listStartTimes("3"),
    ]).toEqual([[0.2], [0], [0.1], [0.2]]);
  });

  test("many events are merged into at most 120 marks that keep the total count", () => {
    const many = Array.from({ length: 4000 }, (_, i) => {
      return { kind: "stall", startMs: i, endMs: i + 0.5 };
    });
    const [lane] = createThroughputChart(buildComparisonSet([makeRow({ over: { events: many } })]))!
      .lanes!.list;
    expect(lane!.details.length).toBeLessThanOrEqual(120);
    let count = 0;
    for (let i = 2; i < lane!.marks.length; i += 5) count += lane!.marks[i]!;
    expect(count).toBe(4000);
  });

  test("faults have their own lanes, shared by all stores and views", () => {
    const faults = [
      { kind: "kill", atMs: 1000, forMs: 500, of: ["n1", "n2"] },
      { kind: "dc-loss", atMs: 4000, of: ["dc1"] },
    ];
    const rows = [1, 2].flatMap((run) =>
      ["a", "b"].map((engine) => makeRow({ engine, run, over: { faults } })),
    );
    const { lanes } = createThroughputChart(buildComparisonSet(rows))!;
    expect(lanes!.list).toEqual([
      { label: "fault: dc-loss", kind: "fault", marks: [4, 6, 1, -1, -1], details: ["dc1"] },
      { label: "fault: kill", kind: "fault", marks: [1, 1.5, 1, 500, -1], details: ["n1, n2"] },
    ]);
    expect(lanes!.views).toEqual({ "0": [0, 1], "1": [0, 1], "2": [0, 1] });
  });

  test("there are no lanes without events", () => {
    expect(createThroughputChart(buildComparisonSet([makeRow()]))!.lanes).toBeUndefined();
  });
});

describe("the success rate chart", () => {
  test("plots each interval's percentage of successes, and skips idle intervals", () => {
    const row = makeRow({ intervals: 3, warmupIntervals: 0, over: { errors: 1 } });
    row.intervals[1] = { ...row.intervals[1]!, operations: 40, errors: 10 };
    row.intervals[2] = { ...row.intervals[2]!, operations: 0 };
    const chart = createSuccessRateChart(buildComparisonSet([row]))!;
    expect(toPointPairs(listShownSeries(chart, "")[0]!.points)).toEqual([
      [1, 100],
      [2, 75],
    ]);
  });

  test("plots 0 % for a run in which all operations failed", () => {
    const chart = createSuccessRateChart(
      buildComparisonSet([withAllOperationsFailed(makeRow({ intervals: 2 }))]),
    )!;
    expect(listShownSeries(chart, "")[0]!.points).toEqual([1, 0, 2, 0]);
  });

  test("appears only if there were errors or injected faults", () => {
    expect(createSuccessRateChart(buildComparisonSet([makeRow()]))).toBeUndefined();
    const faults = [{ kind: "kill", atMs: 1000, of: ["n1"] }];
    expect(
      createSuccessRateChart(buildComparisonSet([makeRow({ over: { faults } })])),
    ).toBeDefined();
  });
});

const base = makeRow({ intervals: 1, operations: ["READ"] });

/** Returns a row with a one-second interval for each list of latencies. */
function makeLatencyRow(
  latencies: readonly (readonly number[])[],
  overrides: Partial<Row> = {},
): Row {
  const intervals = latencies.map((values, index): Interval => {
    const histogram = new Histogram();
    for (const value of values) histogram.record(value);
    const serviceHistograms = { READ: encodeBase64(histogram) };
    const times = { startMs: 1000 * index, durationMs: 1000, warmup: index === 0 };
    return { ...times, operations: values.length, errors: 0, serviceHistograms };
  });
  return { ...base, intervals, ...overrides };
}

function buildHeatChart(rows: readonly Row[], floorNs = 1) {
  const results = [makeResult(rows)];
  return createHeatChart(
    buildComparisonSets(results, listReportSubjects(results, [""]))[0]!,
    floorNs,
  );
}

describe("the heat map of latencies", () => {
  test("has a column per interval, and a log-scaled count digit per latency band", () => {
    const thousand = Array.from({ length: 999 }, () => 1000);
    const chart = buildHeatChart([makeLatencyRow([[100, 1000], thousand, [10_000]])])!;
    // With eight bands per decade, 100 ns is band 16, 1 µs is band 24 and 10 µs is band 32.
    expect([chart.firstBand, chart.lastBand, chart.bandsPerDecade]).toEqual([16, 32, 8]);
    expect(chart.maps).toEqual([
      {
        edges: [0, 1, 2, 3],
        columns: ["100000001", "000000009", "00000000000000001"],
        warmupEnd: 1,
      },
    ]);
    expect(chart.choices).toEqual([]);
  });

  test("merges many intervals without losing operations", () => {
    const chart = buildHeatChart([makeLatencyRow(Array.from({ length: 150 }, () => [500]))])!;
    const [map] = chart.maps;
    expect(map!.columns).toHaveLength(50);
    expect(map!.edges.slice(-2)).toEqual([147, 150]);
    expect(new Set(map!.columns)).toEqual(new Set(["9"]));
  });

  test("offers each store, and raises latencies to the clock resolution", () => {
    const chart = buildHeatChart(
      [makeLatencyRow([[1], [2]]), makeLatencyRow([[50], [50]], { engine: "lmdb" })],
      10,
    )!;
    expect(chart.choices[0]!.options).toEqual(["hashlog", "lmdb"]);
    expect(chart.firstBand).toBe(8);
  });

  test("is absent with a single interval or without interval histograms", () => {
    expect(buildHeatChart([makeLatencyRow([[5]])])).toBeUndefined();
    const row = makeLatencyRow([[5], [5]]);
    for (const interval of row.intervals) delete interval.serviceHistograms;
    expect(buildHeatChart([row])).toBeUndefined();
  });
});
