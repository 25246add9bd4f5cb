// Reads an experiment from a file or a preset, and determines the capabilities of its engines.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import type { Capabilities } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import { knownNames, quoted } from "../../workloads/nearest.ts";
import { openOnce } from "../measure/store.ts";
import { readInput } from "../system/input-file.ts";
import { UsageError } from "../system/usage.ts";
import type { SkippedEngine } from "./engine-list.ts";
import { ExperimentError } from "./experiment-error.ts";
import { type Experiment, parseExperiment } from "./experiment-file.ts";

const PRESETS = fileURLToPath(new URL("../presets/", import.meta.url));
const EXTENSION = ".yaml";

export function presetNames(folder = ""): string[] {
  const files = fs.readdirSync(path.join(PRESETS, folder)).filter((name) => {
    return name.endsWith(EXTENSION);
  });
  return files.map((name) => name.slice(0, -EXTENSION.length)).sort();
}

/** Directory of the presets that reproduce results from published papers. */
export const PUBLISHED = "published";

export function presetFile(name: string): string {
  const folder = presetNames(PUBLISHED).includes(name) ? PUBLISHED : "";
  return path.join(PRESETS, folder, `${name}${EXTENSION}`);
}

/** Formats all presets with their titles, for `--list`. */
export function presetList(): string {
  const names = ["", PUBLISHED].flatMap((folder) => presetNames(folder));
  const rows = names.map((name) => {
    const [, title = ""] = /^title: (.*)$/m.exec(readInput(presetFile(name))) ?? [];
    return [title, name];
  });
  const width = Math.max(...names.map((name) => name.length));
  return rows.map(([title, name]) => `${name!.padEnd(width)}  ${title}\n`).join("");
}

/** Reads an experiment's text. A bare name refers to a preset, unless a file has that name. */
function experimentText(given: string): string {
  if (fs.statSync(given, { throwIfNoEntry: false })?.isFile()) return readInput(given);
  const presets = [...presetNames(), ...presetNames(PUBLISHED)];
  if (presets.includes(given)) return readInput(presetFile(given));
  if (/[./\\]/.test(given)) return readInput(given);
  const known = knownNames(given, presets, "ringbench run --list");
  throw new UsageError(`no file or preset named ${quoted(given)}; ${known}`);
}

/**
 * Runs `read`, and converts an ExperimentError to a UsageError that includes the file name:
 * `quorum.yaml:3:7: unknown setting ...`.
 */
export async function inFile<T>(file: string | undefined, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof ExperimentError) throw new UsageError(error.describe(file));
    throw error;
  }
}

interface ExperimentInput {
  /** Replaces the number of repeats in the file. */
  readonly repeat?: number | undefined;
  /** The address of a database to use instead of the target in the file. */
  readonly store?: string | undefined;
  /** Text to parse instead of the contents of the file. */
  readonly text?: string | undefined;
}

export async function readExperiment(
  file: string,
  { repeat, store, text = experimentText(file) }: ExperimentInput,
): Promise<Experiment> {
  const experiment = await inFile(file, () => parseExperiment(text, store));
  if (repeat === undefined) return experiment;
  const parts = experiment.parts.map((part) => {
    const { settings, written } = part;
    return { ...part, settings: { ...settings, repeat }, written: { ...written, repeat } };
  });
  return { ...experiment, parts };
}

interface LoadedEngines {
  readonly abilities: Map<string, Capabilities>;
  /** The name of each engine in result rows. For a user's module, this differs from its path. */
  readonly names: ReadonlyMap<string, string>;
  readonly absent: SkippedEngine[];
}

/**
 * Returns the capabilities of each engine in the experiment, and the engines that are not
 * installed. Throws UsageError with the position in the file for an engine that does not exist.
 */
export async function engineAbilities(
  file: string | undefined,
  { parts }: Experiment,
  dataParent: string,
): Promise<LoadedEngines> {
  const names = new Map<string, string>();
  const abilities = new Map<string, Capabilities>();
  const absent: SkippedEngine[] = [];
  const places = new Map(
    parts.flatMap(({ settings, place }) =>
      settings.engine.map(({ name }, i) => [name, () => place.positionOf(["engine", i])] as const),
    ),
  );
  for (const [name, positionOf] of places) {
    try {
      await openOnce(name, dataParent, {});
      const module = await loadEngine(name);
      abilities.set(name, module.supports);
      names.set(name, module.name);
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      if (error.code === "ENGINE_UNAVAILABLE" && engineNames().includes(name)) {
        absent.push({ engine: name, reason: error.message, isAbsent: true });
        continue;
      }
      const nearest = error.code === "ENGINE_UNKNOWN" ? knownNames(name, engineNames()) : "";
      const isSimilar = /^(did you mean|the nearest)/.test(nearest);
      const message = error.message + (isSimilar ? `; ${nearest}` : "");
      const wrong = new ExperimentError([{ position: positionOf(), message }]);
      throw new UsageError(wrong.describe(file));
    }
  }
  return { abilities, names, absent };
}
