import { expect, test } from "vitest";
import { findQuorumOverlap } from "../../../../reports/analysis/quorum/acknowledgements.ts";
import type { ClusterSettings } from "../../../../reports/model/result.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult } from "../../fixture.ts";
import { makeQuorumRow } from "../../quorum-fixture.ts";

const FAR_FROM_PREDICTION = "the measurement is far from the prediction";

/** @param staleReads the number of stale reads out of 100,000, at R=1 W=1 */
function renderReport(staleReads: number, predicted: number): string {
  const weak = makeQuorumRow({ r: 1, w: 1, staleReads, predicted });
  return reportHtml([makeResult([weak, makeQuorumRow({ r: 2, w: 2, predicted: 0 })])]);
}

test("a report warns if a measurement is far above or below its prediction", () => {
  expect(renderReport(0, 0.3).includes(FAR_FROM_PREDICTION)).toBe(true);
  expect(renderReport(30_000, 0.01).includes(FAR_FROM_PREDICTION)).toBe(true);
  expect(renderReport(33_000, 0.3).includes(FAR_FROM_PREDICTION)).toBe(false);
  expect(renderReport(0, 0.00001).includes(FAR_FROM_PREDICTION)).toBe(false);
});

test("a report does not recommend a setting for which stale reads are predicted", () => {
  const [answer] = /Fastest setting without stale reads[^<]*/.exec(renderReport(0, 0.3))!;
  expect(answer).toMatch(/^[^,]*R=2 W=2, .* R=1 W=1, .* but the model predicts /);
  expect(answer).toContain("but the model predicts stale reads for it. ");
});

// As in Riak, `pr` and `pw` are the numbers of primary replicas that must respond.
test.each<[Partial<ClusterSettings>, string]>([
  [{ r: 1, w: 1, pr: 2, pw: 2 }, "yes"],
  [{ r: 1, w: 2, pr: 2 }, "yes"],
  [{ r: 2, w: 2, sloppy: true }, "no"],
  [{ r: 2, w: 2, pr: 2, sloppy: true }, "no"],
  [{ r: 2, w: 2, pr: 2, pw: 2, sloppy: true }, "yes"],
])("with N = 3, findQuorumOverlap of %j is %s", (settings, expected) => {
  const row = makeQuorumRow({ r: 1, w: 1 });
  expect(findQuorumOverlap({ ...row, cluster: { ...row.cluster!, ...settings } })).toBe(expected);
});
