// Reads an experiment from a file or a preset, and determines the capabilities of its engines.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { DRIVER_GROUP_NAMES } from "../../engines/drivers/catalog.ts";
import type { Capabilities } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import {
  findDriverGroup,
  isBuiltInEngine,
  isUnbuiltDriver,
  listBuiltInEngines,
  loadEngine,
  suggestEngine,
} from "../../engines/registry.ts";
import { quoteInput, suggestNames } from "../../workloads/nearest.ts";
import { probeEngine } from "../measure/store.ts";
import { readInput } from "../system/input/input-file.ts";
import { UsageError } from "../system/usage.ts";
import type { SkippedEngine } from "./engine-list.ts";
import { nameEngineAmong } from "./engine-list.ts";
import { ExperimentError } from "./experiment-error.ts";
import { type Experiment, type PartOptions, parseExperiment } from "./experiment-file.ts";
import { explainWorkloadArgument } from "./workload-source.ts";

const PRESETS = fileURLToPath(new URL("../presets/", import.meta.url));
const EXTENSION = ".yaml";

export function listPresetNames(folder = ""): string[] {
  const files = fs.readdirSync(path.join(PRESETS, folder)).filter((name) => {
    return name.endsWith(EXTENSION);
  });
  return files.map((name) => name.slice(0, -EXTENSION.length)).sort();
}

/** Directory of the presets that reproduce results from published papers. */
export const PUBLISHED_PRESETS_DIR = "published";

export function getPresetPath(name: string): string {
  const folder = listPresetNames(PUBLISHED_PRESETS_DIR).includes(name) ? PUBLISHED_PRESETS_DIR : "";
  return path.join(PRESETS, folder, `${name}${EXTENSION}`);
}

/** Formats all presets with their titles, for `--list`. A saved command has it in a comment. */
export function formatPresetList(): string {
  const names = listAllPresetNames();
  const rows = names.map((name) => {
    const [, title = ""] = /^(?:# )?title: (.*)$/m.exec(readInput(getPresetPath(name))) ?? [];
    return [title, name];
  });
  const width = Math.max(...names.map((name) => name.length));
  return rows.map(([title, name]) => `${name!.padEnd(width)}  ${title}\n`).join("");
}

/** Returns the path of a preset with this name, unless a file has that name. */
export function findPresetPath(name: string): string | undefined {
  if (fs.statSync(name, { throwIfNoEntry: false })?.isFile()) return undefined;
  return listAllPresetNames().includes(name) ? getPresetPath(name) : undefined;
}

function listAllPresetNames(): string[] {
  return [...listPresetNames(), ...listPresetNames(PUBLISHED_PRESETS_DIR)];
}

function readExperimentText(given: string): string {
  const advice = explainWorkloadArgument(given, "engines");
  if (advice !== undefined) throw new UsageError(advice);
  if (fs.statSync(given, { throwIfNoEntry: false })?.isFile()) return readInput(given);
  const preset = findPresetPath(given);
  if (preset !== undefined) return readInput(preset);
  if (/[./\\]/.test(given)) return readInput(given);
  const known = suggestNames(given, listAllPresetNames(), "ringbench run --list");
  throw new UsageError(`no file or preset named ${quoteInput(given)}; ${known}`);
}

/**
 * Runs `read`, and converts an ExperimentError to a UsageError that includes the file name:
 * `quorum.yaml:3:7: unknown setting ...`.
 */
export async function withFileContext<T>(
  file: string | undefined,
  read: () => T | Promise<T>,
): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof ExperimentError) throw new UsageError(error.describe(file));
    throw error;
  }
}

interface ExperimentInput extends PartOptions {
  /** Replaces the number of repeats in the file. */
  readonly repeat?: number | undefined;
  /** The address of a database to use instead of the target in the file. */
  readonly store?: string | undefined;
  /** Text to parse instead of the contents of the file. */
  readonly text?: string | undefined;
}

export async function readExperiment(
  file: string,
  { repeat, store, text = readExperimentText(file), ...options }: ExperimentInput,
): Promise<Experiment> {
  const experiment = await withFileContext(file, () => parseExperiment(text, store, options));
  if (repeat === undefined) return experiment;
  const parts = experiment.parts.map((part) => {
    const { settings, written } = part;
    return { ...part, settings: { ...settings, repeat }, written: { ...written, repeat } };
  });
  return { ...experiment, parts };
}

/** Lists the names and paths of the engines of all parts. */
export function listExperimentEngines({ parts }: Experiment): string[] {
  return parts.flatMap(({ settings }) => settings.engine.map(({ name }) => name));
}

interface LoadedEngines {
  readonly capabilities: Map<string, Capabilities>;
  /** The name of each engine in result rows. For a user's module, this differs from its path. */
  readonly names: ReadonlyMap<string, string>;
  readonly absent: SkippedEngine[];
}

/**
 * Returns the capabilities of each engine in the experiment, and the engines that are not
 * installed. Throws UsageError with the position in the file for an engine that does not exist.
 */
export async function loadEngineCapabilities(
  file: string | undefined,
  { parts }: Experiment,
  dataParent: string,
): Promise<LoadedEngines> {
  const all = parts.flatMap(({ settings, locator }) => {
    return settings.engine.map(({ name }, i) => ({ name, locator, path: ["engine", i] }));
  });
  const names = all.map(({ name }) => name);
  return probeEngines(names, dataParent, (error, name) => {
    const { locator, path } = all.findLast((each) => each.name === name)!;
    const hasAdvice = (findDriverGroup(name) ?? suggestEngine(name)) !== undefined;
    const isUnknown = error.code === "ENGINE_UNKNOWN" && !hasAdvice;
    const known = [...listBuiltInEngines(), ...DRIVER_GROUP_NAMES];
    const suggestion = isUnknown ? suggestNames(name, known) : "";
    const isSimilar = suggestion.startsWith("did you mean");
    const hint = name === "db_bench" ? "; name it as `rival` instead" : "";
    const message = error.message + (isSimilar ? `; ${suggestion}` : hint);
    const located = new ExperimentError([{ position: locator.findPosition(path), message }]);
    return new UsageError(located.describe(file));
  });
}

/**
 * Opens each engine once. A built-in engine whose package is not installed is absent.
 *
 * @param convert returns the error to throw if an engine fails for any other reason
 */
export async function probeEngines(
  given: readonly string[],
  dataParent: string,
  convert = (error: EngineError, _name: string): Error => error,
): Promise<LoadedEngines> {
  const loaded = { names: new Map<string, string>(), capabilities: new Map() };
  const absent: SkippedEngine[] = [];
  for (const name of new Set(given)) {
    try {
      await probeEngine(name, dataParent, {});
      const module = await loadEngine(name);
      loaded.capabilities.set(name, module.supports);
      loaded.names.set(name, nameEngineAmong(name, module.name, given));
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      const isOptional =
        error.code === "ENGINE_UNAVAILABLE" && (isBuiltInEngine(name) || isUnbuiltDriver(name));
      if (!isOptional) throw convert(error, name);
      absent.push({ engine: name, reason: error.message });
    }
  }
  return { ...loaded, absent };
}
