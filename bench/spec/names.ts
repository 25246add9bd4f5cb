// Rewrites built-in names to their canonical form: RocksDB to rocksdb, ycsb-a to workloada. This
// happens where flags, specs and experiments enter, so that all later code compares names exactly.
// Paths, labels and the names of users' packages are never changed. Nor is an unknown name, which
// its parser reports.

import fs from "node:fs";
import { DRIVER_GROUP_NAMES } from "../../engines/drivers/catalog.ts";
import { listPolicyNames } from "../../engines/lsm/policies/load.ts";
import { FILTER_KINDS } from "../../engines/lsm/table/filter.ts";
import { isBuiltInEngine, normaliseEngineName } from "../../engines/registry.ts";
import { normaliseModuleName } from "../../engines/user-module.ts";
import { normaliseName } from "../../workloads/nearest.ts";
import { LATENCY_MODEL_NAMES } from "../staleness/latency-model.ts";
import { UsageError } from "../system/usage.ts";
import { NATIVE, parseVariant, SETTING_PATTERN } from "./engine-list.ts";
import { SHORTHAND_KEYS } from "./expand-defaults.ts";
import { TIMELINE_FAULTS } from "./faults.ts";
import { LOCAL_STORES } from "./store-addresses.ts";
import { SETTINGS } from "./table.ts";
import { BUILT_IN_WORKLOADS } from "./workload-source.ts";

type Normalise = (text: string) => string;

/** For a value that may also be a path. A file with exactly this name wins. */
function unlessFile(names: readonly string[], expand: Normalise = (text) => text): Normalise {
  return (text) => {
    const name = normaliseName(expand(text), names);
    if (name === text) return text;
    const stats = fs.statSync(text, { throwIfNoEntry: false });
    return stats === undefined || stats.isDirectory() ? name : text;
  };
}

/** Captures the letter of a core workload of YCSB in `A`, `ycsb-a` or `Workload A`. */
const YCSB_WORKLOAD = /^(?:ycsb[-_ ]?)?(?:workload[-_ ]?)?([a-f])$/i;

const normaliseWorkload = unlessFile(BUILT_IN_WORKLOADS, (text) => {
  return text.replace(YCSB_WORKLOAD, "workload$1");
});
const normaliseLatency = unlessFile(LATENCY_MODEL_NAMES);
export const normaliseCosts = unlessFile(["auto", "none"]);

/** A user's engine decides for itself what its values mean. */
function normaliseEngineSetting(engine: string, name: string, text: string): string {
  if (!isBuiltInEngine(engine)) return text;
  if (engine === "lsm" && name === "filter") return normaliseName(text, FILTER_KINDS);
  if (engine === "lsm" && name === "compaction") {
    return normaliseModuleName(text, listPolicyNames());
  }
  return normaliseName(text, ["true", "false", "on", "off"]);
}

/** Normalises each item of a list, and keeps the spaces around it. */
function mapList(text: string, normalise: Normalise): string {
  return text.replace(/[^,\s](?:[^,]*[^,\s])?/g, (item) => normalise(item));
}

/** Captures the label, the engine and the settings in `tuned=lsm compress=false`. */
const ENGINE_ENTRY = /^([^\s=]+=)?([\w-]+(?:@\S*)?)(\s+[A-Za-z]\w*=.*)?$/s;

function normaliseEngineEntry(entry: string): string {
  const [, label = "", given, settings = ""] = ENGINE_ENTRY.exec(entry) ?? [];
  if (given === undefined) return entry;
  const engine = normaliseModuleName(normaliseEngineName(given), [NATIVE, ...DRIVER_GROUP_NAMES]);
  const assignment = /(?<=\s)(\w+)=(\w[\w-]*)(?=$|\s+\w+=)/g;
  const normalised = settings.replace(assignment, (_, name: string, value: string) => {
    return `${name}=${normaliseEngineSetting(engine, name, value)}`;
  });
  return `${label}${engine}${normalised}`;
}

function normaliseSettingFlag(text: string): string {
  const [, given, name = "", values = ""] = SETTING_PATTERN.exec(text) ?? [];
  if (given === undefined) return text;
  const engine = normaliseEngineName(given);
  const normalised = mapList(values, (value) => normaliseEngineSetting(engine, name, value));
  return `${engine}.${name}=${normalised}`;
}

