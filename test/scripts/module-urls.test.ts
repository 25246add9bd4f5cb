import { expect, test } from "vitest";
import { findModuleUrls, findSourcePaths, rewriteModuleUrls } from "../../scripts/module-urls.ts";

test("a worker's URL is rewritten from .ts to .js, even across several lines", () => {
  const singleLine = 'new Worker(new URL("./merge-worker.ts", import.meta.url));';
  expect(rewriteModuleUrls(singleLine)).toBe(singleLine.replace(".ts", ".js"));
  const multiLine = 'new URL(\n  "../log/merge.ts",\n  import.meta.url,\n)';
  expect(rewriteModuleUrls(multiLine)).toBe(multiLine.replace(".ts", ".js"));
});

test("asset URLs and other strings are not rewritten", () => {
  const text = 'new URL("./page.css", import.meta.url); new URL("./a.ts", base); "./b.ts";';
  expect(rewriteModuleUrls(text)).toBe(text);
  expect(findModuleUrls(text)).toEqual(["./page.css"]);
});

test("remaining .ts paths are found, except in comments", () => {
  const text = 'const a = "./a.ts";\n// see "./b.ts"\n * `../c.ts`\nconst d = `../d/e.ts`;\n';
  expect(findSourcePaths(text)).toEqual(["./a.ts", "../d/e.ts"]);
  expect(findSourcePaths('new URL(here ? "./a.ts" : "./a.js", import.meta.url)')).toEqual([]);
  expect(findSourcePaths(rewriteModuleUrls('new URL("./a.ts", import.meta.url)'))).toEqual([]);
});
