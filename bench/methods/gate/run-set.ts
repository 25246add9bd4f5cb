// The data that a gate compares: the metrics of each run, by group of repeats.
//
// A set is read from a result, or from a baseline file, which contains nothing else.

import {
  comparisonSets,
  conditionsOf,
  type Group,
  spread,
  subjectsOf,
} from "../../../reports/analysis/groups.ts";
import { isAllFailed, NOT_FOUND } from "../../../reports/analysis/latencies.ts";
import {
  findMetric,
  formatMetric,
  METRICS,
  type Metric,
  type MetricUnit,
  OPS_PER_SEC,
} from "../../../reports/analysis/metrics.ts";
import { findRowProblems, type RowProblem } from "../../../reports/analysis/validity.ts";
import {
  BASELINE_KIND,
  BASELINE_VERSION,
  baselineSchema,
  FAILED_OPERATIONS,
  type FailedOperations,
  SPEED_METRICS,
} from "../../../reports/model/baseline.ts";
import { ReportError } from "../../../reports/model/document.ts";
import { resumeTimes } from "../../../reports/model/published.ts";
import type { Environment, Result, Row } from "../../../reports/model/result.ts";
import { ABSENT } from "../../../reports/text/format.ts";
import { quoted } from "../../../workloads/nearest.ts";
import { COUNT_UNITS, explainSigns } from "../../system/quantity.ts";
import { parseStatement } from "../claims/statement.ts";
import { parseMetricValue } from "../claims/values.ts";

export interface RunSet {
  readonly title: string;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  /** Absent outside of a git repository. */
  readonly commit?: string;
  /** Properties of the machine by name, which must be equal for a comparison. */
  readonly machine: Readonly<Record<string, string>>;
  /** Settings that apply to all metrics, which must be equal too. */
  readonly configuration: Readonly<Record<string, string>>;
  /** Metrics that the experiment requests, as written there; absent for none. */
  readonly gate?: readonly string[];
  /** Runs whose speed is unusable, as `lsm workloada, run 3: 5 operations failed`. */
  readonly leftOut: readonly string[];
  readonly metrics: readonly MetricRuns[];
}

/** One metric of one store and benchmark, over all its runs. */
export interface MetricRuns {
  /** Store, benchmark and metric: `hashlog readrandom p99`. */
  readonly name: string;
  /** Store and benchmark: `hashlog readrandom`. */
  readonly of: string;
  /** The name in the table of metrics: `p99`. */
  readonly figure: string;
  readonly unit: MetricUnit;
  /** Conditions of the measurement, as text. */
  readonly conditions: readonly string[];
  /** One finite value for each included run, in their order. */
  readonly values: readonly number[];
  /** How the figures count operations that failed; absent if none did. */
  readonly failed?: FailedOperations;
  /** Why some runs are unusable for this metric only. Baselines do not keep it. */
  readonly problem?: string;
}

/**
 * The metrics of speed, by importance. Defaults are taken from these, and earlier releases accept
 * no others in baselines and histories. In open loop the rate is given, so it says little.
 */
const SPEED_BY_LOOP = {
  closed: SPEED_METRICS,
  open: ["p99", "p50", "opsPerSec", "mean", "p95", "p999", "max"],
} as const;

export function isSpeed(name: string): boolean {
  return (SPEED_BY_LOOP.closed as readonly string[]).includes(name);
}

/**
 * The share of the reads that found their record. It is never gated: it shows whether two versions
 * did the same work, which a row of db_bench can show only next to another store.
 */
export const FOUND_READS: Metric = {
  name: "foundReads",
  aliases: [],
  title: "Records found",
  unit: "share",
  kind: "cost",
  read: ({ perOperation, faults }) => {
    const reads = perOperation.find(({ operation }) => operation === "READ");
    if (!reads?.count || faults?.length) return undefined;
    return 1 - (reads.returns[NOT_FOUND] ?? 0) / reads.count;
  },
};

/** The share may depend on the speed, as with a concurrent writer, so the margin is wide. */
const FOUND_DIFFERENCE_MAX = 0.2;

