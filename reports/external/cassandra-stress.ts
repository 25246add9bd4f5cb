// Reads the output of cassandra-stress. The sources are StressAction.java and StressMetrics.java
// in tools/stress of https://github.com/apache/cassandra.
//
//  1. `Running WRITE with 8 threads` starts a step, and a summary ends it. Without a fixed number
//     of threads, one process has many steps. Each is a benchmark of its own: `WRITE/threads=8`.
//  2. A line of the summary has the total, and in brackets the value of each operation. If there
//     are several operations, each is a benchmark too: `READ+WRITE/threads=8 READ`.
//  3. A process ends with END, or where one of its steps returns.

import { describeMix } from "./conditions.ts";
import {
  createLineError,
  type ExternalResults,
  type ExternalRun,
  type Reader,
  replaceNoBreakSpaces,
} from "./reader.ts";

const STEP = /^Running (.+) with (\d+) threads\b(?: +for)?(.*)$/;
const SUMMARY = /^(op rate|latency [\w. ]*?|total partitions|total errors) *:(.*)$/i;
/** Early versions print no units. */
const VALUE = /^(\d(?:[\d.,'’ ]*\d)?)(?: (?:op\/s|ms))?$/;
const FAILURE = /^FAILURE$|Failed to execute (?:warmup|stress action)/;
/** The lines of the settings that change the work, and their keys as conditions. */
const SETTING = /^(Consistency Level|OpsPer Sec): (\S+)$/;
const SETTING_KEYS: Readonly<Record<string, string>> = {
  "Consistency Level": "consistency level",
  "OpsPer Sec": "rate limit",
};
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
  read: (text, source) => readStress(replaceNoBreakSpaces(text), source),
};

interface Measurement {
  readonly total: number;
  readonly byOperation: ReadonlyMap<string, number>;
}

interface Step {
  /** The index of its first line. */
  readonly index: number;
  /** The number of lines with END before it. */
  readonly endCount: number;
  /** Absent if only the summary was saved. */
  readonly start?: { readonly operations: readonly string[]; readonly threads: string };
  readonly conditions: readonly string[];
  /** The lines of the summary, by their label in lower case. */
  readonly summary: Map<string, Measurement>;
}

type Refuse = (index: number, problem: string) => never;

function readStress(text: string, source: string): ExternalResults {
  const lines = text.split("\n").map((line) => line.trim());
  const refuse: Refuse = (index, problem) => {
    throw createLineError(source, index, lines[index]!, problem);
  };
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

function splitSteps(lines: readonly string[], refuse: Refuse): Step[] {
  const steps: Step[] = [];
  const settings = new Map<string, string>();
  let endCount = 0;
  for (const [index, line] of lines.entries()) {
    if (FAILURE.test(line)) refuse(index, "cassandra-stress failed; fix it, or remove this run");
    if (line === "END") {
      endCount++;
      settings.clear();
    }
    const [, setting, value] = SETTING.exec(line) ?? [];
    if (setting !== undefined) settings.set(setting, `${SETTING_KEYS[setting]}: ${value}`);
    const [, list, threads = "", length = ""] = STEP.exec(line) ?? [];
    if (list !== undefined) {
      const start = { operations: list.replace(/^\[|\]$/g, "").split(", "), threads };
      const conditions = [...(length ? [`length: ${length.trim()}`] : []), ...settings.values()];
      steps.push({ index, endCount, start, conditions, summary: new Map() });
    }
    const [, printed, rest = ""] = SUMMARY.exec(line) ?? [];
    if (printed === undefined) continue;
    const label = printed.toLowerCase();
    if (steps.at(-1)?.summary.has(label) ?? true) {
      steps.push({ index, endCount, conditions: [...settings.values()], summary: new Map() });
    }
    const measurement = parseMeasurement(rest, label.startsWith("latency"));
    steps
      .at(-1)!
      .summary.set(label, measurement ?? refuse(index, "the line is damaged or cut off"));
  }
  return steps;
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
  const hasFailed = errors > FAILED_FRACTION_MAX * (summary.get("total partitions")?.total ?? 0);
  const failures = `${errors} ${errors === 1 ? "operation" : "operations"} failed`;
  const problem = hasFailed ? failures : rate.total === 0 ? "no operation finished" : undefined;
  const common = { process, conditions, ...(problem !== undefined && { problem }) };
  const latencies = readLatencies(summary, ({ total }) => total);
  const parts = (isMixed ? rates : []).flatMap(([operation, count]) => {
    const values = readLatencies(summary, ({ byOperation }) => byOperation.get(operation));
    if (count === 0 || Object.keys(values).length === 0) return [];
    return { ...common, name: `${name} ${operation}`, values };
  });
  return [{ ...common, name, values: { opsPerSec: rate.total, ...latencies, errors } }, ...parts];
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
