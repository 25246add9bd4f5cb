// Parses a claim and resolves it against the settings of an experiment:
//
//   claim    = { selector } metric test
//   selector = NAME "=" VALUE | ENGINE | BENCHMARK
//   bound    = NUMBER [ UNIT ] | [ NUMBER "x" ] { selector } [ metric ] | "predicted"
//
// reports/analysis/statement.ts defines `test`. The metric comes last because `memory` is both an
// engine and a metric. The right-hand side inherits every setting that it does not name from the
// left. A cell is a set of runs with identical settings (cells.ts).

import { findComputation } from "../../../reports/analysis/metrics/computed.ts";
import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import { findMetric, METRICS } from "../../../reports/analysis/metrics/metrics.ts";
import { parseStatement, type Statement } from "../../../reports/analysis/statement.ts";
import { joinClauses } from "../../../workloads/errors.ts";
import { describeUnknownName, quoteInput } from "../../../workloads/nearest.ts";
import { explainBareShare, isStrict, parseMetricValue } from "../../limits/parse.ts";
import { explainStepSyntax } from "../../system/step-names.ts";
import {
  type Cell,
  matchesSelectors,
  parseSelector,
  resolveSettingName,
  type Selector,
} from "./cells.ts";

/** The value that a metric is compared with. */
export type Bound =
  | { readonly kind: "number"; readonly value: number }
  | { readonly kind: "predicted" }
  | {
      readonly kind: "cells";
      readonly factor: number;
      readonly selectors: readonly Selector[];
      readonly metric: Metric;
    };

/** A `percent` value is a fraction of the bound; an `absolute` one is in the metric's unit. */
export interface Tolerance {
  readonly kind: "percent" | "absolute";
  readonly value: number;
}

/** A test that a metric rises or falls as a setting increases. */
interface Trend {
  readonly kind: "rises" | "falls";
  /** The name of the setting that increases. */
  readonly along: string;
}

/** A test that the selected value of a setting has the highest or lowest metric of all values. */
export interface Extreme {
  readonly kind: "highest" | "lowest";
  /** The name of the setting whose values are compared. */
  readonly over: string;
}

export type ComparisonTest =
  | { readonly kind: "below" | "above"; readonly bound: Bound; readonly isStrict: boolean }
  | { readonly kind: "within"; readonly bound: Bound; readonly tolerance: Tolerance };

export type Test = ComparisonTest | Extreme | Trend;

export interface Claim {
  readonly selectors: readonly Selector[];
  readonly metric: Metric;
  readonly test: Test;
  /** Explains how an ambiguous claim was interpreted. */
  readonly warning?: string;
}

/** An invalid claim. The message is a single line. */
export class ClaimError extends Error {}

/** The time to parse a claim can grow with the cube of its length. */
const CLAIM_LENGTH_MAX = 1000;

const EXAMPLES =
  "examples: `lsm opsPerSec > 1.5x lmdb`, `p99 < 5 ms`, `opsPerSec falls with value`";

/** Throws ClaimError if the claim is malformed or refers to something that no cell has. */
export function parseClaim(text: string, cells: readonly Cell[]): Claim {
  if (text.length > CLAIM_LENGTH_MAX) {
    const problem = `the claim ${quoteInput(text)} is longer than ${CLAIM_LENGTH_MAX} characters`;
    throw new ClaimError(`${problem}; shorten it`);
  }
  const statement = parseStatement(text);
  if (statement === undefined)
    throw new ClaimError(`invalid claim ${quoteInput(text)}; ${EXAMPLES}`);
  const { subject, ...test } = statement;
  if (Object.keys(test).length === 0) {
    throw new ClaimError(`${quoteInput(subject)} has no comparison; ${EXAMPLES}`);
  }
  const tokens = subject.split(/\s+/);
  const metric = parseMetric(tokens.pop()!);
  const selectors = tokens.map((token) => requireSelector(token, cells));
  const chosen = cells.filter((cell) => matchesSelectors(cell, selectors));
  if (chosen.length === 0)
    throw new ClaimError(`no run matches the combination of ${tokens.join(" and ")}`);
  for (const cell of chosen) checkHasMetric(cell, metric);
  const parsed = parseTest(statement, metric, cells, selectors);
  const warning = explainBareShare(statement.limit?.bound ?? "", metric);
  return { selectors, metric, test: parsed, ...(warning && { warning }) };
}

function parseMetric(name: string): Metric {
  const metric = findMetric(name);
  if (metric !== undefined) return metric;
  const stepProblem = explainStepSyntax(name);
  if (stepProblem !== undefined) throw new ClaimError(stepProblem);
  const names = METRICS.map(({ name }) => name);
  const rule = "the metric must be the last word before the comparison";
  throw new ClaimError(joinClauses([describeUnknownName("metric", name, names), rule]));
}

/**
 * Throws ClaimError if the cell's runs cannot produce the metric. A computation is a workload that
 * calculates its metrics (`figures`) from a model instead of measuring a store; `computedBy` names
 * the computation that produces a metric.
 */
function checkHasMetric({ settings }: Cell, { name, computedBy }: Metric): void {
  const workload = settings.get("workload");
  const computation = findComputation(settings.get("engine"), workload);
  if (computation === undefined) {
    if (computedBy === undefined) return;
    throw new ClaimError(
      `${workload} does not produce ${name}, which is a metric of ${computedBy}`,
    );
  }
  if (computedBy === workload) return;
  const known = Object.keys(computation.metrics).join(", ");
  throw new ClaimError(
    `${workload} is a computation and does not produce ${name}; its metrics are ${known}`,
  );
}

