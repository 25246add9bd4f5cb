import { describe, expect, test } from "vitest";
import { listProblemLocations, parseTestFiles } from "./rule-test-helpers.ts";
import { checkSizes } from "./size-rules.ts";

const createLines = (count: number) => "// x\n".repeat(count);
/** Returns a function body of `count` lines, including its braces. */
const createBody = (count: number) => `{\n${"  f();\n".repeat(count - 2)}}`;

test("allows a file of 600 lines, and reports one of 601", () => {
  expect(checkSizes(parseTestFiles({ "a.ts": createLines(600) }))).toEqual([]);
  expect(listProblemLocations(checkSizes(parseTestFiles({ "a.ts": createLines(601) })))).toEqual([
    "a.ts:1",
  ]);
});

describe("functions", () => {
  const check = (text: string) => checkSizes(parseTestFiles({ "a.ts": text }));

  test("allows a function of 70 lines, and reports one of 71", () => {
    expect(check(`function f() ${createBody(70)}\n`)).toEqual([]);
    expect(listProblemLocations(check(`let a;\nfunction f() ${createBody(71)}\n`))).toEqual([
      "a.ts:2",
    ]);
  });

  test("comments before a function do not count", () => {
    expect(check(`/**\n${" * x\n".repeat(80)} */\nfunction f() ${createBody(70)}\n`)).toEqual([]);
  });

  const sourcesByName: Record<string, string> = {
    "A.m": `class A {\n  m() ${createBody(71)}\n}\n`,
    "A.constructor": `class A {\n  constructor() ${createBody(71)}\n}\n`,
    g: `const g = () => ${createBody(71)};\n`,
    h: `const o = { h: async () => ${createBody(71)} };\n`,
    "run()": `run(() => ${createBody(71)});\n`,
    "test(title)": `test("title", () => ${createBody(71)});\n`,
  };
  test.each(Object.entries(sourcesByName))("the message names the function as %s", (name, text) => {
    expect(check(text)[0]?.message).toContain(`"${name}"`);
  });

  test("describe callbacks have no length limit", () => {
    expect(check(`describe("x", () => ${createBody(90)});\n`)).toEqual([]);
    expect(check(`describe.skipIf(c)("x", () => ${createBody(90)});\n`)).toEqual([]);
    expect(check(`describe.each(c)("x", () => ${createBody(90)});\n`)).toEqual([]);
  });

  test("braces in strings, templates and regular expressions do not affect the length", () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the template is part of the text.
    const text = 'const a = /[{`"]/;\nconst b = `{${"{"}`;\nconst c = "{";\n';
    expect(
      check(`${text}function f() ${createBody(70)}\nfunction g() ${createBody(70)}\n`),
    ).toEqual([]);
  });
});
