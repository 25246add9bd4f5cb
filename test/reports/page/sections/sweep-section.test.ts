import { expect, test } from "vitest";
import { listReportSubjects } from "../../../../reports/analysis/groups.ts";
import type { Loop, Row } from "../../../../reports/model/result.ts";
import { renderSweepSection } from "../../../../reports/page/sections/sweep-section.ts";
import { makeResult, makeRow } from "../../fixture.ts";

function renderSection(rows: readonly Row[]) {
  return renderSweepSection(listReportSubjects([makeResult(rows)], [""]));
}

const makeSizedRow = (
  valueBytes: number,
  run: number,
  opsPerSec: number,
  overrides: Partial<Row> = {},
) => {
  return makeRow({ run, opsPerSec, intervals: 2, over: { factors: { valueBytes }, ...overrides } });
};

test("a sweep plots medians with their ranges, and explains missing points", () => {
  const failure = "ENGINE_NO_SPACE: the disk is full";
  const rows = [
    ...[makeSizedRow(64, 1, 30), makeSizedRow(64, 2, 10), makeSizedRow(64, 3, 20)],
    ...[makeSizedRow(256, 1, 5, { failure, operations: 0 }), makeSizedRow(4096, 1, 7)],
  ];
  const { charts, markup } = renderSection(rows);
  const [chart] = charts;
  const shown = chart!.views[chart!.choices[0]!.initial]!.map((index) => chart!.series[index]);
  expect(shown).toEqual([
    expect.objectContaining({
      label: "hashlog",
      points: [64, 20, 256, 0, 4096, 7],
      ranges: [10, 30, 0, 0, 7, 7],
      gapsAt: [1],
    }),
  ]);
  expect(chart!.xScale).toMatchObject({ isLog: true, ticks: [64, 256, 4096] });
  expect(markup!.text).toContain(`No data point for: hashlog at 256\u202fB (${failure}).`);
});

test("a sweep over evenly spaced offered loads shows latency on a linear x axis", () => {
  const rows = [100, 200, 300].map((ratePerSec) => {
    const loop: Loop = {
      kind: "open",
      arrivals: "constant",
      ratePerSec,
      clients: 8,
      invalid: false,
    };
    return makeRow({ loop, intervals: 2 });
  });
  const { choices, units, xScale } = renderSection(rows).charts[0]!;
  const { options, initial } = choices[0]!;
  expect([options[initial], units![initial], xScale!.isLog]).toEqual([
    ...["Latency, p99", "nanoseconds", false],
  ]);
});

test("a sweep over offered loads without latencies shows throughput", () => {
  const rows = [1, 2, 4].map((ratePerSec) => {
    const loop: Loop = {
      kind: "open",
      arrivals: "constant",
      ratePerSec,
      clients: 8,
      invalid: false,
    };
    const { latencyNs: _, ...row } = makeRow({ loop, intervals: 2 });
    return { ...row, perOperation: [] };
  });
  const { choices, xScale } = renderSection(rows).charts[0]!;
  expect(choices[0]!.options[choices[0]!.initial]).toBe("Operations per second");
  expect(xScale!.isLog, "1, 2 and 4 form a geometric series").toBe(true);
});

test("results without a sweep have no sweep section", () => {
  expect(renderSection([makeSizedRow(64, 1, 1), makeSizedRow(256, 1, 1)])).toEqual({
    markup: undefined,
    charts: [],
  });
});
