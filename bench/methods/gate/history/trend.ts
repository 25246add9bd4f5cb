// Finds trends in a store's metrics over many commits, and decides whether the latest change is a
// regression.
//
// Each result contributes the median of its runs. Runs of one job share the state of the machine,
// which varies more between jobs than between runs, so a test that treated runs as independent
// would find a change in every job.

import path from "node:path";
import { describeAdapterChanges } from "../../../../reports/analysis/bindings.ts";
import { HELD_UP, isMostlyHeldUp } from "../../../../reports/analysis/metrics/held-up.ts";
import type { MetricUnit } from "../../../../reports/analysis/metrics/metric.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../../reports/analysis/metrics/metrics.ts";
import { formatInstant } from "../../../../reports/format.ts";
import type { TrendVerdict } from "../../../../reports/model/commands/gate.ts";
import {
  analyzeSeries,
  type ChangePoint,
  type ChangePointSettings,
  estimateChangeRange,
} from "../../../measure/steadiness/change-points.ts";
import { dropFormerDefinitions, markNewSeries } from "../client-changes.ts";
import { GateError } from "../gate-error.ts";
import {
  describeWorkDifference,
  FOUND_READS,
  findSource,
  formatGateValue,
  getMetric,
  isSpeedMetric,
  isWorse,
  summarizeRuns,
} from "../run-set.ts";
import { findExtremeRuns } from "../verdict/extreme-runs.ts";
import type { MetricRequest } from "../verdict/metric-request.ts";
import {
  explainUnknownStep,
  formatMetricNames,
  resolveMetricRequest,
} from "../verdict/selection.ts";
import type { StoredMetric } from "./run-history.ts";

/** With fewer results, a change of 20 % is not detectable at a noise of 5 %. */
export const RESULTS_MIN = 10;

interface TrendPoint {
  readonly startedAt: string;
  readonly commit: string;
  /** Names the result in text. */
  readonly label: string;
  readonly value: number;
}

export interface Change extends ChangePoint {
  readonly isRegression: boolean;
  /** With 95 % confidence, the change happened after `after` and no later than `until`. */
  readonly after: TrendPoint;
  readonly until: TrendPoint;
}

/** One metric, measured under constant conditions on the same machine. */
export interface Trend {
  /** The store, benchmark and metric, such as `lsm readrandom p99`. */
  readonly name: string;
  readonly unit: MetricUnit;
  readonly machine: string;
  readonly configuration: string;
  readonly conditions: string;
  readonly points: readonly TrendPoint[];
  readonly changes: readonly Change[];
  /** Indexes of the points that were excluded from the search for changes. */
  readonly outliers: readonly number[];
  /** Whether the newest commit has this metric. Only current trends count for the verdict. */
  readonly isCurrent: boolean;
  readonly verdict: TrendVerdict;
  /** Sentences that qualify the verdict, or explain how the metric's name was interpreted. */
  readonly notes: readonly string[];
  /**
   * Whether this trend prevents a pass, because its results are not comparable or are missing a
   * requested metric.
   */
  readonly isBlocking?: true;
  /** Whether the metric was due for a verdict and has none. The first note gives the reason. */
  readonly isUnchecked?: true;
  /** Those of the notes that contradict the verdict, and so belong in the headline. */
  readonly doubts?: readonly string[];
}

export interface TrendOptions {
  readonly settings: ChangePointSettings;
  /** A change counts as new if it is within this many of the latest results. */
  readonly recent: number;
  /**
   * The requested metrics. If undefined, the first metric of each store and benchmark is used, plus
   * the settled rate of benchmarks that write.
   */
  readonly wanted?: readonly MetricRequest[];
  /** Required for the series of another tool. */
  readonly rules?: {
    /** Selects the default metrics among those of one benchmark. */
    listDefaults(metricNames: readonly string[]): string[];
    /** Adds what the verdict cannot see in the values, such as a change of the work. */
    qualify(trend: Trend, series: readonly StoredMetric[]): Trend;
  };
}

/** The results of one store and benchmark under constant conditions, by metric. */
type Series = ReadonlyMap<string, readonly StoredMetric[]>;

/**
 * Finds the trend of each selected metric. Trends that include the newest commit come first.
 *
 * @throws GateError GATE_METRIC when no result has a requested metric
 */
