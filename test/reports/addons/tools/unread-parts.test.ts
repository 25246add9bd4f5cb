import fs from "node:fs";
import { expect, test } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";

const GO = "BenchmarkGet-2   500   21 ns/op\n";
const CRITERION = "sum                     time:   [1.0 ns 2.0 ns 3.0 ns]\n";
const read = (text: string) => readExternalOutput(text, "out")!;

test("a result of Go behind progress dots is read", () => {
  for (const before of ["", GO]) {
    const { runs, unreadParts } = read(`${before}.....BenchmarkScan-2   1   42 ns/op\n`);
    expect([runs.at(-1)!.name, unreadParts]).toEqual(["BenchmarkScan-2", undefined]);
  }
});

test("a result of libtest beside the messages of cargo-criterion is read once", () => {
  const message = { reason: "benchmark-complete", id: "a", typical: { estimate: 5, unit: "ns" } };
  const lines = ["a", "b"].map((name) => `test ${name} ... bench: 5 ns/iter (+/- 1)\n`);
  const { runs } = read(`${JSON.stringify(message)}\n${lines.join("")}`);
  expect(runs.map(({ name }) => name)).toEqual(["a", "b"]);
});

test.each([
  [`${GO}10:00:01 BenchmarkScan-2   1   42 ns/op\n`, /line 2\).*BenchmarkScan/],
  [`${GO}    BenchmarkScan-2   1   42 ns/op\n`, /line 2\).*BenchmarkScan/],
  [`${GO}10:00:01 BenchmarkScan-2   1   42 keys/s\n`, /line 2\).*BenchmarkScan/],
  [`${GO}BenchmarkRawwrite/values=8 9000 ops/sec true pass\n`, /line 2\).*BenchmarkRaw/],
  [`${CRITERION}parse x 1,234 ops/sec ±0.5%\n`, /line 2\).*parse/],
  [`${CRITERION}get\n  Instructions:     1734|N/A\n`, /iai/],
  [`{"get": {"latency": {"value": 1}}}\n{"results":[{"exit_codes":[0]}]}\n`, /hyperfine/],
  [`${GO}SET: 1500.00 requests per second\n`, /redis-benchmark/],
])("a part that is not read is named in case %#", (text, pattern) => {
  expect(read(text).unreadParts).toEqual([expect.stringMatching(pattern)]);
});

test.each([
  "2027/01/05 14:37:07 rate limiter: 1000 req/s",
  'time=2027-01-05T14:37:07.000Z level=INFO msg="loaded at 1234 ops/sec"',
  "L0\t3\t12.5 MB/s",
])("the log line %j is no result", (line) => {
  const { runs, unreadParts } = read(`${line}\n${GO}`);
  expect([runs.length, unreadParts]).toEqual([1, undefined]);
});

test("a format that --format excludes is named", () => {
  const { unreadParts, excludedParts } = readExternalOutput(GO + CRITERION, "out", "go")!;
  expect(excludedParts).toEqual([expect.stringContaining("the output of Criterion")]);
  expect(unreadParts).toBeUndefined();
});

test("no real output of one tool has such a part", () => {
  const folder = new URL("./samples/", import.meta.url);
  // Google Benchmark's sample has a failure, and the tabs of Go's are escaped.
  const names = fs.readdirSync(folder).filter((name) => !name.startsWith("google"));
  const parts = names.flatMap((name) => {
    const text = fs.readFileSync(new URL(name, folder), "utf8").replaceAll("\\t", "\t");
    return read(text).unreadParts ?? [];
  });
  expect(parts).toEqual([]);
});
