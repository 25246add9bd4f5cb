import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  checkClaims,
  evaluateClaimsAgainstRows,
  evaluateExperimentClaims,
} from "../../../../bench/addons/claims/experiment-claims.ts";
import { listGateWarnings } from "../../../../bench/methods/experiment/steps.ts";
import { parseExperiment } from "../../../../bench/spec/experiment-file.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeStepResult, makeStepRows } from "../../../reports/step-fixture.ts";
import { planYamlLines } from "../../plan/plans.ts";

function evaluate(claim: string, rows: readonly Row[] = makeStepResult().rows) {
  return evaluateClaimsAgainstRows(`claims: ["${claim}"]`, {
    ...makeStepResult(),
    rows: [...rows],
  })[0]!;
}

test.each([
  ["steps.checkout.p99 < 5 ms", "holds"],
  ["steps.checkout.p99 < 3 ms", "fails"],
  ["./shop.ts lsm steps.checkout.p99 < 3 ms", "holds"],
  ["lsm steps.checkout.p99 < hashlog", "holds"],
  ["hashlog steps.checkout.p99 < lsm", "fails"],
  ["steps.checkout.p99 > 10x steps.browse.p99", "holds"],
  ["steps.checkout.errors = 0", "holds"],
])("the claim %s %s", (claim, verdict) => {
  expect(evaluate(claim).verdict).toBe(verdict);
});

test("a claim can follow a step over a swept setting", () => {
  const rows = [1, 2, 4].flatMap((items) => {
    return makeStepRows(3, { p99Ns: items * 1e6, over: { factors: { items } } });
  });
  expect(evaluate("steps.checkout.p99 rises with items", rows).verdict).toBe("holds");
  expect(evaluate("steps.checkout.p99 falls with items", rows).verdict).toBe("fails");
});

test.each([
  [{ count: 7 }, "steps.checkout.p99 needs 100 samples in each run, but run 1 has 7"],
  [{ count: 500, failed: 300 }, "step checkout failed 300 of 500 times"],
  [{ count: 500, failed: 500 }, "step checkout failed 500 of 500 times"],
])("a step with %j does not pass a limit", (options, reason) => {
  const claim = evaluate("steps.checkout.p99 < 5 ms", makeStepRows(3, options));
  expect(claim).toMatchObject({ verdict: "undecided", reason });
});

test.each([
  ["steps.chekout.p99 < 5 ms", 'unknown step "chekout"; did you mean "checkout"?'],
  ["steps.browse.p99 < steps.chekout.p99", 'did you mean "checkout"?'],
  ["steps.checkout.maen < 5 ms", 'unknown statistic of a step "maen"; did you mean "mean"?'],
  ["steps.checkout p99 < 5 ms", "as in steps.checkout.p99"],
])("the claim %s is rejected", (claim, message) => {
  expect(() => evaluate(claim)).toThrow(message);
});

async function planShop(line: string, others = "") {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "steps-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const file = path.join(dir, "shop.mjs");
  const step = "{ weight: 1, run: async () => {} }";
  fs.writeFileSync(file, `export default { load: async () => {}, steps: { checkout: ${step} } };`);
  const lines = ["engine: memory", `workload: [${file}${others}]`, line];
  const { runs } = await planYamlLines(...lines);
  return [parseExperiment(lines.join("\n")), runs] as const;
}

test.each([
  ["steps.chekout.p99 < 5 ms", "", 'did you mean "checkout"?'],
  ["steps.checkout.p99 < 5 ms", ", workloada", "workloada has no steps"],
  ["lostWrites = 0", "", "lostWrites is not checked for a workload file"],
])("the claim %s is rejected before the runs", async (claim, others, message) => {
  const plan = await planShop(`claims: [${claim}]`, others);
  expect(() => checkClaims(...plan, [])).toThrow(message);
});

test("a claim about a step that exists but was never chosen is undecided", async () => {
  const [experiment, runs] = await planShop("claims: [steps.checkout.errors = 0]");
  expect(() => checkClaims(experiment, runs, [])).not.toThrow();
  const { workload, factors } = runs[0]!;
  const over = { benchmark: workload.name, factors };
  const rows = makeStepRows(3, { engine: "memory", count: 0, over });
  expect(evaluateExperimentClaims(experiment, runs, rows, { absent: [] })).toMatchObject([
    { verdict: "undecided", reason: expect.stringContaining("run 1 has 0") },
  ]);
});

test("a misspelt step in the gate list gets a warning before the runs", async () => {
  const plan = await planShop("gate: [steps.checkout.p99, steps.chekout.p50]");
  expect(listGateWarnings(...plan)).toEqual([
    'the gate will reject "steps.chekout.p50": unknown step "chekout"; did you mean "checkout"?',
  ]);
});
