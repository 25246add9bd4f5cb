import { expect, test } from "vitest";
import { evaluateLimit, type Limit, readEvidence } from "../../../bench/limits/evaluate.ts";
import { findComparison, parseLimit } from "../../../bench/limits/parse.ts";
import {
  parseRequirements,
  type Requirement,
} from "../../../bench/methods/choose/choice/requirements.ts";
import { formatBaseline, parseBaseline } from "../../../bench/methods/gate/baseline-file.ts";
import { type RunSet, toRunSet } from "../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../bench/methods/gate/verdict/evaluation.ts";
import { toGateDocument } from "../../../bench/methods/gate/verdict/evaluation-text.ts";
import { parseMetricRequest } from "../../../bench/methods/gate/verdict/metric-request.ts";
import { findMetric } from "../../../reports/analysis/metrics/metrics.ts";
import { parseStatement } from "../../../reports/analysis/statement.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeResult } from "../../reports/fixture.ts";
import { createRows, LIMIT_CASES } from "./cases.ts";

function evaluate(text: string, rows: readonly Row[], acceptsFewRuns = false) {
  const statement = parseStatement(text)!;
  const metric = findMetric(statement.subject)!;
  const limit = parseLimit(findComparison(statement)!, metric) as Limit;
  const evidence = readEvidence(rows, metric, limit.side === "below");
  return evaluateLimit(limit, evidence, { acceptsFewRuns }).outcome;
}

function gate(text: string, set: RunSet) {
  const options = {
    rules: DEFAULT_RULES,
    wanted: [parseMetricRequest(text)!],
    allowDifferent: false,
  };
  const { verdict, metrics } = toGateDocument(evaluateRunSets(set, set, options));
  return { verdict, limit: metrics[0]!.limit };
}

test.each(LIMIT_CASES)(
  "%s is the same for --need, a gate and a baseline",
  (_, text, rows, outcome) => {
    expect(evaluate(text, rows)).toBe(outcome);
    const [requirement] = parseRequirements(text) as Requirement[];
    const stored = { met: "kept", violated: "broken", undecided: "undecided" }[outcome];
    expect(requirement!.evaluate(rows).verdict).toBe(stored);
    const set = toRunSet(makeResult(rows));
    const verdict = { met: "unchanged", violated: "regressed", undecided: "insufficient" }[outcome];
    expect(gate(text, set)).toEqual({ verdict, limit: outcome });
    const baseline = parseBaseline(JSON.parse(formatBaseline(set)), "baseline.json");
    expect(gate(text, baseline)).toEqual({ verdict, limit: outcome });
  },
);

test("a gate reads `read p99` as --need does", () => {
  expect(gate("read p99 < 1 s", toRunSet(makeResult(createRows([1, 1, 1])))).limit).toBe("met");
});

test.each([
  [[9], "met"],
  [[1, 9], "met"],
  [[9, 11], "undecided"],
  [[11, 900], "violated"],
])("for a gate, runs of %j ms count as they are: %s", (milliseconds, outcome) => {
  const rows = createRows(milliseconds);
  expect(gate("p99 < 10 ms", toRunSet(makeResult(rows))).limit).toBe(outcome);
  expect(evaluate("p99 < 10 ms", rows)).toBe("undecided");
});
