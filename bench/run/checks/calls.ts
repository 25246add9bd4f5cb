// Checks that a user's engine keeps the contract in the calls that a workload makes.
//
// A store can be fast because it leaves out work that no result of a benchmark shows, such as the
// copy of a value that the caller is to own. The cases of `ringbench conform` do show that, and
// each declares the calls that it is about. The check consists of the quick ones for a workload.

import type { Row } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { type CallUsage, isRelevant } from "./call-usage.ts";
import { type CaseResult, getWriteGrouping, listCases, runCases } from "./case-runs.ts";

/** The cases take about a second, unless the engine is slower than some 10,000 calls a second. */
const TIMEOUT_MS = 30_000;
/** Larger values would make the cases slow. */
const VALUE_BYTES_MAX = 2 * 2 ** 20;

export class CallChecks {
  /** The results for an engine with its options, by the name of the case. */
  readonly #results = new Map<string, Map<string, CaseResult | undefined>>();
  readonly #dataParent: string;

  /** @param dataParent the parent of the temporary folders */
  constructor(dataParent: string) {
    this.#dataParent = dataParent;
  }

  /** Runs each case only once. Resolves to undefined if all of them pass. */
  async check(run: PlannedRun, usage: CallUsage, signal: AbortSignal): Promise<Row["checks"]> {
    const valueBytes = Math.max(1, Math.min(usage.sizes.valueBytes, VALUE_BYTES_MAX));
    const measured = { durability: run.durability, valueBytes };
    const asMeasured = { measured, writeGrouping: getWriteGrouping(run) };
    const key = JSON.stringify([run.engine, run.engineSettings, asMeasured]);
    const known = this.#results.get(key) ?? new Map<string, CaseResult | undefined>();
    this.#results.set(key, known);
    const cases = (await listCases()).filter((testCase) => isRelevant(testCase, usage));
    const due = cases.filter(({ name }) => !known.has(name));
    const options = { dataParent: this.#dataParent, timeoutMs: TIMEOUT_MS, signal, asMeasured };
    const results = await runCases(run, due, options);
    if (signal.aborted) return undefined;
    for (const [i, { name }] of due.entries()) known.set(name, results[i]);
    for (const { name, rule } of cases) {
      const result = known.get(name);
      if (result?.outcome !== "failed") continue;
      const reason = `it fails the case "${name}" of conform: ${result.message}`;
      return { [rule === "R6" ? "durability" : "results"]: { verdict: "failed", reason } };
    }
    if (cases.every(({ name }) => known.get(name) !== undefined)) return undefined;
    return { results: { verdict: "not checked", reason: "the cases of conform did not finish" } };
  }
}
