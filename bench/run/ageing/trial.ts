// Executes a trial of ageing in two processes. The first kills itself during its writes, and the
// second opens the store that it has left (phases.ts).

import fs from "node:fs";
import type { Row } from "../../../reports/model/result.ts";
import type { PlannedTrial } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import type { RunObserver } from "../run-observer.ts";
import { createMemoryGroup, executeInChildProcess } from "../worker/trial-process.ts";
import { getHistoryPath } from "./restart.ts";

export async function* executeAgeingTrial(
  trial: PlannedTrial,
  { onCrashCheck: _, ...observer }: RunObserver,
  options: Parameters<typeof executeInChildProcess>[2],
): AsyncGenerator<Row, void, undefined> {
  const dataDir = new DataDir(options.dataParent);
  const dir = dataDir.emptyDir("store");
  // With one group, the pages of the killed process stay in the page cache, and keep counting.
  const group = createMemoryGroup(trial.runs[0]!.memoryBytes, undefined);
  const shared = { ...options, group };
  try {
    try {
      return yield* executeInChildProcess({ ...trial, kept: { dir } }, observer, shared);
    } catch (error) {
      if (!fs.existsSync(getHistoryPath(dir))) throw error;
    }
    if (observer.signal.aborted) return;
    const kept = { dir, changes: { inserted: 0, deleted: 0 } };
    yield* executeInChildProcess({ ...trial, kept }, observer, shared);
  } finally {
    dataDir.close();
    group?.close();
  }
}
