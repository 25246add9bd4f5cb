// Code of the user in runs: an engine, a compaction policy of `lsm`, or the adapter of a database.

import { policyNames } from "../../engines/lsm/policies/load.ts";
import { engineNames } from "../../engines/registry.ts";
import { OF_MODULE } from "../stores/served/scheme.ts";
import type { PlannedRun } from "./planned-run.ts";

type OwnSettings = Readonly<Record<string, unknown>>;

/** Paths and packages, as the run names them. */
export function codeOf(engine: string, settings: OwnSettings = {}): string[] {
  if (!engineNames().includes(engine)) return [engine];
  const { compaction } = settings;
  if (engine !== "lsm" || compaction === undefined) return [];
  return [compaction]
    .flat()
    .map(String)
    .filter((name) => !policyNames().includes(name));
}

/** The module in an address such as `./mine.ts#mine://HOST:PORT`, if the run has one. */
export function storeAdapter({ store }: Pick<PlannedRun, "store">): string[] {
  const [, module] = OF_MODULE.exec(store?.address ?? "") ?? [];
  return module === undefined ? [] : [module];
}

/** The model of latencies of a simulated cluster, which may be the name of a file. */
export function latencyInput({ cluster }: Pick<PlannedRun, "cluster">): string[] {
  return cluster?.latency === undefined ? [] : [cluster.latency];
}

/** A module or input file of the user, and the hash of its text and its imports. */
export interface CodeFile {
  readonly path: string;
  readonly sha256: string;
}

/** The hashes of the files of a run, which is another run once one of them has changed. */
export function codeHashes(
  run: Pick<PlannedRun, "engine" | "engineSettings" | "store" | "cluster">,
  files: readonly CodeFile[],
): string[] {
  const names = [
    ...codeOf(run.engine, run.engineSettings),
    ...storeAdapter(run),
    ...latencyInput(run),
  ];
  return files.filter(({ path }) => names.includes(path)).map(({ sha256 }) => sha256);
}
