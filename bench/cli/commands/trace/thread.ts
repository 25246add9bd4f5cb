// The worker thread of `ringbench trace`, whose work blocks its thread for up to minutes.

import {
  describeTraceTask,
  type TraceOutcome,
  type TraceStatus,
  type TraceTask,
} from "../../../methods/trace/describe-file.ts";
import { serveTasks } from "../../../run/worker/work-thread.ts";

serveTasks<TraceTask, TraceStatus, TraceOutcome>((task, { notify }) =>
  describeTraceTask(task, notify),
);
