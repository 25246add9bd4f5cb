// Parses `--engines` and `--setting`, which select engines and pass settings to them.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { parseDriverId, removeDriverVersion } from "../../engines/drivers/catalog.ts";
import {
  BYTE_UNITS,
  explainSeparators,
  isAmbiguous,
  parseEngineSetting,
} from "../../engines/quantity.ts";
import {
  findDriverGroup,
  isBuiltInEngine,
  isCatalogDriver,
  isVersionedDriver,
  normaliseEngineName,
  suggestEngine,
} from "../../engines/registry.ts";
import { isPath } from "../../engines/user-module.ts";
import type { Store } from "../../reports/model/row/store.ts";
import type { WarningSink } from "../system/usage.ts";
import { parseExactChoice, parseList, UsageError } from "../system/usage.ts";
import { parseValues } from "./numbers.ts";

/** In `--engines`, this name stands for all drivers that are built. */
export const NATIVE = "native";

export interface SkippedEngine {
  readonly engine: string;
  readonly reason: string;
}

/** Throws UsageError if the specifier is a module path that does not point to a file. */
export function checkEngineFile(specifier: string): void {
  resolveEnginePath(specifier);
}

/** Returns the real path of a user's module, and other names unchanged. */
function resolveEnginePath(specifier: string): string {
  if (isCatalogDriver(specifier)) {
    const { name, folder = "" } = parseDriverId(specifier);
    return fs.existsSync(folder) ? `${name}@${fs.realpathSync(folder)}` : specifier;
  }
  if (isBuiltInEngine(specifier)) return specifier;
  const isUrl = specifier.startsWith("file:");
  if (!isUrl && !isPath(specifier)) return specifier;
  const file = isUrl ? parseFileUrl(specifier) : path.resolve(specifier);
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found === undefined) throw new UsageError(`engine ${specifier}: no such file`);
  if (!found.isFile()) {
    throw new UsageError(`engine ${specifier}: is a directory; specify the module file`);
  }
  return fs.realpathSync(file);
}

