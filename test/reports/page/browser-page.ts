// Opens reports in a real browser for tests. Pages load offline, and a test fails if its page logs
// an error or a warning, or requests another resource while loading.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { type CanvasPixels, type OpenBrowser, openChromium } from "./browser.ts";

/** The fixture that `setUpReportPages` provides to the tests of a `describe`. */
export interface ReportPages {
  /** The most recently opened page. */
  readonly page: Page;
  /** The URLs that the page has requested so far. */
  readonly requests: readonly string[];
  /**
   * Loads the page in its initial state, with the panels folded.
   *
   * @param content the results to render as a report, or a complete HTML page.
   */
  load(content: readonly Result[] | string, scheme?: "light" | "dark"): Promise<void>;
  /** Like `load`, but also unfolds every panel and waits until all charts are drawn. */
  open(content: readonly Result[] | string, scheme?: "light" | "dark"): Promise<void>;
}

/**
 * Registers the hooks of a `describe`: one shared browser, and one page per test. A test fails if
 * its page logs an error or a warning, or opens a dialog.
 */
export function setUpReportPages(executable: string | undefined): ReportPages {
  let dir: string;
  let browser: OpenBrowser;
  let page: Page;
  let requests: string[] = [];
  let pageErrors: string[] = [];

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "ringbench-page-"));
    browser = await openChromium(executable!);
  });

  afterAll(async () => {
    await browser?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  afterEach(async () => {
    await page.close();
    expect(pageErrors).toEqual([]);
  });

  async function load(content: readonly Result[] | string, scheme: "light" | "dark" = "light") {
    const path = join(dir, "report.html");
    writeFileSync(path, typeof content === "string" ? content : reportHtml(content));
    page = await browser.context.newPage();
    requests = [];
    pageErrors = [];
    page.on("request", (request) => requests.push(request.url()));
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) pageErrors.push(message.text());
    });
    page.on("pageerror", (error) => pageErrors.push(error.message));
    page.on("dialog", (dialog) => pageErrors.push(`dialog: ${dialog.message()}`));
    await page.emulateMedia({ colorScheme: scheme });
    await page.goto(pathToFileURL(path).href);
    expect(requests).toEqual([pathToFileURL(path).href]);
    // A page of flame graphs has no chart data, and is drawn by the time it has loaded.
    await page.locator("html[data-charts=drawn], html:not(:has(#ringbench-data))").waitFor();
  }

  async function open(content: readonly Result[] | string, scheme?: "light" | "dark") {
    await load(content, scheme);
    await unfold(page);
  }

  return {
    get page() {
      return page;
    },
    get requests() {
      return requests;
    },
    load,
    open,
  };
}

/** Opens all panels, and waits for their charts. */
export async function unfold(page: Page): Promise<void> {
  await page.evaluate(`document.querySelectorAll("details.panel").forEach((each) => {
    each.open = true;
  })`);
  const waiting = `[...document.querySelectorAll("canvas")].filter((each) => !Chart.getChart(each))
    .map(({ id }) => id)`;
  await expect.poll(() => page.evaluate(waiting)).toEqual([]);
}

/** Returns the colours of all datasets of the given charts, in order. */
export function listDatasetColours(canvases: readonly CanvasPixels[]): string[] {
  return canvases.flatMap((canvas) => canvas.datasets.map((dataset) => dataset.colour));
}

/**
 * Asserts that every chart has pixels in the colour of each of its datasets.
 *
 * @param count the expected number of charts in comparison sets, not counting other panels.
 */
export function expectDrawn(canvases: readonly CanvasPixels[], count: number): void {
  expect(canvases.filter(({ id }) => id.startsWith("set-"))).toHaveLength(count);
  for (const canvas of canvases) {
    expect(canvas.drawn, canvas.id).toBeGreaterThan(2000);
    expect(canvas.datasets.length, canvas.id).toBeGreaterThan(0);
    for (const { colour, pixels } of canvas.datasets) {
      expect(pixels, `${colour} in ${canvas.id}`).toBeGreaterThan(30);
    }
  }
}
