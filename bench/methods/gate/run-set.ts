// The data that a gate compares: the metrics of each run, by group of repeats.
//
// A run set is read from a result or from a baseline file, which stores only this data.

import { type AdapterRevisions, listAdapterRevisions } from "../../../reports/analysis/bindings.ts";
import {
  buildComparisonSets,
  computeSpread,
  type Group,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import { readInSlowestCentre } from "../../../reports/analysis/metrics/centres.ts";
import { findDriverShare } from "../../../reports/analysis/metrics/driver-share.ts";
import { findAnyMetric, TIME } from "../../../reports/analysis/metrics/external-metrics.ts";
import { hasLowerBounds, isMostlyHeldUp } from "../../../reports/analysis/metrics/held-up.ts";
import { computeFloor } from "../../../reports/analysis/metrics/late-generator.ts";
import { isAllFailed, NOT_FOUND } from "../../../reports/analysis/metrics/latencies.ts";
import type { EventCount, Metric, MetricUnit } from "../../../reports/analysis/metrics/metric.ts";
import {
  formatMetric,
  listStepMetrics,
  METRICS,
  OPS_PER_SEC,
} from "../../../reports/analysis/metrics/metrics.ts";
import {
  describeDefinitionChange,
  type MetricDefinition,
  readDefinitions,
} from "../../../reports/analysis/metrics/revisions.ts";
import { computeFoundKeyFraction, hasSteps } from "../../../reports/analysis/metrics/steps.ts";
import { findWrongWork } from "../../../reports/analysis/validity.ts";
import { ABSENT } from "../../../reports/format.ts";
import {
  FAILED_OPERATIONS,
  type FailedOperations,
  SPEED_METRICS,
} from "../../../reports/model/baseline.ts";
import { listResumeTimes } from "../../../reports/model/published.ts";
import type { Environment, Result, Row } from "../../../reports/model/result.ts";
import { listLibraryConditions } from "../../../reports/model/row/library.ts";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import { getClientMethod } from "../../../reports/stored/client-method.ts";
import { listRowConditions, omitNewerProperties } from "../../../reports/stored/conditions.ts";
import {
  formatCostsCondition,
  formatOperationsCondition,
} from "../../../reports/stored/gate-keys.ts";
import { listNotesOfKind } from "../../../reports/stored/rows.ts";
import { describeGrowth } from "../../../reports/text/cost-notes.ts";
import { isCritical } from "../../../reports/text/notes.ts";
import { describeFailedCheck } from "../../../reports/text/wrong-work.ts";
import { countEvents, findRowObstacle, sumEvents } from "../../limits/evaluate.ts";
import { suggestConform } from "../../system/conform-advice.ts";
import { isSimulated } from "../../targets.ts";
import { checkClientMethods } from "./client-changes.ts";
import { type ExcludedRun, findExclusion, listExcludedRuns } from "./excluded-runs.ts";
import { GateError } from "./gate-error.ts";
import { listTraceSettings } from "./traces.ts";
import { listWorkloadFileSettings } from "./workload-files.ts";

export interface RunSet {
  readonly title: string;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  /** Absent outside of a git repository. */
  readonly commit?: string;
  /** Properties of the machine, by name. Two sets are comparable only if these are equal. */
  readonly machine: Readonly<Record<string, string>>;
  /** Settings that apply to all metrics, which must be equal too. */
  readonly configuration: Readonly<Record<string, string>>;
  /** The entries of the experiment's `gate` field, verbatim. Absent if there are none. */
  readonly gate?: readonly string[];
  /** Whether the output of another tool ends without its optional last line, such as `PASS`. */
  readonly lacksTrailer?: true;
  /** Describes what looks like a result in the output of another tool, and was not read. */
  readonly unreadParts?: readonly string[] | undefined;
  /** Absent if all adapters have their first revision. */
  readonly adapters?: AdapterRevisions | undefined;
  readonly leftOut: readonly ExcludedRun[];
  readonly metrics: readonly MetricRuns[];
  /** The notes that every evaluation of these runs must show. Baselines do not store them. */
  readonly warnings?: readonly string[];
}

/** This setting marks a set as external, also in baselines and histories. */
export const FORMAT_SETTING = "output format";

export function isExternalConfiguration(configuration: RunSet["configuration"]): boolean {
  return configuration[FORMAT_SETTING] !== undefined;
}

export function isExternalSet({ configuration }: RunSet): boolean {
  return isExternalConfiguration(configuration);
}

/** Returns undefined for a result of ringbench. */
export function getOutputFormat({ configuration }: RunSet): string | undefined {
  return configuration[FORMAT_SETTING];
}

export function describeSource(set: RunSet): string {
  const format = getOutputFormat(set);
  return format === undefined ? "a result of ringbench" : `output in the format ${format}`;
}

/**
 * Returns `source` for the runs of another tool, and undefined for those of ringbench.
 *
 * @throws GateError GATE_INCOMPARABLE if the source is needed, and no add-on provides it
 */
export function findSource<T>(configuration: RunSet["configuration"], source: T | undefined) {
  if (!isExternalConfiguration(configuration)) return undefined;
  if (source !== undefined) return source;
  throw new GateError(
    "GATE_INCOMPARABLE",
    `runs in the format ${configuration[FORMAT_SETTING]} need the add-on for other tools; use a ` +
      "ringbench that has it",
  );
}

/** One metric of one store and benchmark, over all its runs. */
export interface MetricRuns extends MetricDefinition {
  /** Store, benchmark and metric: `hashlog readrandom p99`. */
  readonly name: string;
  /** The subject of the measurement, meaning its store and benchmark: `hashlog readrandom`. */
  readonly of: string;
  /** The metric's name in `METRICS`, such as `p99`. */
  readonly metricName: string;
  readonly unit: MetricUnit;
  /** Conditions of the measurement, as text. */
  readonly conditions: readonly string[];
  /** One finite value for each included run, in their order. */
  readonly values: readonly number[];
  /** The values without what a late load generator may have added. Absent if they are the same. */
  readonly floors?: readonly number[];
  /** Whether the values are only lower bounds (metrics/held-up.ts). */
  readonly isHeldUp?: true | undefined;
  /** Why the values cannot meet an upper limit (bench/limits/evaluate.ts). */
  readonly limitObstacle?: string | undefined;
  /** For a share: the events and the operations of all runs. */
  readonly events?: EventCount | undefined;
  /** From `findDriverShare`. */
  readonly driverShare?: number | undefined;
  /** How the values account for failed operations. Absent if no operation failed. */
  readonly failed?: FailedOperations;
  /** Why some runs are unusable for this metric only. Not stored in baselines. */
  readonly problem?: string;
  /** An example of what the store did wrong, if a run failed a check. Not stored in baselines. */
  readonly wrongWork?: string;
  /** Present with `wrongWork`: the name of the store, and the headline's sentence about it. */
  readonly wrongStore?: { readonly name: string; readonly summary: string };
  /** Whether another tool printed different values within one run. Not stored in baselines. */
  readonly varies?: true;
  /** For each run, the worst of the repeats that its value summarizes. Not stored in baselines. */
  readonly worstRepeats?: readonly number[];
}

/**
 * The speed metrics (throughput and latency) in order of importance. The default metrics are chosen
 * from these. In an open loop the rate is an input, so it ranks lower.
 */
const SPEED_BY_LOOP = {
  closed: SPEED_METRICS,
  open: ["p99", "p50", "opsPerSec", "mean", "p95", "p999", "max"],
} as const;

export function isSpeedMetric(name: string): boolean {
  return (SPEED_BY_LOOP.closed as readonly string[]).includes(name);
}

/**
 * The fraction of reads that found their record. It is never gated, and only shows whether two
 * versions did the same work. A db_bench row is checked for this only when its result includes
 * another store to compare with.
 */
export const FOUND_READS: Metric = {
  name: "foundReads",
  aliases: [],
  title: "Records found",
  unit: "share",
  kind: "cost",
  read: (row) => {
    if (row.faults?.length) return undefined;
    if (hasSteps(row)) return computeFoundKeyFraction([row]);
    const reads = row.perOperation.find(({ operation }) => operation === "READ");
    if (!reads?.count) return undefined;
    return 1 - (reads.returns[NOT_FOUND] ?? 0) / reads.count;
  },
};

/** The margin is wide because the fraction may depend on the speed, as with a concurrent writer. */
const FOUND_DIFFERENCE_MAX = 0.2;
/** From this fraction on, it is no chance if the other version finds only a small part of it. */
const FOUND_MIN = 0.01;
const FOUND_FACTOR_MAX = 3;

/** Explains why versions with these values of `FOUND_READS` are not comparable, if they are not. */
export function describeWorkDifference(before?: number, after?: number): string | undefined {
  if (before === undefined || after === undefined) return undefined;
  const lower = Math.min(before, after);
  const higher = Math.max(before, after);
  const isFarApart = higher >= FOUND_MIN && higher > FOUND_FACTOR_MAX * lower;
  if (Math.abs(after - before) <= FOUND_DIFFERENCE_MAX && !isFarApart) return undefined;
  const [beforePercent, afterPercent] = [before, after].map((fraction) =>
    Math.round(100 * fraction),
  );
  return (
    `not comparable: ${afterPercent} % of the reads found their record, compared with ` +
    `${beforePercent} % before`
  );
}

/** The search in the table is slow, and a gate repeats it for each run of each benchmark. */
const storedMetrics = new Map([[FOUND_READS.name, FOUND_READS]]);

/**
 * Finds the definition of a stored metric. Returns undefined for a metric that a later release
 * added.
 */
export function findStoredMetric(name: string): Metric | undefined {
  const known = storedMetrics.get(name);
  if (known !== undefined) return known;
  const metric = findAnyMetric(name);
  if (metric !== undefined) storedMetrics.set(name, metric);
  return metric;
}

/** Returns the definition of a metric of a set. */
export function getMetric({ metricName }: Pick<MetricRuns, "metricName">): Metric {
  return findStoredMetric(metricName)!;
}

/** Lists the speed metrics by importance, then the rest of `METRICS`, then `extraNames`. */
export function listMetrics(isOpenLoop: boolean, extraNames: readonly string[]): Metric[] {
  const speed = SPEED_BY_LOOP[isOpenLoop ? "open" : "closed"];
  const names = new Set([
    TIME.name,
    ...speed,
    ...METRICS.map(({ name }) => name),
    ...extraNames.toSorted(),
  ]);
  return [...names].flatMap((name) => findStoredMetric(name) ?? []);
}

/** Other settings that affect the speed of a run, by their names in the config of a result. */
const CONFIGURATION = [
  ...["engineSettings", "properties", "trace", "latency", "warmupOperations", "maxSeconds"],
  "writerOpsPerSec",
];

/**
 * Whether the change is a regression. For a metric with no better direction, such as an engine
 * statistic, any change is.
 */
export function isWorse({ better }: Metric, before: number, after: number): boolean {
  if (better === undefined) return after !== before;
  return better === "higher" ? after < before : after > before;
}

export function formatGateValue(unit: MetricUnit, value: number | undefined): string {
  return value === undefined ? ABSENT : formatMetric(unit, value);
}

/**
 * Returns the median. For counts such as errors it returns the worst run, which a median would
 * hide.
 */
export function summarizeRuns(runs: Pick<MetricRuns, "metricName" | "values">): number | undefined {
  return (
    findOnlyValue(runs.values) ??
    computeSpread(runs.values)?.[getMetric(runs).count === undefined ? "median" : "max"]
  );
}

/** Most runs have one value, which is its own summary. */
function findOnlyValue(values: readonly number[]): number | undefined {
  return values.length === 1 && Number.isFinite(values[0]) ? values[0] : undefined;
}

/** Returns the worst value of any repeat: the highest, unless higher is better. */
export function findWorst(
  runs: Pick<MetricRuns, "metricName" | "values" | "worstRepeats">,
): number | undefined {
  const values = runs.worstRepeats ?? runs.values;
  return (
    findOnlyValue(values) ??
    computeSpread(values)?.[getMetric(runs).better === "higher" ? "min" : "max"]
  );
}

/** Extracts all metrics of a result by store and benchmark, the most important first. */
export function toRunSet(result: Result): RunSet {
  const { environment, title, merge } = result;
  if (merge?.missingBlockCount) {
    const missing = `${merge.missingBlockCount} of ${merge.blockCount} blocks`;
    const advice = "run the missing shards, and merge again";
    throw new GateError("GATE_INCOMPARABLE", `the result "${title}" lacks ${missing}; ${advice}`);
  }
  // The resume time is used so that a history does not treat a resumed result as a duplicate of the
  // interrupted one.
  const startedAt = listResumeTimes(result).at(-1) ?? result.startedAt;
  const stored = [omitNewerProperties(result)];
  const sets = buildComparisonSets(stored, listReportSubjects(stored, [""]));
  const metrics = sets.flatMap((set) =>
    set.groups.flatMap((group) => {
      const name = `${group.subject.name} ${set.title}`;
      const stats = group.rows.flatMap((row) => Object.keys(row.stats));
      const extraNames = [
        FOUND_READS.name,
        ...stats.map((statName) => `stats.${statName}`),
        ...listStepMetrics(group.rows).map((metric) => metric.name),
      ];
      return readGroup(name, listMetrics(group.rows[0]!.loop.kind === "open", extraNames), group);
    }),
  );
  const commit = environment.gitCommit === undefined ? {} : { commit: environment.gitCommit };
  const machine = describeMachine(environment);
  const configuration = describeConfiguration(result);
  const gate = result.config.gate as readonly string[] | undefined;
  const leftOut = listExcludedRuns(result);
  const metadata = { title, startedAt, ...commit, machine, configuration, ...(gate && { gate }) };
  const adapters = listAdapterRevisions(result);
  const set = { ...metadata, ...(Object.keys(adapters).length > 0 && { adapters }) };
  const warnings = result.rows.flatMap((row) => {
    return listNotesOfKind([row], "no-threads").map(({ text }) => `${row.engine}: ${text}`);
  });
  warnings.push(
    ...describeGrowth(result.rows)
      .filter(isCritical)
      .map(({ text }) => text),
  );
  return { ...set, leftOut, metrics, ...(warnings.length > 0 && { warnings }) };
}

/**
 * Merges sets that were measured one after the other. Each set contributes one value, the summary
 * of its repeats, since these share the state that the machine was in.
 */
export function mergeRuns(sets: readonly RunSet[]): RunSet {
  const subjects = new Set(sets[0]!.metrics.map(({ of }) => of));
  // The output of another tool may be split over files, one for each package.
  const known = sets.flatMap((set) =>
    set.metrics.filter(({ of }) => subjects.has(of) || isExternalSet(set)),
  );
  const metrics = [...Map.groupBy(known, ({ name }) => name).values()].map((given): MetricRuns => {
    const newest = given.reduce((kept, runs) => (hasLaterDefinition(runs, kept) ? runs : kept));
    const changes = given.map((runs) => describeDefinitionChange(runs, newest));
    const all = given.filter((_, index) => changes[index] === undefined);
    const wrong = given.find(({ wrongWork }) => wrongWork !== undefined);
    if (wrong !== undefined) return wrong;
    checkClientMethods(given);
    const values = all.flatMap((runs) => summarizeRuns(runs) ?? []);
    const problem = changes.find(Boolean) ?? all.find((runs) => runs.problem)?.problem;
    const failed = combineFailureCounting(all.map(({ failed = "none" }) => failed));
    const worstRepeats = all.flatMap((runs) => findWorst(runs) ?? []);
    const floors = all.flatMap(
      (runs) => summarizeRuns({ ...runs, values: runs.floors ?? runs.values }) ?? [],
    );
    const late = all.some((runs) => runs.floors) && { floors };
    const { isHeldUp: _, ...first } = all[0]!;
    const heldUp = isMostlyHeldUp(all) && { isHeldUp: true as const };
    const doubts = { ...late, ...heldUp, ...failed, ...(problem && { problem }) };
    const { limitObstacle } = all.find((runs) => runs.limitObstacle) ?? {};
    const events = sumEvents(all.map((runs) => runs.events));
    const evidence = { ...(limitObstacle && { limitObstacle }), ...(events && { events }) };
    return { ...first, values, worstRepeats, ...doubts, ...evidence };
  });
  const leftOut = sets.flatMap((set) => set.leftOut);
  // Each run would repeat the same parts with other numbers.
  const unreadParts = sets.find((set) => set.unreadParts)?.unreadParts;
  return { ...sets[0]!, leftOut, metrics, ...(unreadParts && { unreadParts }) };
}

function hasLaterDefinition(own: MetricDefinition, other: MetricDefinition): boolean {
  if (own.revision !== other.revision) return (own.revision ?? 1) > (other.revision ?? 1);
  return other.isSliced === true && !own.isSliced;
}

const CHECKED_METRICS: readonly string[] = ["lostWrites", "lostUpdates", "staleReads"];

function explainUnchecked(row: Row): string | undefined {
  const [unchecked] = listNotesOfKind([row], "unchecked");
  if (unchecked !== undefined) return unchecked.text;
  return hasSteps(row) && row.cluster ? "not checked for a workload file" : undefined;
}

function readGroup(subject: string, metrics: readonly Metric[], group: Group): MetricRuns[] {
  const { rows } = group;
  // Saved baselines and histories include the cache size for every row, even where reports omit it.
  const all = [...listRowConditions(rows[0]!, rows[0]!.cacheBytes), formatOperations(group)];
  const profile = rows[0]!.cluster?.costProfile;
  if (profile !== undefined) all.push(formatCostsCondition(profile.digest));
  all.push(getClientMethod(rows[0]!) ?? "");
  const conditions = [...all.filter((text) => text !== ""), ...listLibraryConditions(rows[0]!)];
  const rowsWithSpeed = rows.filter((row) => findExclusion(row, OPS_PER_SEC) === undefined);
  const getDefinition = readDefinitions(rows);
  const wrongWork = rows.map(findWrongWork).find(Boolean);
  const shared = {
    ...(wrongWork && { wrongWork, wrongStore: describeWrongStore(group) }),
    of: subject,
    conditions,
    ...combineFailureCounting(rowsWithSpeed.map(getFailureCounting)),
  };
  return metrics.flatMap((metric) => {
    // A benchmark that failed stays in the set, without values, so that it cannot pass unnoticed.
    const isRequired =
      metric === OPS_PER_SEC ||
      (isSpeedMetric(metric.name) && rows.some(isAllFailed)) ||
      (metric.step !== undefined && rows.some(({ errors }) => errors > 0));
    // So does a check that was omitted.
    const unchecked = CHECKED_METRICS.includes(metric.name) && explainUnchecked(rows[0]!);
    if (unchecked) {
      return { ...shared, ...createMetricLabels(subject, metric), values: [], problem: unchecked };
    }
    if (!isRequired && rows.every((row) => metric.read(row) === undefined)) return [];
    // The other runs of a store that did wrong work may only have escaped the sample.
    const usable = wrongWork ? [] : rows.filter((row) => !findExclusion(row, metric));
    const measured = usable.filter((row) => Number.isFinite(metric.read(row)));
    const values = measured.map((row) => readInSlowestCentre(row, metric)!);
    const floors = measured.map((row, run) => computeFloor(row, metric, values[run]!));
    const [problem] = rowsWithSpeed.flatMap((row) => findExclusion(row, metric)?.reason ?? []);
    const driverShare = findDriverShare(measured, metric);
    const limitObstacle = findRowObstacle(measured, metric);
    const events = countEvents(measured, metric);
    return {
      ...shared,
      ...createMetricLabels(subject, metric),
      values,
      ...(driverShare && { driverShare }),
      ...(limitObstacle && { limitObstacle }),
      ...(events && { events }),
      ...(hasLowerBounds(measured, metric) && { isHeldUp: true as const }),
      ...getDefinition(metric),
      ...(floors.some((floor, run) => floor < values[run]!) && { floors }),
      ...(problem && { problem }),
    };
  });
}

function describeWrongStore({ subject: { name }, rows }: Group) {
  const row = rows.find(findWrongWork)!;
  const summary = `${name} ${describeFailedCheck(row)}, so its speed was not compared`;
  return { name, summary: summary + suggestConform(row) };
}

export function createMetricLabels(subject: string, { name, unit }: Metric) {
  return { name: `${subject} ${name}`, of: subject, metricName: name, unit };
}

function getFailureCounting({ errors, succeeded }: Row): FailedOperations {
  if (errors === 0) return "none";
  return succeeded === undefined ? "counted" : "left out";
}

/**
 * Combines how several runs count failed operations. The value that comes last in
 * `FAILED_OPERATIONS` wins.
 */
export function combineFailureCounting(
  all: readonly FailedOperations[],
): Pick<MetricRuns, "failed"> {
  const failed = FAILED_OPERATIONS.findLast((counting) => all.includes(counting)) ?? "none";
  return failed === "none" ? {} : { failed };
}

/**
 * Formats the requested number of operations (`cutShortOf`, if the time limit ended the run early).
 * It is one of the conditions, because warm-up effects weigh more in short runs.
 */
function formatOperations({ rows }: Group): string {
  // Without a requested number, the count is an outcome that chance decides. Only in virtual time
  // is it the same again, and baselines have it.
  if (rows.some((row) => row.endedByTime && !row.cutShortOf && !isSimulated(row))) return "";
  const requested = new Set(rows.map((row) => row.cutShortOf ?? row.operations));
  return requested.size === 1 ? formatOperationsCondition([...requested][0]!) : "";
}

function describeConfiguration(result: Result): Record<string, string> {
  const { config } = result;
  const entries = [
    ...CONFIGURATION.map((name) => [name, stringifyValue(config[name])] as const),
    ["workload properties", stringifyValue(getWorkloadProperties(config))] as const,
    ...listWorkloadFileSettings(result),
    ...listTraceSettings(result),
  ];
  return Object.fromEntries(entries.filter(([, text]) => !UNSET.has(text)));
}

/** Returns the properties of all workloads of an experiment, by 1-based workload number. */
function getWorkloadProperties(config: Result["config"]): Record<string, unknown> {
  const parts = [config, ...((config.parts as Result["config"][] | undefined) ?? [])];
  const workloads = parts.flatMap(({ workload }) => (workload as Result["config"][]) ?? []);
  const given = workloads.map(({ properties }, index) => [index + 1, properties ?? {}] as const);
  return Object.fromEntries(given.filter(([, properties]) => Object.keys(properties!).length > 0));
}

/** The string forms of values that are unset or at their default. */
const UNSET: ReadonlySet<string> = new Set(["", "none", "{}", "true"]);

function stringifyValue(value: unknown): string {
  if (value === undefined) return "";
  return typeof value === "string" ? value : toRedactedJson(value);
}

function describeMachine(environment: Environment): Record<string, string> {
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
