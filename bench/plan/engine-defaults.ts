// The default settings of the built-in engines. Results record them because they change between
// releases, so that rerunning a result uses the same engine configuration as the original.

import { engineNames, loadEngine } from "../../engines/registry.ts";
import type { Result } from "../../reports/model/result.ts";
import { totalOf } from "../stores/measured-cluster.ts";
import { settingsWithin } from "../stores/measured-engine.ts";
import type { PlannedRun } from "./planned-run.ts";

type EngineDefaults = NonNullable<Result["engineDefaults"]>;
type Settings = EngineDefaults[string]["settings"];

type Raw = Readonly<Record<string, unknown>>;

/** The fields of a run that describe its engine. */
export type EngineRun = Pick<PlannedRun, "engine" | "cacheBytes"> &
  Partial<Pick<PlannedRun, "engineSettings" | "target" | "store" | "cluster">>;

/** Whether ringbench opens the engine itself. */
export function isOpened({ store, target }: Pick<EngineRun, "store" | "target">): boolean {
  return store === undefined && target !== "remote";
}

/** Returns the default settings of each built-in engine that the runs use. */
export async function defaultsOf(runs: readonly EngineRun[]): Promise<EngineDefaults> {
  const opened = runs.filter((run) => isOpened(run) && engineNames().includes(run.engine));
  const byEngine = Map.groupBy(opened, ({ engine }) => engine);
  const defaults = [...byEngine].map(async ([engine, its]) => {
    // The cache is divided among the nodes of a cluster.
    const caches = its.map(({ cacheBytes, cluster }) => {
      return cluster === undefined ? cacheBytes : Math.floor(cacheBytes / totalOf(cluster.nodes));
    });
    const cacheBytes = [...new Set(caches)];
    return [engine, { cacheBytes, settings: await settingsOf(engine, cacheBytes) }] as const;
  });
  return Object.fromEntries(await Promise.all(defaults));
}

/** For each engine, the recorded defaults that differ from the current ones. */
export type ChangedDefaults = ReadonlyMap<string, Settings>;

export async function changedDefaults(earlier: EngineDefaults = {}): Promise<ChangedDefaults> {
  const changed = new Map<string, Settings>();
  for (const [engine, { cacheBytes, settings }] of Object.entries(earlier)) {
    if (!engineNames().includes(engine)) continue;
    const now = await settingsOf(engine, cacheBytes);
    const others = Object.entries(settings).filter(([name, value]) => {
      return name in now && now[name] !== value;
    });
    if (others.length > 0) changed.set(engine, Object.fromEntries(others));
  }
  return changed;
}

/** Adds `defaults` to the engines of an experiment file or part; explicit settings still win. */
export function withDefaults(part: Raw, defaults: ChangedDefaults): Raw {
  const engines = [part.engine ?? []].flat().map((entry: unknown) => {
    const { name, ...own } = (typeof entry === "object" ? entry : { name: entry }) as Raw;
    return { name, ...defaults.get(String(name)), ...own };
  });
  const parts = Object.entries((part.parts ?? {}) as Readonly<Record<string, Raw>>);
  const written = parts.map(([name, each]) => [name, withDefaults(each, defaults)]);
  return {
    ...part,
    ...(engines.length > 0 && { engine: engines }),
    ...(parts.length > 0 && { parts: Object.fromEntries(written) }),
  };
}

/** Returns the engine's defaults that have the same value for all of the given cache sizes. */
async function settingsOf(engine: string, caches: readonly number[]): Promise<Settings> {
  const { defaults } = await loadEngine(engine);
  const [first = {}, ...others] = caches.map((cacheBytes) => {
    return { ...defaults?.(cacheBytes), ...settingsWithin(engine, cacheBytes) };
  });
  const same = Object.entries(first).filter(([name, value]) => {
    return others.every((each) => each[name] === value);
  });
  return Object.fromEntries(same);
}
