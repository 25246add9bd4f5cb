// A trial takes its data from a new store, from one that earlier trials have aged (aged-store.ts),
// or from the user's (addons/ycsb/).

import type { PlannedTrial } from "../../plan/planned-run.ts";
import { createEmptyRow } from "../../targets/empty-row.ts";
import type { Executor } from "../executor.ts";
import type { RunObserver } from "../run-observer.ts";

export interface TrialStore {
  /** Makes the checks that precede the trial. It is absent if `execute` begins with them. */
  readonly prepare?: (trial: PlannedTrial, observer: RunObserver, by: Executor) => Promise<void>;
  /** Executes the trial on this store, and yields what the executor does. */
  execute(trial: PlannedTrial, observer: RunObserver, by: Executor): ReturnType<Executor>;
}

export const FRESH_STORE: TrialStore = {
  prepare: (trial, observer, by) => by.prepare(trial, observer),
  execute: executeOnFreshStore,
};

/** Some databases refuse scans only when asked. The rest of a sequence then gets a new store. */
async function* executeOnFreshStore(
  trial: PlannedTrial,
  observer: RunObserver,
  execute: Executor,
): ReturnType<Executor> {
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
