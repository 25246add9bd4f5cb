// The worker thread on which `ringbench check-history` checks files, since a search can block its
// thread for minutes.

import type { FileResult } from "../../../reports/model/commands/check-history.ts";
import { serveTasks } from "../../run/worker/work-thread.ts";
import { checkHistoryFile, type HistoryCheckTask } from "./check-file.ts";

serveTasks<HistoryCheckTask, never, FileResult>(({ file, options }) =>
  checkHistoryFile(file, options),
);
