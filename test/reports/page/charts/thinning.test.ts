import { describe, expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import type { Interval, Row } from "../../../../reports/model/result.ts";
import {
  chooseDetailLevel,
  type Detail,
  describeOmittedDetail,
  thinSet,
} from "../../../../reports/page/charts/thinning.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { makeHundredRuns } from "../../quorum-fixture.ts";

function buildSets(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  return buildComparisonSets(results, listReportSubjects(results, [""]));
}

describe("reducing the detail of a large report", () => {
  // Without `everyRun`, only the median run of each store is kept. `pointsMax` limits the points
  // per line, and `marksMax` the event markers per run.
  const detail: Detail = {
    everyRun: false,
    pointsMax: 2,
    marksMax: 1,
    charts: "all",
  };

  test("a small result keeps full detail, without a note", () => {
    const sets = buildSets([makeRow(), makeRow({ run: 2 })]);
    const full = chooseDetailLevel(sets);
    expect(full).toMatchObject({ everyRun: true, charts: "all" });
    expect(describeOmittedDetail(full)).toBeUndefined();
    expect(thinSet(sets[0]!, full)).toEqual(sets[0]);
  });

  test("only the median run of the repeats is kept", () => {
    const rows = [30, 10, 20].map((opsPerSec, i) => makeRow({ run: i + 1, opsPerSec }));
    const [group] = thinSet(buildSets(rows)[0]!, detail).groups;
    expect(group!.rows.map(({ run }) => run)).toEqual([3]);
  });

  test("merged intervals keep their sums and the highest latency", () => {
    const latency = (p99: number) => ({ ...makeRow().latencyNs!, p99 });
    const makeInterval = (index: number, operations: number, p99: number): Interval => {
      const times = { startMs: 1000 * index, durationMs: 1000, warmup: index === 0 };
      return { ...times, operations, errors: index, latencyNs: latency(p99) };
    };
    const intervals = [
      makeInterval(0, 5, 100),
      makeInterval(1, 7, 900),
      makeInterval(2, 9, 300),
      makeInterval(3, 11, 200),
    ];
    const samples = [0, 1000, 2000].map((atMs) => ({ atMs, stats: { diskBytes: atMs } }));
    const row = makeRow({ over: { intervals, samples } });
    const [thin] = thinSet(buildSets([row])[0]!, detail).groups[0]!.rows;
    expect(thin!.intervals).toEqual([
      { ...makeInterval(0, 12, 900), durationMs: 2000, errors: 1, warmup: false },
      { ...makeInterval(2, 20, 300), durationMs: 2000, errors: 5 },
    ]);
    expect(thin!.samples!.map(({ atMs }) => atMs)).toEqual([1000, 2000]);
  });

  test("a page of 100 runs stays below 1 MB and notes what it omits", () => {
    const result = makeHundredRuns();
    expect(result.rows).toHaveLength(100);
    const page = reportHtml([result]);
    expect(Buffer.byteLength(page)).toBeLessThan(1_000_000);
    expect(page).toContain("To keep this page small");
  });

  test("a page of 100 mutually incomparable runs stays below 1 MB too", () => {
    const rows = makeHundredRuns().rows.map((row, i) => ({ ...row, records: 1000 + i, run: 1 }));
    const page = reportHtml([makeResult(rows)]);
    expect(Buffer.byteLength(page)).toBeLessThan(1_000_000);
    expect(page).toContain("the sections below contain only tables");
  });
});
