// Writes a run set as a baseline file, and reads it back.

import { dependsOnSlices } from "../../../reports/analysis/metrics/revisions.ts";
import {
  BASELINE_KIND,
  BASELINE_VERSION,
  baselineSchema,
} from "../../../reports/model/baseline.ts";
import { ReportError } from "../../../reports/model/document.ts";
import { upgradeBaselineGroups } from "../../../reports/stored/baseline.ts";
import { isOpenLoopCondition } from "../../../reports/stored/gate-keys.ts";
import { createLostRun } from "./excluded-runs.ts";
import {
  combineFailureCounting,
  createMetricLabels,
  listMetrics,
  type MetricRuns,
  type RunSet,
} from "./run-set.ts";

/**
 * Significant digits in a baseline. The variation between runs is far larger than this rounding.
 */
const DIGITS = 5;

export function isBaseline(value: unknown): boolean {
  return (value as { kind?: unknown } | null)?.kind === BASELINE_KIND;
}

/**
 * Formats a baseline file: only the values that a gate needs, with one line per group, so that it
 * is small enough to commit. Fields may be added to the format; any other change requires a new
 * version.
 */
export function formatBaseline(set: RunSet): string {
  const { metrics, title, startedAt, commit, machine, configuration, gate, adapters } = set;
  const metadata = { title, startedAt, commit, machine, configuration, gate, adapters };
  const groups = Object.entries(Object.groupBy(metrics, ({ of }) => of)).map(([of, group]) => {
    const [{ conditions, failed = "none" }] = group as [MetricRuns];
    const values = Object.fromEntries(group!.map((runs) => [runs.metricName, roundValues(runs)]));
    const late = group!.flatMap((runs) => {
      return runs.floors ? [[runs.metricName, roundValues({ ...runs, values: runs.floors })]] : [];
    });
    const floors = late.length > 0 && { floors: Object.fromEntries(late) };
    const shares = group!.flatMap(({ metricName, driverShare }) => {
      return driverShare ? [[metricName, Number(driverShare.toPrecision(DIGITS))]] : [];
    });
    const revisions = group!.flatMap(({ metricName, revision }) => {
      return revision ? [[metricName, revision]] : [];
    });
    const heldUp = group!.flatMap((runs) => (runs.isHeldUp ? runs.metricName : []));
    const obstacles = group!.flatMap(({ metricName, limitObstacle }) => {
      return limitObstacle ? [[metricName, limitObstacle]] : [];
    });
    const events = group!.flatMap((runs) => (runs.events ? [[runs.metricName, runs.events]] : []));
    const more = {
      ...(events.length > 0 && { events: Object.fromEntries(events) }),
      ...(obstacles.length > 0 && { limitObstacles: Object.fromEntries(obstacles) }),
      ...floors,
      ...(heldUp.length > 0 && { heldUp }),
      ...(revisions.length > 0 && { revisions: Object.fromEntries(revisions) }),
      sliced: group!.find(({ isSliced }) => isSliced !== undefined)?.isSliced,
      ...(shares.length > 0 && { driverShares: Object.fromEntries(shares) }),
    };
    return { of, conditions, failed, figures: values, ...more };
  });
  const header = {
    kind: BASELINE_KIND,
    baselineVersion: BASELINE_VERSION,
    ...metadata,
    lacksTrailer: set.lacksTrailer,
    leftOut: set.leftOut.map(({ text }) => text),
    unreadParts: set.unreadParts,
    latencyUnit: "ns",
  };
  const lines = groups.map((group) => `    ${JSON.stringify(group)}`);
  const headerText = JSON.stringify(header, null, 2).slice(0, -2);
  return `${headerText},\n  "groups": [\n${lines.join(",\n")}\n  ]\n}\n`;
}

/**
 * @param value parsed JSON of the file
 * @throws ReportError REPORT_SCHEMA if the file is damaged, or has an unsupported version or unit
 */
export function parseBaseline(value: unknown, file: string): RunSet {
  const parsed = baselineSchema.safeParse(value);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const field = issue!.path.join(".");
    throw new ReportError("REPORT_SCHEMA", `${file}: ${field}: ${issue!.message}`, field);
  }
  const {
    kind: _,
    baselineVersion: __,
    latencyUnit,
    groups: ___,
    commit,
    gate,
    lacksTrailer,
    ...metadata
  } = parsed.data;
  if (latencyUnit !== "ns") {
    const message =
      `${file}: latencies must be in ns, got ` + `${latencyUnit}; create the baseline again`;
    throw new ReportError("REPORT_SCHEMA", message, "latencyUnit");
  }
  const groups = upgradeBaselineGroups(parsed.data);
  const metrics = groups.flatMap(({ of, conditions, failed, sliced: isSliced, ...group }) => {
    const stored = new Map(Object.entries(group.figures));
    const isOpenLoop = conditions.some(isOpenLoopCondition);
    // The key order in the file is ignored, so that tools that sort JSON keys cannot change which
    // metrics are selected.
    return listMetrics(isOpenLoop, [...stored.keys()]).flatMap((metric): MetricRuns[] => {
      const values = stored.get(metric.name);
      if (values === undefined) return [];
      const floors = group.floors?.[metric.name];
      const revision = group.revisions[metric.name];
      const driverShare = group.driverShares?.[metric.name];
      const events = group.events?.[metric.name];
      const limitObstacle = group.limitObstacles?.[metric.name];
      return [
        {
          ...createMetricLabels(of, metric),
          conditions,
          values,
          ...(floors?.length === values.length && { floors }),
          ...(driverShare && { driverShare }),
          ...(limitObstacle && { limitObstacle }),
          ...(events && { events }),
          ...(group.heldUp?.includes(metric.name) && { isHeldUp: true }),
          ...(revision && { revision }),
          ...(isSliced !== undefined && dependsOnSlices(metric) && { isSliced }),
          ...combineFailureCounting([failed]),
        },
      ];
    });
  });
  return {
    ...metadata,
    ...(commit === undefined ? {} : { commit }),
    ...(gate === undefined ? {} : { gate }),
    ...(lacksTrailer && { lacksTrailer }),
    // No release makes a baseline of runs with wrong work.
    leftOut: metadata.leftOut.map(createLostRun),
    metrics,
  };
}

/** Counts and fractions are not rounded, because a limit such as 99.9999 % needs every digit. */
function roundValues({ unit, values }: MetricRuns): readonly number[] {
  if (unit === "count" || unit === "number" || unit === "share") return values;
  return values.map((value) => Number(value.toPrecision(DIGITS)));
}
