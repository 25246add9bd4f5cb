// Charges an engine with what its process does between calls, such as the work of its timers.
//
// The load generator shares that process, so it sees such work only as its own lateness. A control
// run tells them apart: `null` gets the same load in a process of its own, and its lateness is all
// that the generator and the machine can be blamed for.

import { isGeneratorLate } from "../../../reports/analysis/metrics/late-generator.ts";
import type { Row } from "../../../reports/model/result.ts";
import { isLatenessSignificant } from "../../measure/loops/lateness.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { isEmbedded } from "../../targets.ts";
import { type Check, type RowContext, toControlRun } from "./check.ts";

/** A constant load shows the generator's lateness within this time. */
const CONTROL_SECONDS_MAX = 2;

export const GENERATOR_CONTROL: Check = { after: chargeOwnDelays };

/** Returns the row with the lateness of a control as the generator's, if the generator was late. */
async function chargeOwnDelays(row: Row, { run, trial, runAside }: RowContext<unknown>) {
  const hasControl = isEmbedded(run) && run.engine !== "null" && !row.partial;
  if (row.loop.kind !== "open" || !hasControl || !isGeneratorLate(row)) return row;
  const rehearsal = (trial.rehearsal ?? []).map(planControl);
  const control = await runAside({ runs: [planControl(run)], rehearsal }).catch(() => undefined);
  if (control?.loop.kind !== "open" || control.partial) return row;
  const { latenessNs, invalid } = control.loop;
  // A rate beyond the generator stays invalid.
  if (latenessNs === undefined || invalid) return row;
  const { generatorLatenessNs: _, invalidReason: __, ...loop } = row.loop;
  const least = latenessNs.p99 < loop.latenessNs!.p99 ? latenessNs : loop.latenessNs!;
  const isUncertain = isLatenessSignificant(least.p99, row.latencyNs!.p99);
  const uncertainty = isUncertain && { generatorLatenessNs: least };
  return { ...row, loop: { ...loop, ...uncertainty, invalid: false } };
}

function planControl(run: PlannedRun): PlannedRun {
  const { offer, workload } = run;
  const isConstant = offer.kind === "open" && !offer.change && offer.speed === undefined;
  const seconds = Math.min(workload.seconds ?? CONTROL_SECONDS_MAX, CONTROL_SECONDS_MAX);
  return { ...toControlRun(run), workload: isConstant ? { ...workload, seconds } : workload };
}
