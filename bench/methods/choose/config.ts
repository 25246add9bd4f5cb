// Reads and records the settings that `choose` and `start` have in common.

import { onlyLoad, onlyRun } from "../../plan/combinations.ts";
import { checkCores } from "../../spec/engine-list.ts";
import type { PartSettings } from "../../spec/table.ts";
import type { ComparedWorkload, TrialSettings } from "./trials.ts";

interface SharedSettings extends Pick<TrialSettings, "load" | "cold"> {
  /** The method completes it. */
  readonly workload: ComparedWorkload;
}

/** Returns what a part with these settings asks of each trial. Throws UsageError. */
export function readTrialSettings(part: PartSettings): SharedSettings {
  const { workload, cold } = onlyRun(part);
  const { operations: _, warmupOperations: __, ...own } = workload;
  const load = onlyLoad(part);
  checkCores([load.cores ?? 1], load.clients, "--clients");
  return { load, workload: own, ...(cold && { cold }) };
}

/** The settings of a workload that runs in trials, without its operations. */
export function workloadConfig(workload: ComparedWorkload): Record<string, unknown> {
  const omitted = ["name", "properties", "trace", "needsScan", "conditions"];
  return Object.fromEntries(Object.entries(workload).filter(([name]) => !omitted.includes(name)));
}
