// Exports a run set to the dashboards of Bencher and of github-action-benchmark.
//
// Both identify a series by its name. So that existing series continue, the names and units are
// those that their own adapters give to the output of Go and Rust, as far as they are unique.

import { toBencherMeasure } from "../../../reports/addons/tools/bencher.ts";
import {
  ALLOCATED_BYTES,
  ALLOCATIONS,
  isCustomMetric,
  TIME,
} from "../../../reports/analysis/metrics/external-metrics.ts";
import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import {
  FOUND_READS,
  getMetric,
  getOutputFormat,
  type RunSet,
  summarizeRuns,
} from "../../methods/gate/run-set.ts";

interface Summary {
  readonly metric: Metric;
  readonly value: number;
  /** The value of each run. */
  readonly values: readonly number[];
}

/**
 * Formats version 0 of the Bencher Metric Format. The bounds are the lowest and the highest run.
 *
 * Source: lib/bencher_adapter/src/adapters/go/bench.rs in https://github.com/bencherdev/bencher,
 * which names a Go benchmark with its number of processors and without its package.
 */
export function formatBencherJson(set: RunSet): string {
  const rename = (of: string) => (getOutputFormat(set) === "go" ? splitGoName(of).benchmark : of);
  const benchmarks = renameWhereUnique(summarizeBenchmarks(set), rename).map(([name, all]) => {
    const measures = all.map(({ metric, value, values }) => {
      const bounds = { lower_value: Math.min(...values), upper_value: Math.max(...values) };
      return [toBencherMeasure(metric), { value, ...bounds }];
    });
    return [name, Object.fromEntries(measures)];
  });
  return `${JSON.stringify(Object.fromEntries(benchmarks), null, 2)}\n`;
}

/**
 * Formats the input of github-action-benchmark for `tool: customSmallerIsBetter`. Rates are
 * inverted, and other metrics for which lower is not better are left out.
 *
 * Source: `extractGoResult` and `extractCargoResult` in src/extract.ts of
 * https://github.com/benchmark-action/github-action-benchmark.
 */
export function formatBenchmarkActionJson(set: RunSet): string {
  const format = getOutputFormat(set);
  const summaries = summarizeBenchmarks(set);
  const benchmarks = format === "go" ? renameGoForAction(summaries) : summaries;
  const entries = benchmarks.flatMap(([name, all]) =>
    all.flatMap((summary) => {
      const { label, ...entry } = toActionEntry(summary, format) ?? {};
      if (label === undefined) return [];
      const labelled = { name: `${name} - ${label}`, ...entry };
      if (summary.metric !== TIME) return [labelled];
      // The action records the time of a Go benchmark with several metrics under both names.
      return [{ name, ...entry }, ...(format === "go" && all.length > 1 ? [labelled] : [])];
    }),
  );
  return `${JSON.stringify(entries, null, 2)}\n`;
}

const GO_UNITS: ReadonlyMap<Metric, string> = new Map([
  [TIME, "ns/op"],
  [ALLOCATED_BYTES, "B/op"],
  [ALLOCATIONS, "allocs/op"],
]);

const INVERSE_UNITS: Partial<Record<Metric["unit"], string>> = {
  "ops/s": "ns/op",
  "bytes/s": "ns/byte",
};

function toActionEntry({ metric, value, values }: Summary, format: string | undefined) {
  const extra = values.length === 1 ? "1 run" : `${values.length} runs`;
  if (metric.better === "lower") {
    const goUnit = isCustomMetric(metric.name) ? metric.title : GO_UNITS.get(metric);
    const unit = metric === TIME && format !== "go" ? "ns/iter" : (goUnit ?? metric.unit);
    return { label: format === "go" ? (goUnit ?? metric.name) : metric.name, unit, value, extra };
  }
  const unit = INVERSE_UNITS[metric.unit];
  if (metric.better === undefined || unit === undefined || value <= 0) return undefined;
  // The inverse has a name of its own, so that it is never compared with an earlier rate.
  return { label: `1/${metric.name}`, unit, value: 1e9 / value, extra };
}

type Benchmark = readonly [name: string, summaries: readonly Summary[]];

function summarizeBenchmarks({ metrics }: RunSet): Benchmark[] {
  const summaries = metrics.flatMap((runs) => {
    const value = summarizeRuns(runs);
    if (value === undefined || runs.metricName === FOUND_READS.name) return [];
    return { of: runs.of, metric: getMetric(runs), value, values: runs.values };
  });
  return [...Map.groupBy(summaries, ({ of }) => of)];
}

/**
 * Splits `PACKAGE BenchmarkGet-8 engine=log`. The package is empty if the output did not name one.
 * The labels of a variant stay with the benchmark.
 */
function splitGoName(name: string): { readonly goPackage: string; readonly benchmark: string } {
  const space = name.lastIndexOf(" ", name.replace(/(?: \p{Ll}[^\s=]*=\S*)+$/u, "").length - 1);
  return { goPackage: name.slice(0, Math.max(space, 0)), benchmark: name.slice(space + 1) };
}

/**
 * The action drops the number of processors, and appends the package if there are several
 * (https://github.com/benchmark-action/github-action-benchmark/pull/330).
 */
function renameGoForAction(benchmarks: readonly Benchmark[]): Benchmark[] {
  const packages = new Set(benchmarks.map(([name]) => splitGoName(name).goPackage));
  return renameWhereUnique(benchmarks, (name) => {
    const { goPackage, benchmark } = splitGoName(name);
    return (
      benchmark.replace(/^(\S*)-\d+(?= |$)/, "$1") + (packages.size > 1 ? ` (${goPackage})` : "")
    );
  });
}

/** Benchmarks that would get the same name keep their own. */
function renameWhereUnique(
  benchmarks: readonly Benchmark[],
  rename: (name: string) => string,
): Benchmark[] {
  const byNewName = Map.groupBy(benchmarks, ([name]) => rename(name));
  return benchmarks.map(([name, summaries]) => {
    const newName = rename(name);
    return [byNewName.get(newName)!.length === 1 ? newName : name, summaries];
  });
}
