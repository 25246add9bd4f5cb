// Summarises the output of another tool for a report. As in a gate, one process is one sample: the
// median of what it printed.

import { computeSpread, type Spread } from "../../analysis/groups.ts";
import { findAnyMetric, TIME } from "../../analysis/metrics/external-metrics.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { METRICS } from "../../analysis/metrics/metrics.ts";
import type { ExternalOutput } from "./formats.ts";
import type { ExternalRun } from "./reader.ts";

export interface BenchmarkSummary {
  readonly name: string;
  readonly conditions: readonly string[];
  readonly processes: number;
  /** The key is the metric. A process with a problem counts for errors, or if all have one. */
  readonly spreads: ReadonlyMap<string, Spread>;
  /** The median fraction of reads that found their record. */
  readonly foundReads: number | undefined;
  readonly problems: readonly string[];
  /** False if every process has a problem. */
  readonly isUsable: boolean;
}

export interface OutputSummary {
  /** The file, as the user named it. */
  readonly source: string;
  readonly tool: string;
  readonly machine: Readonly<Record<string, string>>;
  readonly metrics: readonly Metric[];
  /** In the order of the output. */
  readonly benchmarks: readonly BenchmarkSummary[];
  /** A sentence for each part of the file that looks like results, and is not read. */
  readonly notes: readonly string[];
}

export function summarizeOutput(output: ExternalOutput, source: string): OutputSummary {
  const { runs, tool, machine = {}, unreadParts = [], excludedParts = [] } = output;
  const groups = Map.groupBy(runs, ({ name }) => name);
  const benchmarks = [...groups.values()].map(summarizeBenchmark);
  const notes = [...excludedParts, ...unreadParts].map((part) => `${source} ${part}`);
  return { source, tool, machine, metrics: listRunMetrics(runs), benchmarks, notes };
}

/** The time comes first, then ringbench's metrics in their usual order, then the others. */
function listRunMetrics(runs: readonly ExternalRun[]): Metric[] {
  const names = new Set(runs.flatMap(({ values }) => Object.keys(values)));
  const metrics = [...names].map((name) => findAnyMetric(name)!);
  const known = [TIME, ...METRICS].filter((metric) => metrics.includes(metric));
  return [...new Set([...known, ...metrics])];
}

function summarizeBenchmark(runs: readonly ExternalRun[]): BenchmarkSummary {
  const all = [...Map.groupBy(runs, ({ process }) => process).values()];
  const usable = all.filter((repeats) => repeats.every(({ problem }) => problem === undefined));
  const used = usable.length > 0 ? usable : all;
  const summarize = (processes: ExternalRun[][], read: (run: ExternalRun) => number | undefined) =>
    computeSpread(processes.map((repeats) => computeSpread(repeats.map(read))?.median));
  const spreads = new Map<string, Spread>();
  for (const { name, kind } of listRunMetrics(runs)) {
    const spread = summarize(kind === "outcome" ? all : used, ({ values }) => values[name]);
    if (spread !== undefined) spreads.set(name, spread);
  }
  const problems = runs.flatMap(({ process, problem }) =>
    problem === undefined ? [] : `process ${process + 1}: ${problem}`,
  );
  return {
    name: runs[0]!.name,
    conditions: runs[0]!.conditions ?? [],
    processes: used.length,
    spreads,
    foundReads: summarize(used, (run) => run.foundReads)?.median,
    problems: [...new Set(problems)],
    isUsable: usable.length > 0,
  };
}
