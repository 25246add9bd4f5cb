// Decides which labels of a result are settings, and so conditions of its benchmark.
//
// Labels are whatever a tool prints about its run: its list of settings, its arguments, Go's
// configuration lines (proposal 14313), or the context of Google Benchmark. Each is a setting,
// unless non-conditions.ts knows better, or it varies like a log line. As conditions, logs would
// make every process a benchmark of its own, and no two versions comparable.
//
// A setting repeats in the processes of one version, and a log line does not. The look of a value
// decides only if there are too few processes to show that.

import { isMeasured } from "./conditions.ts";
import { describesVersion, isRunText, isVersionKey } from "./non-conditions.ts";
import { type ExternalRun, getInvocation, type LabelSource } from "./reader.ts";
import { hasToken, hideValue, mayBePassword } from "./secrets.ts";

/** The keys of the settings, by the name of the benchmark. */
export type SettingKeys = ReadonlyMap<string, readonly string[]>;

/** From this many processes on, a setting would have repeated. */
const EVIDENT_PROCESSES_MIN = 8;
/** A value with this many processes can be compared on its own, whatever their order. */
const OWN_PROCESSES_MIN = 6;
const BLOCK_PROCESSES_MIN = 3;
/** People may try a few values of a setting in the first commits of a history. */
const LOG_CHANGES_MIN = 4;
/** The values of a sweep are round, or at least this factor apart. */
const SWEEP_STEP_MIN = 1.25;
/** People choose any count up to this one, and mostly round numbers above it. */
const SMALL_COUNT_MAX = 64;
/** From this many consecutive numbers on, an argument counts the runs. */
const COUNTER_VALUES_MIN = 5;

/** Finds the settings in the saved output of one version. */
export function findSettings(runs: readonly ExternalRun[]): SettingKeys {
  return removeImpliedKeys(runs, selectKeys(runs, isSetting));
}

/** @param runs the runs of one name */
function isSetting(key: string, runs: readonly ExternalRun[]): boolean {
  const { labelSource, document } = runs[0]!;
  const processes = [...Map.groupBy(runs, getInvocation).values()];
  const lists = processes.map((same) => listValues(key, same));
  const [first, second] = new Set(lists.flat());
  if (second === undefined) {
    // A number that one process of Go printed may be something that it counted.
    const isSingleLog = lists.length === 1 && document === undefined && labelSource === undefined;
    return !(isSingleLog && resemblesCount(first!)) && !describesVersion(key, first!, labelSource);
  }
  const orders = [removeRepeats, (list: string[]) => list.toSorted()];
  if (orders.some((order) => isRegular(lists.map((list) => order(list).join("\n"))))) return true;
  const counts = countEach(lists.flatMap((list) => [...new Set(list)]));
  // Nothing is measured in a list of settings, so values that recur in any order were chosen.
  if (labelSource !== undefined && 2 * counts.length <= lists.length) return true;
  if (lists.length < EVIDENT_PROCESSES_MIN) return resemblesSweep(key, lists, labelSource);
  // Words that recur name alternatives, such as engines, even if some processes lack one.
  return !/\d/.test(lists.join()) && counts.every((count) => count >= BLOCK_PROCESSES_MIN);
}

/**
 * Removes the paths and versions that separate no runs which the other settings leave together. A
 * script may give each configuration a folder, whose name the other version does not share.
 */
function removeImpliedKeys(runs: readonly ExternalRun[], settings: SettingKeys): SettingKeys {
  const entries = [...Map.groupBy(runs, ({ name }) => name)].map(([name, all]) => {
    const { labelSource } = all[0]!;
    const keys = settings.get(name)!;
    if (labelSource === undefined) return [name, keys] as const;
    const chosen = keys.filter((key) =>
      listValues(key, all).some((value) => value && !describesVersion(key, value, labelSource)),
    );
    const variants = Map.groupBy(all, ({ conditions = [], labels }) => {
      const exact = conditions.filter((condition) => !isMeasured(condition));
      return JSON.stringify([exact, chosen.map((key) => labels?.get(key))]);
    });
    const separates = (key: string) =>
      [...variants.values()].some((same) => new Set(listValues(key, same)).size > 1);
    return [name, keys.filter((key) => chosen.includes(key) || separates(key))] as const;
  });
  return new Map(entries);
}

/**
 * Finds the settings of a command that was repeated.
 *
 * @param versions for each version, the results of each time that the command ran
 */
