// Reads the text that YCSB's client prints: `[SECTION], measurement, value` per line. The sources
// are in core/src/main/java/site/ycsb of brianfrankcooper/YCSB; `DBWrapper.measure` names the
// sections.
//
//  1. `[OVERALL], RunTime(ms)` starts the block of a process.
//  2. OVERALL and each operation are benchmarks. In a block with only inserts, their names begin
//     with `load`, so that a load and a run are never samples of the same benchmark.
//  3. An operation that does not return OK is counted under its own name, but timed in another
//     section: READ-FAILED, or READ-NOT_FOUND with `reportlatencyforeacherror`.
//  4. The sections must account for all operations of the block; otherwise it was cut off.

import { sum } from "../../sum.ts";
import { describeMix } from "./conditions.ts";
import {
  checkRate,
  createLineRefuser,
  type ExternalResults,
  type ExternalRun,
  type Reader,
  type RefuseLine,
} from "./reader.ts";

const LINE = /^\[([^\]]+)\], ([^,]+), (\S+) *$/;
const JAVA_NUMBER = /^(?:-?\d+(?:\.\d+)?(?:E-?\d+)?|NaN|-?Infinity)$/;
/** Finds a measurement even in a line that other output has damaged. */
const MEASUREMENT = /\], (?:RunTime\(|Throughput\(|Operations,|Return=|[\w.]+Latency\()/;
const LATENCY = /^(.+)Latency\((us|ms)\)$/;
/** The short names are those of `measurementtype=raw`, which prints microseconds. */
const LATENCY_METRICS: ReadonlyMap<string, string> = new Map([
  ["Average", "mean"],
  ["50thPercentile", "p50"],
  ["95thPercentile", "p95"],
  ["99thPercentile", "p99"],
  ["99.9Percentile", "p999"],
  ["Max", "max"],
  ["p50", "p50"],
  ["p95", "p95"],
  ["p99", "p99"],
  ["p99.9", "p999"],
]);
/** Old releases print numbers, of which 0 means success. */
const SUCCESSES: ReadonlySet<string> = new Set(["OK", "BATCHED_OK", "0"]);
const STORE_OPERATIONS = ["READ", "UPDATE", "INSERT", "SCAN", "DELETE"];
const FAILED_SECTION = new RegExp(
  `^(${STORE_OPERATIONS.join("|")})-(?!MODIFY-WRITE$)|^(.+)-FAILED$`,
);
/** Baselines and histories store these arguments in their own form, and require them. */
const STORED_ARGUMENT =
  /^-(?:threads|target) |^-p (?:\w+(?:count|proportion|distribution)|fieldlength|target)=/;
/** These choose the phase, which the names show, or say only what is printed, and where. */
const NOT_WORK =
  /^(?:t|load|s|l|dotransactions|label|status.*|exporter|hdrhistogram\..*|measurement\.raw\..*)$/;
const TARGET = /^(?:-target |target=)/;
const INTENDED = "Intended-";
/**
 * Up to this fraction of failed operations, the times of a run are usable: failures are timed
 * separately, and even instant ones raise the throughput by no more than this.
 */
const FAILED_FRACTION_MAX = 0.01;

export const YCSB: Reader = {
  title: "YCSB",
  recognizes: (text) =>
    /^(?:\[OVERALL\], |\[[\w-]+\], (?:Operations|AverageLatency)|YCSB Client \d)/m.test(text),
  // The status lines of `-s` show the same run.
  ownLines: /^\[OVERALL\], | sec: \d+ operations; /,
  read: readYcsb,
};

interface Section {
  /** The index of its first line. */
  readonly index: number;
  readonly measurements: Map<string, number>;
}

interface Block {
  readonly sections: Map<string, Section>;
  readonly conditions: readonly string[];
  readonly labels: ReadonlyMap<string, string>;
}

function readYcsb(text: string, source: string): ExternalResults {
  const lines = text.split("\n");
  // The arguments may hold a password under any key.
  const shown = lines.map((line) => line.replace(/(?<=^Command line:).*/, " ..."));
  const refuse = createLineRefuser(source, shown);
  const blocks = splitBlocks(lines, refuse);
  return { runs: blocks.flatMap((block, process) => listRuns(block, process, refuse)) };
}

function splitBlocks(lines: readonly string[], refuse: RefuseLine): Block[] {
  const blocks: Block[] = [];
  let commandAt: number | undefined;
  for (const [index, line] of lines.entries()) {
    if (line.startsWith("Command line: -")) {
      if (commandAt !== undefined) refuse(commandAt, "this command has no results");
      commandAt = index;
    }
    // Only the count of successes can be checked against another line.
    const isUnterminated = index === lines.length - 1 && line.startsWith("[");
    if (isUnterminated && !/, Return=(?:OK|0), \d/.test(line)) refuse(index, "the line is cut off");
    const [, name, measurement = "", value = ""] = LINE.exec(line) ?? [];
    if (name === undefined || !JAVA_NUMBER.test(value)) {
      const isKnown = blocks.at(-1)?.sections.has(/^\[([^\]]+)\],/.exec(line)?.[1] ?? "");
      if (isKnown || MEASUREMENT.test(line)) refuse(index, "the measurement is damaged");
      continue;
    }
    if (name === "OVERALL" && /^(?:RunTime\(ms\)|Invalid)$/.test(measurement)) {
      const command = commandAt === undefined ? "" : lines[commandAt]!;
      blocks.push({ sections: new Map(), ...readArguments(command) });
      commandAt = undefined;
    }
    const { sections } = blocks.at(-1) ?? refuse(index, "[OVERALL] is missing before this line");
    // `measurementtype=hdrhistogram+histogram` prints HdrREAD, and then the coarser BucketREAD.
    if (/^(?:Bucket|Raw)[A-Z]/.test(name)) continue;
    // A time series is not used, and its last point may repeat (OneMeasurementTimeSeries.java).
    if (/^\d+$/.test(measurement)) continue;
    const key = name.replace(/^Hdr/, "");
    const section = sections.get(key) ?? { index, measurements: new Map<string, number>() };
    if (section.measurements.has(measurement))
      refuse(index, "[OVERALL] is missing before this line");
    sections.set(key, section);
    section.measurements.set(measurement, Number(value));
  }
  if (commandAt !== undefined) refuse(commandAt, "this command has no results");
  return blocks;
}

/**
 * The results contain no settings, and reveal only the mix. The client repeats its arguments on
 * standard error, so the other conditions are known only if that was saved too.
 */
function readArguments(command: string): Omit<Block, "sections"> {
  const conditions: string[] = [];
  const labels = new Map<string, string>();
  // The client joins its arguments with spaces, so a value extends to the next of its flags.
  const flags = / (?=-(?:p|P|db|threads|target|t|load|s|l)(?: |$))/;
  for (const argument of command.replaceAll('"', "").trim().split(flags).slice(1)) {
    const [flag = "", first = ""] = argument.split(" ");
    if (flag === "-P") {
      conditions.push(`workload ${first.split(/[/\\]/).at(-1)}`);
    } else if (STORED_ARGUMENT.test(argument)) {
      conditions.push(flag === "-p" ? first : `${flag} ${first}`);
    } else {
      const [, key = "", value] = /^-(?:p )?([^= ]*)[= ]?(.*)$/s.exec(argument) ?? [];
      if (!NOT_WORK.test(key)) labels.set(key, value || "set");
    }
  }
  return { conditions, labels };
}

function listRuns(block: Block, process: number, refuse: RefuseLine): ExternalRun[] {
  const { sections, conditions, labels } = block;
  const overall = sections.get("OVERALL")!;
  const opsPerSec = overall.measurements.get("Throughput(ops/sec)") ?? Number.NaN;
  if (!Number.isFinite(opsPerSec) || opsPerSec <= 0) {
    refuse(overall.index, "this run has no valid throughput");
  }
  const timed = [...sections].filter(
    ([name, section]) => !name.endsWith("CLEANUP") && countOperations(section) !== undefined,
  );
  const operations = timed.filter(([name]) => !name.startsWith(INTENDED));
  const expected = Math.round((opsPerSec * overall.measurements.get("RunTime(ms)")!) / 1000);
  const counted = sum(operations.map(([, section]) => countOperations(section)!));
  if (!(counted >= expected)) {
    refuse(overall.index, `this run is cut off: it lists ${counted} of ${expected} operations`);
  }
  const { errors, foundReads } = countOutcomes(operations, refuse);
  // `ringbench ycsb` marks an interrupted run in this way.
  const interruption = overall.measurements.has("Partial") ? "the run was interrupted" : undefined;
  // The failures may be of any kind of operation, and they disturb the times of all kinds.
  const failures = `${errors} ${errors === 1 ? "operation" : "operations"} of the workload failed`;
  const problem = errors > FAILED_FRACTION_MAX * counted ? failures : interruption;
  const prefix = operations.every(([name]) => /^INSERT(?:-|$)/.test(name)) ? "load " : "";
  const mix = prefix === "" ? describeMix(countByOperation(operations)) : [];
  const target = conditions.findLast((text) => TARGET.test(text))?.replace(TARGET, "");
  const createRun = (name: string, values: ExternalRun["values"]): ExternalRun => ({
    name: prefix + name,
    process,
    values,
    conditions: [...conditions, ...mix],
    labels,
    labelSource: "arguments",
    ...checkRate(opsPerSec, target),
    ...(foundReads !== undefined &&
      /^(?:OVERALL|(?:Intended-)?READ)$/.test(name) && { foundReads }),
    ...(problem !== undefined && { problem }),
  });
  const succeeded = timed.filter(
    ([name, section]) =>
      !FAILED_SECTION.test(name.replace(INTENDED, "")) && countOperations(section)! > 0,
  );
  return [
    createRun("OVERALL", { opsPerSec, errors }),
    ...succeeded.map(([name, section]) => ({
      ...createRun(name, readLatencies(section, refuse)),
      operations: countOperations(section),
    })),
  ];
}

function countOperations({ measurements }: Section): number | undefined {
  return measurements.get("Operations") ?? measurements.get("Total Operations");
}

/** Counts the attempts, so that failures do not change the mix. */
function countByOperation(operations: readonly [string, Section][]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const [name, section] of operations) {
    const failed = FAILED_SECTION.exec(name);
    const operation = failed?.[1] ?? failed?.[2] ?? name;
    counts.set(operation, (counts.get(operation) ?? 0) + countOperations(section)!);
  }
  return counts;
}

/** A read of a missing record is an outcome of the workload, and not an error. */
function countOutcomes(operations: readonly [string, Section][], refuse: RefuseLine) {
  const failures = new Map<string, number>();
  const timedFailures = new Map<string, number>();
  let notFound = 0;
  let found = 0;
  for (const [name, section] of operations) {
    const count = countOperations(section)!;
    const failed = FAILED_SECTION.exec(name);
    if (failed !== null) {
      const operation = failed[1] ?? failed[2]!;
      timedFailures.set(operation, (timedFailures.get(operation) ?? 0) + count);
      continue;
    }
    const returns = [...section.measurements].filter(([key]) => key.startsWith("Return="));
    const all = sum(returns.map(([, returned]) => returned));
    if (!(all >= (STORE_OPERATIONS.includes(name) ? count : 0))) {
      refuse(section.index, "this section is cut off: return codes are missing");
    }
    const good = returns.filter(([key]) => SUCCESSES.has(key.slice("Return=".length)));
    const successes = sum(good.map(([, returned]) => returned));
    failures.set(name, all - successes);
    if (name !== "READ") continue;
    [notFound, found] = [section.measurements.get("Return=NOT_FOUND") ?? 0, successes];
  }
  for (const [name, count] of timedFailures) {
    failures.set(name, Math.max(count, failures.get(name) ?? 0));
  }
  const foundReads = found + notFound > 0 ? found / (found + notFound) : undefined;
  return { errors: sum([...failures.values()]) - notFound, foundReads };
}

function readLatencies(
  { index, measurements }: Section,
  refuse: RefuseLine,
): Record<string, number> {
  const values: Record<string, number> = {};
  for (const [measurement, value] of measurements) {
    const [, statistic = measurement, unit] = LATENCY.exec(measurement) ?? [];
    const metric = LATENCY_METRICS.get(statistic);
    if (metric !== undefined) values[metric] = value * (unit === "ms" ? 1e6 : 1e3);
  }
  const isValid = Object.values(values).every((ns) => Number.isFinite(ns) && ns >= 0);
  if (!isValid || values.mean === undefined || values.max === undefined) {
    refuse(index, "the latencies of this section are damaged or cut off");
  }
  return values;
}
