// Decides which labels of a result are settings, and so conditions of its benchmark.
//
// Labels are Go's configuration lines (proposal 14313), JMH's system properties and the context of
// Google Benchmark. Programs also use them for the commit, the date and their logs. As conditions,
// those would make every process a benchmark of its own, and no two versions comparable.
//
// A setting repeats in the processes of one version, and a log line does not. The look of a value
// decides only if there are too few processes to show that.

import { type ExternalRun, getInvocation } from "./reader.ts";

/** The keys of the settings, by the name of the benchmark. */
export type SettingKeys = ReadonlyMap<string, readonly string[]>;

/** The keys that describe one run, and the prefixes of log lines. */
const RUN_KEY = new RegExp(
  "(?:^|[-_.])(?:date|timestamp|runstamp|started|elapsed|seed|pid|port|host|hostname)$|" +
    "^(?:time|run|round|iteration|trial|go|make|testing|coverage)$|" +
    "^(?:debug|info|note|warn|warning|error)$",
);
/** The keys that name a version or its place. They differ between base and head by design. */
const VERSION_KEY = new RegExp(
  "(?:^|[-_.])(?:commit|sha|rev|revision|branch|ref|tag|version|toolchain|build|job|executable)" +
    "(?:.?(?:id|hash|time|number|name))?$|^(?:git|ci)[-_.]|(?:dir|directory|folder|path)$",
);
/** Matches a path, a date, a time of day, a hash, a Unix time or a sentence. */
const LOG_TEXT =
  /(?:^|[\s=.~])\/|\\|-\d\d-\d|\d:\d\d|\b(?=\d*[a-f])[\da-f]{7}|\b1(?!...0{6})\d{9}|(?:\s\S+){4}/;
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

/** Finds the settings in the saved output of one version. */
export function findSettings(runs: readonly ExternalRun[]): SettingKeys {
  return selectKeys(runs, (key, all) => {
    const processes = [...Map.groupBy(all, getInvocation).values()];
    const lists = processes.map((same) => listValues(key, same));
    const [first, second] = new Set(lists.flat());
    if (second === undefined) {
      // A number that one process of Go printed may be something that it counted.
      const mayBeCount =
        lists.length === 1 && all[0]!.document === undefined && resemblesCount(first!);
      return !mayBeCount && !describesVersion(key, first!);
    }
    const orders = [removeRepeats, (list: string[]) => list.toSorted()];
    if (orders.some((order) => isRegular(lists.map((list) => order(list).join("\n"))))) return true;
    if (lists.length < EVIDENT_PROCESSES_MIN) return resemblesSweep(key, lists);
    // Words that recur name alternatives, such as engines, even if some processes lack one.
    const counts = countEach(lists.flatMap((list) => [...new Set(list)]));
    return !/\d/.test(lists.join()) && counts.every((count) => count >= BLOCK_PROCESSES_MIN);
  });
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
  return versions.map(([first = []]) =>
    selectKeys(first, (key, all) => {
      const [value, second] = new Set(listValues(key, all));
      return !varying.has(key) && (second !== undefined || !describesVersion(key, value!));
    }),
  );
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
        if (value !== "") added.get(all[index]!)?.push(formatCondition(key, value));
      }
    }
  }
  return runs.map((labelled) => {
    const { labels: _, ...run } = labelled;
    const conditions = [...(run.conditions ?? []), ...added.get(labelled)!];
    return conditions.length === 0 ? run : { ...run, conditions };
  });
}

/** Lists the keys whose values are pooled, although they might be those of a setting. */
export function listPooledKeys(runs: readonly ExternalRun[], settings: SettingKeys): string[] {
  const pooled = selectKeys(runs, (key, all) => {
    const values = [...new Set(listValues(key, all))];
    const isSetting = settings.get(all[0]!.name)?.includes(key);
    return !isSetting && values.length > 1 && !values.every((value) => LOG_TEXT.test(value));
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
    const isVersion = values.every((value) => value === "" || describesVersion(key, value));
    return isVersion ? [] : formatCondition(key, values.join(" + "));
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
      return [
        name,
        [...keys].filter((key) => !RUN_KEY.test(toDashed(key)) && isSelected(key, all)),
      ];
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
function formatCondition(key: string, value: string): string {
  const word = key.replace(/[:=]/g, "_");
  return `${/^\p{Ll}/u.test(word) ? "" : "label "}${word}: ${value}`;
}

function toDashed(key: string): string {
  return key.replace(/(?<=\p{Ll})(?=\p{Lu})/gu, "-").toLowerCase();
}

/** Whether a value has a number, other than a size that people choose, such as 1000 or 4096. */
function resemblesCount(value: string): boolean {
  const size = /^\d+$/.test(value) ? Number(value) : 0;
  const isChosen =
    size >= SMALL_COUNT_MAX && (size % 1000 === 0 || Number.isInteger(Math.log2(size)));
  return /\d/.test(value) && !isChosen;
}

function describesVersion(key: string, value: string): boolean {
  return VERSION_KEY.test(toDashed(key)) || LOG_TEXT.test(value);
}

/** Whether a loop explains what the processes printed: always the same, in turn, or in blocks. */
function isRegular(texts: readonly string[]): boolean {
  const counts = countEach(texts);
  const fewest = Math.min(...counts);
  const isCycle = texts.every((text, index) => text === texts[index % counts.length]);
  const hasBlocks = removeRepeats(texts).length === counts.length;
  return fewest >= (isCycle ? 2 : hasBlocks ? BLOCK_PROCESSES_MIN : OWN_PROCESSES_MIN);
}

/** @param lists the values of each process */
function resemblesSweep(key: string, lists: readonly string[][]): boolean {
  const values = [...new Set(shortenPaths(key, lists.flat()))];
  // In doubt, a label that changes within a process is a setting, as pooling could hide a change.
  if (lists.length === 1 && !values.every((value) => /^[\d.]+ ?[nuµm]?s?$/.test(value)))
    return true;
  const printed = key === "executable" ? values : lists.flat();
  if (printed.some((value) => LOG_TEXT.test(value) || /\d\.\d{3}/.test(value))) return false;
  if (key === "executable") return !values.some((value) => value.includes("/"));
  const numbers = values.flatMap((value) => /\d+(?:\.\d+)?/.exec(value) ?? []).map(Number);
  const sorted = [...new Set(numbers)].sort((a, b) => a - b);
  const isSpread = sorted.slice(1).every((next, index) => next >= SWEEP_STEP_MIN * sorted[index]!);
  const isRound = sorted.every(
    (n) => Number.isInteger(n) && (n <= SMALL_COUNT_MAX || n % 10 === 0),
  );
  return isSpread || isRound;
}

/** Keeps only the ends that distinguish paths, because each version has its own folder. */
function shortenPaths(key: string, values: readonly string[]): readonly string[] {
  const arePaths =
    VERSION_KEY.test(toDashed(key)) || values.every((value) => /^(?:\/|\w:\\)/.test(value));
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
