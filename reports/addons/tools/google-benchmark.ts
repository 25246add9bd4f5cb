// Reads the JSON of Google Benchmark: `--benchmark_format=json`, or the file of `--benchmark_out`.
//
// Source: src/json_reporter.cc in https://github.com/google/benchmark. One document is one process.
// A name includes the arguments and the number of threads: `BM_Get/64/threads:2`.

import { z } from "zod";
import {
  ALLOCATIONS,
  BYTES_PER_SEC,
  isCustomMetric,
  nameCustomMetric,
  TIME,
} from "../../analysis/metrics/external-metrics.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { type JsonRun, listScalars, parseOrRefuse, type Refuse } from "./json-documents.ts";
import { hasMeasuredNumber } from "./labels.ts";
import { MachineDetail } from "./machine-details.ts";
import type { Reader } from "./reader.ts";
import { createRepeatingReader, type RepeatedBenchmark } from "./repeating-reader.ts";

const READER = createRepeatingReader({
  title: "Google Benchmark",
  matches: (text) =>
    /"(?:mhz_per_cpu|library_build_type|per_family_instance_index)"\s*:/.test(text) ||
    [/"benchmarks"\s*:/, /"real_time"\s*:/, /"cpu_time"\s*:/].every((field) => field.test(text)),
  readDocument: (value, refuse) => {
    const { context, benchmarks } = parseOrRefuse(documentSchema, value, refuse);
    const groups = Map.groupBy(benchmarks.map(identifyEntry), ({ name }) => name);
    return {
      benchmarks: [...groups].flatMap(([name, entries]) => {
        const refuseBenchmark: Refuse = (why) => refuse(`${JSON.stringify(name)}: ${why}`);
        const labels = readLabels(context ?? {}, entries);
        return readBenchmark(name, entries, refuseBenchmark).map((own) => {
          return { ...own, labels, conditions: listThreadConditions(context ?? {}, own) };
        });
      }),
      machine: describeMachine(context ?? {}),
    };
  },
});

export const GOOGLE_BENCHMARK: Reader = {
  ...READER,
  read: (text, source) => READER.read(toValidJson(text), source),
};

/**
 * The reporter prints NaN and Infinity without quotes, and a counter that is named like one of its
 * integer fields as a second field of that name. Only counters and times have an exponent.
 */
