// Converts the output of another benchmark tool to the data that a gate compares.

import { describeUnknownThreads } from "../../../reports/addons/tools/db-bench-work.ts";
import type { ExternalOutput } from "../../../reports/addons/tools/formats.ts";
import { identifyRuns } from "../../../reports/addons/tools/identity.ts";
import {
  applySettings,
  findSettings,
  listPooledKeys,
  listUncertainLabels,
  type SettingKeys,
} from "../../../reports/addons/tools/labels.ts";
import { listMissingRuns } from "../../../reports/addons/tools/missing-runs.ts";
import type { ExternalRun } from "../../../reports/addons/tools/reader.ts";
import { isExternalCost, TIME } from "../../../reports/analysis/metrics/external-metrics.ts";
import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import { OPS_PER_SEC, P99 } from "../../../reports/analysis/metrics/metrics.ts";
import { findRunObstacle } from "../../limits/evaluate.ts";
import { createLostRun } from "../../methods/gate/excluded-runs.ts";
import {
  createMetricLabels,
  FORMAT_SETTING,
  FOUND_READS,
  findWorst,
  getMetric,
  listMetrics,
  type MetricRuns,
  type RunSet,
  summarizeRuns,
} from "../../methods/gate/run-set.ts";

export interface ExternalRunSet extends RunSet {
  /** The assumptions about the conditions, one per line. Not stored in baselines. */
  readonly assumptions?: readonly string[];
  /** The output, if it has labels. Not stored in baselines. */
  readonly output?: ExternalOutput;
}

/**
 * Each process gives one value per metric, the median of what it printed. Its repeats share a heap,
 * a code layout and a moment, so they vary less than processes do, and would cause false alarms.
 */
export function toExternalRunSet(
  output: ExternalOutput,
  metadata: Pick<RunSet, "title" | "startedAt">,
): ExternalRunSet {
  const { runs, format, machine = {}, lacksTrailer, labelledRuns } = output;
  const { unreadParts, excludedParts } = output;
  const addTitle = (part: string) => `${metadata.title} ${part}`;
  const benchmarks = [...Map.groupBy(runs, ({ name }) => name)];
  const known = listMetrics(false, [...new Set(runs.flatMap(listMetricNames))]);
  const metrics = benchmarks.flatMap(([name, all]) => readBenchmark(name, all, known));
  const leftOut = runs.flatMap(({ name, process, problem }) =>
    problem === undefined ? [] : `${name}, run ${process + 1}: ${problem}`,
  );
  const configuration = { [FORMAT_SETTING]: format };
  return {
    ...metadata,
    machine,
    configuration,
    ...(lacksTrailer && { lacksTrailer }),
    leftOut: [...leftOut, ...listMissingRuns(output)].map(createLostRun),
    metrics,
    assumptions: [
      ...describeThreadAssumptions(output),
      ...(labelledRuns ? describePooledKeys(labelledRuns, findSettings(labelledRuns)) : []),
    ],
    ...(unreadParts && { unreadParts: unreadParts.map(addTitle) }),
    ...(excludedParts && { warnings: excludedParts.map(addTitle) }),
    ...(labelledRuns && { output }),
  };
}

function describeThreadAssumptions({ format, runs }: ExternalOutput): string[] {
  if (format !== "db_bench") return [];
  return [...new Set(runs.flatMap((run) => describeUnknownThreads(run.conditions)))];
}

/**
 * Identifies the benchmarks of a set again, with settings that several outputs have shown.
 *
 * @param evidence the labelled runs of those outputs
 * @param first see `applySettings`
 */
export function relabelRunSet(
  set: ExternalRunSet,
  settings: SettingKeys,
  evidence: readonly ExternalRun[],
  first?: readonly ExternalRun[],
): ExternalRunSet {
  if (set.output === undefined) return set;
  const { labelledRuns = [], ...output } = set.output;
  const runs = identifyRuns(applySettings(labelledRuns, settings, first));
  const { title, startedAt } = set;
  const relabelled = toExternalRunSet({ ...output, runs }, { title, startedAt });
  const pooled = describePooledKeys(evidence, settings);
  return { ...relabelled, assumptions: [...describeThreadAssumptions(set.output), ...pooled] };
}

