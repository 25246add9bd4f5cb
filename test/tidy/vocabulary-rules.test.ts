import { expect, test } from "vitest";
import { listProblems } from "./problem.ts";
import { parseTestFiles } from "./rule-test-helpers.ts";
import { checkVocabulary, type KeptName } from "./vocabulary-rules.ts";

/** `kept` lists the names that are allowed to contain a retired word. */
function check(files: Record<string, string>, kept: readonly KeptName[] = []): string[] {
  return listProblems(checkVocabulary(parseTestFiles(files), kept));
}

test("reports a retired word with its line and its replacement", () => {
  expect(check({ "a.ts": "let a;\nfunction runVerb() {}\n" })).toEqual([
    'a.ts:2: "runVerb" has the retired word "verb"; use command',
  ]);
});

test.each([
  "const FIGURES_MAX = 1;",
  "function f(cure: string) {}",
  "class ToldFailure {}",
  "class A { #roomBytes = 0; }",
  "class A { handBack() {} }",
  "interface A { isHurt: boolean }",
  "type CSVJudgement = 1;",
  "const a = { upkeep: 1 };",
  "const [wish] = a;",
  "const { a: wish } = b;",
  'import { a as mend } from "./b.ts";',
])("reports the declaration in %s", (text) => {
  expect(check({ "a.ts": text })).toHaveLength(1);
});

test.each([
  "const configure = 1, verbose = 2, secure = 3, headroom = 4, outstanding = 5, recommended = 6;",
  'const a = "figures"; // A judge.',
  "const a = b.figures;",
  "const { figures } = b;",
  'import { judgedCase } from "./b.ts";',
])("accepts %s", (text) => {
  expect(check({ "a.ts": text })).toEqual([]);
});

test("reports a retired word in the name of a file or a folder", () => {
  expect(check({ "judges/a.ts": "", "hand-back.ts": "" })).toHaveLength(2);
});

test("allows a kept field in any object, but not as a variable or inside a longer name", () => {
  const kept = [{ name: "cure", reason: "a JSON field" }];
  const text = "interface A { cure: 1 }\nf({ cure: 1 });\nlet cure;\nf({ cureText: 1 });\n";
  expect(check({ "a.ts": text }, kept)).toEqual([
    expect.stringMatching(/^a.ts:3: "cure" /),
    expect.stringMatching(/^a.ts:4: "cureText" /),
  ]);
});

test("allows a kept export in its own file only", () => {
  const kept = [{ name: "Wish", path: "a.ts", reason: "a public export" }];
  const text = "export type Wish = 1;\n";
  expect(check({ "a.ts": text, "b.ts": text }, kept)).toEqual([expect.stringMatching(/^b.ts:1: /)]);
});

test("reports a kept name that no file declares", () => {
  expect(check({ "a.ts": "" }, [{ name: "cure", reason: "a JSON field" }])).toEqual([
    expect.stringContaining('"cure" is no longer declared'),
  ]);
});
