import { describe, expect, test } from "vitest";
import {
  addFailOnError,
  filterCommand,
} from "../../../../../bench/addons/tools/command/tool-filters.ts";
import type { Format } from "../../../../../reports/addons/tools/formats.ts";

const filter = (command: string, format: Format, ...names: string[]) =>
  filterCommand(command, format, names)?.command.replace(/ +/g, " ").trim();

describe("filterCommand", () => {
  test("gives Go one expression per level, with an optional GOMAXPROCS", () => {
    expect(filter("go test -bench . ./...", "go", "BenchmarkA/n=1.5-8", "BenchmarkB")).toBe(
      "go test -bench . ./... -bench '^BenchmarkA$/^n=1\\.5(-8)?$|^BenchmarkB$'",
    );
  });

  test.each([
    ["cargo bench", "cargo bench -- '^(?:a)$'"],
    ["cargo +nightly bench -- --noplot", "cargo +nightly bench -- --noplot '^(?:a)$'"],
    ["cd x && cargo bench 2>&1 | tee log", "cd x && cargo bench 2>&1 -- '^(?:a)$' | tee log"],
  ])("appends the filter to the tool in %s", (command, expected) => {
    expect(filter(command, "criterion", "a")).toBe(expected);
  });

  test.each([
    "make bench",
    "go test -race -benchmem ./...",
    "sh -c 'go test -bench .'",
    "go test -bench . -args -v",
    "go test -bench . # all",
    "go test -bench . $(go list ./...)",
  ])("leaves %s unchanged", (command) => {
    expect(filter(command, "go", "BenchmarkA")).toBe(command);
  });

  test("gives Google Benchmark a POSIX expression, and JMH an exclusion", () => {
    expect(filter("./b --benchmark_format=json", "google-benchmark", "A/1", "B[2]")).toBe(
      "./b --benchmark_format=json '--benchmark_filter=^(A/1|B\\[2])$'",
    );
    expect(filter("java -jar b.jar Get -rf json", "jmh", "a.get")).toBe(
      "java -jar b.jar Get -rf json -e '^(?!^(?:a\\.get)$)'",
    );
  });

  test("has a pattern that matches exactly the names", () => {
    const pattern = new RegExp(filterCommand("node a.js", "tinybench", ["a (1)", "b|c"])!.pattern);
    const names = ["a (1)", "b|c", "b", "a 1", "a (1) big"];
    expect(names.filter((name) => pattern.test(name))).toEqual(["a (1)", "b|c"]);
  });

  test("matches the full name behind one that Criterion has shortened", () => {
    const { pattern } = filterCommand("cargo bench", "criterion", ["a".repeat(100)])!;
    expect("a".repeat(120)).toMatch(new RegExp(pattern));
  });

  test("gives up if the names do not fit on a command line", () => {
    expect(filter("cargo bench", "criterion", "a".repeat(200_000))).toBeUndefined();
    expect(filter("cargo bench", "criterion", "a\0")).toBeUndefined();
  });
});

test.each([
  ["java -jar b.jar -rf json | tee log", "java -jar b.jar -rf json -foe true | tee log"],
  ["java -jar b.jar -foe false -rf json", "java -jar b.jar -foe false -rf json"],
  ["java -jar setup.jar && go test -bench .", "java -jar setup.jar && go test -bench ."],
])("JMH fails on an error in %s, unless the user decides", (command, expected) => {
  expect(addFailOnError(command).replace(/ +/g, " ")).toBe(expected);
});