function toValidJson(text: string): string {
  return text
    .replace(/(?<!\\)(": ?)-?(?:NaN|Infinity)(?=\s*[,}])/g, "$1null")
    .replace(/"(threads|iterations|repetitions)(": -?\d\.\d+e)/g, '"custom.$1$2');
}

/** All other numbers of an entry are counters. */
const entrySchema = z.looseObject({
  name: z.string().regex(/\S/),
  run_name: z.string().regex(/\S/).optional(),
  run_type: z.enum(["iteration", "aggregate"]).optional(),
  aggregate_name: z.string().optional(),
  family_index: z.number().optional(),
  per_family_instance_index: z.number().optional(),
  repetitions: z.number().optional(),
  repetition_index: z.number().optional(),
  threads: z.number().optional(),
  iterations: z.number().optional(),
  real_time: z.number().nullish(),
  cpu_time: z.number().nullish(),
  error_occurred: z.boolean().optional(),
  error_message: z.string().optional(),
  skipped: z.boolean().optional(),
});

const cacheSchema = z.object({ type: z.string(), level: z.number(), size: z.number() });

const contextSchema = z.looseObject({
  num_cpus: z.number().optional(),
  // These only describe the machine, so a file is usable if they have another form.
  caches: z.array(cacheSchema).optional().catch(undefined),
  library_build_type: z.string().optional().catch(undefined),
  library_version: z.string().optional().catch(""),
});

type Context = z.infer<typeof contextSchema>;

const documentSchema = z.object({
  context: contextSchema.optional(),
  benchmarks: z.array(entrySchema),
});

/**
 * The context has no model of the processor, so its caches stand for it. The clock rate varies from
 * run to run, and the host name and the sharing of caches within one pool of machines.
 */
function describeMachine({ num_cpus, caches = [], library_build_type }: Context) {
  const sizes = caches.map(({ type, level, size }) => {
    const suffix = type === "Unified" ? "" : type.charAt(0).toLowerCase();
    return `L${level}${suffix} ${Math.round(size / 1024)} KiB`;
  });
  return {
    cores: num_cpus?.toString(),
    [MachineDetail.caches]: [...new Set(sizes)].sort().join(", "),
    [MachineDetail.libraryBuild]: library_build_type,
  };
}

function listThreadConditions(context: Context, { name, processes }: RepeatedBenchmark): string[] {
  if (Number(/.*\/threads:(\d+)/.exec(name)?.[1] ?? 1) <= 1) return [];
  // The JSON does not say which counters are rates.
  const hasCounters = processes
    .flat()
    .some((values) => Object.keys(values).some((key) => key !== TIME.name && key !== "cpuNs"));
  const rates = hasCounters ? describeThreadRates(context) : undefined;
  return [describeThreadTiming(context) ?? [], rates ?? []].flat();
}

/**
 * From version 1.9.0 on, a rate was divided by the sum of the times of all threads. Pull request
 * 2081 made it the rate of all threads again, for 1.9.5. Returns undefined for versions before 1.9,
 * whose times differ too, and for commits that may be on either side of the change.
 */
function describeThreadRates({ library_version: version = "" }: Context): string | undefined {
  const [, minor, patch] = (/^v?1\.(\d+)\.(\d+)/.exec(version) ?? []).map(Number);
  if (minor === undefined || minor < 9 || /^v?1\.9\.4-\d/.test(version)) return undefined;
  return minor === 9 && patch! < 5
    ? "rates of threads: of one thread (library before 1.9.5)"
    : "rates of threads: of all threads (library 1.9.5 or later)";
}

/**
 * Up to version 1.8.5, BenchmarkRunner::DoNIterations divided the real and the manual time, and the
 * CPU time of a whole process, by the number of threads. Pull request 1836 removed that for 1.9.0.
 *
 * Returns the condition of a benchmark with several threads, or undefined if it is unknown.
 */
function describeThreadTiming(context: Context): string | undefined {
  // Version 1.8.4 added its own number to the context.
  const { library_version: version = context.library_build_type && "v1.8.3" } = context;
  const [, minor] = /^v?1\.(\d+)\./.exec(version ?? "") ?? [];
  // A commit between the two releases may be on either side of the change.
  if (minor === undefined || /^v?1\.8\.5-\d/.test(version!)) return undefined;
  return Number(minor) < 9
    ? "timing of threads: divided by their number (library before 1.9)"
    : "timing of threads: undivided (library 1.9 or later)";
}

/** The machine has these, except for the clock rate, which is measured. */
const KNOWN_CONTEXT = /^(?:num_cpus|mhz_per_cpu|library_version|library_build_type)$/;

/** Reads the context, and the text of SetLabel unless it reports a measurement. */
function readLabels(context: Context, entries: readonly Entry[]): Map<string, string> {
  const labels = new Map(listScalars(context, KNOWN_CONTEXT));
  const [label, other] = new Set(entries.flatMap(({ fields }) => fields.label ?? []));
  const isSetting = typeof label === "string" && other === undefined && !hasMeasuredNumber(label);
  return isSetting ? labels.set("benchmark label", label) : labels;
}

interface Entry {
  readonly name: string;
  /** The statistic over the repetitions; undefined for a repetition. */
  readonly aggregate: string | undefined;
  readonly fields: z.infer<typeof entrySchema>;
}

/** Early versions mark an aggregate only by the end of its name. */
const AGGREGATE_SUFFIX = /_(mean|median|stddev|cv|BigO|RMS)$/;

function identifyEntry(fields: Entry["fields"]): Entry {
  const suffix = fields.run_type === "iteration" ? null : AGGREGATE_SUFFIX.exec(fields.name);
  const name = fields.run_name ?? fields.name.slice(0, suffix?.index || undefined);
  const aggregate = fields.aggregate_name ?? suffix?.[1];
  const { threads = 1 } = fields;
  const lacksThreads = threads !== 1 && !name.includes("/threads:");
  return { name: lacksThreads ? `${name}/threads:${threads}` : name, aggregate, fields };
}

function readBenchmark(name: string, all: readonly Entry[], refuse: Refuse): RepeatedBenchmark[] {
  const failed = all.find(({ fields }) => fields.error_occurred);
  if (failed !== undefined) {
    const fix = "fix it, or exclude it with --benchmark_filter=-REGEX";
    refuse(`it failed with ${JSON.stringify(failed.fields.error_message ?? "")}; ${fix}`);
  }
  const select = (wanted?: string) =>
    all.filter(({ aggregate, fields }) => aggregate === wanted && !fields.skipped);
  // With --benchmark_report_aggregates_only, the median stands for the repetitions.
  const entries = [select(), select("median"), select("mean")].find(({ length }) => length > 0);
  // A benchmark that was skipped in every repetition has no result, and is omitted.
  if (entries === undefined) return [];
  if (new Set(entries.map(({ fields }) => fields.family_index)).size > 1) {
    refuse("two benchmarks have this name; rename one with ->Name()");
  }
  return [{ name, processes: [entries.map(({ fields }) => readValues(fields, refuse))] }];
}

const NANOSECONDS = { ns: 1, us: 1e3, ms: 1e6, s: 1e9 };
const timeSchema = z.number().nonnegative().max(1e100);
const timesSchema = z.object({
  real_time: timeSchema,
  cpu_time: timeSchema,
  time_unit: z.enum(["ns", "us", "ms", "s"]).default("ns"),
});

const METRICS_BY_COUNTER: ReadonlyMap<string, string> = new Map([
  ["items_per_second", OPS_PER_SEC.name],
  ["bytes_per_second", BYTES_PER_SEC.name],
  ["allocs_per_iter", ALLOCATIONS.name],
]);

function readValues(fields: Entry["fields"], refuse: Refuse): JsonRun["values"] {
  const times = parseOrRefuse(timesSchema, fields, refuse);
  const factor = NANOSECONDS[times.time_unit];
  // The processor time misses waits for the disk, for locks and for background threads. The real
  // time holds the benchmark's own measurement if it has UseManualTime.
  const values = { [TIME.name]: times.real_time * factor, cpuNs: times.cpu_time * factor };
  for (const [counter, value] of Object.entries(fields)) {
    const isCounter = typeof value === "number" && !Object.hasOwn(entrySchema.shape, counter);
    if (!isCounter || !Number.isFinite(value) || counter.trim() === "") continue;
    const custom = isCustomMetric(counter) ? counter : nameCustomMetric(counter, undefined);
    values[METRICS_BY_COUNTER.get(counter) ?? custom] = value;
  }
  return values;
}
