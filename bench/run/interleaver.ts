// The runner's side of the hook through which `gate ab` pauses the trials of two versions in turn.
// Without it, a trial runs from its start to its end on the real clock.

import type { Step } from "../measure/pacer.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import type { SliceGrant } from "../system/gate-link.ts";

export interface Interleaver {
  /** The entry point of a worker process that has a pacer (measure/pacer.ts). */
  readonly workerEntry: URL;
  canPause(trial: PlannedTrial): boolean;
  /** Does work that is not timed, at the same time as the other version. */
  runUntimed(work: () => Promise<void>): Promise<void>;
  /** Lets a worker continue, slice by slice, until its run is done. */
  runInSlices(resume: (grant: SliceGrant) => Promise<Step>): Promise<Step>;
}
