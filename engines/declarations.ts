// Reads and validates the settings and tuning profiles (named presets of settings) that an engine
// module declares.
//
// A user's module may have an unrelated field named `settings` or `profiles`. Only a function
// counts as a declaration, so always read them through this file.

import { BATCH_LIMIT_NAMES } from "./batch-limits.ts";
import type { Capabilities, EngineModule, EngineOptions, EngineProfile } from "./engine.ts";
import type { SettingSpecs } from "./setting-specs.ts";
import { firstLine } from "./user-module.ts";

type Settings = EngineOptions["settings"];

export function getDeclaredSettings(module: EngineModule, cacheBytes: number): SettingSpecs {
  return typeof module.settings === "function" ? module.settings(cacheBytes) : {};
}

export function getDeclaredProfiles(
  module: EngineModule,
  cacheBytes: number,
  base?: Settings,
): readonly EngineProfile[] {
  return typeof module.profiles === "function" ? module.profiles(cacheBytes, base) : [];
}

/** Applies the settings of a profile. */
export function mergeSettings(module: EngineModule, base: Settings, changes: Settings): Settings {
  return typeof module.mergeSettings === "function"
    ? module.mergeSettings(base, changes)
    : { ...base, ...changes };
}

/**
 * Returns a message, with advice, for the first malformed declaration; undefined if all are valid.
 */
export function findMalformedDeclaration(
  module: EngineModule,
  cacheBytes: number,
): string | undefined {
  const checks = {
    settings: () => findSettingsProblem(getDeclaredSettings(module, cacheBytes)),
    profiles: () => findProfilesProblem(getDeclaredProfiles(module, cacheBytes)),
  };
  for (const [method, check] of Object.entries(checks)) {
    try {
      const problem = check();
      if (problem !== undefined) return problem;
    } catch (error) {
      return (
        `\`${method}(${cacheBytes})\` threw ` +
        `"${firstLine(error)}"; it must accept any cache size`
      );
    }
  }
  const { differences = [] } = module;
  if (!Array.isArray(differences) || differences.some((each) => typeof each !== "string")) {
    return "`differences` must be an array of strings, or absent";
  }
  return findBatchLimitProblem(module.supports);
}

export function findBatchLimitProblem(supports: Capabilities): string | undefined {
  for (const name of BATCH_LIMIT_NAMES) {
    const limit = supports[name];
    if (limit === undefined || (Number.isInteger(limit) && limit >= 1)) continue;
    return `\`supports.${name}\` must be an integer of at least 1, or absent`;
  }
  return undefined;
}

type Fields = Readonly<Record<string, unknown>>;

function isPlainObject(value: unknown): value is Fields {
  if (typeof value !== "object" || value === null) return false;
  return !Array.isArray(value) && !(value instanceof Promise) && !(value instanceof Map);
}

function findSettingsProblem(specs: unknown): string | undefined {
  if (!isPlainObject(specs))
    return "`settings()` must return an object that maps setting names to their declarations";
  for (const [name, spec] of Object.entries(specs)) {
    if (!isPlainObject(spec))
      return `setting ${name} must be an object: { kind, default, meaning }`;
    const requirement = findUnmetTypeRequirement(spec) ?? findUnmetHelpRequirement(spec);
    if (requirement !== undefined) return `setting ${name} requires ${requirement}`;
  }
  return undefined;
}

function findUnmetTypeRequirement({
  kind,
  default: value,
  min,
  max,
  values,
}: Fields): string | undefined {
  switch (kind) {
    case "boolean":
      return typeof value === "boolean" ? undefined : "true or false as `default`";
    case "module":
    case "text":
    case "path":
      return typeof value === "string" ? undefined : "a string as `default`";
    case "choice": {
      const isList = Array.isArray(values) && values.every((each) => typeof each === "string");
      return isList && values.length > 0
        ? undefined
        : "a non-empty array of strings as `values`, with the default first";
    }
    case "integer": {
      if (![value, min, max].every(Number.isInteger)) {
        return "integers as `default`, `min` and `max`";
      }
      const isWithin = Number(min) <= Number(value) && Number(value) <= Number(max);
      return isWithin ? undefined : `a \`default\` from ${min} to ${max}, got ${value}`;
    }
    default:
      return (
        '"boolean", "integer", "choice", "module", "text" or "path" as `kind`, ' +
        `got ${String(kind)}`
      );
  }
}

function findUnmetHelpRequirement({
  meaning,
  defaultText = "",
  rangeNote = "",
}: Fields): string | undefined {
  if (typeof meaning !== "string" || meaning.trim() === "")
    return "a non-empty `meaning` that describes what the setting does";
  if (typeof defaultText !== "string") return "a string as `defaultText`, if present";
  return typeof rangeNote === "string" ? undefined : "a string as `rangeNote`, if present";
}

function findProfilesProblem(profiles: unknown): string | undefined {
  if (!Array.isArray(profiles)) return "`profiles()` must return an array";
  for (const [i, profile] of profiles.entries()) {
    if (!isPlainObject(profile) || typeof profile.name !== "string") {
      return `tuning profile ${i + 1} requires a \`name\`: declare it as { name, why, settings }`;
    }
    const { name, why, settings, source = "", helps = "reads", valueBytesMin = 0 } = profile;
    if (typeof why !== "string")
      return `tuning profile ${name} requires a \`why\` that describes which workloads it helps`;
    if (typeof source !== "string") return `tuning profile ${name} requires a string as \`source\``;
    if (helps !== "reads" && helps !== "gets" && helps !== "writes")
      return `tuning profile ${name} requires "reads", "gets" or "writes" as \`helps\`, if present`;
    if (!Number.isInteger(valueBytesMin) || Number(valueBytesMin) < 0)
      return `tuning profile ${name} requires a number of bytes as \`valueBytesMin\`, if present`;
    if (!isPlainObject(settings) || !Object.values(settings).every(isSettingValue)) {
      return (
        `tuning profile ${name} requires \`settings\`: an object ` +
        "of strings, numbers and booleans"
      );
    }
  }
  return undefined;
}

function isSettingValue(value: unknown): boolean {
  return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
}
