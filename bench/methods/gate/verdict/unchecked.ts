// Lists what a gate would be expected to check, but has no row for. A test report without these
// would be green although a benchmark had vanished.

import type { MetricRuns, RunSet } from "../run-set.ts";
import type { MetricRequest } from "./metric-request.ts";
import { indexMetrics, type MetricPair, resolveMetricRequest } from "./selection.ts";

export interface UncheckedItem {
  /** The name of a benchmark, or of one of its metrics. */
  readonly name: string;
  readonly reason: string;
  /** Whether it is a benchmark that only base has. */
  readonly isRemoved?: true;
}

function listOwnDefaults(metrics: readonly MetricRuns[]): UncheckedItem[] {
  return [{ name: `${metrics[0]!.of} p99`, reason: "a version has no latencies" }];
}

/**
 * @param wanted the requested metrics; other benchmarks are then omitted on purpose
 * @param listDefaults lists the default metrics of a benchmark that may be missing, with the cause
 */
export function listUnchecked(
  sets: Readonly<Record<"base" | "head", RunSet>>,
  gated: readonly MetricPair[],
  wanted: readonly MetricRequest[] | undefined,
  listDefaults = listOwnDefaults,
): UncheckedItem[] {
  const base = indexMetrics(sets.base);
  const head = indexMetrics(sets.head);
  const subjects = [...new Set([...base.keys(), ...head.keys()])];
  const selectors = wanted?.map((request) => resolveMetricRequest(request, subjects));
  const gatedSubjects = new Set(gated.flatMap((pair) => [pair.base.of, pair.head.of]));
  const gatedNames = new Set(gated.flatMap((pair) => [pair.base.name, pair.head.name]));
  return subjects.flatMap((subject): UncheckedItem[] => {
    const metrics = base.get(subject) ?? head.get(subject)!;
    if (gatedSubjects.has(subject)) {
      if (wanted !== undefined) return [];
      return listDefaults(metrics).filter(({ name }) => !gatedNames.has(name));
    }
    if (selectors?.every(({ matches }) => !metrics.some(matches))) return [];
    if (!head.has(subject)) return [{ name: subject, reason: "only base has it", isRemoved: true }];
    if (!base.has(subject)) return [{ name: subject, reason: "only head has it" }];
    return [{ name: subject, reason: "it is not gated by default; select it with --metrics" }];
  });
}