export function findTrends(stored: readonly StoredMetric[], options: TrendOptions): Trend[] {
  return markUnchecked(listTrends(stored, options), stored, options.recent);
}

export function isPassing({ isCurrent, verdict }: Trend): boolean {
  return isCurrent && (verdict === "unchanged" || verdict === "improved");
}

export function withholdVerdict(trend: Trend, reason: string): Trend {
  return { ...trend, verdict: "insufficient", notes: [reason, ...trend.notes], isBlocking: true };
}

export function addDoubt(trend: Trend, doubt: string): Trend {
  return { ...trend, notes: [...trend.notes, doubt], doubts: [...(trend.doubts ?? []), doubt] };
}

export function listTrends(metrics: readonly StoredMetric[], options: TrendOptions): Trend[] {
  const newest = metrics.at(-1);
  if (newest === undefined) return [];
  const subjects = [...new Set(metrics.map(({ subject }) => subject))];
  const selectors = options.wanted?.map((request) => resolveMetricRequest(request, subjects));
  const unknown = selectors?.find(({ matches }) => {
    // `subject` and `of` both name the store and benchmark.
    return !metrics.some(({ subject, metricName }) => matches({ of: subject, metricName }));
  });
  if (unknown !== undefined) {
    const names = metrics.map(({ metricName }) => metricName);
    const advice =
      explainUnknownStep(unknown, names) ??
      `available: ${formatMetricNames(names)} for ${subjects.join(", ")}`;
    const message = `no metric in the history matches "${unknown.text}"; ${advice}`;
    throw new GateError("GATE_METRIC", message);
  }
  const bySetup = Map.groupBy(metrics, ({ subject, conditions, machine, configuration }) => {
    return JSON.stringify([subject, conditions, machine, configuration]);
  });
  const current = metrics.filter((metric) => isSameCommit(metric, newest));
  const unmet = selectors?.filter(({ matches }) => {
    return !current.some(({ subject, metricName }) => matches({ of: subject, metricName }));
  });
  const trends = markNewSeries([...bySetup.values()]).flatMap((all) => {
    const series = Map.groupBy(dropFormerDefinitions(all), ({ metricName }) => metricName);
    const analyze = (metricName: string) => analyzeMetric(series, metricName, newest, options);
    if (selectors === undefined) {
      const rules = findSource(JSON.parse(all[0]!.configuration), options.rules);
      return (rules?.listDefaults([...series.keys()]) ?? listDefaults(series)).map(analyze);
    }
    return [...series.keys()].flatMap((metricName) => {
      const requests = selectors.filter(({ matches }) =>
        matches({ of: all[0]!.subject, metricName }),
      );
      if (requests.length === 0) return [];
      const trend = analyze(metricName);
      const isUnmet = !trend.isBlocking && requests.some((request) => unmet!.includes(request));
      const notes = [
        ...(isUnmet ? [VANISHED] : trend.notes),
        ...requests.flatMap(({ note }) => note ?? []),
      ];
      return { ...trend, notes, ...(isUnmet && { isBlocking: true as const }) };
    });
  });
  return trends.sort((a, b) => Number(b.isCurrent) - Number(a.isCurrent));
}

const VANISHED = "missing from the newest result";

/**
 * Marks the trends that an overall verdict does not cover. A benchmark that vanished is marked only
 * for `recent` commits, because it may have been removed on purpose.
 */
export function markUnchecked(
  trends: readonly Trend[],
  metrics: readonly StoredMetric[],
  recent: number,
): Trend[] {
  const recentCommits = [...new Set(metrics.map(getCommitKey))].slice(-recent - 1);
  const currentNames = new Set(trends.filter(({ isCurrent }) => isCurrent).map(({ name }) => name));
  const findReason = ({ name, isCurrent, verdict, points }: Trend) => {
    if (isCurrent) {
      const shortage = `only ${points.length} of the ${RESULTS_MIN} required results`;
      return verdict === "insufficient" ? shortage : undefined;
    }
    const isRecent = recentCommits.includes(getCommitKey(points.at(-1)!));
    return isRecent && !currentNames.has(name) ? VANISHED : undefined;
  };
  return trends.map((trend) => {
    if (trend.isBlocking) return { ...trend, isUnchecked: true };
    const reason = findReason(trend);
    if (reason === undefined) return trend;
    return { ...trend, notes: [reason, ...trend.notes], isUnchecked: true };
  });
}

