// Reads the output of cassandra-stress, and of its rewrite cql-stress. The sources are
// StressAction.java and StressMetrics.java in tools/stress of https://github.com/apache/cassandra,
// and stats.rs of https://github.com/scylladb/cql-stress.
//
//  1. `Running WRITE with 8 threads` starts a step, and a summary ends it. Without a fixed number
//     of threads, one process has many steps. Each is a benchmark of its own: `WRITE/threads=8`.
//  2. A line of the summary has the total, and in brackets the value of each operation. If there
//     are several operations, each is a benchmark too: `READ+WRITE/threads=8 READ`.
//  3. A process ends with END, before new settings, or where one of its steps returns.
//  4. cql-stress announces no step and prints no END, so its settings name the step.

import { describeAmount, describeMix } from "./conditions.ts";
import {
  checkRate,
  createLineRefuser,
  type ExternalResults,
  type ExternalRun,
  type Reader,
  type RefuseLine,
  replaceNoBreakSpaces,
} from "./reader.ts";
import { readStressSettings } from "./stress-settings.ts";

const STEP = /^Running (.+) with (\d+) threads\b(?: +for)?(.*)$/;
const SUMMARY =
  /^((?:op|row) rate|latency [\w. ]*?|total (?:partitions|operations|errors)) *:(.*)$/i;
