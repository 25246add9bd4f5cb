// Builds the experiment that a result records, including the defaults that are only known after
// planning.

import type { Experiment } from "../spec/experiment-file.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import type { PlannedRun } from "./planned-run.ts";

type RawSettings = Readonly<Record<string, unknown>>;

type RunOfPart = PlannedRun & { readonly factors: Readonly<Record<string, unknown>> };

/**
 * Returns the experiment in file syntax with all defaults filled in, so that `run` can rerun it.
 * `parts` are its sub-experiments, and `gate` lists the metrics that the regression gate checks.
 */
export function buildRecordedExperiment(
  { title, seed, gate, claims, split, parts }: Experiment,
  runs: readonly RunOfPart[],
): RawSettings {
  const named = parts.map(({ name, written }) => {
    const partRuns = runs.filter(({ factors }) => factors.part === name);
    return [name, addDerivedDefaults(written, partRuns)] as const;
  });
  const isUndivided = named.length === 1 && named[0]![0] === undefined;
  return {
    ...(title !== undefined && { title }),
    seed,
    ...(gate && { gate }),
    ...(claims && { claims: claims.map(({ given }) => given) }),
    ...(split && { split: split.map(({ name }) => name) }),
    ...(isUndivided ? named[0]![1] : { parts: Object.fromEntries(named) }),
  };
}

/**
 * Reads each derived default from a planned run; a reader returns undefined if it does not apply.
 */
const DERIVED_DEFAULTS: Readonly<Record<string, (run: PlannedRun) => unknown>> = {
  "store.nodes": ({ store }) => store?.start && (store.nodes ?? 1),
  "keyspace.n": ({ cluster }) => {
    const [first, ...others] = Object.values(cluster?.replicas ?? {});
    return others.length === 0 ? first : cluster?.replicas;
  },
  "consistency.level": ({ cluster }) => cluster?.read.level,
  // A run that is limited only by time has `operations` set to 0. db_bench's benchmarks derive
  // their own numbers from these two, and would do so again.
  "workload.operations": ({ workload: { dbBench, operations } }) => {
    return dbBench ? undefined : operations || undefined;
  },
  "workload.warmup": ({ workload, cold }) => {
    const isCounted = !cold && !workload.dbBench && workload.warmupSeconds === undefined;
    return isCounted ? workload.warmupOperations : undefined;
  },
};

/**
 * Adds the defaults that are derived from other settings, if they are the same in all runs. Adding
 * one that varies would introduce another setting in which the runs differ.
 *
 * @param part the part as returned by `expandDefaults`
 */
function addDerivedDefaults(part: RawSettings, runs: readonly PlannedRun[]): RawSettings {
  const expanded: Record<string, unknown> = { ...part };
  for (const [path, readValue] of Object.entries(DERIVED_DEFAULTS)) {
    const [group, name] = path.split(".") as [string, string];
    const values = runs.map((run) => (hasEffect(path, run.target) ? readValue(run) : undefined));
    const isUniform = new Set(values.map((value) => JSON.stringify(value))).size === 1;
    if (!isUniform || values[0] === undefined) continue;
    expanded[group] = (expanded[group] as RawSettings[]).map((entry) => ({
      [name]: values[0],
      ...entry,
    }));
  }
  return expanded;
}
