// A trial takes its data from a new store, from one that earlier trials have aged (aged-store.ts),
// or from the user's (methods/ycsb/trials.ts).

import type { Row } from "../../../reports/model/result.ts";
import type { PlannedTrial } from "../../plan/planned-run.ts";
import { createEmptyRow } from "../../targets/empty-row.ts";
import type { Executor } from "../executor.ts";
import type { RunObserver } from "../run-observer.ts";

export interface TrialStore {
  /** Executes the trial on this store, and yields one row for each run. */
  execute(trial: PlannedTrial, observer: RunObserver, execute: Executor): AsyncIterable<Row>;
}

export const FRESH_STORE: TrialStore = { execute: executeOnFreshStore };

/** Some databases refuse scans only when asked. The rest of a sequence then gets a new store. */
async function* executeOnFreshStore(
  trial: PlannedTrial,
  observer: RunObserver,
  execute: Executor,
): AsyncGenerator<Row, void, undefined> {
  let count = 0;
  try {
    for await (const row of execute(trial, observer)) {
      count++;
      yield row;
    }
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    const [run, ...runs] = trial.runs.slice(count);
    if (code !== "STORE_UNSUPPORTED" || run?.sequence === undefined) throw error;
    observer.progress.reportSkipped(`skipping ${run.engine} ${run.workload.name}: ${message}`);
    yield { ...createEmptyRow(run), skipped: message };
    if (runs.length > 0) yield* executeOnFreshStore({ runs }, observer, execute);
  }
}
