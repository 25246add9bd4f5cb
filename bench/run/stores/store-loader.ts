// Loads the stores of one engine in a process of its own, so that a trial has neither the garbage
// nor the memory peak of a load. The process stays for further loads, which its compiled code makes
// several times as fast.

import type { Row } from "../../../reports/model/result.ts";
import { SILENT_PROGRESS } from "../../measure/progress.ts";
import { InvalidRowError } from "../../measure/result.ts";
import type { KeptFolder, PlannedRun, RecordChanges } from "../../plan/planned-run.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import type { ExecuteSteps } from "../executor.ts";
import type { RunObserver } from "../run-observer.ts";

const LOADS_MAX = 16;

export class StoreLoader {
  readonly #execute: ExecuteSteps;
  #process: { readonly rows: ReturnType<ExecuteSteps>; readonly stop: AbortController } | undefined;
  #loadsLeft = 0;
  #observer: RunObserver | undefined;
  #changes: RecordChanges | undefined;

  constructor(execute: ExecuteSteps) {
    this.#execute = execute;
  }

  /**
   * Replaces the store in the folder, and resolves to what `run` has then changed in it. All calls
   * must have the same run and folder. Rejects as a trial does.
   */
  async load(run: PlannedRun, kept: KeptFolder, observer: RunObserver): Promise<RecordChanges> {
    this.#observer = observer;
    const { rows, stop } = this.#process ?? this.#start(run, kept);
    const abort = () => stop.abort();
    observer.signal.addEventListener("abort", abort);
    let row: Row | undefined;
    try {
      observer.signal.throwIfAborted();
      row = (await rows.next()).value ?? undefined;
      observer.signal.throwIfAborted();
      if (row!.invalid) throw new InvalidRowError(row!);
      return this.#changes!;
    } finally {
      observer.signal.removeEventListener("abort", abort);
      if (--this.#loadsLeft === 0 || row === undefined) await this.close();
    }
  }

  async close(): Promise<void> {
    const rows = this.#process?.rows;
    this.#process = undefined;
    await rows?.return();
  }

  #start(run: PlannedRun, kept: KeptFolder) {
    // A waiting process would count towards a memory limit, and a module may keep state.
    this.#loadsLeft = run.memoryBytes !== undefined || hasWorkloadFile(run) ? 1 : LOADS_MAX;
    const runs = Array.from({ length: this.#loadsLeft }, () => run);
    const stop = new AbortController();
    const rows = this.#execute(
      { runs, kept, loadsEachRun: true, isUnmeasured: true },
      {
        signal: stop.signal,
        progress: {
          ...SILENT_PROGRESS,
          update: (state) => this.#observer!.progress.update(state),
          reportSkipped: (line) => this.#observer!.progress.reportSkipped(line),
        },
        onOutput: (stream, text) => this.#observer!.onOutput?.(stream, text),
        onStoreActivity: ({ inserted, deleted }) => {
          this.#changes = { inserted, deleted };
        },
      },
    );
    this.#process = { rows, stop };
    return this.#process;
  }
}
