// A store that outlives its trials. Another process loads it, each trial ends with `kill -9`, and
// the next one reopens it.

import { SILENT_PROGRESS } from "../../measure/progress.ts";
import { InvalidRowError } from "../../measure/result.ts";
import type {
  KeptFolder,
  PlannedRun,
  PlannedTrial,
  RecordChanges,
} from "../../plan/planned-run.ts";
import type { Executor } from "../executor.ts";
import type { RunObserver, StoreActivity } from "../run-observer.ts";
import { StoreLoader } from "./store-loader.ts";
import type { TrialStore } from "./trial-store.ts";

export class AgedStore implements TrialStore {
  /** The records that runs have inserted and deleted; undefined until the store is loaded. */
  changes: RecordChanges | undefined;
  readonly #folder: Omit<KeptFolder, "changes">;
  readonly #execute: Executor;
  readonly #planBriefRun: () => Promise<PlannedRun>;
  readonly #loader: StoreLoader;
  #activity: StoreActivity | undefined;
  /** Whether the crash check has opened the store since its last trial. */
  #isRecovered = false;

  /** @param planBriefRun plans the run of a process that only has to load or to open the store */
  constructor(
    { changes, ...folder }: KeptFolder,
    execute: Executor,
    planBriefRun: () => Promise<PlannedRun>,
  ) {
    this.changes = changes;
    this.#folder = folder;
    this.#execute = execute;
    this.#planBriefRun = planBriefRun;
    this.#loader = new StoreLoader(execute);
  }

  get kept(): KeptFolder {
    const { changes } = this;
    return { ...this.#folder, ...(changes && { changes }) };
  }

  /** Replaces the store with a newly loaded one. */
  async load(observer: RunObserver): Promise<void> {
    const run = await this.#planBriefRun();
    this.changes = undefined;
    this.changes = await this.#loader.load(run, this.kept, observer);
  }

  /** Ends the process that waits for further loads. */
  closeLoader(): Promise<void> {
    return this.#loader.close();
  }

  prepare(trial: PlannedTrial, observer: RunObserver): Promise<void> {
    return this.#execute.prepare({ ...trial, kept: this.kept }, observer);
  }

  async *execute(trial: PlannedTrial, observer: RunObserver): ReturnType<Executor> {
    const onStoreActivity = (activity: StoreActivity) => {
      this.#activity = activity;
      this.changes = { inserted: activity.inserted, deleted: activity.deleted };
    };
    yield* this.#execute({ ...trial, kept: this.kept }, { ...observer, onStoreActivity });
  }

  /**
   * Resolves to the milliseconds that a new process takes to open the store after a kill, if they
   * were measured. Call it after a trial.
   *
   * @param reopening `skip` and `extra` are for a new store. It was closed before the trial, and
   *        lacked the logs and dead records that writes leave, so only an extra process can
   *        time it.
   */
  async measureReopen(
    reopening: "by-trial" | "extra" | "skip",
    observer: RunObserver,
  ): Promise<number | undefined> {
    const { openMs, recoveryMs } = this.#activity!;
    // The crash check has opened the store, and so has left the next process less to recover.
    const wasRecovered = this.#isRecovered;
    this.#isRecovered = recoveryMs !== undefined;
    if (this.#isRecovered) return recoveryMs;
    if (reopening === "extra") return this.#timeReopen(observer);
    return reopening === "skip" || wasRecovered ? undefined : openMs;
  }

  async #timeReopen(observer: RunObserver): Promise<number> {
    const trial = { runs: [await this.#planBriefRun()] };
    for await (const row of this.execute(trial, { ...observer, progress: SILENT_PROGRESS })) {
      if (row.invalid) throw new InvalidRowError(row);
    }
    return this.#activity!.openMs;
  }
}
