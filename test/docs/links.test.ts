// Checks the docs as they are published in the npm package: every link, and every page named in
// help or error messages, must point to a file in the package.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { cli } from "../bench/cli/run-cli.ts";
import { readCheckout } from "../tidy/checkout.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** A path in our docs, and its anchor. That of another project follows a host or a folder. */
const MENTION = /(?<!(?<!ringbench)\/)\b(docs\/[\w/.-]*\w)(?:#([\w-]+))?/g;
/** Badger's driver cites this page of Badger's repository. */
const BADGER_PAGE = "docs/quickstart.md";

interface Packed {
  readonly files: readonly { readonly path: string }[];
}

/** Returns the files that npm would pack, except for `dist/`, which is not built here. */
function listPackedFiles(): Set<string> {
  const args = ["pack", "--dry-run", "--json", "--ignore-scripts"];
  const [tarball] = JSON.parse(execFileSync("npm", args, { cwd: ROOT, encoding: "utf8" })) as [
    Packed,
  ];
  return new Set(tarball.files.map((file) => file.path));
}

const packed = listPackedFiles();
const isPacked = (target: string) =>
  packed.has(target) || [...packed].some((file) => file.startsWith(`${target}/`));
const RESULT_DATA = "docs/results/data";
/** The published results are megabytes, so only the repository has them. */
const isResultData = (target: string) =>
  target.startsWith(RESULT_DATA) && fs.existsSync(path.join(ROOT, target));
const read = (file: string) => fs.readFileSync(path.join(ROOT, file), "utf8");

/**
 * Returns a page's heading anchors as GitHub derives them: lower case, with dashes for spaces and
 * without punctuation.
 */
function listAnchors(page: string): Set<string> {
  const headings = [...read(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) => title!);
  return new Set(
    headings.map((title) =>
      title
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
        .trim()
        .replaceAll(" ", "-"),
    ),
  );
}

test("no page in the package has a broken link", () => {
  const pages = [...packed].filter((file) => file.endsWith(".md"));
  expect(pages).toContain("README.md");
  expect(pages).toContain("docs/reference/errors.md");
  const dead = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, link]) => link!)
      .filter((link) => !/^https?:/.test(link))
      .filter((link) => {
        const [file = "", anchor] = link.split("#");
        const target = file === "" ? page : path.join(path.dirname(page), file);
        if (isResultData(target)) return false;
        return !isPacked(target) || (anchor !== undefined && !listAnchors(target).has(anchor));
      })
      .map((link) => `${page}: ${link}`),
  );
  expect(dead).toEqual([]);
});

test("every page that a message, a comment or a starter mentions is in the package", () => {
  const sources = [...readCheckout()].filter(([file]) => !/^test\/|\.md$/.test(file));
  const named = sources.flatMap(([file, text]) => {
    return [...text.matchAll(MENTION)].map(([, page, anchor]) => ({ file, page: page!, anchor }));
  });
  expect(named.length).toBeGreaterThan(50);
  const dead = named.filter(({ page, anchor }) => {
    if (page === BADGER_PAGE || isResultData(page)) return false;
    return !isPacked(page) || (anchor !== undefined && !listAnchors(page).has(anchor));
  });
  expect(dead).toEqual([]);
});

test("the package has none of the published results", () => {
  expect(fs.readdirSync(path.join(ROOT, RESULT_DATA)).length).toBeGreaterThan(0);
  expect(isPacked(RESULT_DATA)).toBe(false);
});

test("the package has the README of every folder of code", () => {
  const readmes = [...readCheckout().keys()].filter((file) => file.endsWith("/README.md"));
  expect(readmes).toContain("engines/lsm/README.md");
  expect(readmes.filter((file) => !packed.has(file))).toEqual([]);
});

test("help refers to docs by a path that is valid from the working directory", async () => {
  const originalCwd = process.cwd();
  try {
    process.chdir(path.join(ROOT, "test"));
    const { out } = await cli("gate", "--help");
    expect(out).toContain(`in CI: ${path.join(ROOT, "docs", "guides", "gate.md")}.`);
    process.chdir(ROOT);
    expect((await cli("gate", "--help")).out).toContain("in CI: docs/guides/gate.md.");
  } finally {
    process.chdir(originalCwd);
  }
});
