// The worker's side of the hook through which `gate ab` pauses a measurement
// (methods/gate/slices/). The load loops know only the pausable timer.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Row } from "../../reports/model/result.ts";
import type { SliceGrant } from "../system/gate-link.ts";
import type { RunOptions } from "./phase.ts";
import type { Settle } from "./result.ts";
import type { MeasuredOutcome } from "./shared-workload.ts";
import type { Timer } from "./time/timer.ts";

/** The response of a worker. Without `done`, its run is paused. */
export interface Step extends SliceGrant {
  /** It has no row if the trial has ended. */
  readonly done?: { readonly row?: Row };
}

export interface Pacer {
  /** The clock and the timer of the measurement, which stand still during a pause. */
  readonly time: Clock & Timer;
  /** Also charges the store for the syncs between its slices. */
  readonly settle: Settle;
  /** Runs the measured part of a run in slices. A `length` that has no limit is infinite. */
  readonly interleave: (
    measure: (onStart: RunOptions["onStart"]) => Promise<MeasuredOutcome>,
    part: {
      readonly length: { readonly ns: number; readonly operations: number };
      readonly isWriting: boolean;
    },
  ) => Promise<{ readonly outcome: MeasuredOutcome } & Pick<Row, "slices">>;
  /** Lets the run continue until it is done or paused. */
  resume(run: Promise<Step>, grant: SliceGrant): Promise<Step>;
}

/** @param dir the folder of the measured store */
export type StartPacer = (dir: string, settle: Settle) => Promise<Pacer>;