/** Explains why versions with these values of `FOUND_READS` are not comparable, if they are not. */
export function describeOtherWork(before?: number, after?: number): string | undefined {
  if (before === undefined || after === undefined) return undefined;
  if (Math.abs(after - before) <= FOUND_DIFFERENCE_MAX) return undefined;
  const [was, is] = [before, after].map((share) => Math.round(100 * share));
  return `not comparable: ${is} % of the reads found their record, and ${was} % did before`;
}

/** Finds the definition of a stored metric. Returns undefined for one of a later release. */
export function findStoredMetric(name: string): Metric | undefined {
  return name === FOUND_READS.name ? FOUND_READS : findMetric(name);
}

/** Returns the definition of a metric of a set. */
export function getMetric({ figure }: Pick<MetricRuns, "figure">): Metric {
  return findStoredMetric(figure)!;
}

/** Lists the metrics of speed by importance, then the rest of the table, then `others`. */
function listMetrics(isOpenLoop: boolean, others: readonly string[]): Metric[] {
  const speed = SPEED_BY_LOOP[isOpenLoop ? "open" : "closed"];
  const names = new Set([...speed, ...METRICS.map(({ name }) => name), ...others.toSorted()]);
  return [...names].flatMap((name) => findStoredMetric(name) ?? []);
}

/** Other settings that affect the speed of a run, by their names in the config of a result. */
const CONFIGURATION = [
  ...["engineSettings", "properties", "trace", "latency", "warmupOperations", "maxSeconds"],
  "writerOpsPerSec",
];

/** A metric without a direction, such as a statistic of an engine, must not change either way. */
export function isWorse({ better }: Metric, before: number, after: number): boolean {
  if (better === undefined) return after !== before;
  return better === "higher" ? after < before : after > before;
}

export function formatFigure(unit: MetricUnit, value: number | undefined): string {
  return value === undefined ? ABSENT : formatMetric(unit, value);
}

/** Returns the median, but the worst run for errors and the like, which a median would hide. */
export function summarizeRuns(runs: Pick<MetricRuns, "figure" | "values">): number | undefined {
  return spread(runs.values)?.[getMetric(runs).count === undefined ? "median" : "max"];
}

/** All metrics of the result by store and benchmark, the most important first. */
export function runSetOf(result: Result): RunSet {
  const { environment, title } = result;
  // A history must not take a resumed result for the one that it continues.
  const startedAt = resumeTimes(result).at(-1) ?? result.startedAt;
  const subjects = subjectsOf([result], [""]);
  const sets = comparisonSets([result], subjects);
  const metrics = sets.flatMap((set) =>
    set.groups.flatMap((group) => {
      const name = `${group.subject.name} ${set.title}`;
      const stats = group.rows.flatMap((row) => Object.keys(row.stats));
      const others = [FOUND_READS.name, ...stats.map((each) => `stats.${each}`)];
      return readGroup(name, listMetrics(group.rows[0]!.loop.kind === "open", others), group);
    }),
  );
  const commit = environment.gitCommit === undefined ? {} : { commit: environment.gitCommit };
  const machine = machineOf(environment);
  const configuration = configurationOf(result);
  const gate = result.config.gate as readonly string[] | undefined;
  const leftOut = result.rows.flatMap((row) => {
    const problem = findExclusion(row, OPS_PER_SEC);
    if (problem === undefined) return [];
    // The reason for a failed run names the run.
    const run = problem.kind === "failed" ? "" : `run ${row.run}: `;
    return `${row.engine} ${row.benchmark}, ${run}${problem.reason}`;
  });
  const facts = { title, startedAt, ...commit, machine, configuration, ...(gate && { gate }) };
  return { ...facts, leftOut, metrics };
}

/**
 * Merges sets that were measured one after the other. Each process contributes one value, the
 * summary of its repeats, since these are not independent.
 */
export function mergeRuns(sets: readonly RunSet[]): RunSet {
  const subjects = new Set(sets[0]!.metrics.map(({ of }) => of));
  const known = sets.flatMap((set) => set.metrics.filter(({ of }) => subjects.has(of)));
  const metrics = [...Map.groupBy(known, ({ name }) => name).values()].map((all): MetricRuns => {
    const values = all.flatMap((runs) => summarizeRuns(runs) ?? []);
    const { problem } = all.find((runs) => runs.problem !== undefined) ?? {};
    const failed = failedIn(all.map(({ failed = "none" }) => failed));
    return { ...all[0]!, values, ...failed, ...(problem && { problem }) };
  });
  return { ...sets[0]!, leftOut: sets.flatMap(({ leftOut }) => leftOut), metrics };
}

