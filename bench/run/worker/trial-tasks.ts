// The worker process that executes a trial. Each request executes one run, or one time
// slice of a run. `isAlone` means that no other trial is waiting, and `settle` waits for the
// engine's background work.

import assert from "node:assert";
import fs from "node:fs";
import v8 from "node:v8";
import type { Row } from "../../../reports/model/result.ts";
import { Watch } from "../../measure/record/watch.ts";
import { describeStepError } from "../../measure/steps/step-error.ts";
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
import { executeRealTimeTrial, TARGETS } from "../execute-run.ts";
import type { CrashVerdict, LastWrites } from "../run-observer.ts";
import { findCore, moveToCore } from "../slices/same-core.ts";
import { Slicer } from "../slices/slicer.ts";
import { compareRecords } from "../verify/crash-check.ts";
import {
  createForwardingObserver,
  isEngineLike,
  type TrialRequests,
  type TrialTask,
} from "./trial-messages.ts";

const task = readTask<TrialTask>();
const { start: trial, dataParent, tls, allowsCommands = false, crashFile, ending } = task;
const interrupt = new AbortController();
const { signal } = interrupt;
const slicer = new Slicer(trial.kept?.dir ?? dataParent, signal, trial.runs[0]);
const { time, settle } = slicer;
const isEngine = trial.runs[0]!.target === "engine";
if (isEngine) adoptOrphans();
await slicer.rehearse();
const forwarder = createForwardingObserver(sendNote);
function kill(): never {
  signalAll([...(isEngine ? listDescendants() : []), process.pid], "SIGKILL");
  assert.fail("the process has survived SIGKILL");
}
const observer = {
  ...forwarder,
  signal,
  kill,
  progress: slicer.wrapProgress(forwarder.progress),
  // A database server's background work cannot be observed from here, so do not wait for it.
  ...(isEngineLike(trial) && trial.runs[0]!.store === undefined && { settle, slices: slicer }),
  ...(crashFile !== undefined && {
    ending,
    onCrashCheck: (verdicts: readonly CrashVerdict[]) => sendNote({ kind: "crash", verdicts }),
    // These calls are synchronous, so no timer of the engine can save its writes in between.
    crash(writes: LastWrites): never {
      fs.writeFileSync(crashFile, v8.serialize(writes));
      kill();
    },
  }),
};
const credentials =
  tls === undefined
    ? undefined
    : (await import("../stores/credentials.ts")).readClientCredentials({ tls });
const environment = { clock: time, timer: time, dataParent, tls, credentials, allowsCommands };
const rows = executeRealTimeTrial(trial, observer, environment);
const workloadFile = trial.runs.find(hasWorkloadFile)?.workload.name;
if (workloadFile !== undefined) {
  describeUncaughtErrors((error) => describeStepError(error, workloadFile));
}
let next: Promise<{ readonly row?: Row }> | undefined;

serveRequests<TrialRequests>(
  {
    next: async ({ isAlone, core }) => {
      if (!isAlone) moveToCore(core);
      next ??= rows.next().then(({ value }) => (value === undefined ? {} : { row: value }));
      const sliced = await slicer.run(next, isAlone);
      if (sliced !== undefined) next = undefined;
      return { ...sliced, core: findCore() };
    },
    reopen: async (writes) => {
      const run = writes.verdicts.at(-1)!.run;
      const target = await TARGETS[run.target === "engine" ? "engine" : "process"]({
        ...environment,
        run,
        kept: { dir: writes.dir!, changes: writes.activity },
        dataDir: new DataDir(dataParent),
        watch: new Watch(time),
        warn: () => {},
      });
      const { store, openMs: recoveryMs } = await openTimed(target, run.durability);
      return { check: await compareRecords(store, writes.records, target), recoveryMs };
    },
  },
  () => interrupt.abort(),
  isEngine ? listDescendants : undefined,
);
