// The time line with which a report with faults begins, and the key to its marks.

import { describe, expect, test } from "vitest";
import { createPaperChart } from "../../../reports/addons/charts/chart-labels.ts";
import { drawCharts } from "../../../reports/addons/charts/draw-charts.ts";
import { formatIntervalsCsv } from "../../../reports/files/interval-csv.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { LineChart } from "../../../reports/page/chart-spec.ts";
import { chooseDetailLevel, thinSet } from "../../../reports/page/charts/thinning.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { makeQuorumRow } from "../quorum-fixture.ts";
import { makeRecoveryRow } from "../recovery-fixture.ts";
import { findChromium } from "./browser.ts";
import { setUpReportPages } from "./browser-page.ts";
import { buildComparisonSet } from "./drawn-lines.ts";

/** The fifth second has all stale reads, out of 1,000 reads in each. */
function makeFaultRow(engine: string, staleReads: number, over: Partial<Row> = {}): Row {
  const row = makeRecoveryRow({}, { engine, over });
  const intervals = row.intervals.map((interval, i) => {
    return { ...interval, checkedReads: 1000, staleReads: i === 4 ? staleReads : 0 };
  });
  const { staleness } = makeQuorumRow({ r: 1, w: 1, staleReads });
  return { ...row, intervals, staleness: { ...staleness!, gone: 0 } };
}

const FRESH = makeFaultRow("fresh", 0);
const STALE = makeFaultRow("stale", 250);

function listTimeline(...rows: Row[]): LineChart[] {
  return reportCharts([makeResult(rows)]).filter((it): it is LineChart => "faultMarks" in it);
}

function readHeadline(...rows: Row[]): string | undefined {
  const page = reportHtml([makeResult(rows)]);
  return /<\/header>\s*<div class="verdict" id="timeline"><p class="answer">([^<]*)/.exec(
    page,
  )?.[1];
}

test("the time line has the rate, the p99 and the stale reads, with the observed return", () => {
  const charts = listTimeline(STALE);
  expect(charts.map(({ id }) => id)).toEqual(["set-1-rate", "set-1-p99", "set-1-stale"]);
  expect(charts[2]!.series[0]!.points.slice(6, 12)).toEqual([4, 0, 5, 25, 6, 0]);
  for (const { faultMarks } of charts) {
    expect(faultMarks).toMatchObject([
      { text: "fault: kill n2", times: [{ seconds: 1 }] },
      { text: "n2 returned", times: [{ seconds: 3.4 }] },
    ]);
  }
});

test("a fault without an outage is marked at its planned end", () => {
  const faults = [{ kind: "slow", of: ["n3"], atMs: 1000, forMs: 2000 }];
  const [chart] = listTimeline(makeRow({ over: { faults } }));
  expect(chart!.faultMarks![1]).toMatchObject({
    text: "end of the fault",
    times: [{ seconds: 3 }],
  });
});

test("an earlier result gets no chart of stale reads, and one without faults no time line", () => {
  const earlier = { ...STALE, intervals: makeRow().intervals };
  expect(listTimeline(earlier).map(({ id }) => id)).toEqual(["set-1-rate", "set-1-p99"]);
  expect(readHeadline(makeRow())).toBeUndefined();
});

test("the headline covers all settings and all faults, and the worst fault is shown", () => {
  expect(readHeadline(FRESH)).toBe("No acknowledged write was lost, and no read was stale.");
  expect(readHeadline(FRESH, STALE)).toBe(
    "Reads were stale in 1 of 2 settings; no acknowledged write was lost.",
  );
  const paused = makeFaultRow("fresh", 9, { faults: [{ kind: "pause", of: ["n1"], atMs: 1000 }] });
  expect(readHeadline(FRESH, paused)).toMatch(/^Reads were stale in 1 of 2 cases;/);
  expect(listTimeline(FRESH, paused)[0]!.faultMarks![0]!.text).toBe("fault: pause n1");
  const { staleness: _, ...unchecked } = STALE;
  expect(readHeadline(FRESH, unchecked)).toBe(
    "A loss of writes cannot be ruled out in 1 of 2 settings.",
  );
});

test("merged intervals keep all stale reads", () => {
  const set = buildComparisonSet([STALE]);
  const { intervals } = thinSet(set, { ...chooseDetailLevel([set]), pointsMax: 1 }).groups[0]!
    .rows[0]!;
  const checkedReads = 1000 * STALE.intervals.length;
  expect(intervals).toMatchObject([{ checkedReads, staleReads: 250 }]);
});

test("stale reads are the last column of intervals.csv, which is empty without a check", () => {
  const lines = formatIntervalsCsv([makeResult([STALE, makeRow()])], ["a"]).split(/\r?\n/);
  expect(lines[0]).toMatch(/,checkedReads,staleReads$/);
  expect(lines[5]).toMatch(/,1000,250$/);
  expect(lines.at(-2)).toMatch(/,,$/);
});

test("exported charts have a key to their marks", async () => {
  const intervals = STALE.intervals.map((interval) => ({ ...interval, errors: 1 }));
  const specs = reportCharts([makeResult([{ ...STALE, intervals }])]).filter(({ id }) => {
    return id === "set-1-stale" || id === "set-1-latency";
  });
  const charts = specs.map((spec) => createPaperChart(spec));
  const [stale, latency] = await drawCharts(charts, { widthMm: 170 });
  for (const text of ["fault: kill n2", "n2 returned"]) expect(String(stale!.svg)).toContain(text);
  for (const text of ["away", "detected", "returned", "caught up", "errors"])
    expect(String(latency!.svg)).toMatch(new RegExp(`>\\s*${text}\\s*<`));
});

const executable = findChromium();

describe.skipIf(!executable)("the time line in a browser (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  test("fits the first screen, and a saved chart has its key", async () => {
    await pages.load([makeResult([FRESH, STALE])]);
    const { page } = pages;
    await page.setViewportSize({ width: 1280, height: 800 });
    const { y, height } = (await page.locator("#set-1-stale").boundingBox())!;
    expect(y + height).toBeLessThan(800);
    const download = page.waitForEvent("download");
    await page.locator('[data-save="set-1-stale"]').click();
    expect(decodeURIComponent((await download).url())).toContain("n2 returned");
  });
});

test("the headline covers neither runs without faults, nor a fault that never came", () => {
  const healthy = { ...STALE, faults: [] };
  expect(readHeadline(FRESH, healthy)).toMatch(/^In the runs with faults, no acknowledged write/);
  const late = { ...FRESH, faults: [{ kind: "kill", of: ["n2"], atMs: 1e6 }] };
  expect(readHeadline(late)).toBe("The run ended before its fault.");
  expect(listTimeline(late)[0]!.faultMarks!.map(({ step }) => step)).not.toContain("fault");
});

test("the headline says if replicas had not caught up", () => {
  const { caughtUpMs: _, ...outage } = FRESH.recovery!.outages[0]!;
  const recovery = { ...FRESH.recovery!, outages: [{ ...outage, keysBehind: 7 }] };
  expect(readHeadline({ ...FRESH, recovery })).toMatch(/^Replicas were still behind at the end;/);
});