function requireSelector(token: string, cells: readonly Cell[]): Selector {
  const selector = parseSelector(token, cells);
  if (typeof selector === "string") throw new ClaimError(explainStepSyntax(token) ?? selector);
  return selector;
}

function parseTest(
  { subject, limit, equals, within, trend, extreme }: Statement,
  metric: Metric,
  cells: readonly Cell[],
  selectors: readonly Selector[],
): Test {
  const findSetting = (given: string) => {
    const setting = resolveSettingName(given, cells);
    if (typeof setting !== "string") throw new ClaimError(setting.error);
    return setting;
  };
  if (trend !== undefined) {
    const setting = findSetting(trend.setting);
    const chosen = cells.filter((cell) => matchesSelectors(cell, selectors));
    const values = new Set(chosen.flatMap((cell) => cell.settings.get(setting) ?? []));
    if (values.size > 1 && [...values].every((value) => Number.isFinite(Number(value)))) {
      return { kind: trend.direction, along: setting };
    }
    throw new ClaimError(`a trend requires at least two numeric values of ${trend.setting}`);
  }
  if (extreme !== undefined) {
    const setting = findSetting(extreme.setting);
    if (selectors.some(({ name }) => name === setting))
      return { kind: extreme.which, over: setting };
    throw new ClaimError(
      `specify which ${extreme.setting} is claimed to be the ${extreme.which}; ` +
        "name it before the metric",
    );
  }
  if (equals !== undefined) return parseEquality(equals, metric);
  if (limit !== undefined && within !== undefined) {
    throw new ClaimError("a claim can have only one test; split it into two claims");
  }
  if (limit !== undefined) {
    const kind = limit.sign === "<" ? "below" : "above";
    const bound = parseBound(limit.bound, metric, cells);
    const value = bound.kind === "number" ? bound.value : undefined;
    return { kind, bound, isStrict: isStrict(limit, value) };
  }
  if (within?.of !== undefined) {
    const tolerance = parseTolerance(within.tolerance, metric);
    const bound = parseBound(within.of, metric, cells);
    if (bound.kind !== "cells" || tolerance.kind === "percent") {
      return { kind: "within", bound, tolerance };
    }
    throw new ClaimError(
      "two sets of runs are compared by their ratio, so the tolerance must be a percentage; " +
        `use \`within N %\` of ${within.of}`,
    );
  }
  throw new ClaimError(`${quoteInput(subject)} has a tolerance but no "of" value; ${EXAMPLES}`);
}

/** The units of countable quantities, which can be exactly zero. */
const COUNTED_UNITS: readonly Metric["unit"][] = ["count", "share", "bytes"];

function parseEquality(text: string, metric: Metric): ComparisonTest {
  if (COUNTED_UNITS.includes(metric.unit) && parseMetricValue(text, metric) === 0) {
    const bound = { kind: "number", value: 0 } as const;
    return { kind: "within", bound, tolerance: { kind: "absolute", value: 0 } };
  }
  const advice = `use \`${metric.name} within 5 % of ${text}\``;
  throw new ClaimError(
    `measurements cannot establish equality, except \`= 0\` for a count; ${advice}`,
  );
}

function parseBound(text: string, metric: Metric, cells: readonly Cell[]): Bound {
  if (text.toLowerCase() === "predicted") {
    if (metric.predict !== undefined) return { kind: "predicted" };
    const known = METRICS.flatMap(({ name, predict }) => (predict ? [name] : [])).join(", ");
    throw new ClaimError(`${metric.name} has no prediction model; only ${known} can be predicted`);
  }
  const [, times, rest] = /^([\d._]+)\s*x\s+(.+)$/i.exec(text) ?? [];
  const value = times === undefined ? parseNumber(text, metric) : undefined;
  if (value !== undefined) return { kind: "number", value };
  const tokens = (rest ?? text).split(/\s+/);
  // Selectors take precedence, because `memory` more often means the engine than the metric.
  const last =
    typeof parseSelector(tokens.at(-1)!, cells) === "string" && findMetric(tokens.at(-1)!);
  if (last) tokens.pop();
  const other = last || metric;
  if (other.unit !== metric.unit) {
    throw new ClaimError(`${metric.name} and ${other.name} have different units`);
  }
  const selectors = tokens.map((token) => requireSelector(token, cells));
  return { kind: "cells", factor: Number(times ?? 1), selectors, metric: other };
}

/** Returns undefined for a text that does not begin with a number, such as `./mine.ts`. */
function parseNumber(text: string, metric: Metric): number | undefined {
  if (!/^\.?\d/.test(text)) return undefined;
  const value = parseMetricValue(text, metric, "; for a ratio, append x, such as 1.5x");
  if (typeof value === "number") return value;
  throw new ClaimError(value);
}

function parseTolerance(text: string, metric: Metric): Tolerance {
  const [, percent] = /^([\d.]+)\s*%$/.exec(text) ?? [];
  if (percent !== undefined) return { kind: "percent", value: Number(percent) / 100 };
  const [, points] = /^([\d.]+)\s*points?$/i.exec(text) ?? [];
  if (points === undefined)
    return { kind: "absolute", value: parseNumber(text, metric) ?? Number.NaN };
  if (metric.unit === "share") return { kind: "absolute", value: Number(points) / 100 };
  throw new ClaimError(
    "a tolerance in percentage points applies only to metrics that are percentages, and " +
      `${metric.name} is not one; use ${points} %`,
  );
}
