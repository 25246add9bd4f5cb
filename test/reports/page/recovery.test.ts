// The recovery from faults in each output: the report, its CSV files, a site and the terminal.

import { describe, expect, test } from "vitest";
import { formatOutageLines } from "../../../bench/cli/terminal/outage-lines.ts";
import { renderResultPage } from "../../../reports/addons/publish/pages.ts";
import { formatPublishedResult } from "../../../reports/addons/publish/published-text.ts";
import { summariseResult } from "../../../reports/addons/publish/summary.ts";
import { formatOutagesCsv, formatRecoveryCsv } from "../../../reports/files/recovery-csv.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { LineChart } from "../../../reports/page/chart-spec.ts";
import { chooseDetailLevel, thinSet } from "../../../reports/page/charts/thinning.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { parsePublished } from "../../../reports/stored/read.ts";
import { toPlainText } from "../../../reports/text/layout/table.ts";
import { parseCsv } from "../files/parse-csv.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { makeOutage, makeRecoveryRow } from "../recovery-fixture.ts";
import { findChromium } from "./browser.ts";
import { setUpReportPages } from "./browser-page.ts";
import { buildComparisonSet } from "./drawn-lines.ts";

const SENTENCE = "n2 was down for 2.4 s and caught up within 1.4 s of its return, from 3,012 hints";
const REAL = makeRecoveryRow();
const SIMULATED = makeRecoveryRow({ schedulesAntiEntropy: false }, { over: { target: "sim" } });

function listStack(...rows: Row[]): LineChart[] {
  return reportCharts([makeResult(rows)]).filter((chart): chart is LineChart => "stack" in chart);
}

describe("the report", () => {
  test("stacks hints and repairs below the latency, and marks the steps of the outage", () => {
    const stack = listStack(REAL);
    const names = ["latency", "hints", "read-repairs", "anti-entropy"];
    expect(stack.map(({ id }) => id)).toEqual(names.map((name) => `set-1-${name}`));
    expect(stack[1]!.series[0]!.points).toEqual([0, 0, 1, 0, 3.4, 3012, 4, 0, 6.25, 0]);
    expect(stack[0]!.lanes!.list[1]!.details).toEqual([
      "n2 away from 1.00 s",
      "n2 detected as down at 2.20 s",
      "n2 returned at 3.40 s",
      "n2 caught up by 4.80 s",
    ]);
  });

  test("shows neither a detection nor anti-entropy for a simulation, and says why", () => {
    expect(listStack(SIMULATED)).toHaveLength(3);
    const page = reportHtml([makeResult([SIMULATED])]);
    expect(page).toContain("Simulated nodes run neither gossip nor anti-entropy");
    expect(page).not.toMatch(/detected as down|detected the failure/);
  });

  test("puts the recovery before the ranking only if hints or anti-entropy vary", () => {
    const cluster = { ...REAL.cluster!, hints: false } as const;
    const off = makeRecoveryRow({ storesHints: false }, { engine: "no hints", over: { cluster } });
    const findFirstPart = (...rows: Row[]) =>
      /id="(recovery|verdict)"/.exec(reportHtml([makeResult(rows)]))![1];
    expect(findFirstPart(REAL, off)).toBe("recovery");
    expect(findFirstPart(REAL)).toBe("verdict");
  });

  test("does not credit anti-entropy if it was off", () => {
    const samples = REAL.recovery!.samples.map((each) => ({ ...each, antiEntropyRepairs: 1 }));
    const off = makeRecoveryRow({ schedulesAntiEntropy: false, samples }, { engine: "lsm" });
    expect(listStack(off)[3]!.title).toContain("by rebuilds or ring changes");
    const labels = listStack(REAL, off)[3]!.series.map(({ label }) => label);
    expect(labels).toEqual(["memory", "lsm (rebuilds or ring changes)"]);
  });

  test("never says that nodes caught up if they were not compared", () => {
    const row = makeRecoveryRow({ outages: [makeOutage({ caughtUpMs: undefined })] });
    expect(reportHtml([makeResult([row])]).match(/.{20}caught.up/gi)).toBeNull();
  });

  test("has neither the section nor the charts without a recovery", () => {
    const { recovery: _, ...row } = REAL;
    expect(reportHtml([makeResult([row])])).not.toMatch(/id="recovery"|class="stack"/);
  });

  test("keeps the peak of the hints when it thins a long run", () => {
    const samples = Array.from({ length: 9000 }, (_, i) => {
      return {
        ...REAL.recovery!.samples[0]!,
        atMs: 250 * i,
        pendingHints: i === 4321 ? 99 : i % 2,
      };
    });
    const set = buildComparisonSet([makeRecoveryRow({ samples })]);
    const detail = chooseDetailLevel([set]);
    const kept = thinSet(set, detail).groups[0]!.rows[0]!.recovery!.samples;
    expect(kept.length).toBeLessThanOrEqual(detail.pointsMax);
    expect(kept).toEqual(expect.arrayContaining([samples[0], samples[4321], samples.at(-1)]));
  });
});

