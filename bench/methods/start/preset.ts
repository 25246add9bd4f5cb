// What `start` measures. The sizes and the simulated quorums are those of the `first-look` preset.

import type { Protocol } from "../../../reports/model/protocol.ts";
import { findPreset } from "../../../workloads/ycsb/presets.ts";
import { listCombinations, makeRun } from "../../plan/combinations.ts";
import { type ExperimentRun, planRuns } from "../../plan/plan.ts";
import type { Experiment, ExperimentPart } from "../../spec/experiment-file.ts";
import {
  getPresetPath,
  loadEngineCapabilities,
  readExperiment,
} from "../../spec/experiment-input.ts";
import type { TrialSettings } from "../choose/questions/experiment.ts";

const FILE = getPresetPath("first-look");

export function readPreset(costs?: string): Promise<Experiment> {
  return readExperiment(FILE, { costs });
}

export const START_ENGINES = ["hashlog", "lsm", "memory"];

/**
 * Gets, scans and writes. A trial runs them in this order on one store, so that the reads find the
 * same data in every engine.
 */
const WORKLOADS = ["workloadc", "workloade", "workloada"];

export interface PresetComparison {
  readonly run: Pick<TrialSettings, "workloads" | "durability" | "cacheBytes" | "seed">;
  readonly clients: number;
}

/** With less data, the engines would differ only in their caches. */
const DATA_PER_CACHE = 3;

/**
 * The maximum number of records to load per second of the time budget, so that loading takes only a
 * small part of a short run.
 */
const RECORDS_PER_SECOND = 2500;

/** Takes the sizes, the durability and the clients from the part "engines". */
export function readComparison(experiment: Experiment, seconds: number): PresetComparison {
  const { settings } = findPart(experiment, "engines");
  const [first] = listCombinations({ value: "engine", paths: [] }, settings);
  const { durability, clients, cacheBytes, workload } = makeRun(first!.value, undefined);
  const { valueBytes } = workload;
  const targetRecords = Math.round((DATA_PER_CACHE * cacheBytes) / valueBytes / 1000) * 1000;
  const records = Math.min(targetRecords, Math.ceil(seconds * RECORDS_PER_SECOND));
  const workloads = WORKLOADS.map((name) => ({ name, records, valueBytes, properties: {} }));
  return { clients, run: { workloads, durability, cacheBytes, seed: experiment.seed } };
}

export function getWriteFraction(workload: string): number {
  const { properties } = findPreset(workload);
  const kinds = ["update", "insert", "readmodifywrite"];
  return kinds.reduce((sum, kind) => sum + Number(properties[`${kind}proportion`] ?? 0), 0);
}

/**
 * Plans a run in virtual time for every R and W.
 *
 * @param operations the operations per run; undefined uses the preset's number
 * @param dataParent the folder in which engines are opened once to detect their capabilities
 */
export async function planSweep(
  experiment: Experiment,
  operations: number | undefined,
  dataParent: string,
  protocol: Protocol,
): Promise<readonly ExperimentRun[]> {
  const part = findPart(experiment, "quorums");
  const workload = part.settings.workload.map((settings) => {
    return operations === undefined ? settings : { ...settings, operations: [operations] };
  });
  const sweep = { ...experiment, parts: [{ ...part, settings: { ...part.settings, workload } }] };
  const { capabilities } = await loadEngineCapabilities(FILE, sweep, dataParent);
  return (await planRuns(sweep, capabilities, dataParent, protocol)).runs;
}

function findPart({ parts }: Experiment, name: string): ExperimentPart {
  return parts.find((part) => part.name === name)!;
}
