import path from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { findChromium, openChromium } from "../../../reports/page/browser.ts";
import { newDir } from "../../cli/new-dir.ts";
import { TestSite } from "./results.ts";

const CHROMIUM = findChromium();

test.skipIf(CHROMIUM === undefined)(
  "Chromium: filters are kept in the URL, and every page fits a phone screen",
  async () => {
    const site = new TestSite(newDir());
    await site.add({ day: 1 }, "--by", "x".repeat(80));
    await site.add({ day: 2, version: "2.0.0" });
    await site.add({ day: 3, cpuModel: "Fast CPU", rates: { lsm: 1, lmdb: 2 } });
    const browser = await openChromium(CHROMIUM!);
    onTestFinished(browser.close);
    const page = await browser.context.newPage();
    const errors: string[] = [];
    page.on("console", (message) => errors.push(message.text()));
    page.on("pageerror", ({ message }) => errors.push(message));
    const toPageUrl = (name: string) => pathToFileURL(path.join(site.dir, name)).href;
    const listLeaders = () => page.locator("tbody tr:visible b").allTextContents();
    await page.goto(toPageUrl("index.html"));
    expect(await listLeaders()).toEqual(["lmdb", "lsm"]);
    await page.selectOption("select[name=leads]", "lsm");
    await page.getByText("1 of 2").waitFor();
    expect(page.url()).toMatch(/#leads=lsm$/);
    await page.reload();
    expect(await listLeaders()).toEqual(["lsm"]);
    await page.setViewportSize({ width: 390, height: 800 });
    for (const name of Object.keys(site.readFiles()).filter((file) => file.endsWith(".html"))) {
      await page.goto(toPageUrl(name));
      expect(await page.evaluate("document.documentElement.scrollWidth"), name).toBe(390);
    }
    expect(errors).toEqual([]);
  },
);
