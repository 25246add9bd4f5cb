// Reads the JSON of JMH, the Java Microbenchmark Harness: `-rf json`.
//
// Source: JSONResultFormat.java in https://github.com/openjdk/jmh. The raw data of a metric has one
// list of iterations per fork. A fork is a process, and its value is the mean of its iterations, as
// in JMH's own score. A benchmark that throws is missing from the JSON.

import { z } from "zod";
import {
  ALLOCATED_BYTES,
  isCustomMetric,
  nameCustomMetric,
  TIME,
} from "../../analysis/metrics/external-metrics.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { sum } from "../../sum.ts";
import { listScalars, parseOrRefuse, type Refuse } from "./json-documents.ts";
import { joinDetails, MachineDetail } from "./machine-details.ts";
import { createLineError, NS_PER_UNIT, type Reader } from "./reader.ts";
import { createRepeatingReader, type RepeatedBenchmark } from "./repeating-reader.ts";
import { redactSecrets } from "./secrets.ts";

const READER = createRepeatingReader({
  title: "JMH",
  matches: (text) => /"(?:jmhVersion|primaryMetric)"\s*:/.test(text),
  readDocument: (value, refuse) => {
    const entries = parseOrRefuse(z.array(entrySchema), value, refuse);
    const versions = new Set(entries.map(({ jdkVersion }) => jdkVersion));
    if (versions.size > 1) refuse("the results come from several JDKs; keep those of one");
    return {
      benchmarks: entries.map((entry) => readBenchmark(entry, refuse)),
      machine: { JDK: [...versions][0], [MachineDetail.vm]: joinDetails(entries.map(nameVm)) },
    };
  },
});

export const JMH: Reader = {
  ...READER,
  // The console shows the same iterations and scores as the JSON.
  ownLines: /^\s*(?:# Warmup |Iteration |[\d.,]+ ±|[\w.·:]+:? +\S)/,
  read(text, source) {
    // The console output is the only trace of a failure, if it is in the same text.
    const lines = text.split("\n");
    const index = lines.findIndex((line) => /<failure>$|^<forked VM failed/.test(line));
    if (index >= 0) throw createLineError(source, index, lines[index]!, "a benchmark failed");
    return READER.read(quoteNaN(text), source);
  },
};

/** kotlinx-benchmark prints an error that it cannot compute as NaN, without JMH's quotes. */
function quoteNaN(text: string): string {
  return text.replace(/"(?:[^"\\\n]|\\.)*"?|\bNaN\b/g, (token) =>
    token === "NaN" ? '"NaN"' : token,
  );
}

const scoreSchema = z.union([
  z.number(),
  z.enum(["NaN", "+INF", "-INF"]).transform(() => Number.NaN),
]);

/** Pairs of a time and the number of samples with that time. */
const histogramSchema = z.array(z.tuple([z.number(), z.number().nonnegative()]));

const metricSchema = z.object({
  score: scoreSchema,
  scoreUnit: z.string(),
  rawData: z.array(z.array(scoreSchema)).default([]),
  rawDataHistogram: z.array(z.array(histogramSchema)).default([]),
});

const entrySchema = z.looseObject({
  benchmark: z.string().regex(/\S/),
  mode: z.enum(["thrpt", "avgt", "sample", "ss"]),
  threads: z.number().default(1),
  forks: z.number().default(1),
  jdkVersion: z.string().optional(),
  vmName: z.string().optional(),
  vmVersion: z.string().optional(),
  jvmArgs: z.array(z.string()).default([]),
  measurementBatchSize: z.number().default(1),
  params: z.record(z.string(), z.union([z.string(), z.number()])).default({}),
  primaryMetric: metricSchema,
  secondaryMetrics: z.record(z.string(), metricSchema).default({}),
});

type Entry = z.infer<typeof entrySchema>;
type Values = Record<string, number>;

/** Two VMs may have the same name and JDK, and differ only in their own version. */
function nameVm({ vmName, vmVersion }: Entry): string | undefined {
  return [vmName, vmVersion].filter(Boolean).join(" ") || undefined;
}

function readBenchmark(entry: Entry, refuseDocument: Refuse): RepeatedBenchmark {
  const { benchmark, mode, params, forks } = entry;
  const settings = Object.entries(params).map(([key, value]) => `${key}=${value}`);
  const name = [benchmark, ...settings.sort(), mode].join("/");
  const refuse: Refuse = (problem) => refuseDocument(`${JSON.stringify(name)}: ${problem}`);
  const { rawData, rawDataHistogram } = entry.primaryMetric;
  const forkCount = Math.max(rawData.length, rawDataHistogram.length);
  if (forkCount > 0 && forkCount < forks) {
    refuse(`only ${forkCount} of ${forks} forks have a result; -foe true shows the failure`);
  }
  // With -Djmh.json.rawData=false there is only the score of all forks, which is one sample.
  const indexes = forkCount === 0 ? [undefined] : Array.from({ length: forkCount }, (_, i) => i);
  const processes = indexes.map((fork) => [
    { ...readPrimary(entry, fork, refuse), ...readSecondaries(entry, fork) },
  ]);
  // Without this default, an agent that only one version has would seem not to be recorded.
  const noAgent = ["agent", "none"] as const;
  const labels = new Map([noAgent, ...listScalars(entry, KNOWN_FIELD), ...listArguments(entry)]);
  const conditions = listConditions(entry);
  const counts = rawDataHistogram.map((fork) => sum(fork.flat(), ([, count]) => count));
  const sampled = counts.length > 0 && { operations: Math.min(...counts) };
  return {
    name,
    filterName: benchmark,
    conditions,
    labels,
    labelSource: "arguments",
    processes,
    ...sampled,
  };
}