export function findRepeatedSettings(
  versions: readonly (readonly (readonly ExternalRun[])[])[],
): SettingKeys[] {
  const varying = new Set<string>();
  for (const outputs of versions) {
    const byName = outputs.map((runs) => Map.groupBy(runs, ({ name }) => name));
    for (const [name, keys] of selectKeys(outputs.flat(), () => true)) {
      for (const key of keys) {
        const texts = byName.map((runs) => formatValues(key, runs.get(name) ?? []));
        if (new Set(texts).size > 1) varying.add(key);
      }
    }
  }
  return versions.map(([first = []]) => {
    const settings = selectKeys(first, (key, all) => {
      const [value, second] = new Set(listValues(key, all));
      if (varying.has(key)) return false;
      return second !== undefined || !describesVersion(key, value!, all[0]!.labelSource);
    });
    return removeImpliedKeys(first, settings);
  });
}

/**
 * Replaces the labels of the runs with conditions.
 *
 * @param first an earlier output of the same command. If a label has since proved to vary, its
 *        values are taken from there, so that the benchmarks keep their names.
 */
export function applySettings(
  runs: readonly ExternalRun[],
  settings: SettingKeys,
  first: readonly ExternalRun[] = runs,
): ExternalRun[] {
  const earlier = Map.groupBy(first, ({ name }) => name);
  const added = new Map(runs.map((run) => [run, [] as string[]]));
  for (const [name, all] of Map.groupBy(runs, (run) => run.name)) {
    for (const key of settings.get(name) ?? []) {
      const model = earlier.get(name) ?? all;
      const source = formatValues(key, all) === formatValues(key, model) ? all : model;
      for (const [index, value] of shortenPaths(key, listValues(key, source)).entries()) {
        if (value === "") continue;
        added.get(all[index]!)?.push(formatCondition(key, [value], all[0]!.labelSource));
      }
    }
  }
  return runs.map((labelled) => {
    const { labels: _, labelSource: __, ...run } = labelled;
    const conditions = [...(run.conditions ?? []), ...added.get(labelled)!];
    return conditions.length === 0 ? run : { ...run, conditions };
  });
}

/** Lists the keys whose values are pooled, although they might be those of a setting. */
export function listPooledKeys(runs: readonly ExternalRun[], settings: SettingKeys): string[] {
  const pooled = selectKeys(runs, (key, all) => {
    const values = [...new Set(listValues(key, all))];
    const { name, labelSource } = all[0]!;
    if (values.length === 1 || settings.get(name)?.includes(key)) return false;
    return !values.every((value) =>
      labelSource ? describesVersion(key, value, labelSource) : isRunText(value),
    );
  });
  return [...new Set([...pooled.values()].flat())];
}

/**
 * Formats as conditions the labels that are no settings, but that other results may yet show to be
 * ones. A label with several values lists them all.
 */
export function listUncertainLabels(runs: readonly ExternalRun[], settingKeys: readonly string[]) {
  const keys = [...selectKeys(runs, (key) => !settingKeys.includes(key)).values()].flat();
  return keys.flatMap((key) => {
    const values = [...new Set(listValues(key, runs))].sort();
    const { labelSource } = runs[0]!;
    const isVersion = values.every((value) => !value || describesVersion(key, value, labelSource));
    return isVersion ? [] : formatCondition(key, values, labelSource);
  });
}

/**
 * Whether a label is a log line, since most commits change it, and not in turn.
 *
 * @param texts its values in each commit of a history
 */
export function changesErratically(texts: readonly string[]): boolean {
  const changes = removeRepeats(texts).length - 1;
  return changes >= LOG_CHANGES_MIN && 2 * changes > texts.length && !isRegular(texts);
}

function selectKeys(
  runs: readonly ExternalRun[],
  isSelected: (key: string, runsOfName: readonly ExternalRun[]) => boolean,
): SettingKeys {
  return new Map(
    [...Map.groupBy(runs, ({ name }) => name)].map(([name, all]) => {
      const keys = new Set(all.flatMap(({ labels }) => [...(labels?.keys() ?? [])]));
      return [name, [...keys].filter((key) => isSelected(key, all))];
    }),
  );
}

function listValues(key: string, runs: readonly ExternalRun[]): string[] {
  return runs.map(({ labels }) => labels?.get(key) ?? "");
}

