// The worker thread for simulated (virtual-time) runs, and for `computed` runs, which calculate a
// metric of an algorithm without any store. It keeps one core busy and has no access to real clocks
// or timers.

import assert from "node:assert";
import { StrayCallError } from "../../../cluster/simulation/world/guard.ts";
import type { Row } from "../../../reports/model/result.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import { locateStepError } from "../../measure/steps/step-error.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { loadTraceReaders, pinTrace } from "../../system/input/run-trace.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { getTarget } from "../../targets.ts";
import { executeOnTarget } from "../execute-run.ts";
import { createForwardingObserver, type RunNote } from "./trial-messages.ts";
import { serveTasks } from "./work-thread.ts";

export interface VirtualRun {
  readonly run: PlannedRun;
  /** Whether to send the history of all requests and responses to the caller. */
  readonly keepsHistory: boolean;
  /** The file to read for the run's trace, which is a copy if that is a pipe. */
  readonly traceFile?: string | undefined;
}

serveTasks<VirtualRun, RunNote, Row>(async (task, { signal, notify }) => {
  const { run, keepsHistory, traceFile } = task;
  const described = getTarget(run.target);
  const observer = { ...createForwardingObserver(notify, keepsHistory), signal };
  if (described.place === "nowhere") return described.compute(run, observer.progress);
  assert(described.place === "simulator", `target ${run.target} needs a real clock`);
  await loadWorkloadFiles([run.workload.name]);
  await loadTraceReaders([run.workload]);
  using _trace = pinTrace(run.workload.trace, run.workload.draw, traceFile);
  const target = await described.open(run);
  return await executeOnTarget(target, run, observer).catch((error: unknown) => {
    const isFromStep = error instanceof StrayCallError && hasWorkloadFile(run);
    throw isFromStep ? createStrayStepError(error, run.workload.name) : error;
  });
});

/** The error's own advice is meant for the code of nodes. */
function createStrayStepError(error: StrayCallError, file: string): WorkloadError {
  const position = locateStepError(error, file);
  const problem = `${error.functionName} was called in virtual time (${position})`;
  const fix = "a reproducible step must use the context's `random`, and no clock, timer or file";
  return new WorkloadError("WORKLOAD_STEP", `${problem}; ${fix}`);
}
