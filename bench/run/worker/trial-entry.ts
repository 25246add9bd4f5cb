// The entry point of the worker processes that execute trials.

import { beginProcess } from "./suspended-entry.ts";

beginProcess();
await import("./trial-tasks.ts");