function getCommitKey({ commit, startedAt }: Pick<TrendPoint, "commit" | "startedAt">): string {
  return commit || startedAt;
}

/**
 * Returns the worst verdict of the newest commit's metrics. Series that are too short are ignored.
 */
export function getOverallTrendVerdict(trends: readonly Trend[]): TrendVerdict {
  const verdicts = trends.filter(({ isCurrent }) => isCurrent).map(({ verdict }) => verdict);
  if (verdicts.includes("regressed")) return "regressed";
  if (trends.some(({ isBlocking }) => isBlocking)) return "insufficient";
  const order = ["improved", "unchanged"] as const;
  return order.find((verdict) => verdicts.includes(verdict)) ?? "insufficient";
}

/** Lists the default metrics of a series. Results store their most important metric first. */
function listDefaults(series: Series): string[] {
  const first = [...series.keys()].filter(isSpeedMetric).slice(0, 1);
  const rates = new Set(series.get(OPS_PER_SEC.name)?.map(({ runs }) => runs.join()));
  // Without writes, the settled rate (which includes compactions) equals the plain rate.
  const hasWrites = series
    .get(SETTLED_OPS_PER_SEC.name)
    ?.some(({ runs }) => !rates.has(runs.join()));
  return hasWrites ? [...first, SETTLED_OPS_PER_SEC.name] : first;
}

/**
 * Finds the trend of a metric, and checks an improvement against the other metrics of the series.
 */
function analyzeMetric(
  series: Series,
  metricName: string,
  newest: StoredMetric,
  options: TrendOptions,
): Trend {
  const find = (name: string) => {
    const metrics = series.get(name);
    const isCurrent = metrics?.some((metric) => isSameCommit(metric, newest)) ?? false;
    return metrics && computeTrend(metrics, isCurrent, options);
  };
  const found = find(metricName)!;
  const rules = findSource(JSON.parse(found.configuration), options.rules);
  const trend = rules?.qualify(found, series.get(metricName)!) ?? found;
  const { gap } = series.get(metricName)!.at(-1)!;
  if (gap && trend.isCurrent && trend.verdict === "insufficient") {
    // By default the settled rate only adds to the plain one, whose own series may go on.
    const isOptional = options.wanted === undefined && metricName === SETTLED_OPS_PER_SEC.name;
    return { ...trend, notes: [gap], ...(!isOptional && { isBlocking: true }) };
  }
  if (isHeldUp(trend, series.get(metricName)!)) return withholdVerdict(trend, HELD_UP);
  const rates = series.get(OPS_PER_SEC.name) ?? [];
  if (!rates.some((metric) => isSameCommit(metric, newest))) return trend;
  const missingCount = rates.length - trend.points.length;
  if (missingCount > 0 && (!trend.isCurrent || trend.verdict === "insufficient")) {
    const notes = [
      `no verdict, because the metric is missing from ${missingCount} of ${rates.length} results`,
    ];
    return { ...trend, notes, ...(options.wanted && { isBlocking: true }) };
  }
  const { kind } = getMetric({ metricName });
  if (trend.verdict !== "improved" || kind === "outcome") return trend;
  const getFoundFraction = ({ startedAt }: TrendPoint) => {
    const reads = series.get(FOUND_READS.name)?.find((stored) => stored.startedAt === startedAt);
    return reads && summarizeRuns({ ...reads, values: reads.runs });
  };
  const before = trend.changes.at(-1)!.after;
  const workDifference = describeWorkDifference(
    getFoundFraction(before),
    getFoundFraction(trend.points.at(-1)!),
  );
  if (workDifference !== undefined) return withholdVerdict(trend, workDifference);
  if (kind === "cost" || find(OPS_PER_SEC.name)?.verdict !== "improved") return trend;
  const { verdict = "insufficient" } = find(SETTLED_OPS_PER_SEC.name) ?? {};
  if (verdict === "improved" || verdict === "insufficient") return trend;
  const notes = [
    "the improvement is ignored, because it is not significant when compactions are included",
  ];
  return { ...trend, verdict: "unchanged", notes: [...notes, ...trend.notes] };
}

