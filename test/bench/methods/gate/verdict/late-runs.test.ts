import { expect, test } from "vitest";
import { formatBaseline, parseBaseline } from "../../../../../bench/methods/gate/baseline-file.ts";
import { mergeRuns, type RunSet, toRunSet } from "../../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../../bench/methods/gate/verdict/evaluation.ts";
import { parseMetricRequest } from "../../../../../bench/methods/gate/verdict/metric-request.ts";
import { makeResult } from "../../../../reports/fixture.ts";
import { makeLateRows } from "../../../../reports/late-rows.ts";

/** Joins the runs as `gate ab` does, and stores them as a baseline. */
function createSet(p99Ms: number, generatorMs: number): RunSet {
  const runs = makeLateRows(1e6 * p99Ms, 1e6 * generatorMs).map((row) =>
    toRunSet(makeResult([row])),
  );
  return parseBaseline(JSON.parse(formatBaseline(mergeRuns(runs))), "baseline.json");
}

function evaluate(base: RunSet, head: RunSet, metric: string) {
  const wanted = [parseMetricRequest(metric)!];
  return evaluateRunSets(base, head, { rules: DEFAULT_RULES, wanted, allowDifferent: false });
}

test.each([
  ["p99 < 10 ms", "regressed"],
  ["p99 < 18 ms", "insufficient"],
  ["p99 < 25 ms", "unchanged"],
])("a p99 of 20 ms, of which 5 may be the generator's, makes %s %s", (limit, verdict) => {
  const set = createSet(20, 5);
  expect(evaluate(set, set, limit).verdict).toBe(verdict);
});

test.each([
  [[10, 0], [20, 5], "regressed"],
  [[10, 0], [20, 12], "insufficient"],
  [[20, 12], [20, 0], "insufficient"],
  [[20, 5], [10, 0], "improved"],
  [[20, 10], [10, 0], "unchanged"],
] as const)("a p99 and a lateness of %j in base and %j in head are %s", (base, head, verdict) => {
  const sets = [createSet(base[0], base[1]), createSet(head[0], head[1])] as const;
  expect(evaluate(...sets, "p99").verdict).toBe(verdict);
});
