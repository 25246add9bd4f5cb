// The entry point of the worker processes that execute trials in time slices.

import { initWorkerProcess } from "../../../system/worker/worker-entry.ts";

initWorkerProcess();
const { serveTrial } = await import("../../../run/worker/trial-tasks.ts");
const { startPacer } = await import("../../../methods/gate/slices/slicer.ts");
await serveTrial(startPacer);
