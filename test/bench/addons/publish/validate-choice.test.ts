import { expect, test } from "vitest";
import { findChoiceContradictions } from "../../../../bench/addons/publish/validate-choice.ts";
import { buildChoice } from "../../../../bench/methods/choose/choice/choice.ts";
import { METHOD_VERSION } from "../../../../reports/analysis/statistics/compare.ts";
import { geometricMean } from "../../../../reports/analysis/statistics/ranking.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import { makeRow } from "../../../reports/fixture.ts";

/** With these rates, the pooled variance of method version 1 hides how much `wild` varies. */
const RATES = {
  wild: [1150, 1500, 1200, 1450],
  b: [1000, 1010, 1000, 990],
  c: [700, 700, 710, 700],
  d: [400, 404, 400, 396],
};
const RECORDS = Object.entries(RATES).map(([engine, rates]) => ({
  engine: { name: engine, engine, settings: {} },
  starts: rates.map((opsPerSec, i) => {
    const row = makeRow({ engine, benchmark: "mix", run: i + 1, opsPerSec, intervals: 2 });
    return { rows: new Map([["mix", row]]) };
  }),
}));
const ROWS = RECORDS.flatMap(({ starts }) => starts.map(({ rows }) => rows.get("mix")!));
/**
 * A choice is the ranking and recommendation that the `choose` command stores. Its `method` is the
 * version of the statistical method, and `starts` counts the trials per engine.
 */
const CURRENT = buildChoice(RECORDS, { workload: "mix" });

/** The choice that the last release without the `method` field produced from these rates. */
const OLD: Choice = {
  answer: { engines: ["wild"], text: "" },
  rows: Object.entries(RATES).map(([engine, rates]) => ({
    engine,
    opsPerSec: geometricMean(rates),
  })),
  starts: 4,
  pairs: [
    { faster: "wild", slower: "b", ratio: 1.3163, ciPercent: [6.7055, 62.369] },
    { faster: "wild", slower: "c", ratio: 1.8737, ciPercent: [51.893, 131.13] },
    { faster: "wild", slower: "d", ratio: 3.2907, ciPercent: [166.76, 305.92] },
    { faster: "b", slower: "c", ratio: 1.4235, ciPercent: [15.396, 75.594] },
    { faster: "b", slower: "d", ratio: 2.5, ciPercent: [102.67, 208.39] },
    { faster: "c", slower: "d", ratio: 1.7563, ciPercent: [42.374, 116.64] },
  ],
  equal: [],
  undecided: [],
};

function findProblems(choice: Choice, rows = ROWS): string {
  return findChoiceContradictions("mix", choice, rows).join("\n");
}

test("a choice is checked by the method version that produced it", () => {
  expect(CURRENT.candidates).toEqual(["wild"]);
  expect(findProblems({ ...CURRENT, method: 4 })).toContain(
    "do not show that wild is faster than b",
  );
  expect([findProblems(OLD), findProblems(CURRENT)]).toEqual(["", ""]);
  expect(findProblems({ ...OLD, method: 2 })).toContain("do not show that wild is faster than b");
});

test("a choice from a later method version is rejected, with advice to update", () => {
  const method = METHOD_VERSION + 1;
  expect(findProblems({ ...CURRENT, method })).toMatch(
    `method version ${method}, but this release supports versions up to`,
  );
  expect(findProblems({ ...CURRENT, method })).toContain("update ringbench");
});

test("the ratio of an inconclusive pair must follow from the rows", () => {
  const choice = buildChoice(RECORDS.slice(0, 2), { workload: "mix" });
  const inconclusive = choice.inconclusive!.map((pair) => ({ ...pair, ratio: 9 }));
  expect(findProblems({ ...choice, inconclusive })).toContain(
    "wild is listed as 9 times as fast as b, but the rows give 1.32",
  );
});

test("since method 2, a choice may not rank an engine with unusable rows", () => {
  const rows = ROWS.with(0, { ...ROWS[0]!, incomparable: "it found no key" });
  expect(findProblems(CURRENT, rows)).toContain("wild is ranked, but its rows cannot be used");
  expect(findProblems(OLD, rows)).toBe("");
});
