// Reads the `first-look` preset, which defines the engines, workloads and quorums of `start`.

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

export interface PresetComparison {
  readonly engines: readonly string[];
  readonly run: Pick<TrialSettings, "workloads" | "durability" | "cacheBytes" | "seed">;
  readonly clients: number;
}

/** Size of the data, as a multiple of the caches. */
const DATA_PER_CACHE = 2;

/**
 * The maximum number of records to load per second of the time budget, so that loading takes only a
 * small part of a short run.
 */
const RECORDS_PER_SECOND = 1000;

/** Only the engine and the workload differ between the runs of the part "engines". */
export function readComparison(experiment: Experiment, seconds: number): PresetComparison {
  const { settings } = findPart(experiment, "engines");
  const runs = listCombinations({ value: "engine", paths: [] }, settings).map(({ value }) => {
    return makeRun(value, undefined);
  });
  const first = runs[0]!;
  const { durability, clients, cacheBytes } = first;
  const { valueBytes } = first.workload;
  const targetRecords = Math.ceil((DATA_PER_CACHE * cacheBytes) / valueBytes);
  const records = Math.min(targetRecords, Math.ceil(seconds * RECORDS_PER_SECOND));
  const names = [...new Set(runs.map(({ workload }) => workload.name))];
  return {
    engines: [...new Set(runs.map(({ engine }) => engine))],
    clients,
    run: {
      workloads: sortByWrites(names).map((name) => ({
        name,
        records,
        valueBytes,
        properties: {},
      })),
      durability,
      cacheBytes,
      seed: experiment.seed,
    },
  };
}

/** Those that write least come first, so that they find the same store in every engine. */
function sortByWrites(workloads: readonly string[]): string[] {
  return workloads.toSorted((a, b) => getWriteFraction(a) - getWriteFraction(b));
}

export function getWriteFraction(workload: string): number {
  const { properties } = findPreset(workload);
  const kinds = ["update", "insert", "readmodifywrite"];
  return kinds.reduce((sum, kind) => sum + Number(properties[`${kind}proportion`] ?? 0), 0);
}

/**
 * Plans a run in virtual time for every R and W.
 *
 * @param operations the operations per run; 0 plans no runs, and undefined uses the preset's number
 * @param dataParent the folder in which engines are opened once to detect their capabilities
 */
export async function planSweep(
  experiment: Experiment,
  operations: number | undefined,
  dataParent: string,
  protocol: Protocol,
): Promise<readonly ExperimentRun[]> {
  if (operations === 0) return [];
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
