// Selects the metrics of another tool that a gate compares, and lists what it leaves unchecked.

import { TIME } from "../../../reports/analysis/metrics/external-metrics.ts";
import { OPS_PER_SEC, P99 } from "../../../reports/analysis/metrics/metrics.ts";
import { formatFirstNames } from "../../../reports/format.ts";
import { GateError } from "../../methods/gate/gate-error.ts";
import { getOutputFormat, type MetricRuns, type RunSet } from "../../methods/gate/run-set.ts";
import {
  describeNoOverlap,
  type RunMatcher,
  type UnpairedBenchmarks,
} from "../../methods/gate/verdict/evaluation.ts";
import type { MetricRequest } from "../../methods/gate/verdict/metric-request.ts";
import {
  findPair,
  findRuns,
  indexMetrics,
  listAvailableMetrics,
  listSubjects,
  type MetricPair,
  type MetricSelection,
  pairMetrics,
  resolveMetricRequest,
  selectRequested,
} from "../../methods/gate/verdict/selection.ts";
import { listUnchecked } from "../../methods/gate/verdict/unchecked.ts";
import { alignBase } from "./external-matching.ts";
import { type ExternalRunSet, listExternalDefaults } from "./external-run-set.ts";

export const TOOLS_MATCHER: RunMatcher = {
  align: alignBase,
  select(base: ExternalRunSet, head: ExternalRunSet, wanted) {
    const { pairs, notes } = selectPairs(base, head, wanted);
    const assumptions = new Set([base, head].flatMap((set) => set.assumptions ?? []));
    return {
      pairs: [
        ...pairs.map(markUnmatched).map(requireP99AtFixedRate),
        ...listUnallowedErrors(base, head, pairs),
      ],
      notes: [...notes, ...assumptions],
    };
  },
  listOmissions({ base, head }, gated, wanted) {
    const unchecked = listUnchecked({ base, head }, gated, wanted, (metrics) => {
      const defaults = listExternalDefaults(metrics.map(({ metricName }) => metricName));
      return metrics
        .filter(({ metricName }) => defaults.includes(metricName))
        .map(({ name }) => ({ name, reason: "only base reports it" }));
    });
    return { unchecked, unpaired: listUnpairedBenchmarks(base, head) };
  },
};

function listUnpairedBenchmarks(base: RunSet, head: RunSet): UnpairedBenchmarks {
  const before = indexMetrics(base);
  const after = indexMetrics(head);
  return {
    added: [...after.keys()].filter((subject) => !before.has(subject)),
    removed: [...before.keys()].filter((subject) => !after.has(subject)),
  };
}

/**
 * Selects among the metrics of another tool. Every benchmark that both versions have is gated by
 * default, however many there are. An added one is gated only by a limit.
 */
