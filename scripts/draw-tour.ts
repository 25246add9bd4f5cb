// Draws the pictures of docs/cluster/tour.md: runs its commands, and takes a screenshot of the
// cluster's page wherever it has a picture. Needs Chromium. Arguments go to `cluster up`:
//
//   npm run -s docs:tour

import { fileURLToPath } from "node:url";
import { runTour } from "../test/docs/tour.ts";
import { findChromium, openChromium } from "../test/reports/page/browser.ts";

const KEY = "basket";
const VIEWPORT = { width: 1260, height: 1400 };

/** For each picture: the first and the last element in it, and one that shows the right moment. */
const PICTURES: Readonly<Record<string, { from: string; to: string; ready: string }>> = {
  "tour-down.png": { from: "#summary", to: "section:has(#hints)", ready: "#replicas .unreachable" },
  "tour-back.png": { from: "#summary", to: "#summary", ready: "#replicas .current >> nth=2" },
  "tour-ring.png": { from: "#ring svg", to: "#ring svg", ready: "#mark circle >> nth=2" },
};

const executable = findChromium();
if (executable === undefined) throw new Error("install Chromium, or set CHROMIUM_PATH");

const browser = await openChromium(executable);
try {
  await browser.context.setOffline(false);
  const page = await browser.context.newPage();
  await page.setViewportSize(VIEWPORT);
  await runTour(process.argv.slice(2), async (file, address) => {
    const { from, to, ready } = PICTURES[file]!;
    // The page stays open, as the reader's does, so that its charts have a history.
    if (!page.url().startsWith(address)) await page.goto(`${address}?key=${KEY}`);
    // The first response may have been requested before the last command ended.
    for (let i = 0; i < 3; i++) await page.waitForResponse(/view\.json/);
    await page.locator(ready).waitFor({ state: "attached" });
    const { x, y, width } = (await page.locator(from).boundingBox())!;
    const last = (await page.locator(to).boundingBox())!;
    const path = fileURLToPath(new URL(`../docs/cluster/${file}`, import.meta.url));
    await page.screenshot({ path, clip: { x, y, width, height: last.y + last.height - y } });
    console.log(path);
  });
} finally {
  await browser.close();
}
