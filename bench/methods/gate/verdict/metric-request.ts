// Parses the metrics that a user asks a gate to check, with their limits.

import { COUNT_UNITS, explainSeparators } from "../../../../engines/quantity.ts";
import {
  findAnyMetric,
  isExternalCost,
} from "../../../../reports/analysis/metrics/external-metrics.ts";
import type { Metric } from "../../../../reports/analysis/metrics/metric.ts";
import { findMetric } from "../../../../reports/analysis/metrics/metrics.ts";
import { parseStatement } from "../../../../reports/analysis/statement.ts";
import { quoteInput } from "../../../../workloads/nearest.ts";
import type { Limit } from "../../../limits/evaluate.ts";
import { type Comparison, parseLimit } from "../../../limits/parse.ts";
import { isSpeedMetric } from "../run-set.ts";

export interface MetricRequest {
  /** The original text. */
  readonly text: string;
  /** The metric name and parts of the store and benchmark names, in any order. Each is optional. */
  readonly tokens: readonly string[];
  readonly limit?: Limit;
  /** The smallest change that matters, as a fraction above 0. */
  readonly minChange?: number;
  /**
   * Whether the limit's unit rules out that a token names a metric. In `memory < 5 ms`, `memory` is
   * a store.
   */
  readonly hasNoMetric?: true;
}

/** Finds the token that names a metric. Speed metrics take precedence, and the last match wins. */
export function findMetricToken(
  tokens: readonly string[],
): { readonly index: number; readonly metric: Metric } | undefined {
  const named = tokens.flatMap((token, index) => {
    const metric = findAnyMetric(token);
    return metric === undefined ? [] : { index, metric };
  });
  return named.findLast(({ index }) => isSpeedMetric(tokens[index]!)) ?? named.at(-1);
}

/** Matches the tail of a number that was split at its comma as if it were a list: `000`, `5 ms`. */
const NUMBER_TAIL = /^\d+\s*[a-zµμ]{0,2}$/i;
/** Matches `NAME = 0`. A token such as `level=0` may also be part of a benchmark name. */
const EQUALS_ZERO = /^(.*?([^\s<>=]+))\s*=\s*0\s*%?$/;

/**
 * Parses a metric to gate: `p99`, `readrandom p99`, with an absolute limit `p99 < 5 ms`, with its
 * own allowed change `p99 within 10 %`, or both. Returns undefined for any other text.
 */
export function parseMetricRequest(text: string): MetricRequest | undefined {
  const request = parseOrExplain(text);
  return typeof request === "string" ? undefined : request;
}

/** Explains why `parseMetricRequest` rejects a text. */
export function explainInvalidMetric(text: string): string {
  return String(parseOrExplain(text));
}

function parseOrExplain(given: string): MetricRequest | string {
  const text = given.trim();
  const reject = (why = "") => {
    const examples = "p99, readrandom p50, p99 < 5 ms, opsPerSec > 50k, memory within 10 %";
    return `invalid metric ${quoteInput(given)}${why && `: ${why}`}; examples: ${examples}`;
  };
  if (NUMBER_TAIL.test(text)) return reject("commas separate metrics, so write 10,000 as 10000");
  const [, zero, last = ""] = EQUALS_ZERO.exec(text) ?? [];
  const isZero =
    findMetric(last)?.count !== undefined || isExternalCost(findAnyMetric(last)?.name ?? "");
  if (!isZero && /\s=|=\s/.test(text.replace(/[<>]=/g, "<"))) {
    return reject("= is allowed only in errors = 0, lostWrites = 0 and staleReads = 0");
  }
  const statement = parseStatement(isZero ? `${zero} <= 0` : text);
  if (statement === undefined) return reject();
  const { subject, limit: givenLimit, within, ...otherClauses } = statement;
  // Trends and references to other runs are valid only in claims; a gate compares two results.
  if (Object.keys(otherClauses).length > 0 || within?.of !== undefined) return reject();
  const minChange = within && parsePercentage(within.tolerance);
  if ((minChange !== undefined && !(minChange > 0)) || subject.includes("%")) return reject();
  // Accepts the common spelling p99.9 for p999.
  const tokens = subject.split(/\s+/).map((token) => token.replace(/^p(\d\d)\.(\d+)$/, "p$1$2"));
  const request = { text, tokens, ...(minChange !== undefined && { minChange }) };
  if (givenLimit === undefined) return request;
  const named = findMetricToken(tokens);
  const speed = findMetric(givenLimit.sign === "<" ? "p99" : "opsPerSec")!;
  const limit = parseGateLimit(givenLimit, named?.metric ?? speed);
  if (typeof limit !== "string") return { ...request, limit };
  // An alias such as `memory` may be the name of a store, with a limit on its speed.
  const isAlias = named && !named.metric.step && tokens[named.index] !== named.metric.name;
  const speedLimit = isAlias ? parseGateLimit(givenLimit, speed) : limit;
  if (typeof speedLimit !== "string") return { ...request, limit: speedLimit, hasNoMetric: true };
  return explainSeparators(givenLimit.bound, COUNT_UNITS, false) ?? reject(limit);
}

/** Parses a percentage into a fraction. Returns NaN if the text is not a percentage. */
function parsePercentage(text: string): number {
  const [, number = "NaN"] = /^([\d.]+)\s*%$/.exec(text) ?? [];
  return Number(number) / 100;
}

/** Returns an error message if the limit is not valid for the metric. */
function parseGateLimit(comparison: Comparison, metric: Metric): Limit | string {
  const { sign, bound } = comparison;
  const { name, better, kind, unit } = metric;
  if (better === (sign === "<" ? "higher" : "lower")) {
    return `a ${better} ${name} is better, so its limit must use ${sign === "<" ? ">" : "<"}`;
  }
  const limit = parseLimit(comparison, metric);
  if (typeof limit === "string") return limit;
  const { value } = limit;
  const mayBeZero = kind !== "rate" && kind !== "latency";
  if (value < 0 || (value === 0 && !mayBeZero)) return `${name} cannot be ${bound}`;
  // Without its percent sign, 5 would be read as 500 %, and every version would pass.
  if (unit === "share" && value > 1 && !bound.endsWith("%"))
    return `the percent sign is missing, so write ${bound} %`;
  return limit;
}