function readGroup(of: string, metrics: readonly Metric[], group: Group): MetricRuns[] {
  const { rows } = group;
  // Saved baselines and histories name the cache of every row, also where reports leave it out.
  const all = [...conditionsOf(rows[0]!, rows[0]!.cacheBytes), operationsText(group)];
  const conditions = all.filter((text) => text !== "");
  const timed = rows.filter((row) => findExclusion(row, OPS_PER_SEC) === undefined);
  const shared = { of, conditions, ...failedIn(timed.map(failedOf)) };
  return metrics.flatMap((metric) => {
    // A benchmark that failed stays in the set, without values, so that it cannot pass unnoticed.
    const isRequired = metric === OPS_PER_SEC || (isSpeed(metric.name) && rows.some(isAllFailed));
    if (!isRequired && rows.every((row) => metric.read(row) === undefined)) return [];
    const usable = rows.filter((row) => findExclusion(row, metric) === undefined);
    const values = usable.flatMap((row) => metric.read(row) ?? []).filter(Number.isFinite);
    const [problem] = timed.flatMap((row) => findExclusion(row, metric)?.reason ?? []);
    return { ...shared, ...nameRuns(of, metric), values, ...(problem && { problem }) };
  });
}

function nameRuns(of: string, { name, unit }: Metric) {
  return { name: `${of} ${name}`, of, figure: name, unit };
}

function failedOf({ errors, succeeded }: Row): FailedOperations {
  if (errors === 0) return "none";
  return succeeded === undefined ? "counted" : "left out";
}

/** The one that says most for all of them together. */
function failedIn(all: readonly FailedOperations[]): Pick<MetricRuns, "failed"> {
  const failed = FAILED_OPERATIONS.findLast((each) => all.includes(each)) ?? "none";
  return failed === "none" ? {} : { failed };
}

/**
 * The gate compares a store with itself under the same time limit and the same faults, so it
 * deliberately uses rows that have no other problem than these.
 */
const TOLERATED: readonly RowProblem["kind"][] = ["time limit", "errors under faults"];

function findExclusion(row: Row, metric: Metric): RowProblem | undefined {
  return findRowProblems(row, metric).find(({ kind }) => !TOLERATED.includes(kind));
}

/** The requested number is a condition, since short runs include more warm-up effects. */
function operationsText({ rows }: Group): string {
  const asked = new Set(rows.map((row) => row.cutShortOf ?? row.operations));
  return asked.size === 1 ? `${[...asked][0]} operations` : "";
}

function configurationOf({ config }: Result): Record<string, string> {
  const told = [
    ...CONFIGURATION.map((name) => [name, textOf(config[name])] as const),
    ["workload properties", textOf(propertiesOf(config))] as const,
  ];
  return Object.fromEntries(told.filter(([, text]) => !UNSET.has(text)));
}

/** For an experiment: the properties of all its workloads. */
function propertiesOf(config: Result["config"]): Record<string, unknown> {
  const parts = [config, ...((config.parts as Result["config"][] | undefined) ?? [])];
  const workloads = parts.flatMap(({ workload }) => (workload as Result["config"][]) ?? []);
  const given = workloads.map(({ properties }, place) => [place + 1, properties ?? {}] as const);
  return Object.fromEntries(given.filter(([, properties]) => Object.keys(properties!).length > 0));
}

/** Texts of values that are unset or unchanged. */
const UNSET: ReadonlySet<string> = new Set(["", "none", "{}", "true"]);

function textOf(value: unknown): string {
  if (value === undefined) return "";
  return typeof value === "string" ? value : JSON.stringify(value);
}

function machineOf(environment: Environment): Record<string, string> {
  const { cpuModel, cores, memoryBytes, platform, fileSystem, node } = environment;
  return {
    CPU: cpuModel,
    cores: cores === 1 ? "1 core" : `${cores} cores`,
    // The kernel reserves a varying amount at each boot.
    memory: `${Math.round(memoryBytes / 1024 ** 3)} GiB`,
    platform,
    "file system": fileSystem ?? "unknown",
    Node: `Node ${node}`,
  };
}

