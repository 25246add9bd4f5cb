import { beforeAll, describe, expect, test } from "vitest";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import type { SourceFileInfo } from "../tidy/file-info.ts";
import { listProblemLocations, parseTestFiles } from "../tidy/rule-test-helpers.ts";
import { checkSkipNames, checkSkips, isEngineInstalled, listSkipReasons } from "./skips.ts";

const noneAvailable = listSkipReasons({});
const dataAvailable = listSkipReasons({ RINGBENCH_VECTORS: "data", RINGBENCH_NIGHTLY: "1" });

test("a skip is counted if its prerequisite is missing", () => {
  const names = ["a (RINGBENCH_VECTORS)", "b (RINGBENCH_VECTORS)", "c in nightly runs"];
  expect(checkSkips(names, noneAvailable)).toEqual({
    lines: [
      "2 skipped, missing prerequisite: external test data",
      "1 skipped, missing prerequisite: nightly",
    ],
    problems: [],
  });
});

test("a skip for want of drivers says which variable to set", () => {
  const { lines } = checkSkips(["fjall (RINGBENCH_DRIVERS)"], noneAvailable);
  expect(lines).toEqual([expect.stringContaining("drivers; set RINGBENCH_DRIVERS to a folder")]);
});

test("a skip is a problem if its prerequisite is available", () => {
  const { problems } = checkSkips(["a (RINGBENCH_VECTORS)"], dataAvailable);
  expect(problems).toEqual([
    "skipped although external test data is available: a (RINGBENCH_VECTORS)",
  ]);
});

test("a skip without a reason is a problem", () => {
  expect(checkSkips(["a"], noneAvailable).problems).toEqual([
    "skipped without a reason in its name: a",
  ]);
});

test("a skip with two prerequisites is allowed if either one is missing", () => {
  const reasons = listSkipReasons({ RINGBENCH_VECTORS: "data" });
  expect(checkSkips(["nightly, over RINGBENCH_VECTORS"], reasons).problems).toEqual([]);
});

test("Chromium is missing if the PATH is empty", () => {
  const chromium = noneAvailable.find(({ prerequisite }) => prerequisite === "Chromium");
  expect(chromium?.present).toBe(false);
});

test.each(engineNames())("%s counts as installed exactly if it finds its package", async (name) => {
  const version = (await loadEngine(name)).version();
  expect(isEngineInstalled(name)).toBe(!version.endsWith("not installed"));
});

describe("the static check of the names of skippable tests", () => {
  const check = (text: string) =>
    listProblemLocations(checkSkipNames(parseTestFiles({ "test/a.test.ts": text })));
  const unexplainedSkips = [
    'test.skipIf(x)("a", f);',
    'it.runIf(x)("a", f);',
    'test.skip("a", f);',
    'test.todo("a");',
    'describe.skipIf(x)("a", () => { test("b", f); });',
    'test.skipIf(x).each([1])("a %i", f);',
    'test.skipIf(x).each`n`("a $n", f);',
    'test.concurrent.skipIf(x)("a", f);',
    'test("a", { skip: x }, f);',
    'test("a", (context) => { context.skip(); });',
    'test("a", ({ skip }) => { if (x) skip("no strace"); });',
    'const when = describe.skipIf(x); when("a", f);',
    'const when = x ? test : test.skip; when("a", f);',
    "test.skipIf(x)(name, f);",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the template is part of the text.
    "test.skipIf(x)(`a${needed}`, f);",
  ];
  const enclose = (text: string) => `describe("nightly", () => { ${text} });`;
  const texts = [...unexplainedSkips, ...unexplainedSkips.map(enclose)];
  const getPath = (text: string) => `test/${texts.indexOf(text)}.test.ts`;
  let files: SourceFileInfo[] = [];

  // Each parse starts the compiler, so one parse serves all these texts.
  beforeAll(() => {
    files = parseTestFiles(Object.fromEntries(texts.map((text) => [getPath(text), text])));
  });

  function checkParsed(text: string): string[] {
    const own = files.filter(({ path }) => path === getPath(text));
    expect(own).toHaveLength(1);
    return listProblemLocations(checkSkipNames(own));
  }

  test.each(unexplainedSkips)("reports a name without a reason: %s", (text) => {
    expect(checkParsed(text)).toEqual([`${getPath(text)}:1`]);
  });

  test.each(unexplainedSkips)("accepts a reason in the enclosing describe: %s", (text) => {
    expect(checkParsed(enclose(text))).toEqual([]);
  });

  test("accepts a reason in the test's own name, and tests that cannot be skipped", () => {
    expect(check('test.skipIf(x)("a (needs taskset)", f);')).toEqual([]);
    expect(check('const when = test.runIf(x); when("a, counted by strace", f);')).toEqual([]);
    expect(check('test("a", f); test.each([1])("b", { timeout: 9 }, f); row.skip;')).toEqual([]);
  });
});
