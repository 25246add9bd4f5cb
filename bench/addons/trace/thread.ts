// The worker thread of `ringbench trace`, whose work blocks its thread for up to minutes.

import { serveTasks } from "../../run/worker/work-thread.ts";
import {
  describeTraceTask,
  type TraceOutcome,
  type TraceStatus,
  type TraceTask,
} from "./describe-file.ts";

serveTasks<TraceTask, TraceStatus, TraceOutcome>((task, { notify }) =>
  describeTraceTask(task, notify),
);
