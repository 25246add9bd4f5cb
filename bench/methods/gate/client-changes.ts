// Keeps the gate from comparing runs whose clients ran differently, or whose metrics were defined
// differently. Only the affected metrics lose their verdict, so the others of an older baseline or
// history are still checked.

import {
  describeDefinitionChange,
  type MetricDefinition,
} from "../../../reports/analysis/metrics/revisions.ts";
import { describeClientChange, findClientMethod } from "../../../reports/stored/client-method.ts";
import { GateError } from "./gate-error.ts";

interface Measured {
  readonly of: string;
  readonly conditions: readonly string[];
}

const FIX = "record a new baseline, or choose a base with this release of ringbench";

function findChange(before: readonly string[], now: readonly string[]): string | undefined {
  return describeClientChange(findClientMethod(before), findClientMethod(now));
}

/** Returns why the runs of base and head cannot be compared; undefined if they can. */
export function explainUnlikeClients(base: Measured, head: Measured): string | undefined {
  const change = findChange(base.conditions, head.conditions);
  return change && `not comparable: ${change}; ${FIX}`;
}

/** Returns why the values of base and head mean different things; undefined if they do not. */
export function explainUnlikeDefinitions(
  { base, head }: Readonly<Record<"base" | "head", MetricDefinition>>,
  problem = "not comparable",
): string | undefined {
  const change = describeDefinitionChange(base, head);
  return change && `${problem}: ${change}; ${FIX}`;
}

/** The conditions are JSON, as a history stores them. */
type SeriesMetric = Readonly<Record<"subject" | "machine" | "conditions", string>>;

/**
 * Gives a series of a history a `gap` if an earlier one of its benchmark had other clients.
 *
 * @param all the series, in the order in which they began
 */
export function markNewSeries<T extends SeriesMetric>(all: readonly T[][]): T[][] {
  const firsts = all.map(([first]) => ({ ...first!, texts: JSON.parse(first!.conditions) }));
  return all.map((series, index) => {
    const { subject, machine, texts } = firsts[index]!;
    const change = firsts
      .slice(0, index)
      .filter((other) => other.subject === subject && other.machine === machine)
      .map((other) => findChange(other.texts, texts))
      .find(Boolean);
    if (change === undefined) return series;
    const gap = `a new series has begun, because ${change}; add more results`;
    return series.map((metric) => ({ ...metric, gap }));
  });
}

/** @throws GateError GATE_INCOMPARABLE if these runs of one metric must not be pooled */
export function checkClientMethods([first, ...others]: readonly Measured[]): void {
  const change = others.map((each) => findChange(first!.conditions, each.conditions)).find(Boolean);
  if (change === undefined) return;
  const problem = `the results of ${first!.of} cannot be joined: ${change}`;
  throw new GateError("GATE_INCOMPARABLE", `${problem}; measure all with this release`);
}

/**
 * Keeps of each metric in a series the results that have its newest definition. They get a `gap` if
 * there were others.
 */
export function dropFormerDefinitions<T extends MetricDefinition & { metricName: string }>(
  series: readonly T[],
): T[] {
  const newest = new Map(series.map((each) => [each.metricName, each]));
  const gaps = new Map<string, string>();
  const kept = series.filter((each) => {
    const change = describeDefinitionChange(each, newest.get(each.metricName)!);
    if (change === undefined) return true;
    gaps.set(each.metricName, `a new series has begun, because ${change}; add more results`);
    return false;
  });
  return kept.map((each) => {
    return gaps.has(each.metricName) ? { ...each, gap: gaps.get(each.metricName) } : each;
  });
}
