// The thread on which `ringbench check-history` judges files, since a search may block it for
// minutes.

import { serveTasks } from "../../../run/worker/work-thread.ts";
import { type FileResult, type JudgeTask, judgeFile } from "./check-file.ts";

serveTasks<JudgeTask, never, FileResult>(({ file, options }) => judgeFile(file, options));
