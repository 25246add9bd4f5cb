// Plans the trial of an engine that has stopped running some of the workloads that share its store.
// Without their writes it would have less to compact than its rivals in the other workloads, so it
// still makes them, unmeasured and without the reads and scans that take most of the time.

import type { Row } from "../../../reports/model/result.ts";
import { countWrites } from "../../measure/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";

const WITHOUT_READS = { readproportion: "0", scanproportion: "0" };

/**
 * @param runs a trial of all workloads, which are YCSB's if there are several
 * @param stopped the earlier rows of each workload that the engine has stopped
 */
export function replaceStoppedRuns(
  runs: readonly PlannedRun[],
  stopped: ReadonlyMap<string, readonly Row[]>,
): PlannedRun[] {
  const firstMeasured = runs.find(({ workload }) => !stopped.has(workload.name));
  const replaced = runs.flatMap((run) => {
    const { workload } = run;
    const rows = stopped.get(workload.name);
    if (rows === undefined) {
      // The longer warm-up of a trial's first run fills the caches and compiles the code.
      const leading = { ...workload, warmupSeconds: runs[0]!.workload.warmupSeconds ?? 0 };
      return run === firstMeasured ? { ...run, workload: leading } : run;
    }
    const { warmupSeconds = 0, seconds } = workload;
    const measuredWrites = rows.reduce((sum, row) => sum + countWrites(row), 0) / rows.length;
    if (!(measuredWrites > 0)) return [];
    const totalSeconds = warmupSeconds + seconds!;
    // Every load generator thread needs a client, and every client an operation.
    const operations = Math.max(
      run.clients,
      Math.round((measuredWrites * totalSeconds) / seconds!),
    );
    const properties = { ...workload.properties, ...WITHOUT_READS };
    const lengths = { operations, warmupSeconds: 0, seconds: totalSeconds };
    return {
      ...run,
      allowsShortSlices: false,
      isDrained: false,
      workload: { ...workload, ...lengths, properties },
    };
  });
  return replaced.map((run, i) => ({ ...run, isUnsettled: i > 0 }));
}
