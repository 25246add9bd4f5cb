// The worker process that executes a trial on an engine. Each request executes one run, or one time
// slice of a run.

import type { Row } from "../../../reports/model/result.ts";
import { executeStart } from "../execute-run.ts";
import { readTask, sendNote, serveRequests } from "./serve.ts";
import { Slicer } from "./slicer.ts";
import { type ServedStart, type StartRequests, tellingObserver } from "./trial-messages.ts";

const { start, dataParent } = readTask<ServedStart>();
const interrupt = new AbortController();
const { signal } = interrupt;
const slicer = new Slicer(start.kept?.dir ?? dataParent, signal, start.isSample);
const { time, settle } = slicer;
const heard = tellingObserver(sendNote);
const observer = {
  ...heard,
  signal,
  progress: slicer.hearing(heard.progress),
  // A database server's background work cannot be observed from here, so do not wait for it.
  ...(start.runs[0]!.store === undefined && { settle }),
};
const rows = executeStart(start, observer, { clock: time, timer: time, dataParent });
let next: Promise<{ readonly row?: Row }> | undefined;

serveRequests<StartRequests>(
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
