import { expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import type { Row } from "../../../reports/model/result.ts";
import { renderProblemNote } from "../../../reports/page/html/problem-note.ts";
import { upgradeResult } from "../../../reports/stored/upgrade.ts";
import { describeCase } from "../../../reports/text/claim-text.ts";
import { stateSetVerdict } from "../../../reports/text/verdict-text.ts";
import { makeResult, makeRow } from "../fixture.ts";

const IMITATION = "not comparable: wrong result: says the engine";

/** Describes a store whose second run has the given fields, in the verdict and in a table. */
function describeStore(second: Partial<Row>) {
  const row = makeRow({ engine: "lsm", intervals: 2 });
  const results = [makeResult([row, { ...row, run: 2, ...second }])];
  const [set] = buildComparisonSets(results, listReportSubjects(results, [""]));
  return [stateSetVerdict(set!).notRanked, renderProblemNote(set!.groups[0]!)?.text];
}

test("a failed check has one label, and the verdict omits its example", () => {
  expect(describeStore({ checks: { durability: { verdict: "failed", reason: "a: b" } } })).toEqual([
    " Not ranked: lsm (not durable).",
    expect.stringContaining(">not durable: a: b<"),
  ]);
});

test("an error that reads like a failed check is quoted in full", () => {
  expect(describeStore({ failure: IMITATION })).toEqual([
    ` Not ranked: lsm (run 2 failed: ${IMITATION}).`,
    expect.stringContaining(`>Unusable: run 2 failed: ${IMITATION}<`),
  ]);
});

test.each([
  [{ reason: "in other words", failedCheck: "not durable: a" }, "not durable: a"],
  [{ reason: "not comparable: not durable: a" }, "not durable: a"],
  [{ reason: `run 1 failed: ${IMITATION}` }, `run 1 failed: ${IMITATION}`],
])("the undecided claim %j is described as %s", (fields, text) => {
  const claims = [{ claim: "a > b", unit: "times", verdict: "undecided" as const, ...fields }];
  const [claim] = upgradeResult(makeResult([], { claims })).claims!;
  expect(describeCase(claim!, "times")).toBe(text);
});
