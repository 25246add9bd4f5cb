import { describe, expect, test } from "vitest";
import { joinForbiddenText, listProblemLocations } from "./rule-test-helpers.ts";
import { checkCursorMovements, checkLineLength, checkText } from "./text-rules.ts";

const check = (text: string) => listProblemLocations(checkText("a.md", text));

describe("checkText", () => {
  test("clean text passes", () => {
    expect(check(`# A title\n\nAbout homes/, /workshop/ and a/${"work"}/b.\n`)).toEqual([]);
    expect(check("")).toEqual([]);
    expect(check("Addresses such as https://example.org/home/page are fine.\n")).toEqual([]);
  });

  test("analysis and renderers do not speak of releases, whereas the upgrade does", () => {
    const count = (path: string) => checkText(path, "// Earlier releases lack it.\n").length;
    const paths = ["reports/page/a.ts", "reports/analysis/a.ts", "reports/stored/upgrade.ts"];
    expect(paths.map(count)).toEqual([1, 1, 0]);
  });

  const bad: Record<string, string> = {
    "a fix-me marker": joinForbiddenText("// FIX", "ME: later"),
    "a to-do marker": joinForbiddenText("// TO", "DO(me) later"),
    "a triple-X marker": joinForbiddenText("XX", "X"),
    "a tab": "a\tb",
    "trailing whitespace": "a ",
    "a carriage return": "a\r",
    "a control character": "a\u0007b",
    "a zero-width space": "a\u200bb",
    "a byte order mark": "\ufeffa",
    "a bidirectional override": "a\u202eb",
    "a machine-specific path": joinForbiddenText("see /wo", "rk/here"),
    "a home folder": joinForbiddenText('"/ho', 'me/me/data"'),
    "the home folder of root": joinForbiddenText("(/ro", "ot/x)"),
    "a package registry": joinForbiddenText("https://regis", "try.npmjs.org/x"),
    "a private registry": joinForbiddenText("http://npm.", "corp.example/x"),
    "a URL in the lock file": joinForbiddenText('"resol', 'ved": "https://example.org/a.tgz"'),
  };
  test.each(Object.entries(bad))("reports %s with its line number", (_, line) => {
    expect(check(`fine\n${line}\nfine\n`)).toContain("a.md:2");
  });

  test("the harness may not compare the name of a target, but reports may", () => {
    const text = 'run.target !== "sim";\ntargets.includes("sim");\ntypeof target === "string";\n';
    const locations = listProblemLocations(checkText("bench/a.ts", text));
    expect(locations).toEqual(["bench/a.ts:1", "bench/a.ts:2"]);
    expect(checkText("reports/a.ts", text)).toEqual([]);
  });

  test("Go files may be indented with tabs, but may not have trailing tabs", () => {
    expect(listProblemLocations(checkText("a/main.go", "\treturn\n"))).toEqual([]);
    expect(listProblemLocations(checkText("a/main.go", "return\t\n"))).toEqual(["a/main.go:1"]);
  });

  test("reports a missing newline at the end of the file", () => {
    expect(check("one\ntwo")).toEqual(["a.md:2"]);
  });
});

describe("checkLineLength", () => {
  const check = (text: string) => listProblemLocations(checkLineLength("a.ts", text));

  test("allows 100 columns, and reports 101", () => {
    expect(check(`${"x".repeat(100)}\n`)).toEqual([]);
    expect(check(`a\n${"x".repeat(101)}\n`)).toEqual(["a.ts:2"]);
  });

  test("counts characters, not UTF-16 code units", () => {
    expect(check(`${"\u{1f600}".repeat(100)}\n`)).toEqual([]);
    expect(check(`${"\u{1f600}".repeat(101)}\n`)).toEqual(["a.ts:1"]);
  });

  test("a line with a URL may be longer", () => {
    expect(check(`// https://example.org/${"x".repeat(100)}\n`)).toEqual([]);
  });
});

test("checkCursorMovements allows colours, line ends, and the progress display", () => {
  const text = String.raw`const CLEAR = "\r\x1b[K";
const RED = "\x1b[31m";
stderr.write("\u001B[2A");
socket.write("\r\n");
stderr.write("\r50 %");`;
  expect(checkCursorMovements("bench/a.ts", text).map(({ line }) => line)).toEqual([1, 3, 5]);
  expect(checkCursorMovements("bench/cli/terminal/progress-display.ts", text)).toEqual([]);
});
