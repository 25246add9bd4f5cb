import { describe, expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import {
  buildQuorumLines,
  computePredictionRmse,
} from "../../../../reports/analysis/quorum/quorums.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createStalenessChart } from "../../../../reports/page/quorum/staleness-chart.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { makeMixedRows } from "../../mixed-fixture.ts";
import { makeQuorumResult, makeQuorumRow } from "../../quorum-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const FAILURE = "CLUSTER_TIMEOUT: no node answered";

function buildLines(rows: readonly Row[]) {
  const results = [makeResult(rows)];
  const subjects = listReportSubjects(results, [""]);
  return buildQuorumLines(results, buildComparisonSets(results, subjects), subjects);
}

/** Returns the cell texts of one table row, without the ranges below the values. */
function readCells(section: string, name: string): string[] {
  const line = sliceBetween(section, `<span class="subject">${name}</span>`, "</tr>");
  const cells = line.matchAll(/<td[^>]*>\s*([^<]*)/g);
  return [...cells].map((match) => match[1]!.replaceAll("\u202f", " ").trim());
}

describe("the quorum summary", () => {
  test("has one line per setting, which combines its repeats", () => {
    const lines = buildLines([
      makeQuorumRow({ r: 1, w: 1, run: 1, staleReads: 4000, predicted: 0.05 }),
      makeQuorumRow({ r: 1, w: 1, run: 2, staleReads: 5000, predicted: 0.05 }),
      makeQuorumRow({ r: 1, w: 1, run: 3, staleReads: 9000, predicted: 0.05 }),
      makeQuorumRow({ r: 2, w: 2, staleReads: 0, predicted: 0.03 }),
    ]);
    expect(lines.map(({ rows }) => rows.length)).toEqual([3, 1]);
    const [first] = lines;
    expect(first!.stale, "pooled over the runs").toMatchObject({ median: 6, count: 3 });
    expect(first!.stale!.min, "the interval of the lowest run").toBeCloseTo(3.88, 1);
    expect(first!.stale!.max, "the interval of the highest run").toBeCloseTo(9.18, 1);
    expect(first!.predicted).toBe(5);
    // The predictions are off by 0 and by 3 percentage points.
    expect(computePredictionRmse(lines)).toBeCloseTo(Math.sqrt(4.5), 10);
    const [bar] = createStalenessChart(lines)!.bars;
    expect(bar).toMatchObject({ label: "memory r1 w1", value: 6, predicted: 5, runs: 3 });
  });

  test("labels a bar with its conditions if the setting ran under several", () => {
    const few = makeQuorumRow({ r: 1, w: 1, staleReads: 5, over: { records: 1000 } });
    const rows = [few, makeQuorumRow({ r: 1, w: 1, staleReads: 5 }), makeQuorumRow({ r: 2, w: 1 })];
    expect(createStalenessChart(buildLines(rows))!.bars.map(({ label }) => label)).toEqual([
      "memory r1, write-read · 1,000 records",
      "memory r1, write-read · 100,000 records",
      "memory r2",
    ]);
  });

  test("is empty without checked reads, and has no RMSE without predictions", () => {
    expect(buildLines([makeRow()])).toEqual([]);
    const lines = buildLines([makeQuorumRow({ r: 1, w: 1, staleReads: 10 })]);
    expect(computePredictionRmse(lines)).toBeUndefined();
    expect(reportHtml([makeResult([makeRow()])]).includes('id="quorums"')).toBe(false);
  });

  test("lists failed runs with their setting, but excludes them from all values", () => {
    const over = { failure: FAILURE, opsPerSec: 1 };
    const failed = [makeQuorumRow({ r: 1, w: 1, over }), makeQuorumRow({ r: 3, w: 3, over })];
    const lines = buildLines([...failed, makeQuorumRow({ r: 1, w: 1, run: 2, staleReads: 10 })]);
    expect(lines.map(({ rows, failed: failedRows }) => [rows.length, failedRows.length])).toEqual([
      [1, 1],
      [0, 1],
    ]);
    expect(createStalenessChart(lines)!.bars).toHaveLength(1);
  });
});

describe("the quorum panel of the HTML report", () => {
  const result = makeQuorumResult(3);
  const over = { failure: FAILURE };
  result.rows.push(makeQuorumRow({ r: 2, w: 2, run: 4, over }));
  const page = reportHtml([result]);
  const section = sliceBetween(page, 'id="quorums"', 'id="set-1"');

  test("shows costs, then staleness, then the settings that differ", () => {
    const cells = readCells(section, "R=1 W=1");
    expect(cells.slice(-7)).toEqual(["9.36 %", "9.00 %", "0", "100 %", "1", "1", "no"]);
    expect(readCells(section, "R=2 W=2").slice(-3)).toEqual(["2", "2", "yes"]);
    expect(section).toContain("9.00 %–9.72 %");
    const read = result.rows[0]!.perOperation[0]!.service!.p99;
    expect(cells[2]).toBe(`${(read / 1e6).toFixed(1)} ms`);
  });

  test("states the shared settings once, and the prediction error", () => {
    expect(section).toContain(
      "The same for all settings: N 3 · write-read · engine memory · 5 nodes · ",
    );
    expect(section).toContain(
      "5 nodes · conflict resolution dvv · strict quorums · reads sent to all",
    );
    expect(section).toContain("virtual time · network latency model wan · faults: none");
    expect(section).toMatch(/Predictions are off by 0\.\d+ percentage points \(RMSE\)/);
  });

  test("omits columns that apply to one store only, and shows R+W>N for named levels", () => {
    const rows = makeMixedRows({}).map((row) => {
      return row.cluster === undefined ? row : { ...row, staleness: result.rows[0]!.staleness! };
    });
    const text = reportHtml([makeResult(rows)]);
    const panel = sliceBetween(text, 'id="quorums"');
    const headers = /<thead>([\s\S]*?)<\/thead>/.exec(panel)![1]!.match(/(?<=<th[^>]*>)[^<]+/g)!;
    expect(headers.slice(0, 3)).toEqual(["Setting", "ops/s", "Read p50"]);
    expect(headers.slice(-4)).toEqual(["R", "W", "Engine", "Target"]);
    expect(panel).toContain(
      "The same for all settings that have the parameter: N 3 · R+W&gt;N: yes · ",
    );
  });

  test("recommends only a setting that lost no acknowledged write", () => {
    // `gone` counts the acknowledged writes that the store lost.
    const lost = makeQuorumRow({ r: 1, w: 1 });
    const rows = [
      { ...lost, staleness: { ...lost.staleness!, lostUpdates: 258, gone: 258 } },
      makeQuorumRow({ r: 2, w: 2 }),
    ];
    const text = reportHtml([makeResult(rows)]).replaceAll("\u202f", " ");
    expect(text).toMatch(
      /Fastest setting without stale reads or lost writes: R=2 W=2, median [\d.]+ ms\./,
    );
    expect(text).toMatch(/Fastest overall: R=1 W=1, .*, but 258 acknowledged writes were lost/);
  });

  test("names no fastest setting if the settings are equally fast", () => {
    const rows = [1, 2, 3].flatMap((run) => {
      const { perOperation } = makeQuorumRow({ r: 2, w: 2 });
      return [2, 3].map((r) => makeQuorumRow({ r, w: 2, run, over: { perOperation } }));
    });
    const text = reportHtml([makeResult(rows)]);
    expect(text).toMatch(
      /No clear winner without stale reads: R=2, .* is equivalent \(within 5 %\) to R=3/,
    );
    expect(reportHtml([makeResult(rows.slice(0, 2))])).toContain("This order may be due to chance");
  });

  test("shows a failed run with its reason, which an alert repeats", () => {
    expect(section).toContain(`1 of 4 runs failed: ${FAILURE}`);
    expect(sliceBetween(page, 'id="alerts"', "</ul>")).toContain(
      `Failed and excluded from comparisons: r2 w2 write-read run 4: ${FAILURE}`,
    );
  });

  test("shows the clients and stale reads of each data centre", () => {
    const centres = { eu: { reads: 100, staleReads: 5 }, us: { reads: 200, staleReads: 50 } };
    const row = makeQuorumRow({ r: 1, w: 1, staleReads: 55 });
    const multiCentre: Row = {
      ...row,
      cluster: { ...row.cluster!, clients: { eu: 8, us: 7 } },
      staleness: { ...row.staleness!, centres },
    };
    const text = reportHtml([makeResult([multiCentre])]);
    expect(text).toContain("clients in eu 8, us 7");
    expect(text).toMatch(/<th class="n">Stale in eu<\/th><th class="n">Stale in us<\/th>/);
    expect(text).toMatch(/<td>5\.00\s%<\/td><td>25\.0\s%<\/td><\/tr>/);
    expect(section).not.toContain("Stale in");
  });
});
