// The entry point of the worker processes that execute trials.

import { initWorkerProcess } from "../../system/worker/worker-entry.ts";

initWorkerProcess();
const { serveTrial } = await import("./trial-tasks.ts");
await serveTrial();