/** Ignores the order, which a command may shuffle. */
function formatValues(key: string, runs: readonly ExternalRun[]): string {
  return listValues(key, runs).sort().join("\n");
}

/** The lower-case key makes the condition optional (conditions.ts). */
function formatCondition(key: string, values: readonly string[], source?: LabelSource): string {
  const word = key.replace(/[:=]/g, "_");
  const shown = values.map((value) => {
    const mayBeSecret = hasToken(value) || (source === "arguments" && mayBePassword(value));
    return mayBeSecret ? hideValue(value) : value;
  });
  return `${/^\p{Ll}/u.test(word) ? "" : "label "}${word}: ${shown.join(" + ")}`;
}

/** Whether a text has a number that people would not choose, such as `93.1 %` or `4711`. */
export function hasMeasuredNumber(text: string): boolean {
  return (text.match(/\d+(?:\.\d+)?(?: ?%)?/g) ?? []).some((number) => {
    return !(/^\d+$/.test(number) && isRound(Number(number))) && resemblesCount(number);
  });
}

/** Whether a value has a number, other than a size that people choose, such as 1000 or 4096. */
function resemblesCount(value: string): boolean {
  const size = /^\d+$/.test(value) ? Number(value) : 0;
  const isChosen =
    size >= SMALL_COUNT_MAX && (size % 1000 === 0 || Number.isInteger(Math.log2(size)));
  return /\d/.test(value) && !isChosen;
}

/** Whether a loop explains what the processes printed: always the same, in turn, or in blocks. */
function isRegular(texts: readonly string[]): boolean {
  const counts = countEach(texts);
  const fewest = Math.min(...counts);
  // In a sweep over two settings, one round has each value several times.
  const periods = Array.from({ length: Math.floor(texts.length / 2) }, (_, index) => index + 1);
  const isCycle = [counts.length, ...periods.filter((period) => texts.length % period === 0)].some(
    (period) => texts.every((text, index) => text === texts[index % period]),
  );
  const hasBlocks = removeRepeats(texts).length === counts.length;
  return fewest >= (isCycle ? 2 : hasBlocks ? BLOCK_PROCESSES_MIN : OWN_PROCESSES_MIN);
}

/** @param lists the values of each process */
function resemblesSweep(key: string, lists: readonly string[][], source?: LabelSource): boolean {
  const values = [...new Set(shortenPaths(key, lists.flat()))];
  // In doubt, a label that changes within a process is a setting, as pooling could hide a change.
  if (lists.length === 1 && !values.every((value) => /^[\d.]+ ?[nuµm]?s?$/.test(value)))
    return true;
  const printed = key === "executable" ? values : lists.flat();
  const isMeasurement = (value: string) => source === undefined && /\d\.\d{3}/.test(value);
  if (printed.some((value) => isRunText(value, source) || isMeasurement(value))) return false;
  if (key === "executable") return !values.some((value) => value.includes("/"));
  const numbers = values.flatMap((value) => /\d+(?:\.\d+)?/.exec(value) ?? []).map(Number);
  const sorted = [...new Set(numbers)].sort((a, b) => a - b);
  const isCounter =
    sorted.length >= COUNTER_VALUES_MIN && sorted.every((n, index) => n === sorted[0]! + index);
  if (source !== undefined && isCounter) return false;
  const isSpread = sorted.slice(1).every((next, index) => next >= SWEEP_STEP_MIN * sorted[index]!);
  return isSpread || sorted.every(isRound);
}

function isRound(n: number): boolean {
  return Number.isInteger(n) && (n <= SMALL_COUNT_MAX || n % 10 === 0);
}

/** Keeps only the ends that distinguish paths, because each version has its own folder. */
function shortenPaths(key: string, values: readonly string[]): readonly string[] {
  const arePaths = isVersionKey(key) || values.every((value) => /^(?:\/|\w:\\)/.test(value));
  if (!arePaths) return values;
  const parts = values.map((value) => value.split(/[/\\]/));
  for (let count = 1; parts.some(({ length }) => length > count); count++) {
    const ends = parts.map((all) => all.slice(-count).join("/"));
    if (new Set(ends).size === new Set(values).size) return ends;
  }
  return values;
}

function removeRepeats(texts: readonly string[]): string[] {
  return texts.filter((text, index) => text !== texts[index - 1]);
}

function countEach(texts: readonly string[]): number[] {
  return [...Map.groupBy(texts, (text) => text).values()].map(({ length }) => length);
}