/** These are in the name, the conditions or the machine, or only set the number of samples. */
const KNOWN_FIELD =
  /^(?:benchmark|mode|threads|forks|jvm|jdkVersion|vmName|vmVersion|measurementBatchSize)$/;

/**
 * Lists the system properties, `-Dengine=log`, and the other options of the JVM that are not in
 * `listConditions`. As in Java, the last value of a key applies.
 */
function listArguments({ jvmArgs }: Entry): [string, string][] {
  return jvmArgs.flatMap((argument, index) => {
    const [, property, value] = /^-D([^=]+)(?:=(.*))?$/.exec(argument) ?? [];
    if (property !== undefined) return [[property, value || "set"]];
    const [, option, rest] = /^(-[^X][\w-]*)[=:]?(.*)$/.exec(argument) ?? [];
    if (option === undefined) return [];
    const next = jvmArgs[index + 1] ?? "-";
    // An agent slows the program down, wherever its file is.
    if (/agent/.test(option)) return [["agent", "set"]];
    return [[`option ${option}`, rest || (next.startsWith("-") ? "set" : next)]];
  });
}

function listConditions({ threads, measurementBatchSize, jvmArgs }: Entry): string[] {
  return [
    threads === 1 ? "1 thread" : `${threads} threads`,
    // JMH counts a whole batch as one operation.
    ...(measurementBatchSize === 1 ? [] : [`batches of ${measurementBatchSize}`]),
    // These set the heap and the collector. Paths differ between two checkouts.
    ...jvmArgs.filter((argument) => /^-X[^/\\]*$/.test(argument)).map(redactSecrets),
  ];
}

function readPrimary(entry: Entry, fork: number | undefined, refuse: Refuse): Values {
  const { scoreUnit, rawDataHistogram } = entry.primaryMetric;
  const isRate = entry.mode === "thrpt";
  const factor = (isRate ? findRateFactor : findTimeFactor)(scoreUnit);
  if (factor === undefined) return refuse(`the unit ${JSON.stringify(scoreUnit)} is unknown`);
  const histograms = fork === undefined ? undefined : rawDataHistogram[fork];
  const scores =
    histograms === undefined
      ? { [isRate ? OPS_PER_SEC.name : TIME.name]: computeScore(entry.primaryMetric, fork) }
      : summarizeSamples(histograms.flat());
  const values = Object.entries(scores).map(([metric, score]) => [metric, score * factor] as const);
  if (!values.every(([, value]) => Number.isFinite(value) && value >= 0)) {
    refuse("its score is negative or not finite; lengthen its iterations with -r");
  }
  return Object.fromEntries(values);
}

const QUANTILES = { p50: 0.5, p95: 0.95, p99: 0.99, p999: 0.999, max: 1 };

function summarizeSamples(histogram: z.infer<typeof histogramSchema>): Values {
  const sorted = histogram.toSorted(([a], [b]) => a - b);
  const total = sum(sorted, ([, count]) => count);
  const mean = sum(sorted, ([time, count]) => time * count) / total;
  const values: Values = { [TIME.name]: mean };
  for (const [metric, quantile] of Object.entries(QUANTILES)) {
    let seen = 0;
    const bucket = sorted.find(([, count]) => {
      seen += count;
      return seen >= quantile * total;
    });
    values[metric] = bucket?.[0] ?? Number.NaN;
  }
  return values;
}

/**
 * The methods of a group have the unit of the benchmark, but so do auxiliary counters such as
 * misses. The better direction is therefore unknown.
 */
function readSecondaries({ secondaryMetrics }: Entry, fork: number | undefined): Values {
  const values: Values = {};
  for (const [printed, metric] of Object.entries(secondaryMetrics)) {
    // Older versions put a middle dot before the names of profilers' results and percentiles.
    const label = printed.replace(/^·/, "").trim();
    const factor = findTimeFactor(metric.scoreUnit) ?? findRateFactor(metric.scoreUnit) ?? 1;
    const value = computeScore(metric, fork) * factor;
    const isPercentile = /(?:^|[·:])p[01]\.\d+$/.test(label);
    if (label === "" || isPercentile || !Number.isFinite(value)) continue;
    // The harness itself allocates a fraction of a byte per operation, which follows the time.
    if (label === "gc.alloc.rate.norm") values[ALLOCATED_BYTES.name] = Math.round(value);
    else values[isCustomMetric(label) ? label : nameCustomMetric(label, undefined)] = value;
  }
  return values;
}

/** Returns NaN if the fork has no value. */
function computeScore({ score, rawData }: Entry["primaryMetric"], fork: number | undefined) {
  if (fork === undefined) return score;
  const iterations = rawData[fork] ?? [];
  return iterations.reduce((sum, value) => sum + value, 0) / iterations.length;
}

/**
 * The names are those of TimeValue.tuToString. kotlinx-benchmark writes this format too, but with
 * `sec` (BenchmarkTimeUnit.toText in its CommonBenchmarkAnnotations.kt).
 */
const NANOSECONDS: ReadonlyMap<string | undefined, number> = new Map([
  ...NS_PER_UNIT,
  ...Object.entries({ sec: 1e9, min: 60e9, hr: 3600e9, day: 86_400e9 }),
]);

/** Returns the factor that converts a unit such as `us/op` to nanoseconds. */
function findTimeFactor(unit: string): number | undefined {
  return NANOSECONDS.get(/^(\w+)\/op$/.exec(unit)?.[1]);
}

/** Returns the factor that converts a unit such as `ops/ms` to operations per second. */
function findRateFactor(unit: string): number | undefined {
  const periodNs = NANOSECONDS.get(/^ops\/(\w+)$/.exec(unit)?.[1]);
  return periodNs === undefined ? undefined : 1e9 / periodNs;
}
