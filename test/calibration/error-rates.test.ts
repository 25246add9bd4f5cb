// Measures how often each output (report, results site, claims and `choose`) ranks stores wrongly,
// using generated results in which the true speeds are known. Trial i uses seed i.
// docs/results/verdicts.md must show exactly these rates.

import fs from "node:fs";
import { expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../reports/analysis/groups.ts";
import type { Result } from "../../reports/model/result.ts";
import { formatOverallVerdict, stateSetVerdict } from "../../reports/text/verdict-text.ts";
import { Random } from "../../workloads/random.ts";
import {
  type Answer,
  queryAdvice,
  queryChoose,
  queryClaimLeads,
  queryReport,
  querySiteRanking,
} from "./outputs.ts";
import { generateResult, nameStore, type Store } from "./stores.ts";

const TRIALS = 2000;
const PAGE = fs.readFileSync(new URL("../../docs/results/verdicts.md", import.meta.url), "utf8");

/** The outputs, in the order of the table in docs/results/verdicts.md. */
const OUTPUTS: readonly ((result: Result) => Answer)[] = [
  queryReport,
  querySiteRanking,
  queryClaimLeads,
  queryChoose,
];

/** Returns, for each output, the percentage of trials whose answer satisfies the predicate. */
function measure(
  stores: readonly Store[],
  runs: number,
  predicate: (answer: Answer) => boolean,
  outputs = OUTPUTS,
) {
  const counts = outputs.map(() => 0);
  for (let seed = 1; seed <= TRIALS; seed++) {
    const result = generateResult(new Random(seed), stores, { runs });
    for (const [i, queryOutput] of outputs.entries())
      if (predicate(queryOutput(result))) counts[i]!++;
  }
  return counts.map((count) => (100 * count) / TRIALS);
}

function expectOnPage(title: string, runs: number, percentages: readonly number[]): void {
  // Reports and sites share a column.
  const [report, site, ...others] = percentages as [number, ...number[]];
  expect(site).toBe(report);
  const cells = [title, runs, ...[report, ...others].map((percent) => percent.toFixed(1))];
  expect(PAGE.split("\n")).toContain(`| ${cells.join(" | ")} |`);
}

function listEqualStores(count: number): Store[] {
  return Array.from({ length: count }, () => ({ speed: 1 }));
}

/**
 * An answer's `leads` are the pairs of stores that it "ranks apart": it declares one store of the
 * pair better than the other.
 */
const ordersAnyPair = ({ leads }: Answer) => leads.length > 0;

test.each([
  ["2 equal stores", 3, listEqualStores(2)],
  ["2 equal stores", 5, listEqualStores(2)],
  ["7 equal stores", 3, listEqualStores(7)],
  ["7 equal stores", 5, listEqualStores(7)],
])("%s with %i runs are rarely ranked apart", (title, runs, stores) => {
  const percentages = measure(stores, runs, ordersAnyPair);
  expect(Math.max(...percentages)).toBeLessThanOrEqual(6);
  expect(percentages.at(-1)).toBeLessThanOrEqual(1);
  expectOnPage(title, runs, percentages);
});

test.each([3, 5])(
  "equal stores are rarely ranked apart if one is five times as noisy (%i runs)",
  (runs) => {
    const percentages = measure(
      [...listEqualStores(6), { speed: 1, noise: 0.25 }],
      runs,
      ordersAnyPair,
    );
    expect(Math.max(...percentages)).toBeLessThanOrEqual(6);
    expect(percentages.at(-1)).toBeLessThanOrEqual(2);
    expectOnPage("7 equal stores, one with 25 % of noise", runs, percentages);
  },
);

test("the summary of ten workloads rarely names a leader among two equal stores", () => {
  let named = 0;
  for (let seed = 1; seed <= TRIALS; seed++) {
    const random = new Random(seed);
    const results = Array.from({ length: 10 }, () =>
      generateResult(random, listEqualStores(2), { runs: 3 }),
    );
    const rows = results.flatMap((each, i) => each.rows.map((row) => ({ ...row, valueBytes: i })));
    const all = [{ ...results[0]!, rows }];
    const summary = formatOverallVerdict(
      buildComparisonSets(all, listReportSubjects(all, [""])).map(stateSetVerdict),
    );
    if (summary.includes(" was the fastest")) named++;
  }
  expect(named).toBeGreaterThan(0);
  expect((100 * named) / TRIALS).toBeLessThanOrEqual(6);
});

const ranksFirstAboveSecond = ({ leads }: Answer) => {
  return leads.some(({ better, worse }) => better === nameStore(0) && worse === nameStore(1));
};

test("a true lead of 20 % is found in 7 of 10 trials with 5 runs", () => {
  const percentages = measure([{ speed: 1.2 }, { speed: 1 }], 5, ranksFirstAboveSecond);
  expect(Math.min(...percentages)).toBeGreaterThanOrEqual(70);
  expectOnPage("a lead of 20 %", 5, percentages);
});

test.each([
  [1.1, 5],
  [1.1, 10],
  [1.2, 3],
  [1.5, 3],
])("the docs state how often a true ratio of %f is detected with %i runs", (speed, runs) => {
  const percentages = measure([{ speed }, { speed: 1 }], runs, ranksFirstAboveSecond);
  expectOnPage(`a lead of ${Math.round(100 * (speed - 1))} %`, runs, percentages);
});

// The `run` command decodes histograms to compute its recommendation, which is too slow for testing
// every row of the table in the docs.
test("`run` rarely recommends one of several equal settings, and finds a 20 % lead", () => {
  for (const [count, runs] of [
    [2, 3],
    [2, 5],
    [7, 3],
    [7, 5],
  ] as const) {
    const [percent] = measure(listEqualStores(count), runs, ordersAnyPair, [queryAdvice]);
    expect(percent, `${count} settings, ${runs} runs`).toBeLessThanOrEqual(6);
  }
  const [found] = measure([{ speed: 1.2 }, { speed: 1 }], 5, ranksFirstAboveSecond, [queryAdvice]);
  expect(found).toBeGreaterThanOrEqual(70);
});