/** The variation between runs is far larger than this rounding. */
const DIGITS = 5;

export function isBaseline(value: unknown): boolean {
  return (value as { kind?: unknown } | null)?.kind === BASELINE_KIND;
}

/**
 * A baseline file: the figures that a gate needs, small enough to be committed, with one line per
 * group. Additions to the format are allowed; any other change raises the version.
 */
export function baselineText({ metrics, ...facts }: RunSet): string {
  const groups = Object.entries(Object.groupBy(metrics, ({ of }) => of)).map(([of, group]) => {
    const [{ conditions, failed = "none" }] = group as [MetricRuns];
    const list = (wantsSpeed: boolean) => {
      const those = group!.filter(({ figure }) => isSpeed(figure) === wantsSpeed);
      return Object.fromEntries(those.map((runs) => [runs.figure, roundValues(runs)]));
    };
    return { of, conditions, failed, figures: list(true), metrics: list(false) };
  });
  const head = {
    kind: BASELINE_KIND,
    baselineVersion: BASELINE_VERSION,
    ...facts,
    latencyUnit: "ns",
  };
  const lines = groups.map((group) => `    ${JSON.stringify(group)}`);
  const opened = JSON.stringify(head, null, 2).slice(0, -2);
  return `${opened},\n  "groups": [\n${lines.join(",\n")}\n  ]\n}\n`;
}

/**
 * @param value parsed JSON of the file
 * @throws ReportError REPORT_SCHEMA when it is damaged, or has another version or other units
 */
export function parseBaseline(value: unknown, file: string): RunSet {
  const parsed = baselineSchema.safeParse(value);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const field = issue!.path.join(".");
    throw new ReportError("REPORT_SCHEMA", `${file}: ${field}: ${issue!.message}`, field);
  }
  const { kind: _, baselineVersion: __, latencyUnit, groups, commit, gate, ...facts } = parsed.data;
  if (latencyUnit !== "ns") {
    const message = `${file}: latencies in ${latencyUnit}, not in ns: make the baseline again`;
    throw new ReportError("REPORT_SCHEMA", message, "latencyUnit");
  }
  const metrics = groups.flatMap(({ of, conditions, failed, ...group }) => {
    const stored = new Map(Object.entries({ ...group.metrics, ...group.figures }));
    const isOpenLoop = conditions.some((text) => text.startsWith("open loop"));
    // Ignores the order of the file: programs that sort JSON keys would change the selection.
    return listMetrics(isOpenLoop, [...stored.keys()]).flatMap((metric): MetricRuns[] => {
      const values = stored.get(metric.name);
      if (values === undefined) return [];
      return [{ ...nameRuns(of, metric), conditions, values, ...failedIn([failed]) }];
    });
  });
  return {
    ...facts,
    ...(commit === undefined ? {} : { commit }),
    ...(gate === undefined ? {} : { gate }),
    metrics,
  };
}

/** Counts and shares stay exact, since a limit such as 99.9999 % depends on their last digits. */
function roundValues({ unit, values }: MetricRuns): readonly number[] {
  if (unit === "count" || unit === "share") return values;
  return values.map((value) => Number(value.toPrecision(DIGITS)));
}

export interface Wanted {
  /** The original text. */
  readonly text: string;
  /** A metric and words of the names of a store and a benchmark, in any order and all optional. */
  readonly words: readonly string[];
  readonly limit?: Limit;
  /** A fraction above 0. */
  readonly minChange?: number;
  /** Whether the limit shows that no word is a metric, as in `memory < 5 ms`. */
  readonly hasNoMetric?: true;
}

/** A value at the limit passes. */
export interface Limit {
  readonly side: "below" | "above";
  /** In the unit of the metric. */
  readonly value: number;
}

/** Finds the word that names a metric: one of speed if there is any, otherwise the last. */
export function findMetricWord(
  words: readonly string[],
): { readonly index: number; readonly metric: Metric } | undefined {
  const named = words.flatMap((word, index) => {
    const metric = findMetric(word);
    return metric === undefined ? [] : { index, metric };
  });
  return named.findLast(({ index }) => isSpeed(words[index]!)) ?? named.at(-1);
}

