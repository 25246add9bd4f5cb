// Draws the README's picture from a real report. Needs Chromium.
//
// Run `npm start -- --out results/start`, update its output in the README, and then:
//
//   npm run -s docs:picture -- results/start

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createCanvas, loadImage } from "@napi-rs/canvas";
import type { Page } from "playwright-core";
import { reportHtml } from "../reports/page/report-page.ts";
import { parseResult } from "../reports/stored/read.ts";
import { findChromium, openChromium } from "../test/reports/page/browser.ts";

const WIDTH_PX = 1320;
const MARGIN_PX = 8;
/** Text stays sharp at this quality, in less than half the bytes of a PNG. */
const WEBP_QUALITY = 75;

async function captureFirstScreen(page: Page): Promise<Buffer> {
  const { y, height } = (await page.locator("#why .reasons").first().boundingBox())!;
  return page.screenshot({ clip: { x: 0, y: 0, width: WIDTH_PX, height: y + height + MARGIN_PX } });
}

async function convertToWebp(png: Buffer): Promise<Buffer> {
  const image = await loadImage(png);
  const canvas = createCanvas(image.width, image.height);
  canvas.getContext("2d").drawImage(image, 0, 0);
  return canvas.encode("webp", WEBP_QUALITY);
}

const [resultDir] = process.argv.slice(2);
const executable = findChromium();
if (resultDir === undefined) throw new Error("name a result folder, such as results/start");
if (executable === undefined) throw new Error("install Chromium, or set CHROMIUM_PATH");

const result = parseResult(readFileSync(join(resultDir, "result.json"), "utf8"));
const file = fileURLToPath(new URL("../docs/report.webp", import.meta.url));
const browser = await openChromium(executable);
try {
  const page = await browser.context.newPage();
  await page.setViewportSize({ width: WIDTH_PX, height: 1200 });
  await page.setContent(reportHtml([result]));
  const png = await captureFirstScreen(page);
  writeFileSync(file, await convertToWebp(png));
  console.log(file);
} finally {
  await browser.close();
}
