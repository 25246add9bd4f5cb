// Tests limits on metrics that are the maximum of a run.

import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../../../bench/addons/claims/evaluate-claims.ts";
import { updateClaims } from "../../../../bench/addons/claims/reevaluate.ts";
import { findClaimContradictions } from "../../../../bench/addons/publish/validate-claims.ts";
import {
  parseRequirements,
  type Requirement,
} from "../../../../bench/methods/choose/choice/requirements.ts";
import { getStepMetric } from "../../../../reports/analysis/metrics/metrics.ts";
import type { EvaluatedClaim } from "../../../../reports/model/claims.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

const ROW = makeRow({ intervals: 1 });

/** Each run has its number as the slowest operation in milliseconds, and as its memory in MB. */
function createRows(values: readonly number[]) {
  return values.map((value, i) => ({
    ...ROW,
    run: i + 1,
    latencyNs: { ...ROW.latencyNs!, max: value * 1e6 },
    costs: { ...ROW.costs!, peakAnonymousBytes: value * 1e6, engineMemoryBytes: value * 1e6 },
  }));
}

const STEADY = [50, 51, 50, 52, 50, 51, 50];
const STALLED = [...STEADY, 2000];

function evaluate(claim: string, values: readonly number[]) {
  return evaluateClaims([{ claim }], groupIntoCells(createRows(values)))[0]!;
}

test.each(["max < 700 ms", "max <= 700 ms", "memory < 700 MB"])("one run violates %s", (text) => {
  const [requirement] = parseRequirements(text) as readonly Requirement[];
  const verdicts = [STEADY, STALLED, [2000], [50]].map((values) => {
    return [evaluate(text, values).verdict, requirement!.evaluate(createRows(values)).verdict];
  });
  expect(verdicts).toEqual([
    ["holds", "kept"],
    ["fails", "broken"],
    ["fails", "broken"],
    ["undecided", "undecided"],
  ]);
});

test("the slowest operation of a step is limited in the same way", () => {
  expect(getStepMetric("checkout", "max").limitsEachRun).toBe(true);
});

test("other tests of a maximum use the median", () => {
  expect(evaluate("max > 10 ms", STALLED)).toMatchObject({ verdict: "holds", measured: 50.5e6 });
});

test("the verdict of an earlier release is still valid, and reports correct it", () => {
  const claim = "max < 700 ms";
  const earlier: EvaluatedClaim = {
    claim,
    verdict: "holds",
    measured: 50.5e6,
    unit: "ns",
    method: 2,
  };
  const withClaim = (stored: EvaluatedClaim) =>
    makeResult(createRows(STALLED), { claims: [stored] });
  const current = evaluate(claim, STALLED);
  expect(findClaimContradictions(withClaim(earlier))).toEqual([]);
  expect(findClaimContradictions(withClaim(current))).toEqual([]);
  expect(findClaimContradictions(withClaim({ ...current, verdict: "holds" }))).toHaveLength(1);
  expect(updateClaims(withClaim(earlier)).claims).toEqual([
    { ...current, warning: 'the stored verdict, from an earlier method, was "holds"' },
  ]);
});

test.each([
  "engine=once max < engine=steady",
  "engine=steady max > 2x engine=once",
  "engine=once memory < engine=steady",
  "engine=once max is lowest over engine",
])("%s does not hold if the worst runs contradict it", (claim) => {
  const compare = (worst: number) => {
    const once = [...STEADY, ...STEADY, ...STEADY, worst];
    const steady = once.map((_, i) => 1000 + (i % 3));
    const rows = Object.entries({ once, steady }).flatMap(([engine, values]) =>
      createRows(values).map((row) => ({ ...row, engine })),
    );
    return { rows, evaluated: evaluateClaims([{ claim }], groupIntoCells(rows))[0]! };
  };
  expect(compare(400).evaluated.verdict).toBe("holds");
  const { rows, evaluated } = compare(2000);
  expect(evaluated).toMatchObject({
    verdict: "undecided",
    reason: expect.stringContaining("the worst runs"),
  });
  const { limitsEachRun: _, ...earlier } = { ...evaluated, verdict: "holds" as const };
  expect(findClaimContradictions(makeResult(rows, { claims: [earlier] }))).toEqual([]);
});
