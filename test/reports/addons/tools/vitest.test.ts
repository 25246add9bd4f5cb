import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { VITEST } from "../../../../reports/addons/tools/vitest.ts";

function loadSample(version: number) {
  return JSON.parse(
    readFileSync(new URL(`samples/vitest-${version}.txt`, import.meta.url), "utf8"),
  );
}

const read = (value: unknown) => VITEST.read(JSON.stringify(value, null, 2), "out").runs;
const listNames = (value: unknown) => read(value).map(({ name, filterName }) => [name, filterName]);

describe.each([1, 4])("the --outputJson of Vitest %i", (version) => {
  it("names benchmarks by file and groups, and filters by groups and spaces", () => {
    expect(listNames(loadSample(version))).toEqual([
      ["src/a.bench.js > top", "top"],
      ["src/a.bench.js > map > get", "map get"],
      ["src/a.bench.js > map > big > get", "map big get"],
      ["src/a.bench.js > n > 9 > sum", "n > 9 sum"],
    ]);
  });

  it("gives the latencies in ns", () => {
    const sample = loadSample(version);
    const { mean, median, p99 } = sample.files[0].groups[0].benchmarks[0];
    const p50 = version === 1 ? {} : { p50: median * 1e6 };
    expect(read(sample)[0]!.values).toEqual({ time: mean * 1e6, p99: p99 * 1e6, ...p50 });
  });

  it("is refused if a benchmark threw", () => {
    const sample = loadSample(version);
    sample.files[0].groups[1].benchmarks.push({ id: "-1_1_3", name: "fails", rank: 2, rme: 0 });
    expect(() => read(sample)).toThrow('"src/a.bench.js > map > fails" failed');
  });
});

describe("the JSON report of Vitest 5", () => {
  it("names tasks without the root, and filters by test", () => {
    expect(listNames(loadSample(5)).toSorted()).toEqual([
      ["a.bench.js > map > get > hit", "map > get"],
      ["a.bench.js > map > get > miss", "map > get"],
      ["a.bench.js > top > parse", "top"],
    ]);
  });

  it("gives the latencies in ns", () => {
    const sample = loadSample(5);
    const [top] = sample.testResults[0].assertionResults;
    const { mean, p50, p99 } = top.benchmarks[0].tasks[0].latency;
    expect(read(sample)[0]!.values).toEqual({ time: mean * 1e6, p50: p50 * 1e6, p99: p99 * 1e6 });
  });

  it.each(["/base", "/other/head"])("adds only the folders that tell files apart in %s", (root) => {
    const [file] = loadSample(5).testResults;
    const testResults = ["a.js", "sub/a.js", "sub/b.js"].map((path) => {
      return { ...file, name: `${root}/${path}`, assertionResults: [file.assertionResults[0]] };
    });
    const files = read({ testResults }).map(({ name }) => name.split(" > ")[0]);
    expect(files).toEqual(["a.js", "sub/a.js", "b.js"]);
  });

  it("includes the name of a benchmark that has one, and omits stored results", () => {
    const sample = loadSample(5);
    const [top, get] = sample.testResults[0].assertionResults;
    top.benchmarks[0].name = "small";
    for (const task of get.benchmarks[0].tasks) task.fromStore = true;
    expect(listNames(sample)).toEqual([["a.bench.js > top > small > parse", "top"]]);
  });

  it("is refused if a test or a file failed", () => {
    const sample = loadSample(5);
    const [file] = sample.testResults;
    Object.assign(file, { status: "failed", message: "Cannot find module" });
    expect(() => read(sample)).toThrow('"a.bench.js" failed with "Cannot find module"');
    const failureMessages = ["Error: boom\n    at run"];
    Object.assign(file.assertionResults[0], { status: "failed", failureMessages });
    expect(() => read(sample)).toThrow('"a.bench.js > top" failed with "Error: boom"');
  });
});

it("recognises --outputJson whatever the order of its fields", () => {
  const files = loadSample(4).files.map(({ filepath, groups }: Record<string, unknown>) => {
    return { groups, filepath };
  });
  expect(read({ files })).toEqual(read(loadSample(4)));
});