/** Applies the rule of verdict/held-up-runs.ts, with the latest result as head. */
function isHeldUp(trend: Trend, metrics: readonly StoredMetric[]): boolean {
  if (isPassing(trend)) return isMostlyHeldUp(metrics.slice(0, -1));
  return trend.isCurrent && trend.verdict === "regressed" && isMostlyHeldUp(metrics.slice(-1));
}

function isSameCommit(metric: StoredMetric, newest: StoredMetric): boolean {
  if (metric.commit === "") return metric.startedAt === newest.startedAt;
  return metric.commit === newest.commit;
}

function computeTrend(
  metrics: readonly StoredMetric[],
  isCurrent: boolean,
  { settings, recent }: TrendOptions,
): Trend {
  const { subject, metricName, machine, configuration, conditions } = metrics[0]!;
  const metric = getMetric({ metricName });
  const { unit } = metric;
  // The name of a file identifies its result only if no other result has that name.
  const fileNames = metrics.flatMap(({ output }) => (output ? path.basename(output.file) : []));
  const isNameReused = new Set(fileNames).size < fileNames.length;
  const points = metrics.map(({ startedAt, commit, output, runs }) => {
    const fileName = output && path.basename(output.file);
    const label = commit.slice(0, 8) || (!isNameReused && fileName) || formatInstant(startedAt);
    return { startedAt, commit, label, value: summarizeRuns({ metricName, values: runs })! };
  });
  const values = points.map(({ value }) => value);
  const { points: changePoints, outliers } = analyzeSeries(values, settings);
  const changes = changePoints.map((found, i, all): Change => {
    const isRegression = isWorse(metric, found.meanBefore, found.meanAfter);
    const indexes = [...values.keys()]
      .slice(all[i - 1]?.index, all[i + 1]?.index)
      .filter((index) => !outliers.includes(index));
    const levels = indexes.map((index) => values[index]!);
    const [first, last] = estimateChangeRange(levels, indexes.indexOf(found.index));
    return {
      ...found,
      isRegression,
      after: points[indexes[first - 1]!]!,
      until: points[indexes[last]!]!,
    };
  });
  const newest = changes.at(-1);
  const isRecent = newest !== undefined && newest.index >= points.length - recent;
  const status = isRecent ? (newest.isRegression ? "regressed" : "improved") : "unchanged";
  const trend: Trend = {
    name: `${subject} ${metricName}`,
    unit,
    machine,
    configuration,
    conditions,
    points,
    changes,
    outliers,
    isCurrent,
    notes: describeAdapterChanges(
      [subject],
      metrics.map(({ adapters = {} }) => adapters),
    ),
    verdict: points.length < RESULTS_MIN ? "insufficient" : status,
  };
  const doubt = isPassing(trend) ? describeExtremeResults(trend, metricName, recent) : undefined;
  return doubt === undefined ? trend : addDoubt(trend, doubt);
}

/**
 * Names the recent results that are far worse than their level, but too scattered to be a change.
 * The best third of the level is the reference, because such results may be frequent in all of it.
 */
function describeExtremeResults(
  { name, unit, points, changes }: Trend,
  metricName: string,
  recent: number,
): string | undefined {
  const level = points.slice(changes.at(-1)?.index);
  if (level.some(({ value }) => value <= 0)) return undefined;
  const sign = getMetric({ metricName }).better === "lower" ? 1 : -1;
  const sortBestFirst = (all: TrendPoint[]) => all.toSorted((a, b) => sign * (a.value - b.value));
  const toRuns = (all: TrendPoint[]) => {
    const values = all.map(({ value }) => value);
    return { name, of: name, metricName, unit, conditions: [], values };
  };
  const best = sortBestFirst(level).slice(0, Math.ceil(level.length / 3));
  const latest = level.slice(-recent);
  const count = findExtremeRuns(toRuns(best), toRuns(latest))?.count;
  if (count === undefined) return undefined;
  const extreme = sortBestFirst(latest).slice(-count);
  const names = latest
    .filter((point) => extreme.includes(point))
    .map(({ label, value }) => `${label} (${formatGateValue(unit, value)})`);
  const usual = formatGateValue(unit, summarizeRuns(toRuns(best))!);
  const subject = `${count} of the last ${latest.length} results ${count === 1 ? "is" : "are"}`;
  return `${subject} far worse than the usual ${usual}: ${names.join(", ")}`;
}
