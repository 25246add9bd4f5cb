// Checks that the manual stays short, and that its index is complete.

import fs from "node:fs";
import { expect, test } from "vitest";
import { readCheckout, readText } from "../tidy/checkout.ts";

const DOCS = new URL("../../docs/", import.meta.url);

const pages = [...readCheckout()].filter(([file]) => file.endsWith(".md"));
const manual = pages.filter(([file]) => file.startsWith("docs/"));

const countWords = (text: string) => text.match(/\S+/g)?.length ?? 0;

test("the manual has at most 80 pages", () => {
  expect(manual.length).toBeLessThanOrEqual(80);
});

test.each([
  ["the README, the tutorial and each guide", 900, /^(?:README|docs\/start|docs\/guides\/.*)\.md$/],
  ["the README of each folder", 800, /\/README\.md$/],
])("%s has at most %i words", (_, wordsMax, pattern) => {
  const selected = pages.filter(([file]) => pattern.test(file));
  expect(selected.length).toBeGreaterThan(10);
  const long = selected.filter(([, text]) => countWords(text) > wordsMax);
  expect(long.map(([file, text]) => `${file}: ${countWords(text)}`)).toEqual([]);
});

test("the README has at most 600 words outside tables and code", () => {
  const prose = readText("README.md").replaceAll(/^(?: {4}|\|).*$/gm, "");
  expect(prose.match(/\S*\w\S*/g)!.length).toBeLessThanOrEqual(600);
});

test("each top-level folder of code has a README", () => {
  const folders = ["bench", "cluster", "engines", "reports", "scripts", "test", "workloads"];
  const files = pages.map(([file]) => file);
  expect(folders.filter((folder) => !files.includes(`${folder}/README.md`))).toEqual([]);
});

test("the pictures have less than 400 kB together", () => {
  const pictures = fs.globSync("**/*.{png,jpg,gif,svg,webp}", { cwd: DOCS });
  expect(pictures).toContain("report.webp");
  const sizes = pictures.map((name) => fs.statSync(new URL(name, DOCS)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(400_000);
});

test("the index links to every page", () => {
  const index = readText("docs/README.md");
  const files = fs.globSync("*/**/*.md", { cwd: DOCS });
  expect(files).toContain("guides/gate.md");
  expect(files.filter((file) => !index.includes(`(${file})`))).toEqual([]);
});
