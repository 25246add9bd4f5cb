// Checks the pages that a new user meets first: the README stays short, and the index is complete.

import fs from "node:fs";
import { expect, test } from "vitest";
import { readText } from "../tidy/checkout.ts";

const DOCS = new URL("../../docs/", import.meta.url);

test("the README has at most 600 words outside tables and code", () => {
  const prose = readText("README.md").replaceAll(/^(?: {4}|\|).*$/gm, "");
  expect(prose.match(/\S*\w\S*/g)!.length).toBeLessThanOrEqual(600);
});

test.each([
  "start.md",
  "guides/choosing-an-engine.md",
  "guides/quorums.md",
  "guides/reading-results.md",
])("%s has at most 900 words", (page) => {
  expect(readText(`docs/${page}`).match(/\S+/g)!.length).toBeLessThanOrEqual(900);
});

test("the pictures have less than 400 kB together", () => {
  const pictures = fs.globSync("**/*.{png,jpg,gif,svg}", { cwd: DOCS });
  expect(pictures).toContain("report.png");
  const sizes = pictures.map((name) => fs.statSync(new URL(name, DOCS)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(400_000);
});

test("the index links to every page", () => {
  const index = readText("docs/README.md");
  const pages = fs.globSync("*/**/*.md", { cwd: DOCS });
  expect(pages).toContain("guides/gate.md");
  const unlisted = pages.filter((page) => !index.includes(`(${page})`));
  expect(unlisted.filter((page) => !page.startsWith("internals/decisions/"))).toEqual([]);
});
