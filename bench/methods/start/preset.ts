// Reads the `first-look` preset, which defines the engines, workloads and quorums of `start`.

import assert from "node:assert";
import { findPreset } from "../../../workloads/ycsb/presets.ts";
import { combinationsFor, makeRun } from "../../plan/combinations.ts";
import { type ExperimentRun, planRuns } from "../../plan/plan.ts";
import type { Experiment, ExperimentPart } from "../../spec/experiment-file.ts";
import { engineAbilities, presetFile, readExperiment } from "../../spec/experiment-input.ts";
import type { TrialSettings } from "../choose/trials.ts";

const FILE = presetFile("first-look");
const UNLIKE =
  `${FILE}: in the part "engines", only the engine and the ` + "workload may have several values";

export function readPreset(): Promise<Experiment> {
  return readExperiment(FILE, {});
}

export interface PresetComparison {
  readonly engines: readonly string[];
  readonly run: Pick<TrialSettings, "workloads" | "durability" | "load" | "cacheBytes" | "seed">;
}

/** Size of the data, as a multiple of the caches. */
const DATA_PER_CACHE = 2;

/**
 * Limits the records per second of the time budget, so that loading takes only a small part of a
 * short run.
 */
const RECORDS_PER_SECOND = 1000;

export function readComparison(experiment: Experiment, seconds: number): PresetComparison {
  const { settings } = findPart(experiment, "engines");
  const runs = combinationsFor({ value: "engine", places: [] }, settings).map(({ value }) => {
    return makeRun(value, undefined);
  });
  const first = runs[0]!;
  for (const run of runs) {
    const workload = { ...first.workload, name: run.workload.name, properties: {} };
    const expected = { ...first, engine: run.engine, engineSettings: {}, workload };
    assert.deepStrictEqual(run, expected, UNLIKE);
  }
  const { durability, clients, offer, cacheBytes } = first;
  const { valueBytes } = first.workload;
  const wanted = Math.ceil((DATA_PER_CACHE * cacheBytes) / valueBytes);
  const records = Math.min(wanted, Math.ceil(seconds * RECORDS_PER_SECOND));
  const names = [...new Set(runs.map(({ workload }) => workload.name))];
  return {
    engines: [...new Set(runs.map(({ engine }) => engine))],
    run: {
      workloads: sortByWrites(names).map((name) => ({
        name,
        records,
        valueBytes,
        properties: {},
        needsScan: Number(findPreset(name).properties.scanproportion) > 0,
      })),
      durability,
      load: { clients, offer },
      cacheBytes,
      seed: experiment.seed,
    },
  };
}

/**
 * Sorts workloads by their fraction of writes, lowest first, because the compactions caused by
 * writes continue until the end of the time slice and would disturb later workloads.
 */
function sortByWrites(workloads: readonly string[]): string[] {
  const writes = (name: string) => {
    const { properties } = findPreset(name);
    const kinds = ["update", "insert", "readmodifywrite"];
    return kinds.reduce((sum, kind) => sum + Number(properties[`${kind}proportion`] ?? 0), 0);
  };
  return workloads.toSorted((a, b) => writes(a) - writes(b));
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
): Promise<readonly ExperimentRun[]> {
  if (operations === 0) return [];
  const part = findPart(experiment, "quorums");
  const workload = part.settings.workload.map((each) => {
    return operations === undefined ? each : { ...each, operations: [operations] };
  });
  const sweep = { ...experiment, parts: [{ ...part, settings: { ...part.settings, workload } }] };
  const { abilities } = await engineAbilities(FILE, sweep, dataParent);
  return (await planRuns(sweep, abilities, dataParent)).runs;
}

function findPart({ parts }: Experiment, name: string): ExperimentPart {
  return parts.find((part) => part.name === name)!;
}
