import { describe, expect, test } from "vitest";
import { type MetricTrend, renderTrendPage } from "../../../reports/page/trend-page.ts";
import { findChromium, readCanvases } from "./browser.ts";
import { setUpReportPages } from "./browser-page.ts";

const HOSTILE = "</script><script>alert(1)</script>";
const SLOWER: MetricTrend = {
  name: "lsm readrandom opsPerSec",
  y: "rate",
  caption: "regressed",
  points: [100, 101, 99, 80, 81, 79].map((value, i) => ({ commit: `commit${i}`, value })),
  // The mean of each segment between change points, with the index of its first commit.
  levels: [
    { from: 0, mean: 100 },
    { from: 3, mean: 80 },
  ],
};

test("the trend page escapes metric and commit names", () => {
  const points = [{ commit: HOSTILE, value: 1 }];
  const hostile = { ...SLOWER, name: HOSTILE, caption: HOSTILE, points };
  const page = renderTrendPage(HOSTILE, [hostile]);
  expect(page.match(/<script/g)).toHaveLength(4);
  expect(page.includes(HOSTILE)).toBe(false);
});

const executable = findChromium();

describe.skipIf(!executable)("the trend page in a browser (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  test("draws the values and the segment means, and lists commits in a table", async () => {
    await pages.open(renderTrendPage("regressed", [SLOWER]));
    const [canvas] = await pages.page.evaluate(readCanvases);
    expect(canvas!.datasets).toHaveLength(2);
    for (const { pixels } of canvas!.datasets) expect(pixels).toBeGreaterThan(100);
    await pages.page.click("details.figures summary");
    // The table is built on the toggle event, which fires some time after the click.
    const table = await pages.page.locator("#trend-1-table:has(td)").textContent();
    expect(table).toContain("101 at commit1");
    expect(table).toContain("80.0 at commit3, change point");
  });
});
