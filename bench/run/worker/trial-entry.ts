// The entry point of the worker processes that execute trials.

import { initWorkerProcess } from "./suspended-entry.ts";

initWorkerProcess();
await import("./trial-tasks.ts");
