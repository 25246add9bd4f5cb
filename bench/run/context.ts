// The dependencies that a benchmark gets from its caller: the command line, the library or a test.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Result } from "../../reports/model/result.ts";
import type { Timer } from "../measure/timer.ts";
import type { LiveState } from "../measure/watch.ts";
import type { WarningSink } from "../system/usage.ts";
import type { Emit } from "./events.ts";
import type { ExecuteTrial } from "./execute-trial.ts";

/** The part of the context that is needed to execute a trial (a sequence of runs on one store). */
export interface HostContext extends WarningSink {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Replaces the executor in tests. */
  readonly executeTrial?: ExecuteTrial | undefined;
}

export interface BenchContext extends Omit<HostContext, "warn"> {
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
  /** Obtains permission to create cgroups, or rejects. */
  readonly allowMemoryLimits: () => Promise<void>;
}
