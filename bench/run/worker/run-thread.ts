// The worker thread for simulated (virtual-time) runs, and for `computed` runs, which calculate a
// metric of an algorithm without any store. It keeps one core busy and has no access to real clocks
// or timers.

import type { Row } from "../../../reports/model/result.ts";
import { executeComputed } from "../../computed/execute-computed.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { loadWorkloadFiles } from "../../system/workload-file.ts";
import { createVirtualTarget } from "../../targets/virtual-target.ts";
import { executeOnTarget } from "../execute-run.ts";
import { createForwardingObserver, type RunNote } from "./trial-messages.ts";
import { serveTasks } from "./work-thread.ts";

export interface VirtualRun {
  readonly run: PlannedRun;
  /** Whether to send the history of all requests and responses to the caller. */
  readonly keepsHistory: boolean;
}

serveTasks<VirtualRun, RunNote, Row>(async ({ run, keepsHistory }, { signal, notify }) => {
  if (run.computed !== undefined) return executeComputed(run, createForwardingObserver(notify));
  await loadWorkloadFiles([run.workload.name]);
  const target = await createVirtualTarget(run, loadLatencyModel(run.cluster!.latency));
  return executeOnTarget(target, run, {
    ...createForwardingObserver(notify, keepsHistory),
    signal,
  });
});
