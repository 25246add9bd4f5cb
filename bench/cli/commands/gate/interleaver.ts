// Makes a version that `gate ab` has started ask the gate before each slice of its trials.

import type { Step } from "../../../measure/pacer.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { Interleaver } from "../../../run/interleaver.ts";
import type { GateLink } from "../../../system/gate-link.ts";
import { isEmbedded } from "../../../targets.ts";

export function createInterleaver(gate: GateLink): Interleaver {
  return {
    workerEntry: new URL("./sliced-trial-entry.ts", import.meta.url),
    // A pause between the phases of ageing would give an engine's timers time to return space.
    canPause: ({ runs, isAgeing, isUnmeasured }) => {
      return !isAgeing && !isUnmeasured && runs.every(canPauseRun);
    },
    async runUntimed(work) {
      await gate.runSlice(true, () => work().then(() => ({})));
    },
    async runInSlices(resume) {
      let step: Step = {};
      // The first slice ends when the measured part begins.
      for (let slice = 0; step.done === undefined; slice++) {
        step = await gate.runSlice(slice === 0, (core) => resume({ core }));
      }
      return step;
    },
  };
}

/**
 * A fixed rate has a schedule, and several load generators cannot be paused together. If operations
 * wait for the device or for compactions, a pause would let those catch up for free.
 */
function canPauseRun(run: PlannedRun): boolean {
  const { target, offer, cores, durability, cold, memoryBytes, waitForCompactions } = run;
  const isBuffered = durability === "memory" || durability === "os";
  const waits = !isBuffered || cold || memoryBytes !== undefined || waitForCompactions;
  return isEmbedded(target) && offer.kind === "closed" && cores === undefined && !waits;
}