/** Returns the runs under names that do not depend on which labels are settings. */
export function listPlainRuns({ runs, labelledRuns }: ExternalOutput): readonly ExternalRun[] {
  return labelledRuns ? identifyRuns(applySettings(labelledRuns, new Map())) : runs;
}

/** Marks the conditions in a history that separate no series. Histories store this text. */
export const UNCERTAIN_PREFIX = "uncertain ";

/** Adds the labels that may be settings to the conditions, so that a history sees them change. */
export function addUncertainLabels(set: ExternalRunSet): RunSet {
  const { runs = [], labelledRuns = [] } = set.output ?? {};
  const settings = findSettings(labelledRuns);
  const variants = Map.groupBy(labelledRuns, (_, index) => runs[index]!.name);
  const metrics = set.metrics.map((metric) => {
    const all = variants.get(metric.of);
    const labels = all ? listUncertainLabels(all, settings.get(all[0]!.name) ?? []) : [];
    const added = labels.map((label) => UNCERTAIN_PREFIX + label);
    return { ...metric, conditions: [...metric.conditions, ...added] };
  });
  return { ...set, metrics };
}

function describePooledKeys(runs: readonly ExternalRun[], settings: SettingKeys): string[] {
  return listPooledKeys(runs, settings).map(
    (key) =>
      `results with different values of "${key}" are pooled, because these do not repeat as a ` +
      "setting would; if it is one, put it in the benchmark's name",
  );
}

/** @param known the metrics of all benchmarks, in their order */
function readBenchmark(
  name: string,
  runs: readonly ExternalRun[],
  known: readonly Metric[],
): MetricRuns[] {
  const conditions = [...new Set(runs[0]!.conditions)];
  const names = runs.flatMap(listMetricNames);
  const processes = [...Map.groupBy(runs, ({ process }) => process).values()];
  const usable = processes.filter((all) => all.every(({ problem }) => problem === undefined));
  return known
    .filter((metric) => names.includes(metric.name))
    .map((metric) => {
      const printed = (metric.kind === "outcome" ? processes : usable).map((repeats) =>
        repeats.flatMap((run) => readValues(run)[metric.name] ?? []),
      );
      const values = printed.flatMap(
        (all) => summarizeRuns({ metricName: metric.name, values: all }) ?? [],
      );
      const varies = printed.some((all) => all.some((value) => value !== all[0]));
      const worstRepeats = printed.flatMap(
        (all) => findWorst({ metricName: metric.name, values: all }) ?? [],
      );
      const obstacles = usable.flat().map((run) => findRunObstacle(metric, run));
      const limitObstacle = obstacles.find(Boolean);
      return {
        ...createMetricLabels(name, metric),
        conditions,
        values,
        ...(limitObstacle && { limitObstacle }),
        ...(varies && { varies, worstRepeats }),
      };
    });
}

function listMetricNames(run: ExternalRun): string[] {
  return Object.keys(readValues(run));
}

function readValues({ values, foundReads }: ExternalRun): Readonly<Record<string, number>> {
  return foundReads === undefined ? values : { ...values, [FOUND_READS.name]: foundReads };
}

/**
 * Selects the default metrics among those of one benchmark: its speed, and its counts whose better
 * direction is known. Other metrics of speed repeat the first, and each one makes a change in the
 * others harder to detect.
 */
export function listExternalDefaults(names: readonly string[]): string[] {
  const findFirst = (...wanted: string[]) => wanted.find((name) => names.includes(name)) ?? [];
  const speed = names.includes(TIME.name)
    ? [TIME.name, findFirst(OPS_PER_SEC.name)].flat()
    : [findFirst(OPS_PER_SEC.name, "mean", "p50", "bytesPerSec"), findFirst(P99.name)].flat();
  const counts = names.filter((metricName) => {
    return isExternalCost(metricName) && getMetric({ metricName }).better !== undefined;
  });
  return [...speed, ...counts];
}
