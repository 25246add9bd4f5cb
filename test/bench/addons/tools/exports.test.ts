import { describe, expect, it } from "vitest";
import {
  formatBencherJson,
  formatBenchmarkActionJson,
} from "../../../../bench/addons/tools/exports.ts";
import { getMetric, type RunSet } from "../../../../bench/methods/gate/run-set.ts";
import { BENCHER } from "../../../../reports/addons/tools/bencher.ts";
import { METRICS } from "../../../../reports/analysis/metrics/metrics.ts";
import { makeRunSet } from "../../methods/gate/run-sets.ts";

type Series = readonly [of: string, metricName: string, ...values: number[]];

function makeSet(format: string | undefined, ...series: Series[]): RunSet {
  const metrics = series.map(([of, metricName, ...values]) => {
    const { unit } = getMetric({ metricName });
    return { name: `${of} ${metricName}`, of, metricName, unit, conditions: [], values };
  });
  const configuration = format === undefined ? {} : { "output format": format };
  return makeRunSet({ seed: 1, runs: 1, over: { metrics, configuration } });
}

const exportToBencher = (set: RunSet) => JSON.parse(formatBencherJson(set));

function exportToAction(set: RunSet) {
  const entries: Record<string, unknown>[] = JSON.parse(formatBenchmarkActionJson(set));
  return entries.map(({ name, value, unit }) => [name, value, unit]);
}

describe("the export to Bencher", () => {
  it("has the median and the range, under the built-in measures", () => {
    const set = makeSet(
      "go",
      ["store BenchmarkGet-8", "time", 30, 10, 11],
      ["store BenchmarkGet-8", "allocatedBytes", 0],
      ["store BenchmarkGet-8", "foundReads", 1],
      ["store BenchmarkPut-8", "time"],
    );
    expect(exportToBencher(set)).toEqual({
      "BenchmarkGet-8": {
        latency: { value: 11, lower_value: 10, upper_value: 30 },
        allocated: { value: 0, lower_value: 0, upper_value: 0 },
      },
    });
  });

  it("keeps the package of a Go benchmark only where it is needed", () => {
    const names = ["a BenchmarkGet-8", "b BenchmarkGet-8", "b BenchmarkPut-8"];
    const series = names.map((name): Series => [name, "time", 1]);
    const listNames = (format: string) => Object.keys(exportToBencher(makeSet(format, ...series)));
    expect(listNames("go")).toEqual([names[0], names[1], "BenchmarkPut-8"]);
    expect(listNames("criterion")).toEqual(names);
  });

  it("is read back with the same values and directions", () => {
    const external = ["time", "allocations", "allocatedBytes", "bytesPerSec", "lower.build-time"];
    const custom = ["higher.x", "lower.x", "custom.x", "custom.latency", "higher.file-size"];
    const kept = [...external, ...custom, "custom.p99", "custom.lower.x"];
    const names = [...kept, "stats.x", ...METRICS.map(({ name }) => name)];
    const set = makeSet(undefined, ...names.map((name, i): Series => ["__proto__", name, i + 0.5]));
    const [run] = BENCHER.read(formatBencherJson(set), "export").runs;
    const toDirection = (metricName: string) => getMetric({ metricName }).better;
    expect(run!.name).toBe("__proto__");
    expect(Object.values(run!.values)).toEqual(names.map((_, i) => i + 0.5));
    expect(Object.keys(run!.values).map(toDirection)).toEqual(names.map(toDirection));
    expect(Object.keys(run!.values).slice(0, kept.length)).toEqual(kept);
  });
});

describe("the export to github-action-benchmark", () => {
  it("has the names and units of its Go adapter", () => {
    const set = makeSet(
      "go",
      ["store BenchmarkGet-8", "time", 5],
      ["store BenchmarkPut-8", "time", 7],
      ["store BenchmarkPut-8", "allocations", 0],
      ["store BenchmarkPut-8", "lower.syncs/op", 2],
    );
    expect(exportToAction(set)).toEqual([
      ["BenchmarkGet", 5, "ns/op"],
      ["BenchmarkPut", 7, "ns/op"],
      ["BenchmarkPut - ns/op", 7, "ns/op"],
      ["BenchmarkPut - allocs/op", 0, "allocs/op"],
      ["BenchmarkPut - syncs/op", 2, "syncs/op"],
    ]);
  });

  it("keeps Go benchmarks of several packages and processor counts apart", () => {
    const names = ["a BenchmarkGet-8", "b BenchmarkGet", "b BenchmarkGet-8"];
    const set = makeSet("go", ...names.map((name): Series => [name, "time", 1]));
    const exported = exportToAction(set).map(([name]) => name);
    expect(exported).toEqual(["BenchmarkGet (a)", names[1], names[2]]);
  });

  it("has the names and units of its Cargo adapter", () => {
    const set = makeSet("criterion", ["map/get big-8", "time", 5]);
    expect(exportToAction(set)).toEqual([["map/get big-8", 5, "ns/iter"]]);
  });

  it("inverts rates, and omits the other metrics for which lower is not better", () => {
    const set = makeSet(
      undefined,
      ["lsm get", "opsPerSec", 2e6],
      ["lsm get", "bytesPerSec", 4e9],
      ["lsm get", "p99", 900],
      ["lsm get", "availability", 1],
      ["lsm get", "higher.hits", 3],
      ["lsm get", "custom.depth", 3],
      ["lsm put", "opsPerSec", 0],
    );
    expect(exportToAction(set)).toEqual([
      ["lsm get - 1/opsPerSec", 500, "ns/op"],
      ["lsm get - 1/bytesPerSec", 0.25, "ns/byte"],
      ["lsm get - p99", 900, "ns"],
    ]);
  });
});
