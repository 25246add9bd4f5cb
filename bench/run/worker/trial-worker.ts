// The worker processes of one trial. There is only one, unless the trial has the crash check
// (crash-check.ts): then a worker kills itself when it is done with a store, a second one reads the
// store back, and a third takes the remaining runs.

import fs from "node:fs";
import v8 from "node:v8";
import { isDriverEngine } from "../../../engines/registry.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { onAbort } from "../../system/on-abort.ts";
import type { MemoryGroup } from "../../system/process/memory-group.ts";
import { WorkerProcess } from "../../system/worker/worker-process.ts";
import { isEmbedded } from "../../targets.ts";
import type { LastWrites, RunObserver } from "../run-observer.ts";
import { combineVerdicts } from "../verify/crash-check.ts";
import type { RunNote, TrialRequests, TrialTask } from "./trial-messages.ts";

const CHILD_ENTRY = new URL("./trial-entry.ts", import.meta.url);

/** A call of a driver that blocks the worker's own thread keeps it from seeing an interrupt. */
const INTERRUPT_GRACE_NS = 5e9;

type Next = TrialRequests["next"];

export class TrialWorker {
  readonly #task: TrialTask;
  readonly #observer: RunObserver;
  readonly #group: MemoryGroup | undefined;
  readonly #slicedEntry: URL | undefined;
  #process: WorkerProcess<TrialRequests>;
  #rowCount = 0;
  #isKilled = false;
  #cancelKill: (() => void) | undefined;

  /** @param slicedEntry the entry point of a worker that pauses, and is then suspended */
  constructor(task: TrialTask, observer: RunObserver, group?: MemoryGroup, slicedEntry?: URL) {
    this.#slicedEntry = slicedEntry;
    this.#task = task;
    this.#observer = observer;
    this.#group = group;
    this.#process = this.#start();
  }

  /** Executes the next run, or a slice of it. Rejects as `WorkerProcess.request` does. */
  async next(ask: Next["ask"], onNote: (note: RunNote) => void): Promise<Next["answer"]> {
    try {
      const answer = await this.#process.request("next", ask, (note) => onNote(note as RunNote));
      if (answer.done?.row !== undefined) this.#rowCount++;
      return answer;
    } catch (error) {
      const { crashFile, start } = this.#task;
      if (this.#isKilled || crashFile === undefined || !fs.existsSync(crashFile)) throw error;
      const writes: LastWrites = v8.deserialize(fs.readFileSync(crashFile));
      fs.rmSync(crashFile);
      await this.#readBack(writes);
      if (this.#isKilled) throw error;
      if (this.#rowCount === start.runs.length || this.#observer.signal.aborted)
        return { done: {} };
      fs.rmSync(writes.dir!, { recursive: true, force: true });
      this.#process = this.#start();
      return this.next(ask, onNote);
    }
  }

  interrupt(): void {
    this.#process.interrupt();
    const { target, engine } = this.#task.start.runs[0]!;
    if (!isEmbedded(target) || !isDriverEngine(engine)) return;
    this.#cancelKill ??= systemTimer.after(INTERRUPT_GRACE_NS, () => void this.kill());
  }

  kill(): Promise<void> {
    this.#isKilled = true;
    this.#cancelKill?.();
    return this.#process.kill();
  }

  #start(): WorkerProcess<TrialRequests> {
    const { runs, rehearsal = [], ...rest } = this.#task.start;
    const remaining = runs.slice(this.#rowCount);
    const isAhead = (name: string) => remaining.some(({ workload }) => workload.name === name);
    const start = {
      ...rest,
      runs: remaining.length > 0 ? remaining : runs,
      rehearsal: rehearsal.filter(({ workload }) => isAhead(workload.name)),
    };
    const hasHelpers = isEmbedded(runs[0]!);
    const suspends = this.#slicedEntry !== undefined;
    const options = { group: this.#group, onOutput: this.#observer.onOutput, hasHelpers, suspends };
    return new WorkerProcess(this.#slicedEntry ?? CHILD_ENTRY, { ...this.#task, start }, options);
  }

  async #readBack(writes: LastWrites): Promise<void> {
    const { signal, onCrashCheck, onStoreActivity } = this.#observer;
    const reader = this.#start();
    this.#process = reader;
    const stop = () => void reader.kill();
    using _listener = onAbort(signal, stop);
    let check: RowCheck;
    try {
      const { recoveryMs, check: found } = await reader.request("reopen", writes);
      check = found;
      onStoreActivity?.({ ...writes.activity, recoveryMs });
    } catch (error) {
      const reason = `the store could not be read after a kill: ${(error as Error).message}`;
      check = { verdict: "failed", reason };
    } finally {
      await reader.kill();
    }
    if (!signal.aborted && !this.#isKilled) onCrashCheck!(combineVerdicts(writes, check));
  }
}
