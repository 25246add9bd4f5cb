// Gives the engines of a rerun the default settings that they had when the result was recorded.

import {
  type EngineDefaults,
  hasKnownDefaults,
  loadCommonDefaults,
} from "../../../plan/engine-defaults.ts";

type Settings = EngineDefaults[string]["settings"];
type RawSettings = Readonly<Record<string, unknown>>;

/** For each engine, the recorded defaults that differ from the current ones. */
export type ChangedDefaults = ReadonlyMap<string, Settings>;

export async function findChangedDefaults(earlier: EngineDefaults = {}): Promise<ChangedDefaults> {
  const changed = new Map<string, Settings>();
  for (const [engine, { cacheBytes, settings }] of Object.entries(earlier)) {
    if (!hasKnownDefaults(engine)) continue;
    const current = await loadCommonDefaults(engine, cacheBytes);
    const differing = Object.entries(settings).filter(([name, value]) => {
      return name in current && current[name] !== value;
    });
    if (differing.length > 0) changed.set(engine, Object.fromEntries(differing));
  }
  return changed;
}

/**
 * Adds `defaults` to the engines of an experiment file, or of one of its sub-experiments (`parts`).
 * Explicit settings take precedence.
 */
export function applyEngineDefaults(part: RawSettings, defaults: ChangedDefaults): RawSettings {
  const engines = [part.engine ?? []].flat().map((entry: unknown) => {
    const { name, ...own } = (typeof entry === "object" ? entry : { name: entry }) as RawSettings;
    return { name, ...defaults.get(String(name)), ...own };
  });
  const parts = Object.entries((part.parts ?? {}) as Readonly<Record<string, RawSettings>>);
  const written = parts.map(([name, each]) => [name, applyEngineDefaults(each, defaults)]);
  return {
    ...part,
    ...(engines.length > 0 && { engine: engines }),
    ...(parts.length > 0 && { parts: Object.fromEntries(written) }),
  };
}
