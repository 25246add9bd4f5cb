// The entry point of the worker processes of the batch check.

import { initWorkerProcess } from "../../system/worker/worker-entry.ts";

initWorkerProcess();
await import("./worker-tasks.ts");
