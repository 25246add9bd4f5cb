// The worker thread on which `ringbench check-history` checks files, since a search can block its
// thread for minutes.

import type { FileResult } from "../../../../reports/model/check-history.ts";
import { serveTasks } from "../../../run/worker/work-thread.ts";
import { type JudgeTask, judgeFile } from "./check-file.ts";

serveTasks<JudgeTask, never, FileResult>(({ file, options }) => judgeFile(file, options));
