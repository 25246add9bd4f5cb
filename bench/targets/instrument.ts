// What an add-on may attach to a trial whose rows are not measurements, such as a profiler.

import type { ChildProcess } from "node:child_process";
import type { RequestTracer } from "../../cluster/runtime.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Watch } from "../measure/record/watch.ts";
import type { MeasuredOutcome } from "../measure/shared-workload.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { PlannedRun } from "../plan/planned-run.ts";

export interface InstrumentProvider {
  createInstrument(firstRun: PlannedRun, options: InstrumentOptions): Instrument;
}

export interface InstrumentOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Receives what was found in a run, before its row is yielded. */
  readonly onFindings: ((findings: unknown) => void) | undefined;
}

/** Is created in the process of the trial, before any code of the store runs. */
export interface Instrument extends Disposable {
  /** Called before a cluster starts in this process. */
  traceLocalNodes(): RequestTracer;
  /** Called before a cluster of processes starts. */
  observeNodeProcesses(): NodeProcessHooks;
  /** Runs the warm-up and then the measured part, whose outcome it returns. */
  observeRun(run: PlannedRun, steps: RunSteps): Promise<MeasuredOutcome>;
}

export interface NodeProcessHooks {
  mapCommand(command: readonly string[]): string[];
  /** Called for each process that has begun to serve requests. */
  addNode(id: string, child: ChildProcess): void;
  setPaused(id: string, isPaused: boolean): void;
}

export interface RunSteps {
  readonly store: MeasuredStore;
  readonly watch: Watch;
  /** Runs the timed warm-up. It is a phase of its own, which must not pass for the measurement. */
  warmUp(): Promise<void>;
  measure(): Promise<MeasuredOutcome>;
}
