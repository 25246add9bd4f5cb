// Cleans up the resources left behind by a process that has died. That process's reaper shell
// (reaper.ts) sends the list of resources on stdin.

import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type Resource, tryRemove } from "./resources.ts";

const RETRY_MS = 50;
/** A killed process can take many seconds to free its memory, or to finish a sync. */
const ATTEMPTS = 1200;

const resources = (await json(process.stdin)) as readonly Resource[];
// Kill the processes first, because they write to the directories and keep the control groups in
// use.
for (const resource of resources) if (resource.kind === "process") tryRemove(resource);
let remaining = resources.filter(({ kind }) => kind !== "process").reverse();
for (let attempt = 0; attempt < ATTEMPTS && remaining.length > 0; attempt++) {
  if (attempt > 0) await sleep(RETRY_MS);
  remaining = remaining.filter((resource) => !tryRemove(resource));
}
