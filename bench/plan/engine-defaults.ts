// The defaults of our engines. Results keep them, since they change between releases: whoever runs
// a result again gets the engine that it had.

import { engineNames, loadEngine } from "../../engines/registry.ts";
import type { Result } from "../../reports/model/result.ts";
import { totalOf } from "../stores/measured-cluster.ts";
import { settingsWithin } from "../stores/measured-engine.ts";
import type { PlannedRun } from "./planned-run.ts";

type EngineDefaults = NonNullable<Result["engineDefaults"]>;
type Settings = EngineDefaults[string]["settings"];

type Raw = Readonly<Record<string, unknown>>;

/** What a run says of its engine. */
export type EngineRun = Pick<PlannedRun, "engine" | "cacheBytes"> &
  Partial<Pick<PlannedRun, "engineSettings" | "target" | "store" | "cluster">>;

/** Whether ringbench opens the engine itself. */
export function isOpened({ store, target }: Pick<EngineRun, "store" | "target">): boolean {
  return store === undefined && target !== "remote";
}

/** By engine, the settings that it has where none are given. */
export async function defaultsOf(runs: readonly EngineRun[]): Promise<EngineDefaults> {
  const opened = runs.filter((run) => isOpened(run) && engineNames().includes(run.engine));
  const byEngine = Map.groupBy(opened, ({ engine }) => engine);
  const defaults = [...byEngine].map(async ([engine, its]) => {
    // The nodes of a cluster share it.
    const caches = its.map(({ cacheBytes, cluster }) => {
      return cluster === undefined ? cacheBytes : Math.floor(cacheBytes / totalOf(cluster.nodes));
    });
    const cacheBytes = [...new Set(caches)];
    return [engine, { cacheBytes, settings: await settingsOf(engine, cacheBytes) }] as const;
  });
  return Object.fromEntries(await Promise.all(defaults));
}

/** By engine, earlier defaults that are others now. */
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

/** An experiment file, or a part of it, whose engines have these settings unless it says others. */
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

/** Those that are the same with each of these caches. */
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
