// Reads and records the settings that `choose` and `start` have in common.

import { getSingleLoad, getSingleRun } from "../../plan/combinations.ts";
import { checkCores } from "../../spec/engine-list.ts";
import type { PartSettings } from "../../spec/table.ts";
import type { ComparedWorkload, TrialSettings } from "./trials.ts";

interface SharedSettings extends Pick<TrialSettings, "load" | "cold"> {
  /** The workload settings; the calling command fills in the remaining fields. */
  readonly workload: ComparedWorkload;
}

/**
 * Extracts the settings of each trial from settings parsed as in an experiment file. Throws
 * UsageError.
 */
export function readTrialSettings(part: PartSettings): SharedSettings {
  const { workload, cold } = getSingleRun(part);
  const { operations: _, warmupOperations: __, ...compared } = workload;
  const load = getSingleLoad(part);
  checkCores([load.cores ?? 1], load.clients, "--clients");
  return { load, workload: compared, ...(cold && { cold }) };
}

/**
 * Returns the workload settings to record in a result, without those that define the operations.
 */
export function describeWorkloadConfig(workload: ComparedWorkload): Record<string, unknown> {
  const omitted = ["name", "properties", "trace", "draw", "dbBench", "needsScan", "conditions"];
  return Object.fromEntries(Object.entries(workload).filter(([name]) => !omitted.includes(name)));
}