/** Early versions print no units. */
const VALUE = /^(\d(?:[\d.,'’ ]*\d)?)(?: (?:op\/s|row\/s|ms))?$/;
const FAILURE = /^FAILURE$|Failed to execute (?:warmup|stress action)/;
const BANNER = /^\*+ Stress Settings \*+$/;
/** Baselines and histories store these settings under shorter keys. */
const STORED_KEYS: readonly (readonly [printed: RegExp, key: string])[] = [
  [/^(?:command )?consistency level$/, "consistency level"],
  [/^(?:rate )?opsper sec$/, "rate limit"],
];
const LATENCY_METRICS = {
  "latency mean": "mean",
  "latency median": "p50",
  "latency 95th percentile": "p95",
  "latency 99th percentile": "p99",
  "latency 99.9th percentile": "p999",
  "latency max": "max",
};
/** This share of failures cannot distort the rate by much. The reader of YCSB allows the same. */
const FAILED_FRACTION_MAX = 0.01;

export const CASSANDRA_STRESS: Reader = {
  title: "cassandra-stress",
  recognizes: (text) => /^[ \t]*(?:[Oo]p rate +: |type,? +total ops, +op\/s,)/m.test(text),
  ownLines: /^\s*op rate\s*:/i,
  read: (text, source) => readStress(replaceNoBreakSpaces(text), source),
};

interface Measurement {
  readonly total: number;
  readonly byOperation: ReadonlyMap<string, number>;
}

interface Step {
  /** The index of its first line. */
  readonly index: number;
  /** The number of ends and starts of a process before it. */
  readonly endCount: number;
  /** Absent if only the summary was saved. */
  readonly start?: { readonly operations: readonly string[]; readonly threads: string };
  readonly conditions: readonly string[];
  readonly labels: ReadonlyMap<string, string>;
  /** The lines of the summary, by their label in lower case. */
  readonly summary: Map<string, Measurement>;
}

function readStress(text: string, source: string): ExternalResults {
  const lines = text.split("\n");
  const refuse = createLineRefuser(source, lines);
  const steps = splitSteps(lines, refuse);
  const names = new Set<string>();
  let process = 0;
  const runs = steps.flatMap((step, position) => {
    if (!step.summary.has("op rate") || !step.summary.has("total errors")) {
      refuse(step.index, "this run lacks its op rate or its total errors, so it was cut off");
    }
    const continues = step.endCount === (steps[position - 1] ?? step).endCount;
    if (step.start === undefined && continues && position > 0) {
      const fix = 'save the whole output, with its lines "Running ... with N threads"';
      refuse(step.index, `the threads of this summary are unknown; ${fix}`);
    }
    const name = nameStep(step);
    if (!continues || names.has(name)) {
      process++;
      names.clear();
    }
    names.add(name);
    return listRuns(step, name, process);
  });
  return { runs };
}

function splitSteps(lines: readonly string[], refuse: RefuseLine): Step[] {
  const steps: Step[] = [];
  let labels: ReadonlyMap<string, string> = new Map();
  let endCount = 0;
  /** The index from which settings may stand: after the latest summary, END or banner. */
  let settingsAt = 0;
  let bannerAt: number | undefined;
  const startStep = (index: number, announced?: Step["start"], conditions: string[] = []) => {
    const printed = readLabels(lines.slice(settingsAt, index));
    if (printed.size > 0) labels = printed;
    const start = announced ?? findStart(labels);
    steps.push({
      index,
      endCount,
      ...(start && { start }),
      conditions,
      labels,
      summary: new Map(),
    });
    bannerAt = undefined;
  };
  for (const [index, line] of lines.map((text) => text.trim()).entries()) {
    if (FAILURE.test(line)) refuse(index, "cassandra-stress failed; fix it, or remove this run");
    if (line === "END" || BANNER.test(line)) {
      if (bannerAt !== undefined) refuse(bannerAt, "these settings have no results");
      if (line !== "END") bannerAt = index;
      endCount++;
      labels = new Map();
      settingsAt = index;
    }
    const [, list, threads = "", length = ""] = STEP.exec(line) ?? [];
    if (list !== undefined) {
      const start = { operations: list.replace(/^\[|\]$/g, "").split(", "), threads };
      startStep(index, start, length ? [`length: ${length.trim()}`] : []);
    }
    const [, printed, rest = ""] = SUMMARY.exec(line) ?? [];
    if (printed === undefined) continue;
    const label = printed.toLowerCase();
    if (steps.at(-1)?.summary.has(label) ?? true) startStep(index);
    settingsAt = index + 1;
    const measurement = parseMeasurement(rest, label.startsWith("latency"));
    steps
      .at(-1)!
      .summary.set(label, measurement ?? refuse(index, "the line is damaged or cut off"));
  }
  if (bannerAt !== undefined) refuse(bannerAt, "these settings have no results");
  return steps;
}

/** The lines of a summary are no settings, even if the whole output is indented. */
function readLabels(lines: readonly string[]): Map<string, string> {
  const settings = readStressSettings(
    lines.filter((line) => !/^\s*(?:Results:|(?:total|avg|stddev) (?:gc|operation) )/i.test(line)),
  );
  return new Map(
    [...settings].map(([key, value]) => {
      return [STORED_KEYS.find(([printed]) => printed.test(key))?.[1] ?? key, value];
    }),
  );
}

function findStart(labels: ReadonlyMap<string, string>): Step["start"] {
  const type = labels.get("command type");
  const threads = labels.get("rate thread count");
  return type && threads ? { operations: [type.toUpperCase()], threads } : undefined;
}

/** Parses `1,500 op/s [READ: 500 op/s, WRITE: 1,000 op/s]`. Returns undefined if it is damaged. */
function parseMeasurement(text: string, isLatency: boolean): Measurement | undefined {
  const [, first = "", list] = /^([^[]*)(?:\[(.*)\])?$/.exec(text) ?? [];
  const total = parseValue(first, isLatency);
  const parts = (list ? list.split(", ") : []).map((part) => {
    const colon = part.lastIndexOf(":");
    return [part.slice(0, colon), parseValue(part.slice(colon + 1), isLatency)] as const;
  });
  const isValid = [total, ...parts.map(([, value]) => value)].every((value) => value < 1e100);
  return isValid ? { total, byOperation: new Map(parts) } : undefined;
}

/**
 * Java formats numbers in the user's locale, so 1.500 and 1,500 may mean the same. A latency always
 * has decimals, and the other values have groups of three digits. Returns NaN for other text.
 */
function parseValue(text: string, isLatency: boolean): number {
  const [, number] = VALUE.exec(text.trim()) ?? [];
  if (number === undefined) return Number.NaN;
  const [, fraction = ""] = (isLatency ? /[.,](\d+)$/ : /[.,](\d\d?)$/).exec(number) ?? [];
  return Number(number.replace(/\D/g, "")) / 10 ** fraction.length;
}

/** The operations are sorted, since the tool lists them in the order of a hash table. */
function nameStep({ start, summary }: Step): string {
  const operations = start?.operations ?? [...summary.get("op rate")!.byOperation.keys()];
  const name = operations.toSorted().join("+") || "total";
  return start === undefined ? name : `${name}/threads=${start.threads}`;
}

function listRuns(step: Step, name: string, process: number): ExternalRun[] {
  const { summary } = step;
  const rate = summary.get("op rate")!;
  const errors = summary.get("total errors")!.total;
  const isMixed = (step.start?.operations.length ?? 0) > 1 || rate.byOperation.size > 1;
  // The tool repeats each drawn operation several times, so the counts of a whole run would
  // overstate how exactly the mix is known. Those of one second do not.
  const rates = [...rate.byOperation].map(([key, value]) => [key, Math.round(value)] as const);
  const conditions = [...step.conditions, ...(isMixed ? describeMix(new Map(rates)) : [])];
  const done = summary.get("total operations") ?? summary.get("total partitions");
  const hasFailed = errors > FAILED_FRACTION_MAX * (done?.total ?? 0);
  const failures = `${errors} ${errors === 1 ? "operation" : "operations"} failed`;
  const problem = hasFailed ? failures : rate.total === 0 ? "no operation finished" : undefined;
  const common = {
    process,
    labels: step.labels,
    labelSource: "settings" as const,
    // Early versions of cql-stress print the rate of `-rate fixed=N/s` under its own key.
    ...checkRate(rate.total, step.labels.get("rate limit") ?? step.labels.get("rate fixed")),
    ...(problem !== undefined && { problem }),
  };
  const rows = summary.get("row rate");
  const latencies = readLatencies(summary, ({ total }) => total);
  const parts = (isMixed ? rates : []).flatMap(([operation, count]) => {
    const values = readLatencies(summary, ({ byOperation }) => byOperation.get(operation));
    if (count === 0 || Object.keys(values).length === 0) return [];
    const work = describeRows((rows?.byOperation.get(operation) ?? Number.NaN) / count, conditions);
    const operations = done?.byOperation.get(operation);
    return { ...common, ...work, name: `${name} ${operation}`, values, operations };
  });
  // A query that finds nothing speeds up the whole mix, however rare it is.
  const found = parts.flatMap(({ foundReads }) => foundReads ?? []);
  const work = isMixed
    ? { conditions, ...(found.length > 0 && { foundReads: Math.min(...found) }) }
    : describeRows((rows?.total ?? Number.NaN) / rate.total, conditions);
  const values = { opsPerSec: rate.total, ...latencies, errors };
  return [{ ...common, ...work, name, values, operations: done?.total }, ...parts];
}

/** A query that returns fewer rows does less work, and is not faster. */
function describeRows(
  perOperation: number,
  conditions: readonly string[],
): Pick<ExternalRun, "conditions" | "foundReads"> {
  return {
    conditions: [...conditions, ...describeAmount("rows per operation", perOperation)],
    ...(Number.isFinite(perOperation) && { foundReads: Math.min(1, perOperation) }),
  };
}

function readLatencies(
  summary: Step["summary"],
  pickMs: (measurement: Measurement) => number | undefined,
) {
  const values: Record<string, number> = {};
  for (const [label, metric] of Object.entries(LATENCY_METRICS)) {
    const measurement = summary.get(label);
    const ms = measurement && pickMs(measurement);
    if (ms !== undefined) values[metric] = Math.round(ms * 1e6);
  }
  return values;
}
