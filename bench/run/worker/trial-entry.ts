// The entry point of the worker processes that execute trials.

import { initWorkerProcess } from "../../system/worker/suspended-entry.ts";

initWorkerProcess();
await import("./trial-tasks.ts");
