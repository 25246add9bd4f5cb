// `--engines` and `--setting`: selects engines and passes settings to them.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { engineNames } from "../../engines/registry.ts";
import { BYTE_UNITS, explainSigns, isAmbiguous, parseEngineSetting } from "../system/quantity.ts";
import type { WarningSink } from "../system/usage.ts";
import { oneOf, parseList, UsageError } from "../system/usage.ts";
import { parseValues } from "./numbers.ts";

export interface SkippedEngine {
  readonly engine: string;
  readonly reason: string;
  /** Whether the store is optional and not installed, which is not an error. */
  readonly isAbsent: boolean;
}

/**
 * Parses a list of engines. Throws UsageError for a file that does not exist, and for an engine
 * that is listed twice in any spelling, since its rows would look like repeats.
 */
export function parseEngines(flag: string, text: string): string[] {
  const engines = parseList(flag, text);
  const places = engines.map(placeOf);
  places.forEach((place, i) => {
    const first = places.indexOf(place);
    if (first === i) return;
    const both = engines[i] === engines[first] ? "" : ` (as ${engines[first]} and ${engines[i]})`;
    const cure = "for several runs use --repeat";
    throw new UsageError(`${flag} has ${engines[first]} twice${both}; ${cure}`);
  });
  return engines;
}

/** Throws UsageError for the path of a module when no file is there. */
export function checkEngineFile(specifier: string): void {
  placeOf(specifier);
}

/** Returns the real path of a user's module, and other names unchanged. */
function placeOf(specifier: string): string {
  if (engineNames().includes(specifier)) return specifier;
  const isUrl = specifier.startsWith("file:");
  const isPath = isUrl || /^\.|^\/|\.[cm]?[jt]s$/.test(specifier) || path.isAbsolute(specifier);
  if (!isPath) return specifier;
  const file = isUrl ? fileOf(specifier) : path.resolve(specifier);
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found === undefined) throw new UsageError(`engine ${specifier}: no such file`);
  if (!found.isFile()) {
    throw new UsageError(`engine ${specifier}: it is a folder; name the file of the module`);
  }
  return fs.realpathSync(file);
}

function fileOf(url: string): string {
  try {
    return fileURLToPath(url);
  } catch {
    throw new UsageError(`engine ${url}: not the URL of a file; write file:///path/to/module.ts`);
  }
}

type SettingValue = string | number | boolean;
type EngineSettings = Readonly<Record<string, SettingValue>>;

/** The values of each setting of an engine; several are for runs with each of them. */
type SettingLists = Readonly<Record<string, readonly SettingValue[]>>;

/** An engine with settings of its own. */
interface Variant {
  readonly engine: string;
  readonly settings: EngineSettings;
}

/** Parses `lsm compaction=tiered blockBytes=16KiB`. The path of an engine may have spaces. */
export function parseVariant(text: string): Variant {
  const [engine = "", ...words] = text.trim().split(/\s+(?=[A-Za-z]\w*=)/);
  const [known = "", rest] = engine.split(/\s+/);
  if (rest !== undefined && engineNames().includes(known)) {
    throw new UsageError(`--engines "${text}": write each setting as name=value, without spaces`);
  }
  if (/^[A-Za-z]\w*=/.test(engine)) {
    const cure = "put the engine and its settings in quotes, with spaces between them";
    throw new UsageError(`--engines: "${text}" names no engine: ${cure}`);
  }
  const settings: Record<string, SettingValue> = {};
  for (const word of words) {
    const at = word.indexOf("=");
    const [name, value] = [word.slice(0, at), word.slice(at + 1)];
    if (Object.hasOwn(settings, name))
      throw new UsageError(`--engines "${text}" has ${name} twice`);
    settings[name] = settingValues(`--engines "${text}"`, name, value, true)[0]!;
  }
  return { engine, settings };
}

/** Parses repeated `engine.name=value`, as `parseSettingLists`, with one value of each. */
export function parseSettings(
  given: readonly string[],
  engines: readonly string[],
): ReadonlyMap<string, EngineSettings> {
  const single = [...parseSettingLists(given, engines)].map(([engine, lists]) => {
    const settings = Object.entries(lists).map(([name, [value, another]]) => {
      if (another === undefined) return [name, value!] as const;
      const others = "keep one, or list them in a file for `ringbench run`";
      throw new UsageError(`--setting ${engine}.${name} has two values: ${others}`);
    });
    return [engine, Object.fromEntries(settings)] as const;
  });
  return new Map(single);
}

/** Parses repeated `engine.name=value` or `engine.name=4MiB,8MiB`. */
export function parseSettingLists(
  given: readonly string[],
  engines: readonly string[],
): ReadonlyMap<string, SettingLists> {
  const settings = new Map<string, SettingLists>();
  for (const text of given) {
    const [, name = "", setting = "", value = ""] = /^(.+)\.([A-Za-z]\w*)=(.*)$/.exec(text) ?? [];
    if (name === "") throw new UsageError(`--setting ${text} is not of the form engine.name=value`);
    const engine = engineOf(name, engines);
    const lists = settings.get(engine) ?? {};
    const given = settingValues(
      `--setting ${text}`,
      setting,
      value,
      engineNames().includes(engine),
    );
    const values = new Set([...(lists[setting] ?? []), ...given]);
    settings.set(engine, { ...lists, [setting]: [...values] });
  }
  return settings;
}

/** A text for an engine of the user may have commas of its own; ours have none. */
function settingValues(flag: string, name: string, text: string, isOurs: boolean): SettingValue[] {
  const words = text.includes(",") ? parseValues("--setting", text) : [text];
  const wrong = words.find(isAmbiguous);
  if (wrong !== undefined) {
    throw new UsageError(`${flag}: ${explainSigns(wrong, BYTE_UNITS, false)}`);
  }
  const values = words.map((word) => parseEngineSetting(name, word));
  const hasText = values.some((value) => typeof value === "string");
  return hasText && !isOurs ? [text] : values;
}

function engineOf(name: string, engines: readonly string[]): string {
  if (!engines.includes(name) && engineNames().includes(name)) {
    throw new UsageError(
      `--setting for ${name}, which is not in this run; --engines has ${engines.join(", ")}`,
    );
  }
  return oneOf("engine", name, engines);
}

/** Returns them once each, in order. Throws UsageError for more than clients. */
export function checkCores(cores: readonly number[], clients: number, flag: string): number[] {
  const most = Math.max(...cores);
  if (most <= clients) return [...new Set(cores)].sort((a, b) => a - b);
  throw new UsageError(`--cores ${most} needs as many clients: add ${flag} ${most}`);
}

/** Says so if the load is to come from more cores than this machine has. */
export function warnOfCores(context: WarningSink, asked: readonly number[]): void {
  const most = Math.max(0, ...asked);
  const cores = os.availableParallelism();
  if (most <= cores) return;
  context.warn(`load from ${most} cores: this machine has ${cores}, so load generators take turns`);
}
