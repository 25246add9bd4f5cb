// Plans the settings that change how operations reach a store (spec/access.ts), and refuses them
// where they cannot apply. None is ever ignored for one store, which would then do other work.

import type { Capabilities } from "../../engines/engine.ts";
import { getDefaultCallSizes } from "../../workloads/db-bench/benchmarks.ts";
import { TraceWorkload } from "../../workloads/patterns/trace.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import type { Workload } from "../../workloads/workload.ts";
import { toFlag } from "../system/usage.ts";
import { isEmbedded } from "../targets.ts";
import { type BatchLimits, type CallExcess, type CallLoad, findCallExcess } from "./call-limits.ts";
import type { PlannedRun, RunAccess, RunWorkload } from "./planned-run.ts";

type AccessSetting = keyof RunAccess;

export const ACCESS_SETTING_NAMES: readonly AccessSetting[] = [
  "batch",
  "multiGet",
  "misses",
  "keyShape",
  "scanMode",
];

export interface AccessProblem {
  readonly reason: string;
  readonly at: AccessSetting | "name";
  /** Present if another store may be able to run the workload. */
  readonly missing?: string;
  readonly isTooLarge?: true;
}

/** Returns the settings that are present. */
export function pickAccess(settings: RunAccess): RunAccess {
  const present = ACCESS_SETTING_NAMES.filter((name) => settings[name] !== undefined);
  return Object.fromEntries(present.map((name) => [name, settings[name]]));
}

/** A run with a default must equal one without the setting, as in the plans of earlier releases. */
export function omitDefaultAccess<Settings extends RunAccess>(name: string, settings: Settings) {
  const defaults = {
    ...getDefaultCallSizes(name),
    misses: 0,
    keyShape: "padded",
    scanMode: "plain",
  };
  const isDefault = ([key, value]: [string, unknown]) => defaults[key as AccessSetting] === value;
  return Object.fromEntries(
    Object.entries(settings).filter((each) => !isDefault(each)),
  ) as Settings;
}

type WorkloadSettings = RunAccess & Pick<RunWorkload, "name" | "trace">;

/** Refuses any of the settings for a trace or a workload file. */
export function findOwnCallsProblem(settings: WorkloadSettings): AccessProblem | undefined {
  const given = ACCESS_SETTING_NAMES.find((name) => settings[name] !== undefined);
  if (given === undefined) return undefined;
  const source = settings.trace ?? settings.name;
  const reason = `${source} defines its own keys and calls; remove ${toFlag(given)}`;
  return { reason, at: given };
}

/** @param store the subject of the message, such as the name of the engine */
export function findAccessProblem(
  run: Pick<PlannedRun, "target"> & { readonly workload: WorkloadSettings } & CallLoad,
  workload: Workload,
  supports: Pick<Capabilities, "atomicBatch"> & BatchLimits,
  store: string,
): AccessProblem | undefined {
  const { target, workload: settings } = run;
  if (workload instanceof TraceWorkload || workload instanceof StepWorkload) {
    return findOwnCallsProblem(settings);
  }
  const refuse = (setting: AccessSetting, missing: string): AccessProblem => {
    const isGiven = settings[setting] !== undefined;
    const cause = isGiven ? toFlag(setting) : settings.name;
    const reason = `${cause} requires ${missing}, which ${store} does not support`;
    return { reason, at: isGiven ? setting : "name", missing };
  };
  const { batch = 1, multiGet = 1, scanMode } = workload.access ?? {};
  // Only an engine gets several keys in one call; other stores get one request per key.
  const isEngine = isEmbedded(target);
  const isAtomic = isEngine && supports.atomicBatch;
  // By default, fillbatch also runs on engines whose batches are not atomic.
  if (batch > 1 && settings.batch !== undefined && !isAtomic)
    return refuse("batch", "atomic batches");
  if (multiGet > 1 && !isEngine) return refuse("multiGet", "reads of several keys");
  if (scanMode !== undefined && !isEngine) {
    return refuse("scanMode", "scans by prefix, in reverse or of keys only");
  }
  const excess = findCallExcess(run, workload, supports, store);
  return excess && describeExcess(excess, settings);
}

function describeExcess(excess: CallExcess, settings: WorkloadSettings): AccessProblem {
  const { setting, missing, limit, sizeMax, isShared } = excess;
  const flag = toFlag(setting);
  const isGiven = settings[setting] !== undefined;
  const cause = isGiven ? `${flag} ${settings[setting]}` : settings.name;
  const smaller = sizeMax > 1 ? `${flag} ${sizeMax} or less` : `${flag} 1`;
  const fix = `use ${smaller}${isShared ? ", or fewer clients" : ""}`;
  const reason = `${cause} makes ${missing}, but ${limit}; ${fix}`;
  return { reason, at: isGiven ? setting : "name", missing, isTooLarge: true };
}
