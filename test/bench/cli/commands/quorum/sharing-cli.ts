// Sweeps that differ only in their requirements or their output simulate many of the same runs.

import { awaitSingleRow } from "../../../../../bench/run/execute-run.ts";
import { type ExecuteTrial, executeTrial } from "../../../../../bench/run/execute-trial.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { type CliOutcome, cliWith } from "../../run-cli.ts";

/**
 * Returns a function like `cli` that simulates each distinct run only once, since a simulation
 * always yields the same row. A repeated run reports no progress, and does not read its files.
 */
export function createSharingCli(): (...argv: string[]) => Promise<CliOutcome> {
  const rows = new Map<string, Row>();
  const execute: ExecuteTrial = async function* (trial, observer, host) {
    if (trial.runs[0]!.target !== "sim") return yield* executeTrial(trial, observer, host);
    for (const run of trial.runs) {
      const key = JSON.stringify({ ...run, index: 0 });
      if (!rows.has(key))
        rows.set(key, await awaitSingleRow(executeTrial({ runs: [run] }, observer, host)));
      yield structuredClone(rows.get(key)!);
    }
  };
  return (...argv) => cliWith({ executeTrial: execute }, ...argv);
}
