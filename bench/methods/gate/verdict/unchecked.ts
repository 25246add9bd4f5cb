// Lists what a gate would be expected to check, but has no row for. A test report without these
// would be green although a benchmark had vanished.

import {
  describeHiddenCrash,
  listExternalDefaults,
} from "../../../addons/tools/external-run-set.ts";
import { isExternalSet, type MetricRuns, type RunSet } from "../run-set.ts";
import type { MetricRequest } from "./metric-request.ts";
import { type MetricPair, resolveMetricRequest } from "./selection.ts";

export interface UncheckedItem {
  /** The name of a benchmark, or of one of its metrics. */
  readonly name: string;
  readonly reason: string;
}

/** @param wanted the requested metrics; other benchmarks are then omitted on purpose */
export function listUnchecked(
  sets: Readonly<Record<"base" | "head", RunSet>>,
  gated: readonly MetricPair[],
  wanted: readonly MetricRequest[] | undefined,
): UncheckedItem[] {
  const base = groupBySubject(sets.base);
  const head = groupBySubject(sets.head);
  const subjects = [...new Set([...base.keys(), ...head.keys()])];
  const selectors = wanted?.map((request) => resolveMetricRequest(request, subjects));
  const gatedSubjects = new Set(gated.flatMap((pair) => [pair.base.of, pair.head.of]));
  const gatedNames = new Set(gated.flatMap((pair) => [pair.base.name, pair.head.name]));
  const doubt = isExternalSet(sets.head) ? `, and ${describeHiddenCrash(sets.head)}` : "";
  return subjects.flatMap((subject): UncheckedItem[] => {
    const metrics = base.get(subject) ?? head.get(subject)!;
    if (gatedSubjects.has(subject)) {
      if (wanted !== undefined) return [];
      if (!isExternalSet(sets.base)) {
        const name = `${subject} p99`;
        return gatedNames.has(name) ? [] : [{ name, reason: "a version has no latencies" }];
      }
      const defaults = listExternalDefaults(metrics.map(({ metricName }) => metricName));
      return metrics
        .filter(({ name, metricName }) => defaults.includes(metricName) && !gatedNames.has(name))
        .map(({ name }) => ({ name, reason: "only base reports it" }));
    }
    if (selectors?.every(({ matches }) => !metrics.some(matches))) return [];
    if (!head.has(subject)) return [{ name: subject, reason: `only base has it${doubt}` }];
    if (!base.has(subject)) return [{ name: subject, reason: "only head has it" }];
    return [{ name: subject, reason: "it is not gated by default; select it with --metrics" }];
  });
}

function groupBySubject({ metrics }: RunSet): Map<string, MetricRuns[]> {
  return Map.groupBy(metrics, ({ of }) => of);
}
