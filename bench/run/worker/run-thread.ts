// The worker thread for simulated (virtual-time) and computed runs. It keeps one core busy and has
// no access to real clocks or timers.

import type { Row } from "../../../reports/model/result.ts";
import { executeComputed } from "../../computed/execute-computed.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { modelOf } from "../../spec/latency-model.ts";
import { virtualTarget } from "../../targets/virtual-target.ts";
import { executeOn } from "../execute-run.ts";
import { type RunNote, tellingObserver } from "./trial-messages.ts";
import { serveTasks } from "./work-thread.ts";

export interface VirtualRun {
  readonly run: PlannedRun;
  readonly keepsHistory: boolean;
}

serveTasks<VirtualRun, RunNote, Row>(async ({ run, keepsHistory }, { signal, tell }) => {
  if (run.computed !== undefined) return executeComputed(run, tellingObserver(tell));
  const target = await virtualTarget(run, modelOf(run.cluster!.latency));
  return executeOn(target, run, { ...tellingObserver(tell, keepsHistory), signal });
});
