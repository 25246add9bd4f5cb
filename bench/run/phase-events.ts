// Converts the progress of runs to events.

import type { RunProgress } from "../measure/progress.ts";
import type { Emit } from "./events.ts";

/** Phases are numbered per process, so that events of concurrent runs never share a number. */
let phases = 0;

/**
 * Returns a progress listener that emits the events of one sequence of phases, such as a trial's.
 */
export function emitPhases(emit: Emit): RunProgress {
  let phase: number | undefined;
  const end: RunProgress["end"] = (row) => {
    if (phase !== undefined) emit({ type: "phase-end", phase, ...(row && { row }) });
    phase = undefined;
  };
  return {
    begin(label, isMeasured) {
      end(undefined);
      phase = ++phases;
      emit({ type: "phase-start", phase, label, isMeasured });
    },
    update(progress) {
      if (phase !== undefined) emit({ type: "phase-progress", phase, progress });
    },
    end,
    reportSkipped: (message) => emit({ type: "info", message }),
  };
}
