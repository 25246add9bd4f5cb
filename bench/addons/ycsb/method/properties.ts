// Merges YCSB's properties from a preset, property files, `-p`, and the flags that set a property.
// Later sources take precedence.

import fs from "node:fs";
import path from "node:path";
import { parseCountText, parsePerSecond } from "../../../../engines/quantity.ts";
import { joinClauses, WorkloadError } from "../../../../workloads/errors.ts";
import { mergeProperties } from "../../../../workloads/properties.ts";
import {
  type ResolvedProperties,
  resolveProperties,
} from "../../../../workloads/ycsb/core-settings.ts";
import { findPreset, PRESETS, toPresetOverrides } from "../../../../workloads/ycsb/presets.ts";
import { PROPERTY_TABLE, type PropertyName } from "../../../../workloads/ycsb/property-table.ts";
import { isWorkloadProperty } from "../../../spec/workload-source.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { UsageError } from "../../../system/usage.ts";
import { RUN_SETTINGS, type YcsbSpec } from "./spec.ts";

/** Returns advice that replaces the message about an unknown property, if there is any. */
export type ExplainProperty = (property: string) => string | undefined;

/** Returns the text of the preset, followed by those of the files. Throws UsageError. */
export function readPropertyTexts({ preset, P: files }: YcsbSpec): string[] {
  const lines = preset === undefined ? [] : toPresetOverrides(findPreset(preset));
  return [lines.join("\n"), ...files.map(readPropertyFile)];
}

/** YCSB's properties have no units. An invalid text is kept, for the error of its property. */
function toDigits(text: string, parse: (text: string) => number): string {
  const value = parse(text);
  return Number.isNaN(value) ? text : String(Number(value.toPrecision(15)));
}

/**
 * Resolves the properties of a spec. Throws UsageError.
 *
 * @param texts the result of `readPropertyTexts`
 */
export function resolveSpecProperties(
  spec: YcsbSpec,
  texts: readonly string[],
  explain: ExplainProperty,
): ResolvedProperties {
  const overrides = [...spec.p];
  if (spec.threads !== undefined) {
    overrides.push(`threadcount=${toDigits(spec.threads, parseCountText)}`);
  }
  if (spec.target !== undefined) overrides.push(`target=${toDigits(spec.target, parsePerSecond)}`);
  if (spec.compressionRatio !== undefined) {
    overrides.push(`ringbench.compressionratio=${readCompressionRatio(spec)}`);
  }
  if (spec.s) overrides.push("status=true");
  if (spec.l !== undefined) overrides.push(`label=${spec.l}`);
  try {
    return resolveProperties(texts, overrides);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(
      formatPropertyErrors(error, { files: ["", ...spec.P], texts, overrides }, explain),
    );
  }
}

/**
 * Returns the workload's properties that differ from those of the preset, or from YCSB's defaults.
 * Runs with different seeds are repeats, so the seed is not among them.
 */
export function pickChangedYcsbProperties({ preset }: YcsbSpec, { inForce }: ResolvedProperties) {
  const own = preset === undefined ? {} : findPreset(preset).properties;
  const changed = Object.entries(inForce).filter(([name, value]) => {
    if (!isWorkloadProperty(name) || name === "ringbench.seed") return false;
    const usual = own[name] ?? PROPERTY_TABLE[name as PropertyName].default;
    return value !== usual && Number(value) !== Number(usual);
  });
  return Object.fromEntries(changed);
}

/** Throws UsageError. */
function readCompressionRatio({ compressionRatio }: YcsbSpec): number {
  const fixed = { workload: { name: "ycsb" } };
  const { workload } = RUN_SETTINGS.load.readSettings({ compressionRatio }, fixed);
  return workload[0]!.compressionRatio![0]!;
}

/**
 * The sources of the properties. `files` has the file name of each text, or an empty string for a
 * preset.
 */
type Sources = Readonly<Record<"files" | "texts" | "overrides", readonly string[]>>;

/** Combines all property errors into one message, each with the name of its file. */
function formatPropertyErrors(
  { all }: WorkloadError,
  { files, texts, overrides }: Sources,
  explain: ExplainProperty,
): string {
  const inTexts = texts.map((text) => mergeProperties([text]));
  const overridden = mergeProperties([], overrides);
  const byFile = Map.groupBy(all, ({ property = "" }) => {
    if (overridden.has(property)) return "";
    return files[inTexts.findLastIndex((properties) => properties.has(property))] ?? "";
  });
  const format = ({ code, property = "", message }: WorkloadError) => {
    return code === "WORKLOAD_PROPERTY_UNKNOWN" ? (explain(property) ?? message) : message;
  };
  // Errors on the command line have no file name and come first.
  const sorted = [...byFile].toSorted(([a], [b]) => Number(a !== "") - Number(b !== ""));
  const parts = sorted.map(([file, errors]) => {
    return (file === "" ? "" : `${file}: `) + joinClauses([...new Set(errors.map(format))]);
  });
  return joinClauses(parts);
}

/** Throws UsageError with the name of the file if it is invalid. */
function readPropertyFile(file: string): string {
  // A command copied from YCSB's documentation refers to a file in YCSB's own folder.
  const preset = PRESETS.find(({ name }) => name === path.basename(file));
  if (preset !== undefined && !fs.existsSync(file)) {
    const fix = `use --preset ${preset.name} to run this YCSB workload without the file`;
    throw new UsageError(`cannot read ${file}: no such file; ${fix}`);
  }
  // Java's property files use latin1, but some are saved as UTF-8.
  const text = readInput(file, { fatal: false });
  try {
    mergeProperties([text]);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
  return text;
}
