import { describe, expect, test } from "vitest";
import { places, planted } from "./planted.ts";
import { checkSizes } from "./size-rules.ts";

const lines = (count: number) => "// x\n".repeat(count);
/** Returns a function body of `count` lines, including its braces. */
const body = (count: number) => `{\n${"  f();\n".repeat(count - 2)}}`;

test("allows a file of 600 lines, and reports one of 601", () => {
  expect(checkSizes(planted({ "a.ts": lines(600) }))).toEqual([]);
  expect(places(checkSizes(planted({ "a.ts": lines(601) })))).toEqual(["a.ts:1"]);
});

describe("functions", () => {
  const check = (text: string) => checkSizes(planted({ "a.ts": text }));

  test("allows a function of 70 lines, and reports one of 71", () => {
    expect(check(`function f() ${body(70)}\n`)).toEqual([]);
    expect(places(check(`let a;\nfunction f() ${body(71)}\n`))).toEqual(["a.ts:2"]);
  });

  test("comments before a function do not count", () => {
    expect(check(`/**\n${" * x\n".repeat(80)} */\nfunction f() ${body(70)}\n`)).toEqual([]);
  });

  const named: Record<string, string> = {
    "A.m": `class A {\n  m() ${body(71)}\n}\n`,
    "A.constructor": `class A {\n  constructor() ${body(71)}\n}\n`,
    g: `const g = () => ${body(71)};\n`,
    h: `const o = { h: async () => ${body(71)} };\n`,
    "run()": `run(() => ${body(71)});\n`,
    "test(title)": `test("title", () => ${body(71)});\n`,
  };
  test.each(Object.entries(named))("the message names the function as %s", (name, text) => {
    expect(check(text)[0]?.message).toContain(`"${name}"`);
  });

  test("describe callbacks have no length limit", () => {
    expect(check(`describe("x", () => ${body(90)});\n`)).toEqual([]);
    expect(check(`describe.skipIf(c)("x", () => ${body(90)});\n`)).toEqual([]);
    expect(check(`describe.each(c)("x", () => ${body(90)});\n`)).toEqual([]);
  });

  test("braces in strings, templates and regular expressions do not affect the length", () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the template is part of the text.
    const text = 'const a = /[{`"]/;\nconst b = `{${"{"}`;\nconst c = "{";\n';
    expect(check(`${text}function f() ${body(70)}\nfunction g() ${body(70)}\n`)).toEqual([]);
  });
});
