// Finds the user-supplied code in runs: an engine, an `lsm` compaction policy, a RocksDB library,
// a workload file, or a database adapter.

import { listRocksdbFiles } from "../../engines/drivers/rocksdb-files.ts";
import { listPolicyNames } from "../../engines/lsm/policies/load.ts";
import { isBuiltInEngine } from "../../engines/registry.ts";
import { MODULE_ADDRESS_PATTERN } from "../spec/store-addresses.ts";
import { isWorkloadFile } from "../system/input/workload-file.ts";
import type { PlannedRun } from "./planned-run.ts";

type EngineSettings = Readonly<Record<string, unknown>>;

/** Returns the paths or package names of the user's engine, policy or library, as specified. */
export function listUserCode(engine: string, settings: EngineSettings = {}): string[] {
  return [...(isBuiltInEngine(engine) ? [] : [engine]), ...listSettingCode(engine, settings)];
}

/** Returns the code that an engine loads because of its settings. A setting may be a list. */
export function listSettingCode(engine: string, settings: EngineSettings): string[] {
  const { compaction } = settings;
  if (engine !== "lsm") return listRocksdbFiles(engine, settings, "library");
  if (compaction === undefined) return [];
  return [compaction]
    .flat()
    .map(String)
    .filter((name) => !listPolicyNames().includes(name));
}

export function listOptionsFiles(run: { engine: string; engineSettings?: EngineSettings }) {
  return listRocksdbFiles(run.engine, run.engineSettings ?? {}, "optionsFile");
}

/** Returns the module in an address such as `./mine.ts#mine://HOST:PORT`, if the run has one. */
export function listStoreAdapters({ store }: Pick<PlannedRun, "store">): string[] {
  const [, module] = MODULE_ADDRESS_PATTERN.exec(store?.address ?? "") ?? [];
  return module === undefined ? [] : [module];
}

/** The workloads of a run, or of all runs of a suite (`benchmarks`). */
export interface NamedWorkloads {
  readonly workload?: { readonly name: string; readonly trace?: string };
  readonly benchmarks?: readonly string[];
}

export function listWorkloadFiles({ workload, benchmarks = [] }: NamedWorkloads): string[] {
  return [workload?.name ?? [], benchmarks].flat().filter(isWorkloadFile);
}

/** Returns the files of the traces and trace models that the runs replay. */
export function listTraces(runs: readonly NamedWorkloads[]): string[] {
  return [...new Set(runs.flatMap(({ workload }) => workload?.trace ?? []))];
}

/** Returns the latency model and the cost profile of a simulated cluster, which may be files. */
export function listLatencyInputs({ cluster }: Pick<PlannedRun, "cluster">): string[] {
  const { latency, costs } = cluster ?? {};
  return [latency ?? [], costs === "auto" ? [] : (costs ?? [])].flat();
}

/** Returns the name under which journals store the digest of a built-in cost profile. */
export function nameBuiltInProfile({ engine, cluster }: Pick<PlannedRun, "engine" | "cluster">) {
  return cluster?.costs === "auto" ? `the cost profile of ${engine}` : undefined;
}

/** A user-supplied module or input file, with a hash that covers its contents and its imports. */
export interface CodeFile {
  readonly path: string;
  readonly sha256: string;
  /** For a Redis capture, the version of the mapping of its commands; absent for version 1. */
  readonly mapping?: number;
}

/**
 * Returns the hashes of the files that a run uses. Changing any of them makes it a different run.
 */
export function listCodeHashes(
  run: Pick<PlannedRun, "engine" | "engineSettings" | "store" | "cluster"> & NamedWorkloads,
  files: readonly CodeFile[],
): string[] {
  const names = [
    ...listUserCode(run.engine, run.engineSettings),
    ...listOptionsFiles(run),
    ...listStoreAdapters(run),
    ...listLatencyInputs(run),
    nameBuiltInProfile(run),
    ...listWorkloadFiles(run),
    run.workload?.trace,
  ];
  return files
    .filter(({ path }) => names.includes(path))
    .map(({ sha256, mapping }) => (mapping === undefined ? sha256 : `${sha256} ${mapping}`));
}
