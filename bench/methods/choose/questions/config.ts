// Reads and records the settings that `choose` and `start` have in common.

import { getSingleLoad, getSingleRun } from "../../../plan/combinations.ts";
import type { PlannedLoad } from "../../../plan/planned-run.ts";
import { checkCores } from "../../../spec/engine-list.ts";
import type { PartSettings } from "../../../spec/table.ts";
import type { ComparedWorkload, TrialSettings } from "./experiment.ts";

/** The settings that all trials of a comparison share. */
export interface SharedSettings
  extends Pick<TrialSettings, "part" | "durability" | "cacheBytes" | "seed"> {
  /** These two are derived from `part`. */
  readonly load: PlannedLoad;
  readonly cold?: boolean;
}

/**
 * Extracts the settings of each trial from settings parsed as in an experiment file. Throws
 * UsageError.
 */
export function readTrialSettings(part: PartSettings) {
  const { workload, cold } = getSingleRun(part);
  const { operations: _, warmupOperations: __, ...compared } = workload;
  const load = getSingleLoad(part);
  checkCores([load.cores ?? 1], load.clients, "--clients");
  return { part, load, workload: compared, ...(cold && { cold }) };
}

/**
 * Returns the workload settings to record in a result, without those that define the operations.
 */
export function describeWorkloadConfig(workload: ComparedWorkload): Record<string, unknown> {
  const omitted = ["name", "properties", "trace", "draw", "conditions"];
  return Object.fromEntries(Object.entries(workload).filter(([name]) => !omitted.includes(name)));
}
