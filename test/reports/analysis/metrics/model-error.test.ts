// No simulated store wins by a lead that the error of the model can explain.

import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../../../bench/addons/claims/evaluate-claims.ts";
import { findAgreement } from "../../../../bench/addons/claims/repeated.ts";
import { checkAgreement } from "../../../../bench/addons/publish/validate-agreement.ts";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { findMetric, readSamples } from "../../../../reports/analysis/metrics/metrics.ts";
import { compare } from "../../../../reports/analysis/statistics/compare.ts";
import { countRunsToDecide } from "../../../../reports/analysis/verdict.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { stateSetVerdict } from "../../../../reports/text/verdict-text.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { CLUSTER } from "../../mixed-fixture.ts";

const error = { throughput: 0.1, p50: 0.2, p99: 0.3 };
const WITH_PROFILE = { cluster: { ...CLUSTER, costProfile: { name: "x", digest: "1a", error } } };

function makeRows(engine: string, value: number, changes: Partial<Row> = WITH_PROFILE): Row[] {
  return [1, 1.001, 0.999].map((noise, i) => {
    const row = makeRow({ engine, run: i + 1 });
    const ns = value * noise;
    const values = { opsPerSec: ns, latencyNs: { ...row.latencyNs!, p50: ns, p99: ns } };
    const stats = { diskBytes: ns };
    return { ...row, ...values, stats, target: "sim", cluster: CLUSTER, ...changes };
  });
}

function computeVerdict(rows: Row[]) {
  const results = [makeResult(rows)];
  return stateSetVerdict(buildComparisonSets(results, listReportSubjects(results, [""]))[0]!);
}

test.each([
  ["opsPerSec", 1.2, 1.25],
  ["p50", 1.45, 1.55],
  ["p99", 1.8, 1.9],
  ["p99", 1, 1.9],
])("%s: a ratio of %s is within the error, and one of %s is not", (name, within, beyond) => {
  const read = (value: number) => readSamples(makeRows("a", 1000 * value), findMetric(name)!);
  const expected = { verdict: "inconclusive", isWithinModelError: true };
  expect(compare(read(within), read(1))).toMatchObject(expected);
  expect(compare(read(1), read(within))).toMatchObject(expected);
  expect(compare(read(beyond), read(1)).verdict).toBe("better");
  expect(compare(read(1), read(beyond)).verdict).toBe("worse");
});

test("metrics other than speed have no model error", () => {
  const read = (value: number) => readSamples(makeRows("a", value), findMetric("diskBytes")!);
  expect(compare(read(1100), read(1000)).verdict).toBe("better");
});

test("the verdict names the model's error, and asks for no more runs", () => {
  const verdict = computeVerdict([...makeRows("a", 1200), ...makeRows("b", 1000)]);
  expect(verdict.text).toMatch(
    /^a was ahead, .* within the model's error: no verdict\. Confidence/,
  );
  expect(countRunsToDecide(verdict)).toBe(0);
});

test("the verdict does not blame the model's error for a pair that only lacks runs", () => {
  const noisy = makeRows("c", 700).map((row, i) => ({ ...row, opsPerSec: [300, 700, 1500][i]! }));
  const { text } = computeVerdict([...makeRows("a", 1200), ...makeRows("b", 1100), ...noisy]);
  expect(text).toMatch(
    /^a was ahead, 1\.09 times b .* model's error: no verdict\. c may be as fast too\./,
  );
});

test("claims allow for the error between stores, but not against a limit", () => {
  const cells = groupIntoCells([...makeRows("a", 1200), ...makeRows("b", 1000)]);
  const claims = ["a opsPerSec > b", "a opsPerSec > 0.9x b", "a opsPerSec > 1150"];
  const given = claims.map((claim) => ({ claim }));
  expect(evaluateClaims(given, cells)).toMatchObject([
    { verdict: "undecided", reason: expect.stringMatching(/within the model's error/) },
    { verdict: "holds" },
    { verdict: "holds" },
  ]);
});

test("a rerun stores the errors with which it compared", () => {
  const rows = [...makeRows("a", 1200), ...makeRows("b", 1000)];
  const agreement = findAgreement(makeResult(rows), rows);
  expect(agreement.counts.agrees).toBe(0);
  expect(checkAgreement(makeResult(rows, { agreement }))).toEqual([]);
});

test("without a profile, throughput is ranked only in the rows of earlier releases", () => {
  const make = (changes: Partial<Row>) => [
    ...makeRows("a", 2000, changes),
    ...makeRows("b", 1000, changes),
  ];
  const old = make({});
  const marked = make({ withoutCosts: true });
  expect(computeVerdict(old).text).toMatch(
    /^a was the fastest, 2.00 times as fast as b(?!.*ops\/s)/,
  );
  expect(computeVerdict(marked)).toMatchObject({
    places: [],
    text: "Throughput is not ranked, because the nodes were simulated without a cost profile.",
  });
  expect(findAgreement(makeResult(old), marked).outcome).toBe("agrees");
  expect(toRunSet(makeResult(marked))).toEqual(toRunSet(makeResult(old)));
  expect(evaluateClaims([{ claim: "a opsPerSec > b" }], groupIntoCells(marked))).toMatchObject([
    { verdict: "holds", reason: expect.stringMatching(/without a cost profile/) },
  ]);
});
