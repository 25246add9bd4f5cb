// The entry of the processes in which starts are executed.

import { beginProcess } from "./suspended-entry.ts";

beginProcess();
await import("./trial-tasks.ts");