/** What a comma in a number leaves as the next metric of a list: `000`, `5 ms`. */
const REST = /^\d+\s*[a-zµμ]{0,2}$/i;
/** A word such as `level=0` may also be part of the name of a benchmark. */
const EQUALS_ZERO = /^(.*?([^\s<>=]+))\s*=\s*0\s*%?$/;

/**
 * Parses a metric to gate: `p99`, `readrandom p99`, with an absolute limit `p99 < 5 ms`, with its
 * own allowed change `p99 within 10 %`, or both. Undefined for any other text.
 */
export function parseWanted(text: string): Wanted | undefined {
  const wanted = parseOrExplain(text);
  return typeof wanted === "string" ? undefined : wanted;
}

/** Explains why `parseWanted` refuses a text. */
export function explainMetric(text: string): string {
  return String(parseOrExplain(text));
}

function parseOrExplain(given: string): Wanted | string {
  const text = given.trim();
  const refuse = (why = "") => {
    const examples = "p99, readrandom p50, p99 < 5 ms, opsPerSec > 50k, memory within 10 %";
    return `${quoted(given)} is no metric${why && `: ${why}`}; write ${examples}`;
  };
  if (REST.test(text)) return refuse("a comma begins the next one, so write 10,000 as 10000");
  const [, zero, last = ""] = EQUALS_ZERO.exec(text) ?? [];
  const isZero = findMetric(last)?.count !== undefined;
  if (!isZero && /\s=|=\s/.test(text.replace(/[<>]=/g, "<"))) {
    return refuse("= is only for errors = 0, lostWrites = 0 and staleReads = 0");
  }
  const statement = parseStatement(isZero ? `${zero} <= 0` : text);
  if (statement === undefined) return refuse();
  const { subject, limit: asked, within, ...others } = statement;
  // Trends and other runs are for claims: a gate compares two results.
  if (Object.keys(others).length > 0 || within?.of !== undefined) return refuse();
  const minChange = within && percentOf(within.tolerance);
  if ((minChange !== undefined && !(minChange > 0)) || subject.includes("%")) return refuse();
  // Accepts the common spelling p99.9 for p999.
  const words = subject.split(/\s+/).map((word) => word.replace(/^p(\d\d)\.(\d+)$/, "p$1$2"));
  const wanted = { text, words, ...(minChange !== undefined && { minChange }) };
  if (asked === undefined) return wanted;
  const named = findMetricWord(words);
  const speed = findMetric(asked.sign === "<" ? "p99" : "opsPerSec")!;
  const limit = parseLimit(asked, named?.metric ?? speed);
  if (typeof limit !== "string") return { ...wanted, limit };
  // An alias such as `memory` may be the name of a store, with a limit on its speed.
  const isAlias = named !== undefined && words[named.index] !== named.metric.name;
  const onSpeed = isAlias ? parseLimit(asked, speed) : limit;
  if (typeof onSpeed !== "string") return { ...wanted, limit: onSpeed, hasNoMetric: true };
  return explainSigns(asked.bound, COUNT_UNITS, false) ?? refuse(limit);
}

/** NaN for a text that is no percentage. */
function percentOf(text: string): number {
  const [, number = "NaN"] = /^([\d.]+)\s*%$/.exec(text) ?? [];
  return Number(number) / 100;
}

/** Returns the reason if the limit does not fit the metric. */
function parseLimit(
  { sign, bound }: { readonly sign: "<" | ">"; readonly bound: string },
  metric: Metric,
): Limit | string {
  const { name, better, kind, unit } = metric;
  if (better === (sign === "<" ? "higher" : "lower")) {
    return `a ${better} ${name} is better, so its limit needs ${sign === "<" ? ">" : "<"}`;
  }
  const value = parseMetricValue(bound, metric);
  if (typeof value === "string") return value;
  const mayBeZero = kind !== "rate" && kind !== "latency";
  if (value < 0 || (value === 0 && !mayBeZero)) return `no ${name} is ${bound}`;
  // Read as 500 %, a forgotten percent sign would let every version pass.
  if (unit === "share" && value > 1 && !bound.endsWith("%")) return `write ${bound} %`;
  return { side: sign === "<" ? "below" : "above", value };
}
