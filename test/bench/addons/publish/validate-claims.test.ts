import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../../../bench/addons/claims/evaluate-claims.ts";
import { updateClaims } from "../../../../bench/addons/claims/reevaluate.ts";
import { findClaimContradictions } from "../../../../bench/addons/publish/validate-claims.ts";
import { formatPublishedResult } from "../../../../reports/addons/publish/published-text.ts";
import type { EvaluatedClaim } from "../../../../reports/model/claims.ts";
import { parsePublished } from "../../../../reports/stored/read.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

/** One simulated run for each of two engines and two value sizes. */
const ROWS = [10, 20].flatMap((valueBytes) => {
  return Object.entries({ one: 1000 + valueBytes, two: 1000 }).map(([engine, opsPerSec]) => {
    return { ...makeRow(), engine, opsPerSec, target: "sim", factors: { valueBytes } };
  });
});

/**
 * Claims with verdicts from version 1 of the statistical method, which the current version does not
 * produce.
 */
const EARLIER: EvaluatedClaim[] = [
  { claim: "errors > 0", verdict: "holds", measured: 0, interval: [0, 0], unit: "count" },
  { claim: "one opsPerSec > two", verdict: "holds", measured: 1.02, unit: "times" },
];

function findProblems(claims: EvaluatedClaim[]): string[] {
  return findClaimContradictions(makeResult(ROWS, { claims }));
}

test("a verdict is checked by the method version that produced it", () => {
  expect(findProblems(EARLIER)).toEqual([]);
  expect(findProblems(EARLIER.map((claim) => ({ ...claim, method: 2 })))).toEqual([
    'the claim "errors > 0" has the verdict "holds", but its rows give "fails"',
    'the claim "one opsPerSec > two" has the verdict "holds", but its rows give "undecided"',
  ]);
  expect(findProblems(evaluateClaims(EARLIER, groupIntoCells(ROWS)))).toEqual([]);
});

test("a verdict that its own method version does not produce is rejected", () => {
  expect(findProblems([{ ...EARLIER[1]!, claim: "one opsPerSec < two" }])).toEqual([
    'the claim "one opsPerSec < two" has the verdict "holds", but its rows give "fails"',
  ]);
  expect(findProblems([{ ...EARLIER[1]!, measured: 1.5 }])).toEqual([
    'the claim "one opsPerSec > two" has the measured value 1.5, but its rows give 1.01',
  ]);
  expect(findProblems([{ ...EARLIER[0]!, method: 99 }])).toEqual([
    "its claims were evaluated by a newer method (99): update ringbench",
  ]);
});

test("reports and sites re-evaluate an earlier result, and warn about changes", () => {
  const { claims } = updateClaims(makeResult(ROWS, { claims: EARLIER }));
  const warning = 'the stored verdict, from an earlier method, was "holds"';
  expect(claims).toMatchObject([
    { verdict: "fails", warning },
    { verdict: "undecided", warning },
  ]);
});

test("a verdict from unusable rows is rejected", () => {
  const rows = ROWS.map((row) => ({ ...row, incomparable: "it found no key" }));
  const claims = [{ ...EARLIER[1]!, method: 2 }];
  expect(findClaimContradictions(makeResult(rows, { claims }))).toEqual([
    expect.stringContaining('"holds", but its rows cannot be used: not comparable'),
  ]);
});

test("a claim that cannot be evaluated does not stop the others from being checked", () => {
  const claims = [EARLIER[0]!, { ...EARLIER[1]!, claim: "missing opsPerSec > two" }];
  expect(findProblems(claims.map((claim) => ({ ...claim, method: 2 })))).toEqual([
    'the claim "errors > 0" has the verdict "holds", but its rows give "fails"',
  ]);
});

test("a claim about space is checked and published with the mean that its method used", () => {
  const samples = [100, 400].map((diskBytes, i) => {
    return { atMs: i, stats: { diskBytes, userBytesWritten: i } };
  });
  const rows = [{ ...ROWS[0]!, samples, dataBytes: 100, stats: { diskBytes: 400 } }];
  const countProblems = (method: number, measured: number) => {
    const claim = { claim: "space < 4", verdict: "holds", unit: "times" } as const;
    const result = makeResult(rows, { claims: [{ ...claim, method, measured }] });
    const text = formatPublishedResult(result, { makerOf: [], licence: "CC0-1.0" });
    const published = parsePublished(text, "published.json").result;
    return [result, published].flatMap(findClaimContradictions).length;
  };
  expect([countProblems(4, 3), countProblems(5, 2.5)]).toEqual([0, 0]);
  expect([countProblems(4, 2.5), countProblems(5, 3)]).toEqual([2, 2]);
});