/** The flags whose names are not fixed choices. */
const BY_FLAG: Readonly<Record<string, Normalise>> = {
  engine: (text) => mapList(text, normaliseEngineEntry),
  engines: (text) => mapList(text, normaliseEngineEntry),
  setting: normaliseSettingFlag,
  workload: (text) => mapList(text, normaliseWorkload),
  benchmarks: (text) => mapList(text, normaliseWorkload),
  like: normaliseWorkload,
  preset: normaliseWorkload,
  latency: (text) => mapList(text, normaliseLatency),
  costs: normaliseCosts,
  store: (text) => normaliseName(text, LOCAL_STORES),
};

/**
 * Normalises the names in the value of a flag.
 *
 * @param flag its name, without dashes
 * @param choices its fixed choices, if it has any
 */
export function normaliseFlag(flag: string, text: string, choices: readonly string[] = []): string {
  const chosen = mapList(text, (item) => normaliseName(item, choices));
  return BY_FLAG[flag]?.(chosen) ?? chosen;
}

/** The same for the settings of an experiment, by their path. */
const BY_PATH: Readonly<Record<string, Normalise>> = {
  "engine.name": normaliseEngineName,
  "workload.name": normaliseWorkload,
  "cluster.latency": normaliseLatency,
  "cluster.costs": normaliseCosts,
  "store.address": (text) => normaliseName(text, LOCAL_STORES),
};

/** Normalises the names in one part of an experiment, which has not been validated yet. */
function normalisePart(part: object): Record<string, unknown> {
  return mapEntries(part, (group, value) => {
    if (group === "faults") return normaliseFaults(value);
    return mapOneOrMore(value, (given) => {
      const entry = group === "engine" && typeof given === "string" ? expandVariant(given) : given;
      if (isMapping(entry)) return normaliseGroup(group, entry);
      const key = SHORTHAND_KEYS[group];
      return normaliseSetting(key === undefined ? group : `${group}.${key}`, entry);
    });
  });
}

/** Converts `lsm compress=false`, as flags have it, to `{name: lsm, compress: false}`. */
function expandVariant(text: string): unknown {
  try {
    const { engine, settings, label } = parseVariant(normaliseEngineEntry(text));
    if (label === undefined && Object.keys(settings).length === 0) return text;
    return { ...settings, name: engine, ...(label !== undefined && { as: label }) };
  } catch (error) {
    // The planner reports the entry as an unknown engine, with its position in the file.
    if (error instanceof UsageError) return text;
    throw error;
  }
}

function normaliseGroup(group: string, entry: Readonly<Record<string, unknown>>): object {
  return mapEntries(entry, (key, values) => {
    return mapOneOrMore(values, (value) => {
      const isEngineSetting = group === "engine" && key !== "name" && key !== "as";
      if (!isEngineSetting || typeof value !== "string") {
        return normaliseSetting(`${group}.${key}`, value);
      }
      return normaliseEngineSetting(normaliseEngineName(String(entry.name)), key, value);
    });
  });
}

function normaliseSetting(path: string, value: unknown): unknown {
  if (typeof value !== "string") return value;
  const choices = SETTINGS.find((setting) => setting.path === path)?.choices ?? [];
  return Object.hasOwn(BY_PATH, path) ? BY_PATH[path]!(value) : normaliseName(value, choices);
}

/** `faults` is one list, or several lists by name. */
function normaliseFaults(faults: unknown): unknown {
  const normaliseList = (list: unknown) => {
    return mapOneOrMore(list, (fault) => {
      if (!isMapping(fault) || typeof fault.kind !== "string") return fault;
      return { ...fault, kind: normaliseName(fault.kind, TIMELINE_FAULTS) };
    });
  };
  if (!isMapping(faults)) return normaliseList(faults);
  return mapEntries(faults, (_, list) => normaliseList(list));
}

/** Normalises the top-level settings of an experiment, and those of its parts. */
export function normaliseExperiment(file: object): Record<string, unknown> {
  const common = normalisePart(file);
  if (!isMapping(common.parts)) return common;
  const parts = mapEntries(common.parts, (_, own) => (isMapping(own) ? normalisePart(own) : own));
  return { ...common, parts };
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function mapOneOrMore(value: unknown, convert: (item: unknown) => unknown): unknown {
  return Array.isArray(value) ? value.map(convert) : convert(value);
}

function mapEntries(mapping: object, convert: (key: string, value: unknown) => unknown) {
  const entries = Object.entries(mapping).map(([key, value]) => [key, convert(key, value)]);
  return Object.fromEntries(entries) as Record<string, unknown>;
}