function selectPairs(
  base: RunSet,
  head: RunSet,
  wanted: readonly MetricRequest[] | undefined,
): MetricSelection {
  const subjects = listSubjects(head);
  const shared = subjects.filter((subject) => indexMetrics(base).has(subject));
  if (shared.length === 0) {
    const removeCores = (name: string) => name.replace(/-\d+$/, "");
    const before = new Set(listSubjects(base).map(removeCores));
    const advice = subjects.some((name) => before.has(removeCores(name)))
      ? "; a Go name ends in the number of cores, which `go test -cpu N` keeps constant"
      : "; keep the name of at least one benchmark, and rename that one in a later change";
    throw new GateError("GATE_INCOMPARABLE", describeNoOverlap(base, head) + advice);
  }
  const describe = (label: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${label}: ${formatFirstNames(names)}`];
  if (wanted !== undefined) {
    checkNotRemoved(base, head, wanted);
    const { pairs, notes } = selectRequested(base, head, subjects, wanted, explainUnknown);
    const gated = new Set(pairs.map((pair) => pair.head.of));
    const ungated = shared.filter((subject) => !gated.has(subject));
    return { pairs, notes: [...notes, ...describe("not selected by --metrics", ungated)] };
  }
  const all = shared.flatMap((subject) => pairMetrics(base, head, subject));
  const defaults = [...Map.groupBy(all, (pair) => pair.head.of).values()].flatMap((group) => {
    const names = listExternalDefaults(group.map((pair) => pair.head.metricName));
    return group.filter((pair) => names.includes(pair.head.metricName));
  });
  const undirected = all.filter((pair) => pair.head.metricName.startsWith("custom."));
  const pairs = Object.groupBy(defaults, ({ head: { of, metricName } }) => {
    // A benchmark without its time or rate in one version stays, so that it cannot pass unnoticed.
    const isOptional = metricName !== TIME.name && metricName !== OPS_PER_SEC.name;
    return isOptional && findPair(base, head, of, metricName) === undefined ? "oneSided" : "gated";
  });
  const listNames = (list: readonly MetricPair[] = []) => list.map(({ name }) => name);
  if (pairs.gated === undefined) {
    const problem = "no metric of both versions has a known direction, so name one with --metrics";
    throw new GateError("GATE_METRIC", `${problem}: ${formatFirstNames(listNames(all))}`);
  }
  return {
    pairs: pairs.gated,
    notes: [
      ...describe("not gated, because only one version reports them", listNames(pairs.oneSided)),
      ...describe(
        "not gated without --metrics, because their better direction is unknown",
        listNames(undirected),
      ),
    ],
  };
}

/** The conditions in which cassandra-stress, db_bench and YCSB state a rate other than 0. */
const FIXED_RATE = /^(?:(?:rate limit|rate fixed|read rate|write rate): |-target |target=)[1-9]/;

/** The throughput is then an input, which says nothing about a slowdown. */
function requireP99AtFixedRate(pair: MetricPair): MetricPair {
  const { metricName, conditions } = pair.head;
  const isMain = metricName === P99.name && conditions.some((text) => FIXED_RATE.test(text));
  return isMain ? { ...pair, isRequired: true } : pair;
}

/** `alignBase` describes in `problem` why base has no runs for a benchmark of head. */
function markUnmatched(pair: MetricPair): MetricPair {
  const gap = pair.isLimitOnly ? undefined : pair.base.problem;
  return gap === undefined ? pair : { ...pair, gap };
}

/**
 * A few failed operations leave the times of a run usable. Unless `errors` is gated, they prevent a
 * pass if all runs of head have them, or more runs than in base.
 */
function listUnallowedErrors(
  base: RunSet,
  head: RunSet,
  gated: readonly MetricPair[],
): MetricPair[] {
  const countFailedRuns = ({ values }: MetricRuns) => values.filter((value) => value > 0).length;
  const failing = head.metrics.filter(
    (runs) => runs.metricName === "errors" && countFailedRuns(runs) > 0,
  );
  return failing.flatMap((runs) => {
    const { name, of, metricName, values } = runs;
    const before = findRuns(base, of, metricName) ?? { ...runs, values: [] };
    const count = countFailedRuns(runs);
    const isNoWorse = count < values.length && count <= countFailedRuns(before);
    if (isNoWorse || gated.some((pair) => pair.name === name)) return [];
    const problem = `operations failed in ${count} of ${values.length} runs of head`;
    const gap = `${problem}; to allow some, add a limit such as "errors < 100" to --metrics`;
    return { name, base: before, head: runs, gap };
  });
}

/** A name that only base has is no mistake of the user's, but a property of this head. */
function checkNotRemoved(base: RunSet, head: RunSet, wanted: readonly MetricRequest[]): void {
  const matchesIn = (set: RunSet, request: MetricRequest) =>
    set.metrics.some(resolveMetricRequest(request, listSubjects(set)).matches);
  const removed = wanted.find((request) => matchesIn(base, request) && !matchesIn(head, request));
  if (removed === undefined) return;
  const problem = `only base reports "${removed.text}"`;
  throw new GateError("GATE_INCOMPARABLE", `${problem}; restore it in head, or change --metrics`);
}

function explainUnknown(request: MetricRequest, head: RunSet): string {
  const isGoCount = getOutputFormat(head) === "go" && /alloc|B\/op/.test(request.text);
  const advice = isGoCount ? "; Go reports allocations with -benchmem" : "";
  return listAvailableMetrics(request, head) + advice;
}
