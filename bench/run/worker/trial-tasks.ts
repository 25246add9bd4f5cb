// The worker process that executes a trial on an engine. Each request executes one run, or one time
// slice of a run. `isAlone` means that no other trial is waiting, and `settle` waits for the
// engine's background work.

import type { Row } from "../../../reports/model/result.ts";
import { executeRealTimeTrial } from "../execute-run.ts";
import { readTask, sendNote, serveRequests } from "./serve.ts";
import { Slicer } from "./slicer.ts";
import { createForwardingObserver, type TrialRequests, type TrialTask } from "./trial-messages.ts";

const { start: trial, dataParent } = readTask<TrialTask>();
const interrupt = new AbortController();
const { signal } = interrupt;
const slicer = new Slicer(trial.kept?.dir ?? dataParent, signal, trial.isSample);
const { time, settle } = slicer;
const forwarder = createForwardingObserver(sendNote);
const observer = {
  ...forwarder,
  signal,
  progress: slicer.wrapProgress(forwarder.progress),
  // A database server's background work cannot be observed from here, so do not wait for it.
  ...(trial.runs[0]!.store === undefined && { settle }),
};
const rows = executeRealTimeTrial(trial, observer, { clock: time, timer: time, dataParent });
let next: Promise<{ readonly row?: Row }> | undefined;

serveRequests<TrialRequests>(
  {
    next: async ({ isAlone }) => {
      next ??= rows.next().then(({ value }) => (value === undefined ? {} : { row: value }));
      const sliced = await slicer.run(next, isAlone);
      if (sliced !== undefined) next = undefined;
      return sliced ?? {};
    },
  },
  () => interrupt.abort(),
);
