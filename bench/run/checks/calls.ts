// Checks that a user's engine keeps the contract in the calls that a workload makes.
//
// A store can be fast because it leaves out work that no result of a benchmark shows, such as the
// copy of a value that the caller is to own. The cases of `ringbench conform` do show that, and
// each declares the calls that it is about. The check consists of the quick ones for a workload.

import { hasOwnErrors, selectWorse } from "../../../reports/analysis/engine-checks.ts";
import type { Row } from "../../../reports/model/result.ts";
import { buildWorkload, describeUsage, isRelevant } from "./call-usage.ts";
import { type CaseResult, listCases, runCases } from "./case-runs.ts";
import type { Check } from "./check.ts";
import { closeSmallStore } from "./small-store.ts";
import { getWriteGrouping, identifyWorkload } from "./users-engine.ts";

/** The cases take about a second, unless the engine is slower than some 10,000 calls a second. */
const TIMEOUT_MS = 30_000;
/** Larger values would make the cases slow. */
const VALUE_BYTES_MAX = 2 * 2 ** 20;

/** It finds the check that the calls have not passed, if there is one. */
export const CALL_CHECK: Check<NonNullable<Row["checks"]>> = {
  sharesMachine: true,
  identify: identifyWorkload,

  async before(run, context) {
    const { dataParent, signal, once } = context;
    const { storeCalls } = await closeSmallStore(run, context);
    const usage = describeUsage(run, await buildWorkload(run), storeCalls);
    const valueBytes = Math.max(1, Math.min(usage.sizes.valueBytes, VALUE_BYTES_MAX));
    const measured = { durability: run.durability, valueBytes };
    const asMeasured = { measured, writeGrouping: getWriteGrouping(run) };
    // Workloads have many cases in common, and each runs only once.
    const key = ["calls", run.engine, run.engineSettings, asMeasured];
    const known = await once(key, async () => new Map<string, CaseResult | undefined>());
    const cases = (await listCases()).filter((testCase) => isRelevant(testCase, usage));
    const due = cases.filter(({ name }) => !known.has(name));
    const options = { dataParent, timeoutMs: TIMEOUT_MS, signal, asMeasured };
    const results = await runCases(run, due, options);
    if (signal.aborted) return undefined;
    for (const [i, { name }] of due.entries()) known.set(name, results[i]);
    for (const { name, rule } of cases) {
      const result = known.get(name);
      if (result?.outcome !== "failed") continue;
      const reason = `it fails the case "${name}" of conform: ${result.message}`;
      return { [rule === "R6" ? "durability" : "results"]: { verdict: "failed", reason } };
    }
    if (cases.every(({ name }) => known.get(name) !== undefined)) return {};
    return { results: { verdict: "not checked", reason: "the cases of conform did not finish" } };
  },

  after(row, { finding }) {
    if (finding === undefined || hasOwnErrors(row)) return row;
    const { results, durability } = finding;
    const checks = { ...row.checks };
    // An example from the run itself says more than a case does.
    if (results && checks.results?.verdict !== "failed") checks.results = results;
    if (durability) checks.durability = selectWorse(checks.durability ?? durability, durability);
    return { ...row, checks };
  },
};
