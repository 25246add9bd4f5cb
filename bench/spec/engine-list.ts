// Parses `--engines` and `--setting`, which select engines and pass settings to them.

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
  /** Whether the engine is optional and not installed, which is not an error. */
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
    const cure = "use --repeat to run an engine several times";
    throw new UsageError(`${flag} lists ${engines[first]} twice${both}; ${cure}`);
  });
  return engines;
}

/** Throws UsageError if the specifier is a module path that does not point to a file. */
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
    throw new UsageError(`engine ${specifier}: is a directory; specify the module file`);
  }
  return fs.realpathSync(file);
}

function fileOf(url: string): string {
  try {
    return fileURLToPath(url);
  } catch {
    throw new UsageError(`engine ${url}: invalid file URL; use file:///path/to/module.ts`);
  }
}

type SettingValue = string | number | boolean;
type EngineSettings = Readonly<Record<string, SettingValue>>;

/** The values of each engine setting. A setting with several values is run once per value. */
type SettingLists = Readonly<Record<string, readonly SettingValue[]>>;

/** An engine together with its custom settings. */
interface Variant {
  readonly engine: string;
  readonly settings: EngineSettings;
}

/** Parses `lsm compaction=tiered blockBytes=16KiB`. An engine's path may contain spaces. */
export function parseVariant(text: string): Variant {
  const [engine = "", ...words] = text.trim().split(/\s+(?=[A-Za-z]\w*=)/);
  const [known = "", rest] = engine.split(/\s+/);
  if (rest !== undefined && engineNames().includes(known)) {
    throw new UsageError(`--engines "${text}": write each setting as name=value, without spaces`);
  }
  if (/^[A-Za-z]\w*=/.test(engine)) {
    const cure = "quote the engine together with its settings, separated by spaces";
    throw new UsageError(`--engines: "${text}" does not name an engine; ${cure}`);
  }
  const settings: Record<string, SettingValue> = {};
  for (const word of words) {
    const at = word.indexOf("=");
    const [name, value] = [word.slice(0, at), word.slice(at + 1)];
    if (Object.hasOwn(settings, name))
      throw new UsageError(`--engines "${text}" sets ${name} twice`);
    settings[name] = settingValues(`--engines "${text}"`, name, value, true)[0]!;
  }
  return { engine, settings };
}

/** Like `parseSettingLists`, but allows only one value per setting. */
export function parseSettings(
  given: readonly string[],
  engines: readonly string[],
): ReadonlyMap<string, EngineSettings> {
  const single = [...parseSettingLists(given, engines)].map(([engine, lists]) => {
    const settings = Object.entries(lists).map(([name, [value, another]]) => {
      if (another === undefined) return [name, value!] as const;
      const others = "keep one, or list them in an experiment file for `ringbench run`";
      throw new UsageError(`--setting ${engine}.${name} has more than one value; ${others}`);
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
    if (name === "")
      throw new UsageError(`--setting must have the form engine.name=value, got ${text}`);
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

/**
 * Splits a setting into its values. String values for a user-supplied engine are not split, because
 * they may contain commas; those of built-in engines never do.
 */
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
      `--setting refers to ${name}, which is not in this run; the selected engines are ` +
        `${engines.join(", ")}`,
    );
  }
  return oneOf("engine", name, engines);
}

/** Sorts and deduplicates the core counts. Throws UsageError if a count exceeds `clients`. */
export function checkCores(cores: readonly number[], clients: number, flag: string): number[] {
  const most = Math.max(...cores);
  if (most <= clients) return [...new Set(cores)].sort((a, b) => a - b);
  throw new UsageError(`--cores ${most} requires at least that many clients; add ${flag} ${most}`);
}

/** Warns if more load generators are requested than this machine has cores. */
export function warnOfCores(context: WarningSink, asked: readonly number[]): void {
  const most = Math.max(0, ...asked);
  const cores = os.availableParallelism();
  if (most <= cores) return;
  context.warn(
    `requested load from ${most} cores, but this machine has ` +
      `${cores}; load generators will share cores`,
  );
}
