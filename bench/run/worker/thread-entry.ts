// The entry point of a `WorkThread`. It runs the module whose URL is in `workerData`.

import { flushCompileCache } from "node:module";
import { workerData } from "node:worker_threads";
import { registerSelfImports } from "../../../engines/conformance/self-imports.ts";

registerSelfImports();
await import(workerData as string);
// Node saves its compile cache only on a normal exit, and this thread is terminated.
flushCompileCache();
