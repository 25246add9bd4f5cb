// Draws the picture in the README: the first screen of a real report. Needs Chromium.
//
// Run the README's `choose` command, update its output there, and then:
//
//   npm run -s docs:picture -- results/choose

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { resultSchema } from "../reports/model/result.ts";
import { reportHtml } from "../reports/page/report-page.ts";
import { findChromium, openChromium } from "../test/reports/page/browser.ts";

const PICTURE = fileURLToPath(new URL("../docs/report.png", import.meta.url));
const WIDTH_PX = 1320;
const MARGIN_PX = 8;

const [resultDir] = process.argv.slice(2);
const executable = findChromium();
if (resultDir === undefined) throw new Error("name a result folder, such as results/choose");
if (executable === undefined) throw new Error("install Chromium, or set CHROMIUM_PATH");

const result = resultSchema.parse(JSON.parse(readFileSync(join(resultDir, "result.json"), "utf8")));
const browser = await openChromium(executable);
try {
  const page = await browser.context.newPage();
  await page.setViewportSize({ width: WIDTH_PX, height: 1200 });
  await page.setContent(reportHtml([result]));
  // The legend explains the marks, so the picture ends below it.
  const { y, height } = (await page.locator("#verdict .legend-text").first().boundingBox())!;
  const clip = { x: 0, y: 0, width: WIDTH_PX, height: y + height + MARGIN_PX };
  await page.screenshot({ path: PICTURE, clip });
  console.log(PICTURE);
} finally {
  await browser.close();
}
