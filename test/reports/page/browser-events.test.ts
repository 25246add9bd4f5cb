// Checks in a real browser how engine events are drawn below the lines: shape, lane and colour.

import { describe, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { createChartTheme } from "../../../reports/page/page.ts";
import { EVENT_COLOURS } from "../../../reports/page/palette.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { findChromium, readCanvases } from "./browser.ts";
import { expectDrawn, listDatasetColours, setUpReportPages } from "./browser-page.ts";

const executable = findChromium();

describe.skipIf(!executable)("engine events in charts (needs Chromium)", () => {
  const pages = setUpReportPages(executable);

  /** Returns two stores. The first reports every kind of event, and some unknown kinds. */
  function makeResultWithEvents(): Result {
    const makeEvent = (kind: string, startMs: number, durationMs: number) => {
      return { kind, startMs, endMs: startMs + durationMs, detail: `the ${kind}`, bytes: 2048 };
    };
    const events = [
      ...[
        makeEvent("flush", 1000, 400),
        makeEvent("compaction", 1500, 2000),
        makeEvent("merge", 2500, 900),
      ],
      ...[
        makeEvent("snapshot", 3500, 800),
        makeEvent("stall", 3000, 500),
        makeEvent("constructor", 5000, 600),
      ],
      makeEvent("node-away", 4200, 900),
      { kind: "compaction", startMs: 5500 },
    ];
    const samples = [0, 1000, 2000, 6000].map((atMs) => {
      return { atMs, stats: { diskBytes: 50_000 * atMs, memoryBytes: 3e8 - 1000 * atMs } };
    });
    const faults = [{ kind: "kill", atMs: 5200, forMs: 200, of: ["n2"] }];
    const over = { events, samples, faults };
    const other = makeRow({ engine: "lmdb", over: { faults } });
    return makeResult([makeRow({ engine: "lsm", over }), other]);
  }

  test.each(["light", "dark"] as const)("events are drawn under the lines, %s", async (theme) => {
    await pages.open([makeResultWithEvents()], theme);
    const canvases = await pages.page.evaluate(readCanvases);
    // "set-1-answered" is the success rate chart.
    expectDrawn(
      canvases.filter(({ id }) => id !== "set-1-answered"),
      8,
    );
    const known = Object.values(EVENT_COLOURS).map((colour) => colour[theme]);
    for (const id of ["set-1-throughput", "set-1-latency"]) {
      const drawn = listDatasetColours(canvases.filter((each) => each.id === id));
      expect(drawn).toEqual(expect.arrayContaining(known));
      expect(drawn).toContain(createChartTheme(theme).muted);
    }
    const lanes = await pages.page.evaluate(
      `Chart.getChart("set-1-throughput").scales.lanes.ticks.map((tick) => tick.label)`,
    );
    const kinds = ["compaction", "constructor", "flush", "merge", "node-away", "snapshot", "stall"];
    expect(lanes).toEqual(["fault: kill", ...kinds.map((kind) => `lsm ${kind}`)]);
    const legend = await pages.page.evaluate(
      `Chart.getChart("set-1-throughput").legend.legendItems.map((item) => item.text)`,
    );
    expect(legend, "lanes are labelled on their axis, not in the legend").toEqual(["lsm", "lmdb"]);
  });

  test("an event is a band from start to end, and a stall also shades the plot", async () => {
    await pages.open([makeResultWithEvents()]);
    // Returns the alpha of the pixel at time `seconds`. `from` is the source code of an expression
    // that computes the pixel's y coordinate.
    const readOpacity = (seconds: number, from: string) =>
      pages.page.evaluate(`(() => {
        const chart = Chart.getChart("set-1-throughput");
        const { scales, ctx, currentDevicePixelRatio: ratio } = chart;
        const x = scales.x.getPixelForValue(${seconds});
        const copy = new OffscreenCanvas(ctx.canvas.width, ctx.canvas.height).getContext("2d");
        copy.drawImage(ctx.canvas, 0, 0);
        return copy.getImageData(x * ratio, (${from}) * ratio, 1, 1).data[3];
      })()`);
    const compaction = "scales.lanes.getPixelForValue(1) + 3";
    expect(await readOpacity(2.4, compaction)).toBeGreaterThan(90);
    expect(await readOpacity(3.4, compaction)).toBeGreaterThan(90);
    expect(await readOpacity(3.7, compaction)).toBe(0);
    const killed = "scales.lanes.getPixelForValue(0) + 3";
    expect(await readOpacity(5.35, killed)).toBeGreaterThan(90);
    expect(await readOpacity(5.5, killed)).toBe(0);
    const plot = "scales.y.top + 4";
    expect(await readOpacity(5.35, plot)).toBeGreaterThan(10);
    expect(await readOpacity(3.3, plot)).toBeGreaterThan(20);
    expect(await readOpacity(3.7, plot)).toBe(0);
  });

  test("the tooltip shows the event under the pointer, or the lines' values", async () => {
    await pages.open([makeResultWithEvents()]);
    await pages.page.locator("#set-1-throughput").scrollIntoViewIfNeeded();
    const readTooltip = async (seconds: number, scale: string, value: number) => {
      const [x, y] = (await pages.page.evaluate(`(() => {
        const chart = Chart.getChart("set-1-throughput");
        const box = chart.canvas.getBoundingClientRect();
        const { scales } = chart;
        const y = scales["${scale}"].getPixelForValue(${value});
        return [box.x + scales.x.getPixelForValue(${seconds}), box.y + y];
      })()`)) as [number, number];
      await pages.page.mouse.move(x, y);
      const read = `Chart.getChart("set-1-throughput").tooltip.body.flatMap((each) => each.lines)`;
      await expect
        .poll(() => pages.page.evaluate(`Chart.getChart("set-1-throughput").tooltip.opacity`))
        .toBe(1);
      return pages.page.evaluate(read);
    };
    // First the compaction's band, far from its start; then the unfinished compaction.
    const timing = ["took 2000 ms", "from 1.500 s to 3.500 s"];
    const size = "2 KiB read and written";
    expect(await readTooltip(3.3, "lanes", 1)).toEqual([
      ...["lsm compaction", "the compaction", size],
      ...timing,
    ]);
    expect(await readTooltip(5.7, "lanes", 1)).toContain("still running at the end");
    expect(await readTooltip(5.3, "lanes", 0)).toEqual([
      ...["fault: kill", "n2", "took 200 ms", "from 5.200 s to 5.400 s"],
    ]);
    const lines = (await readTooltip(3.3, "y", 50_000)) as string[];
    expect(lines.map((line) => line.split(":")[0])).toEqual(["lsm", "lmdb"]);
  });

  test("a printed page shows events in light colours", async () => {
    await pages.open([makeResultWithEvents()], "dark");
    await pages.page.emulateMedia({ media: "print", colorScheme: "dark" });
    const canvas = async () =>
      (await pages.page.evaluate(readCanvases)).find(({ id }) => id === "set-1-throughput")!;
    const flush = EVENT_COLOURS.flush!.light;
    await expect.poll(async () => listDatasetColours([await canvas()])).toContain(flush);
    for (const { pixels, colour } of (await canvas()).datasets) {
      expect(pixels, colour).toBeGreaterThan(20);
    }
  });
});
