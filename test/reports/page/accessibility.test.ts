// Accessibility of the HTML report: axe-core's rules, keyboard use and narrow screens.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { makeQuorumResult, makeQuorumRow, makeStartResult } from "../quorum-fixture.ts";
import { findChromium } from "./browser.ts";
import { setUpReportPages, unfold } from "./browser-page.ts";

const executable = findChromium();

/** The axe-core rules that depend on colours. */
const COLOUR_RULES = ["color-contrast", "link-in-text-block"];

/** A report with every kind of panel. */
const fullResult = makeFullResult();

function makeFullResult(): Result {
  const faults = [{ kind: "kill", atMs: 2000, forMs: 1000, of: ["n2"] }];
  const events = [{ kind: "stall", startMs: 1000, endMs: 1500, detail: "too many tables" }];
  const loads = [10, 20, 30].map((ratePerSec) => {
    const open = { kind: "open", arrivals: "poisson", ratePerSec, clients: 8 } as const;
    return makeRow({ loop: { ...open, invalid: false }, intervals: 2 });
  });
  const failed = makeQuorumRow({ r: 1, w: 1, run: 3, over: { failure: "no node answered" } });
  const rowWithEvents = makeRow({ engine: "lsm", over: { events, faults, errors: 3 } });
  return makeResult([...makeQuorumResult(1).rows, failed, ...loads, rowWithEvents]);
}

describe.skipIf(!executable)("accessibility of the report (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  test("axe-core finds no violations in the light or the dark theme", async () => {
    await pages.open([fullResult], "light");
    await pages.page.evaluate(`document.querySelectorAll("details").forEach((each) => {
      each.open = true;
    })`);
    const axe = fileURLToPath(import.meta.resolve("axe-core/axe.min.js"));
    await pages.page.evaluate(readFileSync(axe, "utf8"));
    const findViolations = (options: object) =>
      pages.page.evaluate(`axe.run(${JSON.stringify(options)}).then(({ violations }) =>
        violations.map(({ id, help, nodes }) =>
          [id, help, nodes.length, ...nodes.slice(0, 3).map((node) => node.html)].join(" | ")))`);
    const background = "getComputedStyle(document.body).backgroundColor";
    const light = await pages.page.evaluate(background);
    expect(await findViolations({})).toEqual([]);
    // The dark theme has the same elements, so only the colour rules run again.
    await pages.page.emulateMedia({ colorScheme: "dark" });
    expect(await pages.page.evaluate(background)).not.toBe(light);
    expect(await findViolations({ runOnly: COLOUR_RULES })).toEqual([]);
  });

  test("the first screen of a quorum report has no violations", async () => {
    await pages.open([makeQuorumResult(1)], "light");
    const axe = fileURLToPath(import.meta.resolve("axe-core/axe.min.js"));
    await pages.page.evaluate(readFileSync(axe, "utf8"));
    const run = `axe.run("header, #verdict").then(({ violations }) => violations.map((v) => v.id))`;
    expect(await pages.page.evaluate(run)).toEqual([]);
  });

  test("only scrollable tables overflow, at phone and at desktop width", async () => {
    await pages.load([fullResult]);
    const listOverflowing = `[...document.querySelectorAll("main *")]
      .filter((each) => each.getBoundingClientRect().right > innerWidth + 1)
      .filter((each) => !each.closest(".scroll"))
      .map((each) => each.outerHTML.slice(0, 120))`;
    const expectNothingClipped = async () => {
      for (const width of [390, 1280]) {
        await pages.page.setViewportSize({ width, height: 800 });
        await expect.poll(() => pages.page.evaluate(listOverflowing)).toEqual([]);
        expect(await pages.page.evaluate("document.documentElement.scrollWidth")).toBe(width);
      }
    };
    await expectNothingClipped();
    await unfold(pages.page);
    await expectNothingClipped();
  });

  test("the summary fits on the first screen, and the folded page on ten screens", async () => {
    await pages.load([makeStartResult()]);
    await pages.page.setViewportSize({ width: 1280, height: 800 });
    const bottom = `document.getElementById("overview").getBoundingClientRect().bottom`;
    expect(await pages.page.evaluate(bottom)).toBeLessThan(800);
    const height = "document.documentElement.scrollHeight";
    expect(await pages.page.evaluate(height)).toBeLessThan(8000);
    await unfold(pages.page);
    expect(await pages.page.evaluate(height), "the unfolded page is longer").toBeGreaterThan(8000);
  });

  test("the theme selector and the data tables work with the keyboard", async () => {
    await pages.open([fullResult]);
    const { keyboard } = pages.page;
    const readFocused = (read: string) => pages.page.evaluate(`document.activeElement.${read}`);
    await keyboard.press("Tab");
    expect(await readFocused("hash"), "the link to the caveats comes first").toBe("#warnings");
    await keyboard.press("Tab");
    expect(await readFocused("name")).toBe("theme");
    await keyboard.press("ArrowRight");
    expect(await readFocused("value")).toBe("light");
    expect(await pages.page.evaluate("document.documentElement.dataset.theme")).toBe("light");
    const summary = pages.page.locator("details.figures:has(#quorum-staleness-table) summary");
    await summary.focus();
    await keyboard.press("Enter");
    await expect.poll(() => pages.page.locator("#quorum-staleness-table tr").count()).toBe(10);
    await keyboard.press("Tab");
    expect(await readFocused("id"), "a scrollable table receives the focus").toBe(
      "quorum-staleness-table",
    );
  });

  test("each store's line has a distinct point shape", async () => {
    const rows = ["hashlog", "lmdb", "lsm"].map((engine) => makeRow({ engine, intervals: 3 }));
    await pages.open([makeResult(rows)]);
    const shapes = await pages.page.evaluate(`
      Chart.getChart("set-1-throughput").getSortedVisibleDatasetMetas().map((meta) => {
        const { pointStyle, rotation, backgroundColor } =
          meta.data.map((point) => point.options).find((options) => options.radius > 0);
        return [pointStyle, rotation, backgroundColor === "#ffffff"].join(" ");
      })`);
    expect(new Set(shapes as string[]).size).toBe(3);
  });
});
