// The dependencies that a benchmark gets from its caller: the command line, the library or a test.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import type { LiveState } from "../measure/record/watch.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import type { WarningSink } from "../system/usage.ts";
import type { Emit } from "./events.ts";
import type { ExecuteTrial, LoadSource } from "./execute-trial.ts";
import type { Interleaver } from "./interleaver.ts";

/** A trial that has started, with the rows that it has yielded so far. */
export interface MeasuredTrial {
  readonly trial: PlannedTrial;
  readonly source?: LoadSource | undefined;
  readonly rows: readonly Row[];
}

/** The part of the context that is needed to execute a trial (a sequence of runs on one store). */
export interface HostContext extends WarningSink {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Replaces the executor in tests. */
  readonly executeTrial?: ExecuteTrial | undefined;
  /** Present only in a version that `gate ab` has started. */
  readonly interleaver?: Interleaver | undefined;
  /** Set if extra trials follow the measurement, which may repeat some of its trials. */
  readonly onTrial?: ((measured: MeasuredTrial) => void) | undefined;
}

export interface BenchContext extends Omit<HostContext, "warn" | "onTrial"> {
  /** Ends the benchmark early, with a partial result. */
  readonly signal: AbortSignal;
  readonly emit: Emit;
  /** Called about once a second with the metrics of the running store. */
  readonly onState?: ((state: LiveState) => void) | undefined;
  /** The arguments of a command that repeats the benchmark, which the result records. */
  readonly argv: readonly string[];
  /** The directory for the journal and the report. If it is not set, neither is written. */
  readonly out?: string | undefined;
  /** The earlier result that this benchmark reproduces. */
  readonly earlier?: Result | undefined;
  /** Called when a build of drivers has ended or was stopped. It may throw to end the benchmark. */
  readonly onBuildEnd?: () => void;
  /** Obtains permission to create cgroups, or rejects. A dry run only asks whether it could. */
  readonly allowMemoryLimits: (isDryRun: boolean) => Promise<void>;
}
