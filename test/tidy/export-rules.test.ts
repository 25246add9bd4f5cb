import { expect, test } from "vitest";
import { findEntryFiles, parseGitignore } from "./checkout.ts";
import { checkExports } from "./export-rules.ts";
import { parseTestFiles } from "./rule-test-helpers.ts";

const entries = { files: ["main.ts"], forTests: ["kit/"] };
/**
 * Summarises each problem as `file:line KIND NAME`. KIND is "tests" if only tests import the name,
 * and "dead" if nothing does. NAME is "this" if the entire file is unused.
 */
const check = (files: Record<string, string>) =>
  checkExports(parseTestFiles(files), entries).map(({ path, line, message }) => {
    const name = /imports? (\w+)/.exec(message)?.[1] ?? "";
    return `${path}:${line} ${message.startsWith("only tests") ? "tests" : "dead"} ${name}`;
  });

const twoExports = "export const x = 1;\nexport const y = 2;\n";

test("an export that is never imported is dead", () => {
  expect(check({ "main.ts": 'import { x } from "./a.ts";\n', "a.ts": twoExports })).toEqual([
    "a.ts:2 dead y",
  ]);
});

test("an aliased import counts as a use, but a mention in a comment or string does not", () => {
  const main = 'import { y as z } from "./a.ts";\n// x\nconst s = "x";\n';
  expect(check({ "main.ts": main, "a.ts": twoExports })).toEqual(["a.ts:1 dead x"]);
});

test("a file that is never imported is dead", () => {
  expect(check({ "main.ts": "let a;\n", "b.ts": twoExports })).toEqual(["b.ts:1 dead this"]);
});

test.each([
  'import * as a from "./a.ts";\na.x; a.y;\n',
  'import * as a from "./a.ts";\nrun(a);\n',
  'export { x, y } from "./a.ts";\n',
  'const { x, y } = await import("./a.ts");\n',
  'const a = await import("./a.ts");\n',
  'import("./a.ts").then(({ x, y }) => x + y);\n',
  'const w = new URL("./a.ts", import.meta.url);\n',
  'const w = new URL(built ? "./a.ts" : "./a.js", import.meta.url);\n',
])("%s uses both exports", (main) => {
  expect(check({ "main.ts": main, "a.ts": twoExports })).toEqual([]);
});

test.each([
  'import * as a from "./a.ts";\na.x;\n',
  'const x = (await import("./a.ts")).x;\n',
  'const load = () => import("./a.ts").then((m) => m.x);\n',
  'export { x } from "./a.ts";\n',
])("%s uses only the export x", (main) => {
  expect(check({ "main.ts": main, "a.ts": twoExports })).toEqual(["a.ts:2 dead y"]);
});

test("a type is used if a used export mentions it, unless only in a function body", () => {
  const a =
    "export interface In { a: Part }\nexport interface Part { b: 1 }\nexport type Inner = 1;\n" +
    "export function f(a: In): void {\n  const i: Inner = 1;\n}\n";
  expect(check({ "main.ts": 'import { f } from "./a.ts";\n', "a.ts": a })).toEqual([
    "a.ts:3 dead Inner",
  ]);
});

test("a constant is dead even if a used export mentions it", () => {
  const a = "export const part = 1;\nexport const list = [part];\n";
  expect(check({ "main.ts": 'import { list } from "./a.ts";\n', "a.ts": a })).toEqual([
    "a.ts:1 dead part",
  ]);
});

test("an export that only tests use is dead, unless its file is meant for tests", () => {
  const files = { "main.ts": 'import { x } from "./a.ts";\n', "a.ts": twoExports };
  const test = 'import { y } from "../a.ts";\n';
  expect(check({ ...files, "test/a.test.ts": test })).toEqual(["a.ts:2 tests y"]);
  const kit = 'import { x, y } from "../kit/a.ts";\n';
  expect(check({ "main.ts": "let a;\n", "kit/a.ts": twoExports, "test/a.test.ts": kit })).toEqual(
    [],
  );
});

test("unused exports of helpers in test/ are dead too", () => {
  const files = { "main.ts": "let a;\n", "test/help.ts": twoExports };
  const test = 'import { x } from "./help.ts";\n';
  expect(check({ ...files, "test/a.test.ts": test })).toEqual(["test/help.ts:2 dead y"]);
});

test("entry points are read from package.json", () => {
  const text = `{"bin": {"me": "dist/bench/main.js"}, "exports": {".": {"types":
    "./dist/engines/a.d.ts"}}, "scripts": {"start": "node bench/start.ts --x"}}`;
  expect(findEntryFiles(text)).toEqual(["bench/main.ts", "engines/a.ts", "bench/start.ts"]);
});

test("parses folder and suffix patterns in .gitignore, and rejects other patterns", () => {
  const isIgnored = parseGitignore("dist/\n*.tgz\n");
  expect(isIgnored("dist", true)).toBe(true);
  expect(isIgnored(".git", true)).toBe(true);
  expect(isIgnored("a.tgz", false)).toBe(true);
  expect(isIgnored("dist", false)).toBe(false);
  expect(() => parseGitignore("a/b.ts\n")).toThrow("a/b.ts");
});
