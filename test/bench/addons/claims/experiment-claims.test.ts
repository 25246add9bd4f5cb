import { expect, test } from "vitest";
import {
  checkClaims,
  evaluateExperimentClaims,
  planClaims,
} from "../../../../bench/addons/claims/experiment-claims.ts";
import { evaluateReproduction } from "../../../../bench/addons/claims/reevaluate.ts";
import { parseExperiment } from "../../../../bench/spec/experiment-file.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { planYamlLines } from "../../plan/plans.ts";

test("a claim about an engine that is not installed is undecided", async () => {
  const lines = [
    "engine: [{name: rocksdb, as: theirs}, {name: lsm, as: ours}]",
    "workload: workloada",
    "claims: [ours opsPerSec > theirs, ours opsPerSec > 1]",
  ];
  const { runs } = await planYamlLines(...lines);
  const experiment = parseExperiment(lines.join("\n"));
  const absent = [{ engine: "rocksdb", reason: "it is not installed" }];
  expect(checkClaims(experiment, runs, absent)).toContain("1 comparison:");
  expect(evaluateExperimentClaims(experiment, runs, [], { absent })).toMatchObject([
    { verdict: "undecided", reason: "it is not installed" },
    { verdict: "undecided", reason: "not run yet" },
  ]);
  expect(() => checkClaims(experiment, runs, [])).toThrow('unknown selector "theirs"');
});

test("a stale-read claim about a standalone engine is rejected before it runs", async () => {
  const claim = "claims: [staleReads < 1 %]";
  const prepareCheck = async (...more: string[]) => {
    const lines = ["engine: memory", "workload: write-read", claim, ...more];
    const { runs } = await planYamlLines(...lines);
    return () => checkClaims(parseExperiment(lines.join("\n")), runs, []);
  };
  expect(await prepareCheck()).toThrow("a standalone engine has no staleReads");
  expect(await prepareCheck("target: sim")).not.toThrow();
});

test("a claim that has nothing to compare with gets a warning before it runs", async () => {
  const lines = [
    "parts: {a: {engine: lsm, workload: workloada}, b: {engine: hashlog, workload: workloadb}}",
    "claims: [lsm opsPerSec > hashlog, lsm opsPerSec > 1]",
  ];
  const { runs } = await planYamlLines(...lines);
  const warnings: string[] = [];
  const plan = { runs, absent: [], engineNames: new Map() };
  planClaims(parseExperiment(lines.join("\n")), plan, (line) => void warnings.push(line));
  expect(warnings).toEqual([expect.stringContaining('hashlog" will be undecided: no run differs')]);
});

/** Creates a result with one simulated run for each given number of stale reads. */
function createResult(...staleReads: readonly number[]) {
  const rows = staleReads.map((stale, i) => ({
    engine: "memory",
    benchmark: "write-read",
    run: 1,
    target: "sim",
    factors: { r: i + 1 },
    operations: 10_000,
    opsPerSec: 1000,
    errors: 0,
    stats: {},
    partial: false,
    staleness: { reads: 10_000, staleReads: stale },
  }));
  return makeResult(
    rows.map((row) => ({ ...makeRow({ intervals: 2 }), ...row }) as unknown as Row),
  );
}

test("rerunning a result detects stale reads where the original had none", () => {
  const before = createResult(0);
  expect(evaluateReproduction(before, before.rows).claims).toMatchObject([{ verdict: "holds" }]);
  expect(evaluateReproduction(before, createResult(2000).rows).claims).toMatchObject([
    { verdict: "fails" },
  ]);
});

test("rerunning a result divides the allowed error rate among all its comparisons", () => {
  const measureIntervalWidth = (result: ReturnType<typeof createResult>) => {
    const [low, high] = evaluateReproduction(result, result.rows).claims[0]!.interval!;
    return high - low;
  };
  expect(measureIntervalWidth(createResult(500, 500, 500, 500))).toBeGreaterThan(
    1.2 * measureIntervalWidth(createResult(500)),
  );
});
