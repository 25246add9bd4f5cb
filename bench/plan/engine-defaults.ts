// The default settings of the built-in engines. Results record them because they change between
// releases, so that rerunning a result uses the same engine configuration as the original.

import { isBuiltInEngine, isUnbuiltDriver, loadEngine } from "../../engines/registry.ts";
import type { Result } from "../../reports/model/result.ts";
import { sumCentreCounts } from "../stores/cluster/measured-cluster.ts";
import { fitSettingsToCache } from "../stores/measured-engine.ts";
import { isForeign } from "../targets.ts";
import type { PlannedRun } from "./planned-run.ts";

export type EngineDefaults = NonNullable<Result["engineDefaults"]>;
type Settings = EngineDefaults[string]["settings"];

/** The fields of a run that describe its engine. */
export type EngineRun = Pick<PlannedRun, "engine" | "cacheBytes"> &
  Partial<Pick<PlannedRun, "engineSettings" | "target" | "store" | "cluster" | "rival">>;

/** Whether ringbench opens the engine itself. */
export function isLocallyOpened({ store, target, rival }: Omit<EngineRun, "cacheBytes">): boolean {
  return store === undefined && rival === undefined && !isForeign({ target });
}

/** The defaults of a driver are in its library. */
export function hasKnownDefaults(engine: string): boolean {
  return isBuiltInEngine(engine) && !isUnbuiltDriver(engine);
}

/** Returns the default settings of each built-in engine that the runs use. */
export async function collectEngineDefaults(runs: readonly EngineRun[]): Promise<EngineDefaults> {
  const opened = runs.filter((run) => isLocallyOpened(run) && hasKnownDefaults(run.engine));
  const byEngine = Map.groupBy(opened, ({ engine }) => engine);
  const defaults = [...byEngine].map(async ([engine, engineRuns]) => {
    // The cache is divided among the nodes of a cluster.
    const caches = engineRuns.map(({ cacheBytes, cluster }) => {
      return cluster === undefined
        ? cacheBytes
        : Math.floor(cacheBytes / sumCentreCounts(cluster.nodes));
    });
    const cacheBytes = [...new Set(caches)];
    return [
      engine,
      { cacheBytes, settings: await loadCommonDefaults(engine, cacheBytes) },
    ] as const;
  });
  return Object.fromEntries(await Promise.all(defaults));
}

/** Returns the engine's defaults that have the same value for all of the given cache sizes. */
export async function loadCommonDefaults(
  engine: string,
  caches: readonly number[],
): Promise<Settings> {
  const { defaults } = await loadEngine(engine);
  const [first = {}, ...others] = caches.map((cacheBytes) => {
    return { ...defaults?.(cacheBytes), ...fitSettingsToCache(engine, cacheBytes) };
  });
  const same = Object.entries(first).filter(([name, value]) => {
    return others.every((each) => each[name] === value);
  });
  return Object.fromEntries(same);
}
