import fs from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { computeSha256, getRingbenchVersion } from "../../../../bench/system/package-info.ts";
import { METHOD_VERSION } from "../../../../reports/analysis/statistics/compare.ts";
import { hashJsonValue } from "../../../../reports/model/digest.ts";
import type { Result } from "../../../../reports/model/result.ts";
import type { PageData } from "../../../../reports/page/chart-spec.ts";
import { findChromium, openChromium } from "../../../reports/page/browser.ts";
import { newDir } from "../../cli/new-dir.ts";
import { createSiteResult, TestSite } from "./results.ts";

const CHROMIUM = findChromium();
const RATES = {
  "lsm compaction=tiered compress=false": 2,
  "lsm compaction=leveled compress=false": 1,
};
const CODE = `</code></pre><script>document.title = "ran"</script>\nexport default {};\n`;
const MODULES = [
  { path: "./mine.ts", sha256: computeSha256(CODE), code: CODE, isPublic: true as const },
];

/** A study of write amplification at three value sizes. */
function createStudy(over: Partial<Result> = {}): Partial<Result> {
  const rows = [64, 256, 1024].flatMap((valueBytes, i) => {
    return createSiteResult({ day: 1, rates: RATES }).rows.map((row) => {
      const compaction = row.engine.includes("tiered") ? "tiered" : "leveled";
      const factors = { valueBytes, "lsm.compaction": compaction };
      const stats = { bytesWritten: { table: 100, compaction: 100 * i } };
      return { ...row, valueBytes, factors, stats };
    });
  });
  const claim = "tableWriteAmplification < 5";
  const claims = [{ claim, verdict: "holds", unit: "times", method: METHOD_VERSION } as const];
  return { rows, claims, ...over };
}

function readCharts(site: TestSite, address: string) {
  const [, json] = /id="ringbench-data">(.*?)<\/script>/s.exec(site.read(`r/${address}.html`))!;
  return (JSON.parse(json!) as PageData).charts;
}

test.each([
  ["a small", {}],
  ["a large", { config: { padding: "x".repeat(50_000) } }],
])("the page of %s study charts the metric of its claims, with short names", async (_, over) => {
  const site = new TestSite(newDir());
  const address = await site.add({ day: 1, over: createStudy(over) });
  const points = [64, 1, 256, 2, 1024, 3];
  expect(readCharts(site, address)).toMatchObject([
    {
      title: "Write amplification of tables (lower is better)",
      series: ["tiered", "leveled"].map((name) => ({ label: `compaction=${name}`, points })),
    },
  ]);
  expect(site.text(`r/${address}.html`)).toMatch(/The claim holds\..* lsm tiered first /);
});

test("the chart of a study marks an engine that is not built in", async () => {
  const site = new TestSite(newDir());
  const rows = createStudy().rows!.map((row) => ({ ...row, external: true as const }));
  const address = await site.add({ day: 1, over: createStudy({ rows }) });
  expect(JSON.stringify(readCharts(site, address))).toContain("compaction=tiered (not built in)");
});

test("included code is published as text, with a warning, unless its hash differs", async () => {
  const site = new TestSite(newDir());
  const publish = (day: number, modules: typeof MODULES) => {
    return site.run(site.save(createSiteResult({ day, over: { modules } })), "--json");
  };
  const { out, err } = await publish(1, MODULES);
  expect(err).toContain("the site shows the code of ./mine.ts");
  const page = fs.readFileSync(JSON.parse(out).results[0].page, "utf8");
  expect(page).toContain("&lt;/script&gt;\nexport default {};");
  expect(page).not.toContain("<script>");
  expect(await publish(2, [{ ...MODULES[0]!, code: "other code" }])).toMatchObject({
    exit: 1,
    err: expect.stringContaining("the code of ./mine.ts does not match its SHA-256"),
  });
});

test("pages that were cached with the previous layout are rebuilt", async () => {
  const site = new TestSite(newDir());
  const page = `r/${await site.add({ day: 1, over: createStudy() })}.html`;
  const by = hashJsonValue([
    getRingbenchVersion(),
    METHOD_VERSION,
    JSON.parse(site.read("site.json")),
  ]);
  const built = { ...JSON.parse(site.read(".built.json")), by };
  fs.writeFileSync(path.join(site.dir, ".built.json"), JSON.stringify(built));
  fs.writeFileSync(path.join(site.dir, page), "the previous layout");
  await site.add({ day: 2 });
  expect(site.text(page)).toContain("The claim holds.");
});

test.skipIf(CHROMIUM === undefined)(
  "Chromium: the page of a study draws its chart on a phone, and does not run its code",
  async () => {
    const site = new TestSite(newDir());
    const address = await site.add({ day: 1, over: createStudy({ modules: MODULES }) });
    const browser = await openChromium(CHROMIUM!);
    onTestFinished(browser.close);
    const page = await browser.context.newPage();
    const errors: string[] = [];
    page.on("console", (message) => errors.push(message.text()));
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.setViewportSize({ width: 390, height: 844 });
    await page.goto(pathToFileURL(path.join(site.dir, "r", `${address}.html`)).href);
    await page.locator("html[data-charts=drawn]").waitFor();
    expect(await page.evaluate("Chart.getChart('study-1').data.datasets.length")).toBe(2);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
    expect(await page.locator("#code pre").textContent()).toBe(CODE);
    expect(errors).toEqual([]);
  },
);
