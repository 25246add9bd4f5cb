// Tests the live page of a running experiment, through its JSON endpoint and in a browser.

import { afterEach, expect, test } from "vitest";
import { LiveExperiment, openLivePage } from "../../../bench/live/live-page.ts";
import { awaitSingleRow, type ExecuteRun } from "../../../bench/run/execute-run.ts";
import type { LoopbackServer } from "../../../cluster/server/routes.ts";
import { makeRow } from "../../reports/fixture.ts";
import { findChromium, openChromium } from "../../reports/page/browser.ts";
import { createClusterSpec, createTestRun } from "../run/runs.ts";

const executable = findChromium();
const ROW = makeRow();
const SILENT_PROGRESS = { begin() {}, update() {}, end() {}, leftOut() {} };

let page: LoopbackServer | undefined;
afterEach(() => {
  page?.close();
  page = undefined;
});

/**
 * Opens the page for three runs: one has finished, one is in progress, and the third never starts.
 * Returns its URL.
 */
async function openTestPage(): Promise<string> {
  const state = new LiveExperiment("quorums", 3);
  page = await openLivePage(state);
  const options = { progress: SILENT_PROGRESS } as unknown as Parameters<ExecuteRun>[1];
  const finished = state.observe(async function* () {
    yield ROW;
  });
  await awaitSingleRow(finished({ runs: [createTestRun(createClusterSpec(1, 1))] }, options));
  const running = state.observe(async function* (_, { progress }) {
    progress.begin("memory x3 r2 w2", true);
    progress.update({ finished: 500, total: 2000, elapsedNs: 1e9, opsPerSec: 480 });
    yield await new Promise<never>(() => {});
  });
  void running({ runs: [createTestRun(createClusterSpec(2, 2))] }, options).next();
  return page.url;
}

test("state.json has the current run, its progress and the finished rows", async () => {
  const url = await openTestPage();
  const liveState = (await (await fetch(`${url}state.json`)).json()) as Record<string, unknown[]>;
  expect(liveState).toMatchObject({
    title: "quorums",
    runs: 3,
    ended: 1,
    current: [{ label: "memory x3 r2 w2", finished: 500, total: 2000, rates: [480] }],
    rows: [{ engine: ROW.engine, opsPerSec: ROW.opsPerSec }],
  });
  expect((await fetch(`${url}package.json`)).status).toBe(404);
  expect((await fetch(url, { method: "POST" })).status).toBe(405);
});

test.skipIf(executable === undefined)(
  "a browser renders the live page (needs chromium)",
  async () => {
    const url = await openTestPage();
    const browser = await openChromium(executable!);
    try {
      await browser.context.setOffline(false);
      const tab = await browser.context.newPage();
      await tab.goto(url);
      await tab.locator("#rows tr").waitFor();
      expect(await tab.locator("#note").textContent()).toBe("1 of 3 runs finished");
      expect(await tab.locator("#current p").textContent()).toContain("500 of 2,000 operations");
      expect(await tab.locator("svg.rate polyline").count()).toBe(1);
      // Set SHOT to a path to save a screenshot for manual inspection.
      if (process.env.SHOT !== undefined) await tab.screenshot({ path: process.env.SHOT });
    } finally {
      await browser.close();
    }
  },
);