function parseFileUrl(url: string): string {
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
export interface Variant {
  readonly engine: string;
  readonly settings: EngineSettings;
  readonly label?: string;
  /** The settings as the user wrote them. */
  readonly written: Readonly<Record<string, string>>;
}

const LABELLED = /^([A-Za-z0-9][\w.+-]*)=(.+)$/s;

/**
 * Parses `lsm compaction=tiered blockBytes=16KiB`, which may begin with a label, as in
 * `tuned=lsm compress=false`. An engine's path may contain spaces.
 */
export function parseVariant(text: string): Variant {
  // The name of a folder may look like a setting.
  if (isPath(text) && fs.existsSync(text)) return { engine: text, settings: {}, written: {} };
  const [first = "", ...assignments] = text.trim().split(/\s+(?=[A-Za-z]\w*=)/);
  const [, name, named = ""] = LABELLED.exec(first) ?? [];
  // A setting that a comma has cut off its engine looks like a label, but is followed by no engine.
  const [word = ""] = named.split(/\s/);
  const isKnown =
    isBuiltInEngine(word) || (findDriverGroup(word) ?? suggestEngine(word)) !== undefined;
  const isEngine = isCatalogDriver(named) || isKnown || isPath(named) || /^(?:file:|@)/.test(named);
  const [label, engine] = isEngine ? [name, named] : [undefined, first];
  const [known = "", rest] = engine.split(/\s+/);
  if (rest !== undefined && isBuiltInEngine(known)) {
    throw new UsageError(`engine "${text}": write each setting as name=value, without spaces`);
  }
  if (/^[A-Za-z]\w*=/.test(engine)) {
    const advice =
      "quote the engine together with its settings, separated by spaces, or put a label before " +
      "an engine, as in tuned=lsm";
    throw new UsageError(`--engines: "${text}" does not name an engine; ${advice}`);
  }
  const settings: Record<string, SettingValue> = {};
  const written: Record<string, string> = {};
  for (const assignment of assignments) {
    const at = assignment.indexOf("=");
    const name = assignment.slice(0, at);
    const value = assignment.slice(at + 1);
    if (Object.hasOwn(settings, name)) throw new UsageError(`engine "${text}" sets ${name} twice`);
    settings[name] = parseSettingValues(`engine "${text}"`, name, value, true)[0]!;
    written[name] = value;
  }
  return { engine, settings, written, ...(label !== undefined && { label }) };
}

/** Throws UsageError if a label could be taken for another of the stores. */
export function checkLabels(variants: readonly Variant[]): void {
  for (const variant of variants) {
    const { label, engine } = variant;
    if (label === undefined) continue;
    if (label !== engine && isBuiltInEngine(label))
      throw new UsageError(
        `--engines: the label ${label} is the name of an engine; choose another`,
      );
    if (variants.some((other) => other !== variant && (other.label ?? other.engine) === label))
      throw new UsageError(`--engines names two stores ${label}; give each its own label`);
  }
}

/**
 * Parses the entries of `--engines`. Throws UsageError for a file that does not exist, and for an
 * entry without a label that is listed twice in any spelling, since its rows would look like
 * repeats.
 */
export function parseVariants(entries: string | readonly string[]): Variant[] {
  const texts = typeof entries === "string" ? parseList("--engines", entries) : entries;
  const variants = texts.map(parseVariant);
  const identities = variants.map(({ engine, settings, label }) => {
    return { engine: resolveEnginePath(engine), settings, label };
  });
  checkLabels(variants);
  identities.forEach((identity, i) => {
    const first = identities.findIndex((other) => isDeepStrictEqual(other, identity));
    if (first === i) return;
    const spellings = texts[i] === texts[first] ? "" : ` (as ${texts[first]} and ${texts[i]})`;
    const advice = "use --repeat to run an engine several times";
    throw new UsageError(`--engines lists ${texts[first]} twice${spellings}; ${advice}`);
  });
  return variants;
}

/** Parses an entry of `--engine`, whose commands show no labels. Throws UsageError. */
export function parseUnlabelledVariant(text: string): Variant {
  const variant = parseVariant(text);
  if (variant.label === undefined) return variant;
  const problem = `--engine "${text}": this command takes no label`;
  throw new UsageError(`${problem}; remove "${variant.label}="`);
}

/** Returns the engine and its settings as the user wrote them, without the label. */
export function formatVariant({ engine, written }: Variant): string {
  return [engine, ...Object.entries(written).map((entry) => entry.join("="))].join(" ");
}

/** Like `parseSettingLists`, but allows only one value per setting. */
export function parseSettings(
  given: readonly string[],
  engines: readonly string[],
): ReadonlyMap<string, EngineSettings> {
  const single = [...parseSettingLists(given, engines)].map(([engine, lists]) => {
    const settings = Object.entries(lists).map(([name, [value, another]]) => {
      if (another === undefined) return [name, value!] as const;
      const advice = "keep one, or list them in an experiment file for `ringbench run`";
      throw new UsageError(`--setting ${engine}.${name} has more than one value; ${advice}`);
    });
    return [engine, Object.fromEntries(settings)] as const;
  });
  return new Map(single);
}

/** Matches `engine.name=value`. The value may contain `.name=` too, as RocksDB's options do. */
export const SETTING_PATTERN = /^(.+?)\.([A-Za-z]\w*)=(.*)$/;

/** Parses repeated `engine.name=value` or `engine.name=4MiB,8MiB`. */
export function parseSettingLists(
  given: readonly string[],
  engines: readonly string[],
): ReadonlyMap<string, SettingLists> {
  const settings = new Map<string, SettingLists>();
  for (const text of given) {
    const [, name = "", setting = "", value = ""] = SETTING_PATTERN.exec(text) ?? [];
    if (name === "")
      throw new UsageError(`--setting must have the form engine.name=value, got ${text}`);
    for (const engine of listSelectedVersions(name, engines)) {
      const lists = settings.get(engine) ?? {};
      const isKnown = isBuiltInEngine(removeDriverVersion(engine));
      const given = parseSettingValues(`--setting ${text}`, setting, value, isKnown);
      const values = new Set([...(lists[setting] ?? []), ...given]);
      settings.set(engine, { ...lists, [setting]: [...values] });
    }
  }
  return settings;
}

/**
 * Splits a setting into its values. String values for a user-supplied engine are not split, because
 * they may contain commas; those of built-in engines never do.
 */
function parseSettingValues(
  flag: string,
  name: string,
  text: string,
  isBuiltIn: boolean,
): SettingValue[] {
  const items = text.includes(",") ? parseValues("--setting", text) : [text];
  const ambiguous = items.find(isAmbiguous);
  if (ambiguous !== undefined) {
    throw new UsageError(`${flag}: ${explainSeparators(ambiguous, BYTE_UNITS, false)}`);
  }
  const values = items.map((item) => parseEngineSetting(name, item));
  const hasText = values.some((value) => typeof value === "string");
  return hasText && !isBuiltIn ? [text] : values;
}

/** The name of a driver stands for all its versions, which would otherwise differ by a setting. */
function listSelectedVersions(given: string, engines: readonly string[]): string[] {
  const name = normaliseEngineName(given);
  const versions = engines.filter((engine) => {
    return engine === name || (isVersionedDriver(engine) && removeDriverVersion(engine) === name);
  });
  return versions.length > 0 ? versions : [findSelectedEngine(given, engines)];
}

export function findSelectedEngine(given: string, engines: readonly string[]): string {
  const name = normaliseEngineName(given);
  if (!engines.includes(name) && isBuiltInEngine(name)) {
    throw new UsageError(
      `--setting refers to ${name}, which is not in this run; the selected engines are ` +
        `${engines.join(", ")}`,
    );
  }
  return parseExactChoice("engine", name, engines);
}

/**
 * Whether the rows of an engine have its version in their name. They have it only beside another
 * one, so that gates and histories take the runs of different versions for one benchmark.
 */
export function hasOtherVersion(engine: string, all: readonly string[]): boolean {
  const name = removeDriverVersion(engine);
  const isOther = (other: string) => other !== engine && removeDriverVersion(other) === name;
  return isVersionedDriver(engine) && all.some(isOther);
}

/** Returns the name of an engine in rows. */
export function nameEngineAmong(
  engine: string,
  moduleName: string,
  all: readonly string[],
): string {
  return hasOtherVersion(engine, all) ? engine : moduleName;
}

/** Tells a run whether its rows name the version. */
export function markVersion<Run extends { readonly engine: string }>(
  run: Run,
  all: readonly string[],
): Run {
  return hasOtherVersion(run.engine, all) ? { ...run, hasOtherVersion: true } : run;
}

/** Returns the parts of an engine's name, as a row's `store` has them. */
export function splitEngineName(
  engine: string,
  isVersionShown = false,
): Pick<Store, "engine" | "version"> {
  if (!isVersionedDriver(engine)) return { engine };
  const { name, release, folder } = parseDriverId(engine);
  return { engine: name, ...(isVersionShown && { version: release ?? folder }) };
}

/** Sorts and deduplicates the core counts. Throws UsageError if a count exceeds `clients`. */
export function checkCores(cores: readonly number[], clients: number, flag: string): number[] {
  const maxCores = Math.max(...cores);
  if (maxCores <= clients) return [...new Set(cores)].sort((a, b) => a - b);
  throw new UsageError(
    `--cores ${maxCores} requires at least that many clients; add ${flag} ${maxCores}`,
  );
}

/** Warns if more load generators are requested than this machine has cores. */
export function warnIfTooFewCores(context: WarningSink, requested: readonly number[]): void {
  const maxCores = Math.max(0, ...requested);
  const cores = os.availableParallelism();
  if (maxCores <= cores) return;
  context.warn(
    `requested load from ${maxCores} cores, but this machine has ` +
      `${cores}; load generators will share cores`,
  );
}
