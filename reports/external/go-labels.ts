// Selects the configuration lines of Go's format that are conditions of a benchmark.
//
// By proposal 14313, any line `key: value` with a lower-case key describes the results that follow.
// Programs also use that form for the commit, the date and their logs. As conditions, those would
// make every process a benchmark of its own, and no two versions comparable.

import type { ExternalRun } from "./reader.ts";

export interface LabelledRun {
  readonly run: ExternalRun;
  readonly labels: ReadonlyMap<string, string>;
}

/** The keys that describe one run, by their last word, and the prefixes of log lines. */
const RUN_KEY = new RegExp(
  "(?:^|[-_.])(?:date|time|timestamp|runstamp|started|elapsed|seed|pid|host|hostname)$|" +
    "^(?:run|round|iteration|trial|go|make|testing|coverage|debug|info|note|warn|warning|error)$",
);
/** The keys that name a version. They differ between base and head by design. */
const VERSION_KEY =
  /(?:^|[-_.])(?:commit|sha|rev|revision|branch|ref|tag|version|toolchain|build)(?:.id|.hash)?$/;
/** Matches a path, a time of day, a hash, a Unix time or a sentence. */
const LOG_TEXT = /[/\\]|\d:\d\d|\b(?=\d*[a-f])[\da-f]{7}|\d{10}|(?:\s\S+){4}/;
/** People choose any count up to this one, and mostly round numbers above it. */
const SMALL_COUNT_MAX = 64;

export function addConditions(labelled: readonly LabelledRun[]): ExternalRun[] {
  const keysByName = new Map<string, string[]>();
  for (const [name, all] of Map.groupBy(labelled, ({ run }) => run.name)) {
    const keys = new Set(all.flatMap(({ labels }) => [...labels.keys()]));
    keysByName.set(
      name,
      [...keys].filter((key) => isSetting(key, all)),
    );
  }
  return labelled.map(({ run, labels }) => {
    const keys = keysByName.get(run.name)!.filter((key) => labels.has(key));
    const conditions = keys.map((key) => `${key}: ${labels.get(key)}`);
    return conditions.length === 0 ? run : { ...run, conditions };
  });
}

/** @param all the runs of one benchmark */
function isSetting(key: string, all: readonly LabelledRun[]): boolean {
  if (RUN_KEY.test(key)) return false;
  const byValue = Map.groupBy(all, ({ labels }) => labels.get(key) ?? "");
  const values = [...byValue.keys()];
  const recurring = [...byValue.values()].filter((same) =>
    same.some(({ run }) => run.process !== same[0]!.run.process),
  );
  const recurs = 2 * recurring.length > values.length;
  const changesInProcess = [...Map.groupBy(all, ({ run }) => run.process).values()].some((same) =>
    same.some(({ labels }) => labels.get(key) !== same[0]!.labels.get(key)),
  );
  if (values.length > 1) return recurs || changesInProcess || !values.some(resemblesLog);
  if (VERSION_KEY.test(key) || LOG_TEXT.test(values[0]!)) return false;
  // A number that one process printed may be something that it counted.
  return recurs || !/\d/.test(values[0]!);
}

function resemblesLog(value: string): boolean {
  const isRound = (count: number) =>
    count <= SMALL_COUNT_MAX || count % 10 === 0 || Number.isInteger(Math.log2(count));
  const counts = (value.match(/\d+/g) ?? []).map(Number);
  return (
    LOG_TEXT.test(value) || /\d\.\d{3}|\d\.\d+ ?[nuµm]?s\b/.test(value) || !counts.every(isRound)
  );
}
