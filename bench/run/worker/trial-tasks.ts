// The worker process that executes a trial. Each request executes one run.

import assert from "node:assert";
import fs from "node:fs";
import v8 from "node:v8";
import { systemClock } from "../../../engines/storage/machine.ts";
import type { StartPacer, Step } from "../../measure/pacer.ts";
import { Watch } from "../../measure/record/watch.ts";
import { describeStepError } from "../../measure/steps/step-error.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { DataDir } from "../../system/data-dir.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { adoptOrphans, listDescendants, signalAll } from "../../system/process/process-tree.ts";
import {
  describeUncaughtErrors,
  readTask,
  sendNote,
  serveRequests,
} from "../../system/worker/serve.ts";
import { openTimed } from "../../targets/run-target.ts";
import { getRealTimeTarget, isEmbedded } from "../../targets.ts";
import { executeRealTimeTrial } from "../execute-run.ts";
import type { CrashVerdict, LastWrites } from "../run-observer.ts";
import { withSettling } from "../stores/settle.ts";
import { compareRecords } from "../verify/crash-check.ts";
import { createForwardingObserver, type TrialRequests, type TrialTask } from "./trial-messages.ts";

export async function serveTrial(startPacer?: StartPacer): Promise<void> {
  const task = readTask<TrialTask>();
  const { start: trial, dataParent, tls, allowsCommands = false } = task;
  const interrupt = new AbortController();
  const isEngine = isEmbedded(trial.runs[0]!);
  if (isEngine) adoptOrphans();
  const dir = trial.kept?.dir ?? dataParent;
  const forwarder = { ...createForwardingObserver(sendNote), signal: interrupt.signal };
  const settling = withSettling(forwarder, dir, trial.runs[0]!.isAged === true);
  const pacer = await startPacer?.(dir, settling.settle);
  const observer = {
    // The background work of a cluster or a database server cannot be observed from here.
    ...(isEngine ? settling : forwarder),
    ...(pacer && { settle: pacer.settle, interleave: pacer.interleave }),
    ...createEndings(task, isEngine),
  };
  const credentials =
    tls === undefined
      ? undefined
      : (await import("../../targets/credentials.ts")).readClientCredentials({ tls });
  const time = { clock: pacer?.time ?? systemClock, timer: pacer?.time ?? systemTimer };
  const environment = { ...time, dataParent, tls, credentials, allowsCommands };
  const rows = executeRealTimeTrial(trial, observer, environment);
  const workloadFile = trial.runs.find(hasWorkloadFile)?.workload.name;
  if (workloadFile !== undefined) {
    describeUncaughtErrors((error) => describeStepError(error, workloadFile));
  }
  let next: Promise<Step> | undefined;

  serveRequests<TrialRequests>(
    {
      next: async (grant) => {
        next ??= rows.next().then(({ value }) => ({ done: value ? { row: value } : {} }));
        const step = await (pacer?.resume(next, grant) ?? next);
        if (step.done !== undefined) next = undefined;
        return step;
      },
      reopen: async (writes) => {
        const run = writes.verdicts.at(-1)!.run;
        const target = await getRealTimeTarget(run.target).open({
          ...environment,
          run,
          kept: { dir: writes.dir!, changes: writes.activity },
          dataDir: new DataDir(dataParent),
          watch: new Watch(time.clock),
          warn: () => {},
        });
        const { store, openMs: recoveryMs } = await openTimed(target, run.durability);
        return { check: await compareRecords(store, writes.records, target), recoveryMs };
      },
    },
    () => interrupt.abort(),
    isEngine ? listDescendants : undefined,
  );
}

/** Returns the parts of an observer with which a trial ends its own process. */
function createEndings({ crashFile, ending }: TrialTask, hasHelpers: boolean) {
  function kill(): never {
    signalAll([...(hasHelpers ? listDescendants() : []), process.pid], "SIGKILL");
    assert.fail("the process has survived SIGKILL");
  }
  if (crashFile === undefined) return { kill };
  return {
    kill,
    ending,
    onCrashCheck: (verdicts: readonly CrashVerdict[]) => sendNote({ kind: "crash", verdicts }),
    // These calls are synchronous, so no timer of the engine can save its writes in between.
    crash(writes: LastWrites): never {
      fs.writeFileSync(crashFile, v8.serialize(writes));
      kill();
    },
  };
}