test("the CSV files have the series and the times, and leave empty what was not measured", () => {
  const results = [makeResult([REAL, SIMULATED, makeRow()])];
  const samples = parseCsv(formatRecoveryCsv(results, ["a"]));
  expect(samples).toHaveLength(10);
  expect(samples[2]).toMatchObject({ atMs: "3400", pendingHints: "3012", antiEntropyRepairs: "0" });
  expect(samples[7]).toMatchObject({ target: "sim", readRepairs: "0", antiEntropyRepairs: "" });
  expect(parseCsv(formatOutagesCsv(results, ["a"]))).toMatchObject([
    { nodes: "n2", detectedMs: "2200", keysBehind: "", outcome: expect.stringContaining(SENTENCE) },
    { detectedMs: "", caughtUpMs: "4800", antiEntropyRepairs: "" },
  ]);
});

test("a site keeps the sentence, but not the samples", () => {
  const text = formatPublishedResult(makeResult([REAL]), { makerOf: [], licence: "CC0-1.0" });
  const published = parsePublished(text, "text");
  expect(published.result.rows[0]!.recovery).toEqual({ ...REAL.recovery, samples: [] });
  const listed = { ...summariseResult(published as never), repeatedBy: [] };
  const page = renderResultPage({ title: "" } as never, listed as never, published.result);
  expect(page).toContain(SENTENCE);
  expect(listStack(...published.result.rows)).toEqual([]);
});

test("the terminal prints a few outages in full, and of many only the worst", () => {
  const rows = [1, 2, 3, 4, 5, 6].map((i) => {
    const outage = makeOutage(i === 4 ? { caughtUpMs: undefined, keysBehind: 9 } : {});
    return makeRecoveryRow({ outages: [outage] }, { engine: `e${i}` });
  });
  const set = buildComparisonSet(rows);
  expect(formatOutageLines([set], 1000)[0]).toHaveLength(6);
  expect(toPlainText(formatOutageLines(Array(5).fill(set), 1000)[0]!)).toMatch(
    /^ {2}e4: .* 9 keys were behind;.*\n.*The report of --out has 5 more outages\.\n$/,
  );
});

const executable = findChromium();

describe.skipIf(!executable)("the recovery in a browser (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  test("the sentence is visible at once, and the charts share their axis and run", async () => {
    const rows = [1, 2].map((run) => {
      const samples = REAL.recovery!.samples.map((each) => ({ ...each, readRepairs: run }));
      return makeRecoveryRow({ samples }, { run, opsPerSec: 1000 * run });
    });
    await pages.load([makeResult(rows)]);
    const { page } = pages;
    expect(await page.getByText(`run 1: ${SENTENCE}`).isVisible()).toBe(true);
    await page.locator("#recovery a").click();
    await page.waitForFunction(`Chart.getChart("set-1-anti-entropy") !== undefined`);
    const axes = await page.evaluate<string[]>(`[...document.querySelectorAll(".stack canvas")]
      .map((canvas) => Chart.getChart(canvas).scales.x)
      .map(({ left, right, min, max }) => [left, right, min, max].join())`);
    expect(axes).toEqual(Array(4).fill(axes[0]));
    await page.locator(".stack").getByLabel("Run").selectOption("run 2");
    const shown = `Chart.getChart("set-1-read-repairs").data.datasets[0].data[0].y`;
    expect(await page.evaluate(shown)).toBe(2);
  });
});
