// Checks the report in a real browser: every chart is drawn, with no network requests and no
// console errors.

import fs from "node:fs";
import { describe, expect, test } from "vitest";
import type { Loop } from "../../../reports/model/result.ts";
import { PALETTE } from "../../../reports/page/palette.ts";
import { makeComparison, makeResult, makeRow } from "../fixture.ts";
import { makeMixedRows } from "../mixed-fixture.ts";
import { makeQuorumRow } from "../quorum-fixture.ts";
import { makeVariantResult } from "../variant-fixture.ts";
import { findChromium, readCanvases } from "./browser.ts";
import { expectDrawn, listDatasetColours, setUpReportPages } from "./browser-page.ts";

const OPEN: Loop = {
  kind: "open",
  arrivals: "poisson",
  ratePerSec: 60_000,
  clients: 8,
  invalid: false,
};

/** The printed colour of the offered-load line. It is not in the palette for stores. */
const MUTED = "#59626c";

/**
 * Two stores with three runs each, for tests of a single part of the page. The ids of a comparison
 * set's charts begin with `set-N`.
 */
const TWO_STORES = makeComparison(2, ["workloada"], 3);

const executable = findChromium();

describe.skipIf(!executable)("the report in a browser (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  test.each(["light", "dark"] as const)("every chart draws all its colours, %s", async (theme) => {
    await pages.open([makeComparison(4, ["workloada", "workloadb"], 3)], theme);
    const canvases = await pages.page.evaluate(readCanvases);
    expectDrawn(canvases, 2 * 5);
    const palette = PALETTE.map((colour) => colour[theme]);
    for (const colour of listDatasetColours(canvases)) expect(palette).toContain(colour);
    // A heat map shows one store at a time.
    const setCanvases = canvases.filter(({ id }) => id.startsWith("set-"));
    const counts = setCanvases.map(({ id, datasets }) => [id.endsWith("-heat"), datasets.length]);
    const lines = Array.from({ length: 4 }, () => [false, 4]);
    const countsPerSet = [...lines, [true, 1]];
    expect(counts).toEqual([...countsPerSet, ...countsPerSet]);
  });

  test("draws open-loop runs, a run with errors and a run of a single interval", async () => {
    const rows = [
      makeRow({ loop: OPEN, opsPerSec: 50_000 }),
      makeRow({ engine: "lmdb", medianNs: 40_000, loop: OPEN, opsPerSec: 30_000 }),
      makeRow({ benchmark: "workloadb", intervals: 1, warmupIntervals: 0, operations: ["READ"] }),
    ];
    rows[0]!.intervals[2]!.errors = 1;
    await pages.open([makeResult(rows)]);
    const canvases = await pages.page.evaluate(readCanvases);
    // A single interval is drawn as one dot, so only a few pixels are expected.
    const lone = canvases.filter((each) => /^set-2-(throughput|latency)$/.test(each.id));
    expect(lone).toHaveLength(2);
    for (const canvas of lone) {
      for (const { pixels } of canvas.datasets) expect(pixels).toBeGreaterThan(8);
    }
    expectDrawn(
      canvases.filter((each) => !lone.includes(each)),
      7,
    );
  });

  test("draws the clear effects of variants in colour, and no others", async () => {
    const countColoured = async (rate: number) => {
      const copy = { store: { engine: "lsm", label: "copy" }, factors: { readmissing: { rate } } };
      await pages.open([makeVariantResult([{ store: { engine: "lsm" } }, copy])], "light");
      const [effects] = await pages.page.evaluate(readCanvases);
      return effects!.datasets[0]!.pixels;
    };
    expect(await countColoured(0.5)).toBeGreaterThan(20);
    expect(await countColoured(1)).toBe(0);
  });

  test("a button saves a chart as SVG, with labels as text elements", async () => {
    await pages.open([TWO_STORES]);
    const { page } = pages;
    const before = await page.evaluate(readCanvases);
    const saving = page.waitForEvent("download");
    await page.click('[data-save="set-1-bars"]');
    const saved = await saving;
    expect(saved.suggestedFilename()).toBe("set-1-bars.svg");
    const svg = fs.readFileSync(await saved.path(), "utf8");
    expect(svg).toMatch(/^<svg/);
    expect(svg).toMatch(/<text[^>]*>hashlog<\/text>/);
    expect(await page.evaluate(readCanvases), "saving leaves the charts unchanged").toEqual(before);
  });

  test("draws a staleness bar for each quorum, and a diamond for the prediction", async () => {
    const rows = [makeQuorumRow({ r: 1, w: 1, staleReads: 5000, predicted: 0.1 })];
    await pages.open([makeResult([...rows, makeQuorumRow({ r: 1, w: 2, staleReads: 3000 })])]);
    const canvases = await pages.page.evaluate(readCanvases);
    expectDrawn(
      canvases.filter(({ id }) => id === "quorum-staleness"),
      0,
    );
    // The diamond (10 %) is twice as far from the axis as the end of the bar (5 %). Its outline is
    // drawn, and the space between the two is empty.
    const drawn = await pages.page.evaluate(`(() => {
      const { ctx, scales, currentDevicePixelRatio: ratio } = Chart.getChart("quorum-staleness");
      const y = scales.y.getPixelForValue(0) * ratio;
      const copy = new OffscreenCanvas(ctx.canvas.width, ctx.canvas.height)
        .getContext("2d", { willReadFrequently: true });
      copy.drawImage(ctx.canvas, 0, 0);
      return [10, 8].map((x) =>
        copy.getImageData((scales.x.getPixelForValue(x) + 6) * ratio, y, 1, 1).data[3]);
    })()`);
    expect(drawn).toEqual([expect.any(Number), 0]);
    expect((drawn as number[])[0]).toBeGreaterThan(60);
  });

  test("switching the theme recolours the page and its charts", async () => {
    await pages.open([TWO_STORES], "light");
    const background = () =>
      pages.page.evaluate("getComputedStyle(document.body).backgroundColor") as Promise<string>;
    const light = await background();
    await pages.page.getByText("dark", { exact: true }).click();
    expect(await background()).not.toBe(light);
    const canvases = await pages.page.evaluate(readCanvases);
    expectDrawn(canvases, 5);
    expect(listDatasetColours(canvases)).toContain(PALETTE[0]!.dark);
    await pages.page.getByText("light", { exact: true }).click();
    expect(await background()).toBe(light);
    expect(listDatasetColours(await pages.page.evaluate(readCanvases))).toContain(
      PALETTE[0]!.light,
    );
  });

  test("changing a chart's controls redraws it", async () => {
    await pages.open([TWO_STORES]);
    const chart = (id: string, read: string) =>
      pages.page.evaluate(`Chart.getChart(document.getElementById("${id}")).${read}`);
    const points = "data.datasets.map((set) => set.data.at(-1).x)";
    expect(await chart("set-1-percentiles", points)).toEqual([40_500, 40_500]);
    const choose = (id: string, choice: number, option: string) =>
      pages.page
        .locator(`select[data-chart="${id}"][data-choice="${choice}"]`)
        .selectOption(option);
    await choose("set-1-percentiles", 0, "READ");
    expect(await chart("set-1-percentiles", points)).toEqual([20_250, 20_250]);
    expect(await chart("set-1-percentiles", "scales.y.type")).toBe("logarithmic");
    await pages.page.locator("input[data-chart=set-1-percentiles]").uncheck();
    expect(await chart("set-1-percentiles", "scales.y.type")).toBe("linear");
    const labels = "data.datasets.map((set) => set.label)";
    await choose("set-1-latency", 1, "max");
    expect(await chart("set-1-latency", labels)).toEqual(["hashlog, max", "memory, max"]);
    const heat = "options.scales.x.max";
    expect(await chart("set-1-heat", heat)).toBe(10);
    await choose("set-1-heat", 0, "memory");
    expect(await chart("set-1-heat", heat)).toBe(10);
    expectDrawn(await pages.page.evaluate(readCanvases), 5);
  });

  test("a chart's data table shows the plotted values and follows its controls", async () => {
    await pages.open([TWO_STORES]);
    const table = pages.page.locator("#set-1-throughput-table");
    expect(await table.locator("table").count(), "the table is built only when opened").toBe(0);
    await pages.page.locator("details.figures:has(#set-1-throughput-table) summary").click();
    await expect.poll(() => table.locator("tr").count()).toBe(11);
    const readHeaders = () => table.locator("tr").first().locator("th").allTextContents();
    expect(await readHeaders()).toEqual(["Point", "hashlog", "memory"]);
    const second = () => table.locator("tr").nth(1).locator("td").first().textContent();
    expect(await second()).toMatch(/^[\d.]+ k at 1\.0 s, warm-up$/);
    const before = await table.textContent();
    await pages.page
      .locator('select[data-chart="set-1-throughput"][data-choice="0"]')
      .selectOption("run 1");
    expect(await table.textContent()).not.toBe(before);
    await pages.page.locator("details.figures:has(#set-1-percentiles-table) summary").click();
    const rows = pages.page.locator("#set-1-percentiles-table tr");
    await expect.poll(() => rows.count()).toBe(8);
    expect(await rows.nth(1).textContent()).toMatch(/^50 %[\d.]+ (ns|µs)/);
  });

  test("charts in a folded panel are drawn when a click or a link opens it", async () => {
    await pages.load([makeComparison(2, ["workloada", "workloadb"], 3)]);
    const drawn = async () => {
      const canvases = await pages.page.evaluate(readCanvases);
      // The chart of the engines' costs is in no panel.
      const folded = canvases.filter(({ id }) => id !== "engine-costs");
      return folded.filter((each) => each.drawn > 2000).map(({ id }) => id.slice(0, 5));
    };
    expect(await drawn()).toEqual([]);
    await pages.page.locator("#set-1 > summary").click();
    await expect.poll(drawn).toEqual(new Array(5).fill("set-1"));
    await pages.page.locator("#set-1 > summary").click();
    await pages.page.setViewportSize({ width: 500, height: 800 });
    await pages.page.locator('a[href="#set-2"]').click();
    await expect.poll(drawn).toContain("set-2");
    await pages.page.locator("#set-1 > summary").click();
    const widths = `["set-1-bars", "set-2-bars"].map((id) => Chart.getChart(id)?.width)`;
    const availableWidth = `document.querySelector("#set-1 .canvas").clientWidth`;
    const expected = await pages.page.evaluate(availableWidth);
    expect(expected).toBeLessThan(500);
    await expect.poll(() => pages.page.evaluate(widths)).toEqual([expected, expected]);
  });

  test("throughput, memory and disk size are visible at phone width", async () => {
    const metrics = { opsPerSec: 1_230_000, readP99Ns: 123_000, writeP99Ns: 123_000 };
    const sizes = { engineMemoryBytes: 123 * 2 ** 20, diskBytes: 123 * 2 ** 20, reopenMs: 123 };
    const names = [{ engine: "hashlog" }, { engine: "lmdb", durability: "group" }];
    const rows = names.map((name) => ({ ...name, ...metrics, ...sizes }));
    const measured = names.map(({ engine }) => makeRow({ engine, benchmark: "mix" }));
    // A stored recommendation of `ringbench choose`; `starts` is the number of trials per engine.
    const mix = {
      answer: { engines: ["hashlog"], text: "Recommended: hashlog." },
      rows,
      starts: 4,
      pairs: [],
      equal: [],
      undecided: [["hashlog", "lmdb"]] as [string, string][],
    };
    await pages.load([makeResult(measured, { choices: { mix } })]);
    await pages.page.setViewportSize({ width: 390, height: 800 });
    const seen = await pages.page.evaluate(
      `[...document.querySelectorAll(".verdict thead th")].filter((cell) => {
        const box = cell.closest(".scroll").getBoundingClientRect();
        return cell.getBoundingClientRect().right <= box.right;
      }).map((cell) => cell.innerText.replace(/\\s+/g, " "))`,
    );
    expect(seen).toEqual(expect.arrayContaining(["Operations/s", "Memory", "Size on disk"]));
  });

  test.each([
    [1400, 900],
    [390, 844],
  ])(
    "the first screen of %i px compares a cluster with an engine and Redis",
    async (width, height) => {
      await pages.load([makeResult(makeMixedRows({}))]);
      await pages.page.setViewportSize({ width, height });
      const seen = (await pages.page.evaluate(
        `[...document.querySelectorAll("#verdict .answer, #overview th, #overview td")]
        .filter((each) => {
          const { right, bottom } = each.getBoundingClientRect();
          return right <= innerWidth && bottom <= innerHeight;
        }).map((each) => each.innerText.replace(/\\s+/g, " "))`,
      )) as string[];
      expect(seen[0]).toMatch(/^The cluster of lsm was slower than redis \(4\.00 times/);
      const headers = ["Store", "Operations/s", "p99", "Loses acknowledged writes if"];
      expect(seen.slice(1, 5)).toEqual(headers);
      // Three rows of four cells: store, throughput and p99 with their ranges, and data loss.
      expect(seen.slice(5)).toHaveLength(12);
      expect(seen.at(-1)).toBe("2 machines fail at once");
      expect(seen.at(-3)).toMatch(/^2\.00 k 1\.96 k–2\.04 k$/);
    },
  );

  test("long bar labels wrap at phone width and are not cut off", async () => {
    const names = ["here", "there"].map((place) => `a cluster with a long name that ran ${place}`);
    const rows = names.flatMap((engine) => makeRow({ engine, intervals: 2 }));
    await pages.load([makeResult(rows)]);
    await pages.page.setViewportSize({ width: 390, height: 844 });
    await pages.page.locator("#set-1 > summary").click();
    await expect
      .poll(() => pages.page.evaluate(`Chart.getChart("set-1-bars") !== undefined`))
      .toBe(true);
    const shown = (await pages.page.evaluate(`(() => {
      const { scales: { y }, ctx } = Chart.getChart("set-1-bars");
      ctx.font = "12px system-ui, sans-serif";
      const cut = y.ticks.flatMap(({ label }) => label).filter((line) => {
        return ctx.measureText(line).width > y.width;
      });
      return { names: y.ticks.map(({ label }) => label.join(" ")), cut };
    })()`)) as { names: string[]; cut: string[] };
    expect(shown).toEqual({ names, cut: [] });
  });

  test("the percentile axis has the conventional ticks", async () => {
    await pages.open([TWO_STORES]);
    const ticks = await pages.page.evaluate(
      `Chart.getChart(document.getElementById("set-1-percentiles"))
        .scales.x.ticks.map((tick) => tick.label)`,
    );
    expect(ticks).toEqual(["50 %", "90 %", "99 %", "99.9 %", "99.99 %"]);
  });

  test("a printed page has light colours, no controls and no clipped tables", async () => {
    const names = ["READ", "UPDATE", "READ-MODIFY-WRITE"];
    const wide = [1, 2, 3].map((run) =>
      makeRow({ run, loop: OPEN, operations: names, benchmark: "workloadf", opsPerSec: 55_000 }),
    );
    const plain = makeComparison(4, ["workloada"], 3);
    await pages.open([{ ...plain, rows: [...plain.rows, ...wide] }], "dark");
    await pages.page.setViewportSize({ width: 1039, height: 710 });
    await pages.page.emulateMedia({ media: "print", colorScheme: "dark" });
    const palette = PALETTE.map((colour) => colour.light);
    const readFirstColour = async () =>
      listDatasetColours(await pages.page.evaluate(readCanvases))[0];
    await expect.poll(readFirstColour).toBe(palette[0]);
    const canvases = await pages.page.evaluate(readCanvases);
    expectDrawn(canvases, 10);
    for (const colour of listDatasetColours(canvases).filter((each) => each !== MUTED))
      expect(palette).toContain(colour);
    expect(await pages.page.evaluate("getComputedStyle(document.body).color")).toBe(
      "rgb(28, 33, 38)",
    );
    const cut = await pages.page.evaluate(
      `[...document.querySelectorAll(".scroll")].filter((box) => box.offsetParent)
        .filter((box) => box.scrollWidth > box.clientWidth + 1).map((box) => box.textContent)`,
    );
    expect(cut).toEqual([]);
    expect(await pages.page.getByText("Data as a table").first().isVisible()).toBe(false);
    expect((await pages.page.pdf({ preferCSSPageSize: true })).length).toBeGreaterThan(20_000);
    await pages.page.emulateMedia({ media: "screen", colorScheme: "dark" });
    // The page receives the media change asynchronously.
    const readColours = async () => listDatasetColours(await pages.page.evaluate(readCanvases));
    await expect.poll(readColours).toContain(PALETTE[0]!.dark);
  });

  test("names that contain HTML run no scripts and cause no requests", async () => {
    const bad = '</script><script>alert("ran")</script><img src="https://example.com/x">';
    const same = { engine: bad, benchmark: bad, operations: [bad] };
    const row = makeRow({ ...same, over: { notes: [bad] } });
    const slower = makeRow({ ...same, medianNs: 90_000, opsPerSec: 5000 });
    const over = { title: bad, command: [bad], config: { [bad]: bad } };
    await pages.open([makeResult([row], over), makeResult([slower], over)]);
    expectDrawn(await pages.page.evaluate(readCanvases), 5);
    expect(pages.requests).toHaveLength(1);
    expect(await pages.page.title()).toContain("Comparison of 2 results");
  });
});
